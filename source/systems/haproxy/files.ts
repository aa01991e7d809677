import { posix } from 'node:path';
import { type ReadFile, readFirstExisting } from '../find/config.ts';

const defaultPaths = [
  '/usr/local/etc/haproxy/haproxy.cfg',
  '/etc/haproxy/haproxy.cfg',
  '/bitnami/haproxy/conf/haproxy.cfg',
];

/** Reads all configuration files that the command line names, in order; null if none can be read. */
export async function readConfiguration(args: readonly string[], read: ReadFile): Promise<string | null> {
  const paths = pathsIn(args);
  if (paths.length === 0) return readFirstExisting(defaultPaths, read);
  const texts = (await Promise.all(paths.map((path) => readPath(path, read)))).flat().filter((text) => text !== null);
  return texts.length === 0 ? null : texts.join('\n');
}

/** Returns each `-f` path and all paths after `--`, resolved against `-C` (management guide, "Starting HAProxy"). */
function pathsIn(args: readonly string[]): readonly string[] {
  const end = args.includes('--') ? args.indexOf('--') : args.length;
  const valuesOf = (flag: string) => args.slice(0, end).filter((_, at) => args[at - 1] === flag);
  const folder = valuesOf('-C').at(-1) ?? '';
  return [...valuesOf('-f'), ...args.slice(end + 1)]
    .map((path) => (posix.isAbsolute(path) ? path : posix.join(folder, path)))
    .filter(posix.isAbsolute);
}

/** Reads a file or a directory. From a directory, HAProxy loads the non-hidden `.cfg` files in lexical order. */
async function readPath(path: string, read: ReadFile): Promise<readonly (string | null)[]> {
  // Reading a directory through the engine returns its first file, so only a listing distinguishes the two.
  const listed = path.endsWith('.cfg') ? [] : ((await read.list?.(path)) ?? []);
  const names = listed.filter((name) => /^[^.].*\.cfg$/.test(name)).toSorted();
  return Promise.all(names.length === 0 ? [read(path)] : names.map((name) => read(posix.join(path, name))));
}
