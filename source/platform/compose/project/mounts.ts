/** Compares a container's mounts with those of its definition. */

import { posix } from 'node:path';
import type { ContainerDetails } from '../../container.ts';
import { isOpaquePath, isSamePath } from '../../host-paths.ts';
import { isAnonymousVolume, isWithinFolder, type Remount } from '../../storage.ts';
import { type ResolvedConfig, type ResolvedService, unescapeDollars } from './config.ts';

/** `source` is a volume name or a host path. It is empty for a tmpfs, and for an anonymous volume that does not exist yet. */
type Mount = { readonly type: string; readonly source: string; readonly subpath: string };
/** A container's mounts, keyed by their path in the container. */
export type Mounts = ReadonlyMap<string, Mount>;

const toAbsolute = (path: string): string => posix.resolve('/', path);
const createMount = (type: string, source = '', subpath = ''): Mount => ({
  type,
  source,
  subpath: toAbsolute(subpath).slice(1),
});

export function listMounts({ mounts = [] }: ContainerDetails): Mounts {
  return new Map(
    mounts.map(({ destination, type, name, source, subpath }) => [
      toAbsolute(destination),
      createMount(type, source ?? name ?? '', subpath),
    ]),
  );
}

export function listDeclaredMounts(service: ResolvedService, config: ResolvedConfig): Mounts {
  const mounts = new Map<string, Mount>();
  for (const entry of service.tmpfs ?? []) mounts.set(toAbsolute(entry.replace(/:.*/, '')), createMount('tmpfs'));
  for (const { type, source = '', target, volume } of service.volumes ?? []) {
    const resolved = type === 'volume' ? (config.volumes?.[source]?.name ?? source) : source;
    mounts.set(toAbsolute(target), createMount(type, unescapeDollars(resolved), volume?.subpath));
  }
  return mounts;
}

/** Returns the mounts of a container's replacement. `imageVolumes` is null until its image is pulled. */
export function listNextMounts(
  service: ResolvedService,
  config: ResolvedConfig,
  current: Mounts,
  options: { readonly imageVolumes: readonly string[] | null; readonly renewsVolumes?: boolean },
): Mounts {
  const next = new Map(listDeclaredMounts(service, config));
  const secrets = (service.secrets ?? []).map(({ source, target }) => posix.resolve('/run/secrets', target ?? source));
  const configs = (service.configs ?? []).map(({ source, target }) => toAbsolute(target ?? source));
  // Secrets, configs and `volumes_from` are not among the declared mounts, so assume that they stay as they are.
  for (const [path, mount] of current) {
    const isMountedOtherwise = service.volumes_from !== undefined || secrets.includes(path) || configs.includes(path);
    if (isMountedOtherwise && !next.has(path)) next.set(path, mount);
  }

  const anonymous = [...current].filter(([, { source }]) => isAnonymousVolume(source));
  const imageVolumes = options.imageVolumes?.map(toAbsolute) ?? anonymous.map(([path]) => path);
  for (const path of imageVolumes) if (!next.has(path)) next.set(path, createMount('volume'));
  if (options.renewsVolumes) return next;

  // Compose reuses the anonymous volumes that the image or the file still declares (pkg/compose/create.go).
  const newAnonymousVolume = createMount('volume');
  for (const [path, mount] of anonymous) if (isSameMount(next.get(path), newAnonymousVolume)) next.set(path, mount);
  return next;
}

/** Returns the paths at which a recreated container would mount something else, or where that cannot be ruled out. */
export function listRemounts(current: Mounts, next: Mounts): readonly Remount[] {
  const paths = [...new Set([...current.keys(), ...next.keys()])];
  return paths
    .filter((path) => !isSameMount(current.get(path), next.get(path)))
    .map((path) => ({ path, from: describeMount(current.get(path)), to: describeMount(next.get(path)) }));
}

/** Returns the mounts in which a container differs from its files. */
export function compareMounts(
  service: ResolvedService,
  config: ResolvedConfig,
  details: ContainerDetails,
  imageVolumes: readonly string[],
): readonly Remount[] {
  if (details.mounts === undefined) return [];
  const current = listMounts(details);
  const inherited = imageVolumes.filter((path) => current.has(toAbsolute(path)));
  const next = new Map(listNextMounts(service, config, current, { imageVolumes: inherited }));
  // Ignore the subpath if the container has none: an engine before API 1.45 drops it, so the two would differ forever.
  for (const [path, mount] of next) if (current.get(path)?.subpath === '') next.set(path, { ...mount, subpath: '' });
  return listRemounts(current, next);
}

function isSameMount(from: Mount | undefined, to: Mount | undefined): boolean {
  if (from === undefined || from.type !== to?.type || from.subpath !== to.subpath) return false;
  return from.type === 'bind' ? isSamePath(from.source, to.source) : from.source === to.source;
}

function describeMount(mount: Mount | undefined): string | null {
  if (mount === undefined) return null;
  const { type, source, subpath } = mount;
  if (type === 'bind') return isOpaquePath(source) ? 'a folder whose path Docker Desktop does not report' : source;
  if (type !== 'volume') return `a ${type}`;
  if (source === '') return 'a new anonymous volume';
  if (isAnonymousVolume(source)) return `an anonymous volume (${source})`;
  return subpath === '' ? `the volume ${source}` : `${subpath} of the volume ${source}`;
}

/** Where a container's directory is stored: at `subpath` of the volume or host path `source`, mounted at `target`. */
export type Place = Mount & { readonly target: string };

/** Returns null unless the directory is in an existing volume or a bind mount. */
export function findPlace(directory: string | null, mounts: Mounts): Place | null {
  if (directory === null) return null;
  const targets = [...mounts.keys()].filter((path) => isWithinFolder(directory, path));
  const [target = ''] = targets.toSorted((a, b) => b.length - a.length);
  const mount = mounts.get(target);
  if (!mount?.source) return null;
  return { ...mount, target, subpath: posix.join(mount.subpath, posix.relative(target, directory)) };
}

export const formatPlace = ({ source, subpath }: Place): string => posix.join(source, subpath);

export function isSamePlace(a: Place | null, b: Place | null): boolean {
  if (a === null || b === null) return false;
  return isSameMount(a, b) || (a.type === 'bind' && b.type === 'bind' && isSamePath(formatPlace(a), formatPlace(b)));
}
