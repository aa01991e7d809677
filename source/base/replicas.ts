import { type Container, serviceWithHostSuffix, withoutHostSuffix } from './topology.ts';

type Named = Pick<Container, 'name' | 'service' | 'replica'>;

/** Returns a container's display name: its replica name (`api-2`), else its service, else its container name. */
export const displayName = (container: Named): string =>
  container.replica ?? serviceWithHostSuffix(container) ?? container.name;

/** Tells a container of `docker compose run` from its service: `shop-web-run-0a1b2c3d4e5f` is shown as `web-run-0a1b`. */
export function nameOneOff<Row extends Named>(container: Row): Row {
  const suffix = /[-_]run[-_][0-9a-f]{4}(?=[0-9a-f]{8}$)/.exec(container.name)?.[0];
  return { ...container, replica: suffix === undefined ? container.name : `${container.service}${suffix}` };
}

/** Strips the temporary prefix that Compose adds while it recreates a container, as in `0a1b2c3d4e5f_shop-api-1`. */
export const stripComposeTempPrefix = (name: string): string => name.replace(/^[0-9a-f]{12}_/, '');

/**
 * Returns a function that computes a container's `replica` field, which is omitted if its service has one container.
 * The number comes from the container's name, because events, recordings and log archives keep no labels. Compose names
 * replicas `PROJECT-SERVICE-N` (with underscores in version 1 and podman-compose) and refuses to scale a service that has
 * a `container_name` (compose-spec). A Swarm task or a renamed container keeps its own name.
 */
export function createReplicaNamer(stack: readonly Named[]): (container: Named) => Pick<Container, 'replica'> {
  const services = Map.groupBy(stack, serviceWithHostSuffix);
  return (container) => {
    const { service } = container;
    const name = stripComposeTempPrefix(container.name);
    const siblings = services.get(serviceWithHostSuffix(container)) ?? [];
    if (service === null || siblings.every((other) => stripComposeTempPrefix(other.name) === name)) return {};

    // Splits `shop-api-2` into `shop-api` and `2`.
    const [, stem = '', number] = /^(.*)[-_](\d+)$/.exec(withoutHostSuffix(name)) ?? [];
    const short = serviceWithHostSuffix({ service: `${service}-${number}`, name });
    // Keep the full container name if the short one, such as `api-2`, is also the name of a service.
    return { replica: short !== null && stem.endsWith(service) && !services.has(short) ? short : name };
  };
}
