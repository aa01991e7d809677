import type { ContainerDetails } from '../../platform/container.ts';

type Mount = NonNullable<ContainerDetails['mounts']>[number];

/**
 * Whether a member's data is in the container itself and would be lost with it; false if the mounts are unknown. Set
 * `keepsAnonymous` if Compose recreates the container, because only Compose reattaches anonymous volumes.
 */
export function storesDataInContainer({ mounts }: ContainerDetails, keepsAnonymous = false): boolean {
  const persistsData = ({ type, name, destination }: Mount): boolean =>
    (type === 'bind' || (type === 'volume' && (keepsAnonymous || !/^[0-9a-f]{64}$/.test(name ?? '')))) &&
    !nonDataMountPattern.test(destination);
  return mounts !== undefined && !mounts.some(persistsData);
}

/** Mount paths of configuration, certificates and scripts, which hold no data. */
const nonDataMountPattern =
  /^\/(etc|usr|run|var\/run|tmp|docker-entrypoint[^/]*)(\/|$)|\/(certs?|tls|ssl|secrets|conf(ig)?)(\/|$)|\.(conf|ya?ml|json|sh|sql|pem|crt|key|acl)$/;
