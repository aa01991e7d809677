/** Names what differs between a container and its definition. Compose's hash says only that something does. Pure. */
import { posix } from 'node:path';
import type { ContainerDetails } from '../../container.ts';
import type { Remount } from '../../storage.ts';
import type { ResolvedConfig, ResolvedService } from './config.ts';

/** A difference never holds a variable's value or a command, which may be secret. */
export type Difference =
  | { readonly kind: 'variable'; readonly name: string }
  | { readonly kind: 'image' | 'ports'; readonly from: string; readonly to: string }
  | ({ readonly kind: 'mount' } & Remount)
  /** `newer-image`: the same name now stands for another image. `settings`: something that is not compared here. */
  | { readonly kind: 'newer-image' | 'command' | 'settings' };

const unescapeDollars = (text: string): string => text.replaceAll('$$', '$');
export const isAnonymousVolume = (name: string): boolean => /^[0-9a-f]{64}$/.test(name);

/** Docker Desktop reports a bind mount below the folder at which its machine sees the host. */
export const isSameHostPath = (reported: string, declared: string): boolean =>
  posix.resolve(reported.replace(/^\/host_mnt(?=\/)/, '')) === posix.resolve(declared) ||
  reported.startsWith('/run/desktop/');

/** Docker's client configuration and Podman add these to every container. */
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

type Mount = { readonly type: string; readonly source: string };

/** Returns the mounts by path. An anonymous volume and a tmpfs have no source. */
export function listDeclaredMounts(service: ResolvedService, config: ResolvedConfig): ReadonlyMap<string, Mount> {
  const mounts = new Map<string, Mount>();
  for (const entry of service.tmpfs ?? [])
    mounts.set(posix.resolve('/', entry.replace(/:.*/, '')), { type: 'tmpfs', source: '' });
  for (const { type, source = '', target } of service.volumes ?? []) {
    const resolved = type === 'volume' ? (config.volumes?.[source]?.name ?? source) : source;
    mounts.set(posix.resolve('/', target), { type, source: unescapeDollars(resolved) });
  }
  return mounts;
}

/** Returns the paths at which a replacement of the container would find other files. */
export function compareMounts(
  service: ResolvedService,
  config: ResolvedConfig,
  { mounts }: ContainerDetails,
  imageVolumes: readonly string[],
): readonly Remount[] {
  if (mounts === undefined) return [];
  const declared = new Map(listDeclaredMounts(service, config));
  const current = new Map<string, Mount>();
  for (const { destination, type, name, source } of mounts)
    current.set(posix.resolve('/', destination), {
      type,
      source: source ?? (name === null || isAnonymousVolume(name) ? '' : name),
    });

  // Compose hands a replacement the anonymous volumes that its image declares (pkg/compose/create.go).
  for (const path of imageVolumes.map((volume) => posix.resolve('/', volume))) {
    if (!declared.has(path) && current.has(path)) declared.set(path, { type: 'volume', source: '' });
  }

  const secrets = (service.secrets ?? []).map(({ source, target }) => posix.resolve('/run/secrets', target ?? source));
  const configs = (service.configs ?? []).map(({ source, target }) => posix.resolve('/', target ?? source));
  const isMountedOtherwise = (path: string): boolean =>
    service.volumes_from !== undefined || secrets.includes(path) || configs.includes(path);

  const remounts: Remount[] = [];
  for (const path of new Set([...current.keys(), ...declared.keys()])) {
    const from = current.get(path);
    const to = declared.get(path);
    if (isSameMount(from, to) || (to === undefined && isMountedOtherwise(path))) continue;
    remounts.push({ path, from: describeMount(from), to: describeMount(to) });
  }
  return remounts;
}

function isSameMount(from: Mount | undefined, to: Mount | undefined): boolean {
  if (from === undefined || from.type !== to?.type) return false;
  return from.type === 'bind' ? isSameHostPath(from.source, to.source) : from.source === to.source;
}

function describeMount(mount: Mount | undefined): string | null {
  if (mount === undefined) return null;
  if (mount.type === 'bind') return mount.source;
  if (mount.type !== 'volume') return `a ${mount.type}`;
  return mount.source === '' ? 'an anonymous volume' : `the volume ${mount.source}`;
}
