/**
 * Decides the *fate* of a member's data in a change: it is kept, it is lost, or that is unknown. Data is lost if its files
 * do not survive the change, and also if they survive but the server's next start would not find them. Pure.
 */
import { sanitizeLine } from '../base/format.ts';
import type { ContainerChange, DataFate, MemberData } from '../model/guard.ts';
import {
  type ContainerStorage,
  type Disruption,
  findStorageArea,
  isWithinFolder,
  type Remount,
  type StorageArea,
} from '../platform/storage.ts';
import type { DataLocation } from '../systems/contract/data-rules.ts';
import { isCustomaryDataPath } from './directories.ts';

/** `location` has absolute directories. `storage` is null if the platform does not report it. */
export function findDataFate(
  location: DataLocation,
  storage: ContainerStorage | null,
  disruption: Disruption,
): DataFate {
  const fateOfFiles = findFateInStorage(location.directories, storage, disruption);
  // A member that never saves loses its data even if its files survive.
  if (location.saves !== 'never' || fateOfFiles.outcome === 'lost') return fateOfFiles;
  return { outcome: 'lost', why: 'persistence is off, so its data is only in memory', keepsFiles: true };
}

function findFateInStorage(
  directories: readonly string[] | null,
  storage: ContainerStorage | null,
  disruption: Disruption,
): DataFate {
  if (storage === null) return { outcome: 'unknown', why: 'its mounts are unknown' };
  if (directories === null) return guessFate(storage.areas, disruption);

  const places = directories.map((path) => ({ path, area: findStorageArea(storage.areas, path) }));
  const lost = places.find(({ area }) => area?.lostOn.includes(disruption));
  const affected = lost ?? places.find(({ area }) => area?.uncertainOn?.includes(disruption));
  if (affected === undefined) return { outcome: 'kept' };

  const why = `${sanitizeLine(affected.path)} is in ${affected.area?.description}`;
  return lost === undefined ? { outcome: 'unknown', why } : { outcome: 'lost', why, keepsFiles: false };
}

/** Mounts of configuration, certificates, scripts and sockets. */
const neverHoldsData =
  /^\/(etc|usr|sys|proc|dev|run|var\/run|tmp|docker-entrypoint[^/]*)(\/|$)|\/(certs?|tls|ssl|secrets|conf(ig)?|pg_stat_tmp)(\/|$)|\.(conf|ya?ml|json|sh|sql|pem|crt|key|acl)$/;
const probablyHoldsData = /postgres|pg|redis|valkey|etcd|data/i;

/**
 * Whether the container has no lasting mount that could hold data. A volume that is mounted at the wrong path still
 * counts as one, because it shows that the data was meant to last.
 */
