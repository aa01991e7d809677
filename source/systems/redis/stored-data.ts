/** Which of the files on disk hold the data of a Redis that cannot be asked? */
import { posix } from 'node:path';
import type { FileEntry } from '../../platform/files.ts';
import type { DataSetup, IgnoredData, LocatedMember, ReadDataFiles } from '../contract/data-rules.ts';
import { listSnapshotKeys, type SnapshotKey, type StoredString } from './snapshot-keys.ts';

const defaultLog = 'appendonlydir/appendonly.aof';
/** Each key costs a search of the append-only file. */
const maxComparedKeys = 200;
const maxComparedBytes = 256;

/**
 * Only a database with keys is saved. It begins with SELECTDB, its number and RESIZEDB (src/rdb.c, rdbSaveDb). An empty
 * server's snapshot has about 100 bytes, so one that was too long to read has data.
 */
function hasData(file: FileEntry | null | undefined): boolean {
  if (file?.kind !== 'file') return false;
  const { head, isWhole } = file;
  const selectDb = 0xfe;
  const resizeDb = 0xfb;
  const body = head.subarray(0, -8); // without the checksum
  return !isWhole || body.some((byte, index) => byte === selectDb && body[index + 2] === resizeDb);
}

/** Before Redis 7, the append-only file has neither a folder nor a manifest (redis.io, "Redis persistence"). */
const listLogNames = (log: string): readonly string[] => [`${log}.manifest`, posix.basename(log)];

/** Returns the files of the append-only file `log`, given the entries of `listLogNames`. A missing part is null. */
async function readLog(
  log: string,
  [manifest, single]: readonly (FileEntry | null)[],
  read: ReadDataFiles,
): Promise<readonly (FileEntry | null)[]> {
  const names = manifest?.head.toString().match(/(?<=^file )\S+(?=.* type [bi])/gm) ?? [];
  const parts = names.length === 0 ? [] : await read(names.map((name) => posix.join(posix.dirname(log), name)));
  return [...[manifest, single].filter((file) => file != null), ...parts];
}

/** Another RDB file may have compressed a string of over 20 bytes in which three bytes repeat (src/rdb.c, src/lzf_c.c). */
const isSearchable = ({ text }: StoredString): boolean =>
  text.length <= 20 || (text.length <= maxComparedBytes && !/(?=(...)).+\1/s.test(text));

/** A string is either in the RDB file that the log begins with, or an argument of a later command. */
function isLogged({ name, value }: SnapshotKey, log: string): boolean {
  const toArgument = ({ text }: StoredString): string => `\r\n$${text.length}\r\n${text}\r\n`;
  const has = (part: StoredString): boolean =>
    log.includes(part.stored.toString('latin1')) || log.includes(toArgument(part));
  if (!has(name)) return false;
  if (value === null || !isSearchable(value) || has(value)) return true;

  // Any command but SET may have computed the value, as INCR does.
  const beforeMentions = log.split(toArgument(name)).slice(0, -1);
  return beforeMentions.some((text) => text.slice(-4).toUpperCase() !== '\nSET');
}

/**
 * Whether the snapshot has data that the append-only file never got; null if they cannot be compared. Their ages alone
 * do not tell, because a clean shutdown writes the snapshot last.
 */
function isLogStale(saved: FileEntry, log: readonly (FileEntry | null)[]): boolean | null {
  if (log.some((file) => file !== null && file.modifiedAt >= saved.modifiedAt)) return false;
  const keys = listSnapshotKeys(saved.head, maxComparedKeys).filter(({ name }) => isSearchable(name));
  if (keys.length === 0 || !log.every((file) => file?.isWhole)) return null;

  const text = log.map((file) => file?.head.toString('latin1')).join('');
  return !keys.every((key) => isLogged(key, text));
}

/** Settings that cannot be read may turn the append-only file on. @throws StackError */
export async function findIgnoredSnapshot(
  { loads = defaultLog, snapshot = 'dump.rdb', isReplica }: DataSetup,
  read: ReadDataFiles,
): Promise<IgnoredData | null> {
  if (isReplica || loads === snapshot) return null;
  const [saved, ...entries] = await read([snapshot, ...listLogNames(loads)]);
  if (!saved || !hasData(saved)) return null;

  const fix = 'start it without appendonly, run CONFIG SET appendonly yes, and then make the edit';
  const log = await readLog(loads, entries, read);
  if (log.length === 0)
    return {
      loss: `would start empty and lose the keys in ${snapshot}, because it has no append-only file yet; ${fix}`,
    };

  const isStale = isLogStale(saved, log);
  if (isStale === null)
    return {
      doubt: `its append-only file was not compared with the newer ${snapshot}, which matters only if appendonly was off in its last run`,
    };
  return isStale
    ? { loss: `would load an old append-only file, and lose the newer data in ${snapshot}; ${fix}` }
    : null;
}

/** @throws StackError */
export async function findRedisFiles(
  { platform, details: { container, workingDirectory, lastStartAt } }: LocatedMember,
  { directory, files = [], loads, snapshot, source, isReplica, isCertain }: DataSetup,
): Promise<readonly string[] | null> {
  const isStopped = container.state !== 'running' && container.state !== 'paused';
  if (source === null && !(isStopped && isCertain)) return files;
  const inspector = await platform.openFiles?.();
  if (!inspector || !directory || !loads || !snapshot) return null;
  if (files.length === 0 || (isStopped && isReplica)) return [];

  const toPath = (name: string): string => posix.resolve(workingDirectory || '/', directory, name);
  const read: ReadDataFiles = (names) =>
    Promise.all(names.map((name) => inspector.readEntry(container.id, toPath(name))));
  const logName = loads === snapshot ? defaultLog : loads;
  const [saved, ...entries] = await read([snapshot, ...listLogNames(logName)]);
  // A server creates its append-only file when it starts, but may write its first snapshot only when it stops.
  const snapshots = isStopped && !hasData(saved) ? [] : [snapshot];
  if (loads !== snapshot) return entries.some(Boolean) ? files : snapshots;
  if (!saved && source !== null) return null;

  // CONFIG SET may have turned the append-only file on during the last run. A file's time has whole seconds.
  const log = await readLog(logName, entries, read);
  const isLogInUse = log.some((file) => file !== null && file.modifiedAt + 1_000 > (lastStartAt ?? 0));
  return isStopped && isLogInUse ? [snapshot, logName] : snapshots;
}
