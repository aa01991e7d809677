/** Names what differs between a container and its definition. Compose's hash says only that something does. Pure. */

import type { ContainerDetails } from '../../container.ts';
import type { Remount } from '../../storage.ts';
import { type ResolvedService, unescapeDollars } from './config.ts';

/** A difference never holds a variable's value or a command, which may be secret. */
export type Difference =
  | { readonly kind: 'variable'; readonly name: string }
  | { readonly kind: 'image' | 'ports'; readonly from: string; readonly to: string }
  | ({ readonly kind: 'mount' } & Remount)
  /** `newer-image`: the same name now stands for another image. `settings`: something that is not compared here. */
  | { readonly kind: 'newer-image' | 'command' | 'settings' };

/** Matches variables such as `http_proxy`, which Docker's client configuration or Podman adds to every container. */
const injectedVariable = /^((https?|ftp|no|all)_proxy|PATH|HOME|HOSTNAME|TERM|container)$/i;

/** `imageEnv` holds the variables of the container's image; null if that is gone. */
export function compareSettings(
  service: ResolvedService,
  { container, env, argv, ports }: ContainerDetails,
  imageEnv: Readonly<Record<string, string>> | null,
): readonly Difference[] {
  const differences: Difference[] = [];
  // Podman prefixes the registry.
  if (service.image !== undefined && !`/${container.image}`.endsWith(`/${service.image}`))
    differences.push({ kind: 'image', from: container.image, to: service.image });

  const declared = service.environment ?? {};
  const changed = Object.keys(declared).filter((name) => unescapeDollars(declared[name] ?? '') !== (env[name] ?? ''));
  const undeclared = Object.keys(env).filter((name) => !(name in declared) && !injectedVariable.test(name));
  const removed = imageEnv === null ? [] : undeclared.filter((name) => env[name] !== imageEnv[name]);
  for (const name of [...changed, ...removed].sort()) differences.push({ kind: 'variable', name });

  // `argv` begins with the entrypoint, so the command is compared with its end.
  const command = (service.command ?? []).map(unescapeDollars);
  if (command.some((word, index) => word !== argv.at(index - command.length))) differences.push({ kind: 'command' });

  const tcpPorts = (service.ports ?? []).filter(({ protocol = 'tcp' }) => protocol === 'tcp');
  const from = formatPorts(
    ports.filter(({ hostPort }) => hostPort !== null).map(({ hostPort, port }) => `${hostPort}:${port}`),
  );
  const to = formatPorts(tcpPorts.map(({ published, target }) => `${published}:${target}`));
  const areFixed = tcpPorts.every(({ published }) => Number(published) > 0);
  if (areFixed && container.state === 'running' && from !== to) differences.push({ kind: 'ports', from, to });
  return differences;
}

const formatPorts = (mappings: readonly string[]): string => [...new Set(mappings)].sort().join(' ') || 'none';
