import { posix } from 'node:path';
import { firstOf, type ReadFile } from '../find/config.ts';

const usual = ['/usr/local/etc/haproxy/haproxy.cfg', '/etc/haproxy/haproxy.cfg', '/bitnami/haproxy/conf/haproxy.cfg'];

/** The text of all configuration files that the command line names, in order; null if none can be read. */
export async function readConfiguration(args: readonly string[], read: ReadFile): Promise<string | null> {
  const paths = pathsIn(args);
  if (paths.length === 0) return firstOf(usual, read);
  const texts = (await Promise.all(paths.map((path) => readPath(path, read)))).flat().filter((text) => text !== null);
  return texts.length === 0 ? null : texts.join('\n');
}

/** Each `-f`, and everything after `--`; `-C` is the folder that they are relative to (management guide, "Starting HAProxy"). */
function pathsIn(args: readonly string[]): readonly string[] {
  const end = args.includes('--') ? args.indexOf('--') : args.length;
  const valuesOf = (flag: string) => args.slice(0, end).filter((_, at) => args[at - 1] === flag);
  const folder = valuesOf('-C').at(-1) ?? '';
  return [...valuesOf('-f'), ...args.slice(end + 1)]
    .map((path) => (posix.isAbsolute(path) ? path : posix.join(folder, path)))
    .filter(posix.isAbsolute);
}

/** Of a folder, HAProxy loads the files that end in `.cfg` and are not hidden, in lexical order. */
async function readPath(path: string, read: ReadFile): Promise<readonly (string | null)[]> {
  // The engine answers a read of a folder with its first file, so only the listing tells the two apart.
  const listed = path.endsWith('.cfg') ? [] : ((await read.list?.(path)) ?? []);
  const names = listed.filter((name) => /^[^.].*\.cfg$/.test(name)).toSorted();
  return Promise.all(names.length === 0 ? [read(path)] : names.map((name) => read(posix.join(path, name))));
}
