/** Searches for the data directory of a member whose start script may choose it. */
import { posix } from 'node:path';
import type { StoredMember } from '../contract/actions/start-order.ts';

type Search = {
  /** The directories that the member's settings suggest. */
  readonly likely: readonly string[];
  /** Names that a data directory often has inside a mount. */
  readonly names: readonly string[];
  /** A path that the server creates in its data directory, and that nothing else has. */
  readonly marker: string;
};

export type FoundDirectory = { readonly path: string } | 'empty' | 'unknown';

/** A member is `empty` only if it has no place that could hold data. @throws StackError */
export async function searchDataDirectory(
  member: StoredMember,
  { likely, names, marker }: Search,
): Promise<FoundDirectory> {
  const { startup, mountPaths = [], run, missingVolume } = member;
  const inMounts = mountPaths.flatMap((mount) => ['', ...names].map((name) => posix.join(mount, name)));
  const paths = [...likely, ...inMounts].map((path) => posix.resolve(startup.workingDirectory || '/', path));

  const mounts = await member.readFiles(mountPaths);
  const files = mountPaths.filter((_, index) => mounts[index]?.kind === 'file');
  // The engine rejects a path that leads through a file.
  const places = [...new Set(paths)].filter((path) => !files.some((file) => `${path}/`.startsWith(`${file}/`)));
  const markers = await member.readFiles(places.map((path) => posix.join(path, marker)));
  const [path, another] = places.filter((_, index) => markers[index] != null);
  if (path !== undefined) return another === undefined ? { path } : 'unknown';

  // A folder that the command names holds a script or settings.
  const isProgramFolder = (mount: string): boolean => startup.argv.some((arg) => arg.includes(`${mount}/`));
  const hasFiles = mountPaths.some(
    (mount, index) => mounts[index]?.kind === 'folder' && !mounts[index].isEmpty && !isProgramFolder(mount),
  );
  // A container that has run may have data outside its mounts.
  return missingVolume !== null || (run === null && !hasFiles) ? 'empty' : 'unknown';
}
