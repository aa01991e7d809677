/**
 * Works out which files hold the data of a Redis that cannot be queried, and whether a start would ignore some of them.
 * With appendonly on, Redis loads only its append-only file, so keys that are only in its snapshot are lost.
 *
 * Here, `log` means the append-only file, and `saved` the snapshot. In a `DataSetup`, `loads` is the file that Redis
 * loads at its start, which equals `snapshot` if appendonly is off. `source` is the configuration file or script that
 * decides the setup, and `isCertain` is false if a file cannot be read or a script may override it.
 */

import { posix } from 'node:path';
import { setImmediate as yieldToEvents } from 'node:timers/promises';
import type { FileEntry } from '../../platform/files.ts';
import type { TimedLine } from '../../platform/log-lines.ts';
import type { DataSetup, IgnoredData, LastRun, LocatedMember, ReadDataFiles } from '../contract/data-rules.ts';
import { listSnapshotKeys, readSavedAt, type SnapshotKey, type StoredString } from './snapshot-keys.ts';

const defaultLog = 'appendonlydir/appendonly.aof';
/** Each key costs a search of the append-only file. */
const maxComparedKeys = 50;
const maxComparedBytes = 256;
/** A file's time is rounded down to whole seconds, so the true time may be this much later. */
const fileTimeErrorMs = 1_000;

/**
 * Whether a snapshot has keys. Redis saves only databases with keys, each after SELECTDB, its number and RESIZEDB
 * (src/rdb.c, rdbSaveDb). An empty server's snapshot has about 100 bytes, so one that was too long to read has data.
 */
export function hasData(file: FileEntry | null | undefined): boolean {
  if (file?.kind !== 'file') return false;
  const { head, isWhole } = file;
  const selectDb = 0xfe;
  const resizeDb = 0xfb;
  const body = head.subarray(0, -8); // without the checksum
  return !isWhole || body.some((byte, index) => byte === selectDb && body[index + 2] === resizeDb);
}

/** Returns the manifest's name, and that of the single file used before Redis 7 (redis.io, "Redis persistence"). */
export const listLogNames = (log: string): readonly string[] => [`${log}.manifest`, posix.basename(log)];

/** Returns the files of the append-only file `log`, given the entries of `listLogNames`. A missing part is null. */
export async function readLog(
  log: string,
  [manifest, single]: readonly (FileEntry | null)[],
  read: ReadDataFiles,
): Promise<readonly (FileEntry | null)[]> {
  // A manifest's line is `file NAME seq N type T`. Redis loads the types b (base) and i (increment).
  const names = manifest?.head.toString().match(/(?<=^file )\S+(?=.* type [bi])/gm) ?? [];
  const parts = names.length === 0 ? [] : await read(names.map((name) => posix.join(posix.dirname(log), name)));
  return [...[manifest, single].filter((file) => file != null), ...parts];
}

/**
 * Whether a search would find the string in an append-only file, which may begin with an RDB file. False if it is very
 * long, or if RDB may compress it: over 20 bytes, with three bytes repeating (src/rdb.c, src/lzf_c.c).
 */
const isSearchable = ({ text }: StoredString): boolean =>
  text.length <= 20 || (text.length <= maxComparedBytes && !/(?=(...)).+\1/s.test(text));

/** Whether the log has the key: in the RDB file that the log begins with, or as an argument of a later command. */
function isLogged({ name, value }: SnapshotKey, log: string): boolean {
  const toArgument = ({ text }: StoredString): string => `\r\n$${text.length}\r\n${text}\r\n`;
  const has = (part: StoredString): boolean =>
    log.includes(toArgument(part)) || log.includes(part.stored.toString('latin1'));

  // Any command but SET may have computed the value, as INCR does, so the key's name after such a command is enough.
  const argument = toArgument(name);
  for (let at = log.indexOf(argument); at >= 0; at = log.indexOf(argument, at + 1))
    if (log.slice(at - 4, at).toUpperCase() !== '\nSET') return true;
  return has(name) && (value === null || !isSearchable(value) || has(value));
}

/** Whether the append-only file lacks one of the snapshot's first keys. A sample can refute that it is current, but not prove it. */
export async function lacksSampledKey(saved: FileEntry, log: readonly (FileEntry | null)[]): Promise<boolean> {
  if (!log.every((file) => file?.isWhole)) return false;

  const text = log.map((file) => file?.head.toString('latin1')).join('');
  for (const key of listSnapshotKeys(saved.head, maxComparedKeys)) {
    if (isSearchable(key.name) && !isLogged(key, text)) return true;
    await yieldToEvents();
  }
  return false;
}

/**
 * Parses a clean shutdown. Both steps have one log level, so a save without an fsync means that appendonly was off
 * (src/server.c, finishShutdown).
 */
export function readRedisShutdown(lines: readonly TimedLine[]): Omit<LastRun, 'startedAt'> | null {
  const find = (words: string): TimedLine | undefined => lines.findLast(({ text }) => text.includes(words));
  const wasAppendOnly = find('Calling fsync() on the AOF file') !== undefined;
  const hasSaved = find('Saving the final RDB snapshot') !== undefined;
  const begin = find('User requested shutdown');
  const end = find('is now ready to exit');
  return begin && end && (wasAppendOnly || hasSaved) ? { endedAt: end.at, wasAppendOnly } : null;
}

