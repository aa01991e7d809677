/** Compares a container's mounts with those of its definition. */
import { posix } from 'node:path';
import type { ContainerDetails } from '../../container.ts';
import { isSamePath } from '../../host-paths.ts';
import type { Remount } from '../../storage.ts';
import type { ResolvedConfig, ResolvedService } from './config.ts';
import { unescapeDollars } from './config.ts';

export const isAnonymousVolume = (name: string): boolean => /^[0-9a-f]{64}$/.test(name);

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
  return from.type === 'bind' ? isSamePath(from.source, to.source) : from.source === to.source;
}

function describeMount(mount: Mount | undefined): string | null {
  if (mount === undefined) return null;
  if (mount.type === 'bind') return mount.source;
  if (mount.type !== 'volume') return `a ${mount.type}`;
  return mount.source === '' ? 'an anonymous volume' : `the volume ${mount.source}`;
}
