/** Recognises web proxies by their programs, because the name of an image or a service proves nothing. */
import type { ContainerDetails } from '../../platform/container.ts';
import { extractCommands } from '../../systems/find/command.ts';

const proxyPrograms = /^(?:nginx|openresty|caddy|envoy|httpd(?:-foreground)?)$/;

/** Traefik's image runs Traefik if its command begins with a flag, and the flags ignore case (its entrypoint.sh). */
function isTraefik({ argv, env }: ContainerDetails): boolean {
  return extractCommands(argv, env).some(
    ({ program, args }) => program === 'traefik' || args.some((arg) => /^--providers\./i.test(arg)),
  );
}

export const isProxy = (details: ContainerDetails): boolean =>
  isTraefik(details) || extractCommands(details.argv, details.env).some(({ program }) => proxyPrograms.test(program));

/**
 * Lists the containers that a service is known to route to by their labels. With `exposedByDefault=false`, Traefik takes
 * only those with `traefik.enable=true` ("Traefik & Docker", Provider Configuration). A file, which is not read, may set that.
 */
export function listRoutedContainers(
  service: ContainerDetails,
  containers: readonly ContainerDetails[],
): readonly ContainerDetails[] {
  if (!isTraefik(service)) return [];
  const settings = [...service.argv, ...Object.entries(service.env).map((entry) => entry.join('='))].join(' ');
  const takesAll = /providers[._]docker/i.test(settings) && !/exposedByDefault=(?:f|0)/i.test(settings);
  return containers.filter(({ routedPorts }) => routedPorts?.some(({ isEnabled }) => isEnabled || takesAll));
}