/** Finds a snapshot that a start would ignore, because appendonly is on or may be on. @throws StackError */
export async function findIgnoredSnapshot(
  { snapshot = 'dump.rdb', loads = snapshot, isReplica, isCertain, isLoadFixed }: DataSetup,
  read: ReadDataFiles,
  readLastRun: () => Promise<LastRun | null>,
): Promise<IgnoredData | null> {
  const loadsLog = loads !== snapshot;
  if (isReplica || ((isCertain || isLoadFixed) && !loadsLog)) return null;
  const logName = loadsLog ? loads : defaultLog;
  const [saved, ...entries] = await read([snapshot, ...listLogNames(logName)]);
  if (!saved || !hasData(saved)) return null;

  const log = await readLog(logName, entries, read);
  const state = await judgeAppendOnlyFile(saved, log, await readLastRun());
  if (state === 'current') return null;
  if (state === 'unproven') return 'unproven';
  if (!loadsLog)
    return {
      doubt: `its settings cannot all be read; if they turn appendonly on, it ignores ${snapshot}; to rule that out, give the server the option --appendonly no`,
    };

  const fix = 'start it without appendonly, run CONFIG SET appendonly yes, and then make the edit';
  return {
    missing: {
      loss: `would start empty and lose the keys in ${snapshot}, because it has no append-only file yet; ${fix}`,
    },
    stale: { loss: `would load an old append-only file, and lose any newer data in ${snapshot}; back up both, ${fix}` },
    unknown: {
      doubt: `it loads its append-only file, and not ${snapshot}; if its last run had appendonly off, back up ${snapshot} now`,
    },
  }[state];
}

/** Tells whether the log has the snapshot's data. An older log may, as a clean shutdown writes the snapshot last. */
async function judgeAppendOnlyFile(
  saved: FileEntry,
  log: readonly (FileEntry | null)[],
  lastRun: LastRun | null,
): Promise<'missing' | 'current' | 'stale' | 'unknown' | 'unproven'> {
  if (log.length === 0) return 'missing';

  // Copying an old snapshot gives it a new modification time, so the time that is stored inside it counts too.
  const savedAt = Math.min(saved.modifiedAt, readSavedAt(saved.head) ?? Infinity);
  const isSavedByLastRun =
    lastRun !== null && lastRun.startedAt < savedAt + fileTimeErrorMs && savedAt <= lastRun.endedAt;
  const isLogNewer = log.some((file) => file !== null && file.modifiedAt >= savedAt);
  // If the last run had appendonly off, a newer log may be a copy, or come from a run that is not known.
  if (isSavedByLastRun && !lastRun.wasAppendOnly) return isLogNewer ? 'unknown' : 'stale';
  if (isSavedByLastRun || isLogNewer) return 'current';
  // The last run is unknown, as after a crash or `docker compose down`, and a snapshot does not record the setting.
  return (await lacksSampledKey(saved, log)) ? 'stale' : 'unproven';
}

/** Lists the files that hold the server's data; null if the files on disk do not show that. @throws StackError */
export async function findRedisFiles(
  { platform, details: { container, workingDirectory, lastStartAt } }: LocatedMember,
  { directory, files = [], loads, snapshot, source, isReplica, isCertain }: DataSetup,
): Promise<readonly string[] | null> {
  const isStopped = container.state !== 'running' && container.state !== 'paused';
  const isSetByFileOrScript = source !== null;
  const needsDiskCheck = isSetByFileOrScript || (isStopped && isCertain);
  if (!needsDiskCheck) return files;
  const inspector = await platform.openFiles?.();
  if (!inspector || !directory || !loads || !snapshot) return null;
  // The server saves nothing, or will copy its master when it starts.
  if (files.length === 0 || (isStopped && isReplica)) return [];

  const toPath = (name: string): string => posix.resolve(workingDirectory || '/', directory, name);
  const read: ReadDataFiles = (names) =>
    Promise.all(names.map((name) => inspector.readEntry(container.id, toPath(name))));
  const loadsLog = loads !== snapshot;
  const logName = loadsLog ? loads : defaultLog;
  const [saved, ...entries] = await read([snapshot, ...listLogNames(logName)]);
  // A server creates its append-only file when it starts, but may write its first snapshot only when it stops.
  const snapshots = isStopped && !hasData(saved) ? [] : [snapshot];
  const hasLog = entries.some(Boolean);
  if (loadsLog) return hasLog ? files : snapshots;
  if (!saved && isSetByFileOrScript) return null;

  // CONFIG SET may have turned the append-only file on during the last run.
  const log = await readLog(logName, entries, read);
  const isLogInUse = log.some((file) => file !== null && file.modifiedAt + fileTimeErrorMs > (lastStartAt ?? 0));
  return isStopped && isLogInUse ? [snapshot, logName] : snapshots;
}
