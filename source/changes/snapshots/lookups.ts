/** Decides whether a server would find the data of a snapshot, or would start without it after an edit of its settings. */
import { posix } from 'node:path';
import { nameStore } from '../../guard/directories.ts';
import { listMarkedDirectories, markersByServer } from '../../guard/markers.ts';
import { dataRulesBySystem } from '../../guard/rules.ts';
import { isWithinFolder } from '../../platform/storage.ts';
import type { VolumeShell } from '../../platform/volumes.ts';
import { recogniseContainerRole } from '../../systems/find/recognise.ts';
import { policyOfContainer } from '../included/policy.ts';
import { runOrThrow } from './mirror.ts';
import type { Service } from './services.ts';
import { folderOf, isMemory, keyOf, type SavedSnapshot, type Source } from './store.ts';

/** `path` starts at the top of its source. */
export type DataFile = { readonly path: string; readonly modifiedAt: number; readonly isRdb: boolean };

/** Lists the files that show where a server kept its data, for each source that does not record it. @throws StackError */
export async function readDataFiles(
  shell: VolumeShell,
  snapshot: SavedSnapshot,
): Promise<ReadonlyMap<Source, readonly DataFile[]>> {
  const patterns = [...new Set(Object.values(markersByServer).flat()), '*.rdb', '*.aof', '*.manifest'];
  // An RDB file may have any name, so each file at the top is looked at.
  const wanted = `! -path './*/*' ${patterns.map((pattern) => `-o -path '*/${pattern}'`).join(' ')}`;
  const isRdb = 'case $(head -c 9 "$f") in REDIS[0-9]*|VALKEY[0-9]*) rdb=1;; *) rdb=0;; esac';
  const print = `sh -c 'for f; do ${isRdb}; stat -c "$rdb %Y %n" "$f"; done' sh`;

  const files = new Map<Source, readonly DataFile[]>();
  for (const source of snapshot.sources) {
    if (source.server === undefined || source.server.lookup !== undefined || isMemory(source)) continue;
    const find = `find . -maxdepth 7 -type f \\( ${wanted} \\) -exec ${print} {} +`;
    // A missing folder is reported later, as damage.
    const output = await runOrThrow(shell, `cd ${folderOf(snapshot)}/${keyOf(source)} || exit 0; ${find}`);
    const lines = Buffer.from(output, 'latin1').toString();
    const found = [...lines.matchAll(/^([01]) (\d+) \.\/(.+)$/gm)];
    files.set(
      source,
      found.map(([, rdb, time, path = '']) => ({ path, modifiedAt: Number(time), isRdb: rdb === '1' })),
    );
  }
  return files;
}

/** Redis 7 keeps a log in several files beside a manifest, and also loads the single file of Redis 6 (redis src/aof.c). */
function listRedisLookups(files: readonly DataFile[]): readonly string[] {
  const isPart = ({ path }: DataFile): boolean => /\.\d+\.(base|incr)\.(rdb|aof)$/.test(path);
  const logs = files.filter(({ path }) => path.endsWith('.aof'));
  const directoryOf = (file: DataFile): string => posix.join(file.path, isPart(file) ? '../..' : '..');
  // A server with a log also writes an RDB file now and then, which lacks the later writes.
  const isStale = (file: DataFile): boolean =>
    logs.some((log) => directoryOf(log) === directoryOf(file) && log.modifiedAt > file.modifiedAt);

  return files.flatMap((file) => {
    const { path } = file;
    if (isPart(file)) return [];
    if (path.endsWith('.manifest')) return path.slice(0, -'.manifest'.length);
    if (logs.includes(file)) return posix.join(directoryOf(file), 'appendonlydir', posix.basename(path));
    return file.isRdb && !isStale(file) ? path : [];
  });
}

/** Lists each `lookup` with which this kind of server would load one of these files. */
export function deriveLookups(server: string, files: readonly DataFile[]): readonly string[] {
  // A server that works from its memory loads a file, and the others open a directory.
  const loadsFile = dataRulesBySystem.entries().some(([name, rules]) => name === server && rules.saveMemory);
  if (loadsFile) return listRedisLookups(files);
  return listMarkedDirectories(
    server,
    files.map(({ path }) => path),
  );
}

/** RabbitMQ's folder ends with its host's name, which only a container has. Without one, any host's folder fits. */
const hostFolder = /(^|\/)[^/@]+@([^/]+)$/;
const withoutHost = (lookup: string): string => lookup.replace(hostFolder, '') || '.';

export const isSameLookup = (a: string, b: string): boolean => a === b || withoutHost(a) === b || a === withoutHost(b);

/** Says what makes a server load `then` again instead of `now`. */
export function adviseLookup(then: string, now: string): string {
  const host = withoutHost(then) === withoutHost(now) ? hostFolder.exec(then)?.[2] : undefined;
  return host === undefined
    ? 'put its earlier settings back into the Compose file'
    : `give it \`hostname: ${host}\` in the Compose file`;
}

/** Of a host folder, a snapshot has only the data directory, but a `lookup` starts at the mount. */
function findPathInMount({ mounts }: Service, folder: string): string {
  const binds = [...mounts.values()].filter(({ type, source }) => type === 'bind' && isWithinFolder(folder, source));
  const [nearest] = binds.toSorted((a, b) => b.source.length - a.source.length);
  return posix.relative(nearest?.source ?? folder, folder);
}

/**
 * Lists each `lookup` with which a server would find its saved data; none if that is unknown. The recorded one counts
 * first, because files cannot tell which of two data directories was in use. `nameHere` names a source in this checkout.
 */
export function listSavedLookups(
  { snapshot, files }: { readonly snapshot: SavedSnapshot; readonly files: ReadonlyMap<Source, readonly DataFile[]> },
  service: Service,
  nameHere: (source: Source) => string,
): readonly string[] {
  const own = snapshot.sources.filter(({ server }) => server?.service === service.name);
  const recorded = own.flatMap(({ server }) => server?.lookup ?? []);
  // The included stack's settings are not read. A `before-load` snapshot is saved because its server ignores the files.
  if (recorded.length > 0 || policyOfContainer(service.startup).isManaged || snapshot.kind === 'before-load')
    return recorded;

  const server = recogniseContainerRole(service.startup) ?? nameStore(service.startup) ?? '';
  return own.flatMap((source) => {
    const top = 'folder' in source ? findPathInMount(service, nameHere(source)) : '';
    return deriveLookups(server, files.get(source) ?? []).map((lookup) => posix.join(top, lookup));
  });
}