export const hasNoVolume = ({ areas }: ContainerStorage): boolean =>
  areas.every(
    ({ path, lostOn }) => lostOn.includes('remove') || (neverHoldsData.test(path) && !/data|\/var\/lib\//.test(path)),
  );

/** Judges data whose directory is unknown. A lost mount whose path suggests data decides; otherwise all must agree. */
function guessFate(areas: readonly StorageArea[], disruption: Disruption): DataFate {
  const candidates = areas.filter(({ path }) => !neverHoldsData.test(path));
  const lost = candidates.filter(({ lostOn }) => lostOn.includes(disruption));
  const suspect = lost.find(({ path }) => probablyHoldsData.test(path));
  if (suspect !== undefined) {
    const why = `its data directory is unknown, and ${sanitizeLine(suspect.path)} is ${suspect.description}`;
    return { outcome: 'lost', why, keepsFiles: false };
  }
  if (lost.length === candidates.length)
    return { outcome: 'lost', why: 'it has no volume that lasts', keepsFiles: false };

  const isCertain = lost.length === 0 && !candidates.some(({ uncertainOn }) => uncertainOn?.includes(disruption));
  return isCertain ? { outcome: 'kept' } : { outcome: 'unknown', why: 'its data directory is unknown' };
}

/** Says why a container's replacement would not find its data; null if it would. `data` is absent for an unknown program. */
export function findDetachedData(
  { remounts = [], move }: Pick<ContainerChange, 'remounts' | 'move'>,
  data: MemberData | undefined,
): string | null {
  /** Whether the changed mount is the one that holds a data directory, or a new one between that mount and the directory. */
  function hidesData({ path, from }: Remount): boolean {
    if (data?.places === undefined) return from !== null && isCustomaryDataPath(path);
    return data.places.some(({ directory, mount }) => isWithinFolder(directory, path) && isWithinFolder(path, mount));
  }

  const remount = remounts.find(hidesData);
  if (remount !== undefined) {
    const { path, from, to } = remount;
    return sanitizeLine(
      `its replacement would mount ${to ?? 'nothing'} at ${path}, instead of ${from ?? 'the files that are there now'}`,
    );
  }
  // A new setting may only spell out the directory that the server already uses.
  if (move === undefined || data?.places?.[0]?.directory === move.to) return null;
  const unnamed = 'its default directory';
  return sanitizeLine(
    `its replacement would look for the data in ${move.to ?? unnamed}, instead of ${move.from ?? unnamed}`,
  );
}

export const describeUnreadSetup = (source: string): string =>
  sanitizeLine(`its data directory depends on ${source}, which paws-top cannot check`);

/**
 * Tells Redis's `appendonlydir/appendonly.aof` from its snapshot, `dump.rdb`. A snapshot's name has no folder, since
 * `dbfilename` cannot be a path (Redis's src/config.c).
 */
const isAppendOnlyFile = (name: string): boolean => name.includes('/');

/** Judges a server whose next start would load another file than it writes now. Returns undefined for any other server. */
function findFateOfLoadedFile(change: ContainerChange, data: MemberData): DataFate | undefined {
  const { files = [], areFilesCertain } = data;
  const { name, isCertain } = change.nextFile ?? data.nextFile ?? {};
  if (name === undefined || files.length === 0 || files.includes(name)) return undefined;

  // A Redis that starts with `appendonly yes` ignores its snapshot, and later overwrites it. Even a removal then counts
  // as a loss, because another tool may start the server afterwards.
  const enablesAppendOnly = isAppendOnlyFile(name) && !files.some(isAppendOnlyFile);
  const isLost = isCertain && areFilesCertain && (enablesAppendOnly || change.disruption !== 'remove');
  const why = sanitizeLine(`its next start ${isLost ? 'would' : 'may'} load ${name}, instead of ${files[0]}`);
  const fix = enablesAppendOnly
    ? 'run CONFIG SET appendonly yes on the running server first, or undo the edit'
    : 'configure it to load the file that it writes now';
  return isLost ? { outcome: 'lost', why, keepsFiles: true, fix } : { outcome: 'unknown', why: `${why}; ${fix}` };
}

/**
 * Judges whether the next start uses the same data directory. `nextStart` is the answer for the present container,
 * whose configuration file may have been edited. `doubt` says why the directory of its replacement is unknown.
 */
function findFateOfDirectory(
  { disruption, move, doubt }: ContainerChange,
  { nextStart, isReported }: MemberData,
): DataFate {
  // With a `move`, the replacement has another directory than `nextStart` assumes. `findDetachedData` judges that.
  const isAtRisk = move === undefined && nextStart !== undefined && nextStart.outcome !== 'kept';
  if (!isAtRisk) return doubt === undefined ? { outcome: 'kept' } : { outcome: 'unknown', why: doubt };
  if (disruption !== 'remove') return nextStart;
  // A removal starts nothing. If the server has said where its files are, it matters only that an edit is known to move them.
  if (isReported && nextStart.outcome === 'unknown') return { outcome: 'kept' };
  // The configuration file can still be corrected, but once the container is gone, nothing shows that it must be.
  return { outcome: 'unknown', why: nextStart.why };
}

/** Whether a server whose files survive a change would find them afterwards. */
export function findFateAtNextStart(change: ContainerChange, data: MemberData): DataFate {
  const fate = findFateOfDirectory(change, data);
  return fate.outcome === 'lost' ? fate : (findFateOfLoadedFile(change, data) ?? fate);
}
