/** Reads what a Patroni member has in its data directory, and compares it with what another member has. */
import { posix } from 'node:path';
import { formatLsn } from '../../../base/format.ts';
import type { StoredMember } from '../../contract/actions/start-order.ts';
import { configWithoutFiles, stringAtPath } from '../../find/config.ts';
import type { MemberConfig } from '../../find/discovery-types.ts';
import { mayOverrideDirectory } from '../../find/start-script.ts';
import { type FoundDirectory, searchDataDirectory } from '../../find/stored-directory.ts';
import { dataFolderNames, includedDirectory } from '../data-folders.ts';
import { patroniDiscovery } from '../discovery.ts';
import { readPatroniConfig } from '../discovery-files.ts';
import { findWalEnd, parseControl, type ReadDataFiles, readTimelines, type WalEnd } from './wal.ts';

/** `end` is infinite if the server runs, and its WAL was not read. `isSynchronous`: the cluster was in synchronous mode. */
export type StoredData = WalEnd & {
  readonly systemId: bigint;
  readonly isPrimary: boolean;
  readonly isSynchronous: boolean;
};

export type StoredNode = StoredMember & { readonly data: StoredData | 'empty' | 'unknown' | 'damaged' };
export type ReadableNode = StoredMember & { readonly data: StoredData };

/** `skipsRunning`: the WAL of the standbys that run is not needed. */
type ReadOptions = { readonly skipsRunning: boolean };

/** Patroni keeps a copy of the cluster's configuration in the data directory (patroni/config.py, save_cache). */
const settingsCopy = 'patroni.dynamic.json';
/** A timeline's history, the largest file that is read whole, grows by about 50 bytes with each promotion. */
const maxFileBytes = 4 * 2 ** 20;

export function readConfigFile({ startup, readSettings }: StoredMember): Promise<MemberConfig['file']> {
  const { args, env } = configWithoutFiles(startup, patroniDiscovery);
  const resolve = (arg: string): string =>
    /\.ya?ml$/.test(arg) ? posix.resolve(startup.workingDirectory || '/', arg) : arg;
  return readPatroniConfig({ args: args.map(resolve), env }, readSettings);
}

/** Patroni ignores PGDATA, but a start script may pass it on, so it is only a place to search. */
async function findDirectory(member: StoredMember): Promise<FoundDirectory> {
  const { startup, readSettings } = member;
  const fixed = startup.origin.isShipped ? includedDirectory : startup.env.PATRONI_POSTGRESQL_DATA_DIR;
  if (fixed) return { path: fixed };

  const configured = stringAtPath(await readConfigFile(member), 'postgresql', 'data_dir');
  if (configured && !(await mayOverrideDirectory('patroni', startup, readSettings))) return { path: configured };
  const likely = [configured, startup.env.PGDATA].filter((path) => path != null);
  return searchDataDirectory(member, { likely, names: dataFolderNames, marker: settingsCopy });
}

async function readData(member: StoredMember, options: ReadOptions): Promise<StoredNode['data']> {
  const directory = await findDirectory(member);
  if (typeof directory === 'string') return directory;
  const resolve = (path: string): string => posix.resolve(member.startup.workingDirectory || '/', directory.path, path);
  const read: ReadDataFiles = (paths, scan) => member.readFiles(paths.map(resolve), scan ?? maxFileBytes);

  const [controlFile, settings] = await read(['global/pg_control', settingsCopy]);
  if (!controlFile) {
    const [folder] = await member.readFiles([resolve('.')]);
    return folder?.isEmpty === false ? 'damaged' : 'empty';
  }
  const control = parseControl(controlFile.head);
  if (typeof control === 'string') return control;

  const { systemId, isPrimary, isShutDown } = control;
  const wal =
    member.state === 'running' && !isShutDown && (isPrimary || options.skipsRunning)
      ? { timelines: await readTimelines(read, control), end: Number.POSITIVE_INFINITY }
      : await findWalEnd(read, control);
  if (wal === null) {
    // pg_wal may be a link into another mount.
    const [folder] = await member.readFiles([resolve('pg_wal')]);
    return folder ? 'damaged' : 'unknown';
  }
  const isSynchronous = /"synchronous_mode": (true|"on"|"quorum")/.test(settings?.head.toString() ?? '');
  return { ...wal, systemId, isPrimary, isSynchronous };
}

/** @throws StackError */
export const readNode = async (member: StoredMember, options: ReadOptions): Promise<StoredNode> => ({
  ...member,
  data: await readData(member, options),
});

export const isReadable = (node: StoredNode): node is ReadableNode => typeof node.data !== 'string';

/** Whether the timeline of `other` is that of `data`, or one of its ancestors. */
const descendsFrom = (data: StoredData, other: StoredData): boolean =>
  data.systemId === other.systemId &&
  other.timelines.every(
    ({ id, begin }, index) => id === data.timelines[index]?.id && begin === data.timelines[index].begin,
  );

/** Whether a failover or a switchover has led from the timeline of `other` to that of `data`. */
export const succeeds = (data: StoredData, other: StoredData): boolean =>
  descendsFrom(data, other) && data.timelines.length > other.timelines.length;

/** Whether `data` has every write of `other`. */
export function includesWrites(data: StoredData, other: StoredData): boolean {
  if (data === other) return true;
  if (!descendsFrom(data, other)) return false;
  const branch = data.timelines[other.timelines.length];
  // A primary wrote its timeline. If it has less of it than a standby, it has lost WAL, and may have written other WAL.
  return branch === undefined ? !other.isPrimary && other.end <= data.end : other.end <= branch.begin;
}

const unreadStates = {
  empty: 'has no data',
  unknown: 'may have data that cannot be found or read',
  damaged: 'has a damaged pg_control or WAL',
};

/** Completes a sentence that begins with the member's name. */
export function describeData({ data }: StoredNode): string {
  if (typeof data === 'string') return unreadStates[data];
  const timeline = `timeline ${data.timelines.at(-1)?.id}`;
  if (!Number.isFinite(data.end)) return `runs as a primary on ${timeline}`;
  return `was a ${data.isPrimary ? 'primary' : 'standby'}, and has ${timeline} up to ${formatLsn(data.end)}`;
}
