/** Gathers the guard's input: each container's data directories, their mounts, and what its next start would load. */

import { posix } from 'node:path';
import { fallbackOnStackError } from '../base/errors.ts';
import { sanitizeLine } from '../base/format.ts';
import { displayName } from '../base/replicas.ts';
import { type ContainerRole, type SystemName, storageKeyOf } from '../base/topology.ts';
import { retryOnce } from '../base/wait.ts';
import type { MemberAccess } from '../model/access.ts';
import type { ContainerData, DataFate, MemberData, StackStorage } from '../model/guard.ts';
import type { ContainerDetails } from '../platform/container.ts';
import type { Platform } from '../platform/platform.ts';
import { assignReplicaNames } from '../platform/replicas.ts';
import { type ContainerStorage, type Disruption, findStorageArea } from '../platform/storage.ts';
import type { DataLocation, DataRules, DataSetup, LocatedMember } from '../systems/contract/data-rules.ts';
import { recogniseContainerRole } from '../systems/find/recognise.ts';
import { attachProcessLists } from '../systems/find/stack-discovery.ts';
import { searchDataDirectory } from '../systems/find/stored-directory.ts';
import {
  findHostDirectory,
  isRecognisedStore,
  listStoreDirectories,
  listVolumeDirectories,
  needsOwnDirectory,
} from './directories.ts';
import { checkReads } from './failed-reads.ts';
import { describeUnreadSetup, findDataFate, hasNoVolume } from './fate.ts';
import { hasUnusedDirectory, listMovedDirectories } from './moved-data.ts';
import { createRestartReader } from './next-start.ts';
import { dataRulesBySystem } from './rules.ts';
import { describeStoredMember } from './start-order.ts';
import { withStopSignal } from './stop-signal.ts';

/**
 * Reads the storage of one stack's `containers`. What cannot be read is reported as unknown or as `failedRead`. Members
 * without a container are included only with `hasCommands`: the user has configured commands that inject faults.
 */
export async function readStackStorage(
  platform: Platform,
  containers: readonly ContainerDetails[],
  access: readonly MemberAccess[],
  hasCommands = platform.membersFile?.faults !== undefined,
): Promise<StackStorage> {
  const entries = assignReplicaNames(containers).map(async (details) => {
    const members = access.filter(({ member }) => member.container === details.container.name);
    return [details.container.name, await readContainerData(platform, details, members)] as const;
  });
  const listed = hasCommands ? access.filter(({ member }) => member.container === '') : [];
  return Object.fromEntries(await Promise.all([...entries, ...listed.map(readDataWithoutContainer)]));
}

/** A machine's files outlast a process, so only what a member holds in memory is at risk. */
const machineStorage: ContainerStorage = {
  areas: [{ path: '/', description: "its machine's file system", lostOn: [] }],
  isRemovedOnStop: false,
  unit: '',
};

async function readDataWithoutContainer(access: MemberAccess): Promise<readonly [string, ContainerData]> {
  const { member } = access;
  const rules = dataRulesBySystem.get(member.system);
  // Only a system that may keep its data in memory alone has `ask`, which gives null if the member does not tell. All
  // others save to files, and on a machine it does not matter in which directories.
  const location = rules?.ask ? await rules.ask(access).catch(fallbackOnStackError(null)) : { directories: null };
  const memberData = location ? toMemberData(location, machineStorage) : unknownData;
  const data = rules === undefined ? {} : { [member.system]: memberData };

  const key = storageKeyOf(member);
  return [key, { name: member.name, isRunning: true, isRemovedOnStop: false, unit: key, data }];
}

const unknownFate = { outcome: 'unknown', why: 'it does not tell whether it saves its data' } as const;
const unknownData: MemberData = {
  fates: { stop: unknownFate, restart: unknownFate, recreate: unknownFate, remove: unknownFate },
  isSavedPeriodically: false,
  isCache: false,
};

/** Reads where one container keeps data. Reads through `rawPlatform` are neither retried nor reported as `failedRead`. */
async function readContainerData(
  rawPlatform: Platform,
  details: ContainerDetails,
  members: readonly MemberAccess[],
): Promise<ContainerData> {
  const { container } = details;
  const reads = checkReads(rawPlatform);
  const { platform } = reads;
  const storage = (await platform.storage?.(details).catch(fallbackOnStackError(null))) ?? null;
  const role = members.length > 0 ? null : await readRole(platform, details);

  const data: Partial<Record<SystemName, MemberData>> = {};
  for (const [system, rules] of dataRulesBySystem) {
    const access = members.find(({ member }) => member.system === system) ?? null;
    // The members that discovery has found override the role that the container's settings suggest.
    const runsSystem = members.length > 0 ? access !== null : role === system;
    if (!runsSystem) continue;

    const member = { platform, details, access: container.state === 'running' ? access : null };
    data[system] = await withStopSignal(await readMemberData(rules, member, storage), member, storage);
  }
  // A proxy or a Sentinel keeps nothing that it cannot learn again.
  const isOtherProgram = members.length === 0 && (role === null || role === 'backend');
  const failedRead = reads.failure();
  return {
    name: displayName(container),
    isRunning: container.state === 'running' || container.state === 'paused',
    isRemovedOnStop: storage?.isRemovedOnStop ?? details.isAutoRemoved === true,
    unit: storage?.unit ?? container.id,
    hasNoVolume: storage !== null && hasNoVolume(storage),
    ...(details.origin.isShipped && { isIncluded: true }),
    data,
    // A folder that cannot be read counts as used, which is on the safe side.
    stores: isOtherProgram ? await readStores(rawPlatform, details, storage) : [],
    ...(isOtherProgram && (await readHostData(rawPlatform, details))),
    ...(failedRead !== null && { failedRead }),
  };
}

/** Finds a data directory named after the host. An empty one is unused: a configuration file may set another name. */
async function readHostData(platform: Platform, details: ContainerDetails): Promise<Pick<ContainerData, 'hostData'>> {
  const { container, hostname } = details;
  const directory = findHostDirectory(details);
  if (directory === null) return {};
  if (await platform.isFolderEmpty?.(container.id, directory).catch(fallbackOnStackError(false))) return {};
  // The default is the start of the container's id (docs.docker.com/engine/network, "IP address and hostname").
  return { hostData: { directory, hostname, isGenerated: hostname === container.id.slice(0, 12) } };
}

/** Recognises a server by its settings, or else by its processes, which discovery may have failed to list. */
async function readRole(platform: Platform, details: ContainerDetails): Promise<ContainerRole> {
  const role = recogniseContainerRole(details);
  if (role !== null) return role;
  const [withProcesses = details] = await attachProcessLists(platform, [details], null);
  return recogniseContainerRole(withProcesses);
}

/** Finds where a server keeps its data now, and which directory and file its next start would use. */
async function readMemberData(
  rules: DataRules,
  member: LocatedMember,
  storage: ContainerStorage | null,
): Promise<MemberData> {
  const { platform, details, access } = member;
  const [located, isEmpty = false] = await Promise.all([
    rules.locate(member).catch(fallbackOnStackError<DataLocation>({ directories: null })),
    access !== null && rules.isEmpty?.(access).catch(fallbackOnStackError(false)),
  ]);
  const configured = located.directories && (await resolveDirectories(platform, details, located.directories));
  const directories = configured ?? (await searchMounts(rules, member, storage));
  const data = {
    ...toMemberData({ ...located, directories }, storage),
    isEmpty,
    isReported: located.isReported === true,
  };
  // The configuration of the included stack (`isShipped`) is not read, so its next start is not predicted.
  const setup = details.origin.isShipped
    ? null
    : await rules.readSetup(details, createRestartReader(platform, details));
  if (setup === null) return data;

  // `isReported` means that the running server itself has named its directory.
  const reportedDirectory = located.isReported ? directories?.[0] : undefined;
  const nextStart = await predictNextStart(rules, member, setup, reportedDirectory);
  const runningSetup =
    located.isReported && access ? await rules.askSetup?.(access).catch(fallbackOnStackError(null)) : null;
  const { source, isCertain } = setup;
  const predicted = { ...data, nextStart, nextFile: { name: setup.loads, isCertain } };
  if (runningSetup) return { ...predicted, files: runningSetup.files, areFilesCertain: true };

  // The configuration may have been edited since the server started, so the data files on disk are better evidence.
  const stored = await rules.findFiles?.(member, setup).catch(fallbackOnStackError(null));
  const isUnconfirmed = stored === null && source !== null && nextStart.outcome === 'kept';
  return {
    ...predicted,
    nextStart: isUnconfirmed ? unconfirmedFile : nextStart,
    files: stored ?? setup.files,
    areFilesCertain: isCertain,
  };
}

/** Looks for a server's files, if neither its settings nor its mounts show whether they last. Null if none are found. */
async function searchMounts(
  { storedFiles }: DataRules,
  { platform, details }: LocatedMember,
  storage: ContainerStorage | null,
): Promise<readonly string[] | null> {
  const stored = describeStoredMember({ platform, access: async () => [] }, details, false);
  if (stored === null || findDataFate({ directories: null }, storage, 'remove').outcome !== 'unknown') return null;

  for (const marker of storedFiles.markers) {
    const search = { likely: [], names: storedFiles.folders, marker };
    const found = await searchDataDirectory(stored, search).catch(fallbackOnStackError('unknown'));
    if (typeof found !== 'string') return [found.path];
  }
  return null;
}

const unconfirmedFile: DataFate = {
  outcome: 'unknown',
  why: 'it does not report its settings, and paws-top cannot find the file that its next start would load',
};

/** An empty directory is to be expected of a server that has never run, or that saves nothing. */
const mayBeEmpty = ({ container }: ContainerDetails, { files, isCertain }: DataSetup): boolean =>
  container.state === 'created' || (isCertain && files?.length === 0);

/** Checks that the configured directory is the one `inUse` now or, if that is unknown, that it is not empty. */
async function predictNextStart(
  rules: DataRules,
  { platform, details }: LocatedMember,
  setup: DataSetup,
  inUse: string | undefined,
): Promise<DataFate> {
  const { container, workingDirectory } = details;
  const { source, directory, isCertain } = setup;
  // `source` is the file or script that sets the directory. Without one, no edit can have changed it.
  if (source === null) return { outcome: 'kept' };
  if (directory === null) return { outcome: 'unknown', why: describeUnreadSetup(source) };

  const explain = (place: string): string =>
    sanitizeLine(`according to ${source}, its next start would look for the data in ${place}`);
  const path = posix.resolve(workingDirectory || '/', directory);
  if (inUse === undefined) {
    if (mayBeEmpty(details, setup)) return { outcome: 'kept' };
    const isEmpty = await platform.isFolderEmpty?.(container.id, path).catch(fallbackOnStackError(null));
    if (isEmpty === null) return { outcome: 'unknown', why: explain(`${path}, which paws-top cannot read`) };
    if (!isEmpty) return { outcome: 'kept' };

    // A running server that writes files as soon as it starts cannot be using an empty directory.
    const hasFilesElsewhere = rules.writesAtStart === true && container.state === 'running';
    const why = explain(`${path}, which has no files`);
    return isCertain && hasFilesElsewhere ? lostByEdit(why) : { outcome: 'unknown', why };
  }

  const isSame = path === inUse || (await resolveDirectories(platform, details, [directory]))?.[0] === inUse;
  if (isSame) return { outcome: 'kept' };

  const isPathKnown = posix.isAbsolute(directory) || workingDirectory !== undefined;
  const why = explain(`${path}, instead of ${inUse}`);
  return isCertain && isPathKnown ? lostByEdit(why) : { outcome: 'unknown', why };
}

const lostByEdit = (why: string): DataFate => ({
  outcome: 'lost',
  why,
  keepsFiles: false,
  fix: 'correct that file first',
});

/** Lists the directories in which a program that paws-top does not monitor, such as MySQL, seems to keep data. */
async function readStores(
  platform: Platform,
  details: ContainerDetails,
  storage: ContainerStorage | null,
): Promise<readonly MemberData[]> {
  const stores: MemberData[] = [];
  const moved = await retryOnce(() => listMovedDirectories(platform, details)).catch(fallbackOnStackError(null));
  // If the engine does not tell what the container has written, the data may be anywhere.
  if (moved === null) stores.push({ ...toMemberData({ directories: null }, storage), isRecognised: true });
  const likely = [...(moved ?? []), ...listStoreDirectories(details)];
  for (const directory of new Set([...likely, ...listVolumeDirectories(details)])) {
    const data = toMemberData({ directories: [directory] }, storage);
    // A client that runs in a server's image gets that image's volume too, and leaves it empty.
    // If a server's own directory is unused, any of its volumes may have the data.
    const isRecognised = likely.includes(directory)
      ? isRecognisedStore(details, directory)
      : await hasUnusedDirectory(platform, details);
    // The engine cannot see into a tmpfs, so one counts as used while its server runs.
    const isInMemory = data.fates.restart.outcome === 'lost' && isRecognised && details.pid !== null;
    const isUnused =
      !(isInMemory && needsOwnDirectory(details)) &&
      data.fates.remove.outcome === 'lost' &&
      (await platform.isFolderEmpty?.(details.container.id, directory).catch(fallbackOnStackError(false)));
    if (!isUnused) stores.push({ ...data, isRecognised });
  }
  return stores;
}

export function toMemberData(location: DataLocation, storage: ContainerStorage | null): MemberData {
  const fateOn = (disruption: Disruption) => findDataFate(location, storage, disruption);
  return {
    fates: { stop: fateOn('stop'), restart: fateOn('restart'), recreate: fateOn('recreate'), remove: fateOn('remove') },
    places: location.directories?.map((directory) => ({
      directory,
      mount: findStorageArea(storage?.areas ?? [], directory)?.path ?? '/',
    })),
    isSavedPeriodically: location.saves === 'periodically',
    isCache: location.saves === 'never',
    ...(location.isToldToSave && { isToldToSave: true }),
  };
}

/** Prints one line for each directory: its real path, or nothing. */
const resolveScript = 'for directory; do (cd "$directory" 2>/dev/null && pwd -P) || echo; done';

/** Caches the output of `resolveScript`. It is keyed by container name, so replaced containers do not accumulate. */
const resolvedByName = new Map<string, { readonly key: string; readonly lines: readonly string[] }>();

/** Follows links, which may lead into another mount. Without a shell, takes the paths as they are. Null if none exists. */
async function resolveDirectories(
  platform: Platform,
  details: ContainerDetails,
  directories: readonly string[],
): Promise<readonly string[] | null> {
  const lines = await readRealPaths(platform, details, directories);
  const areAllMissing = lines.join('\n') === '\n'.repeat(directories.length);
  if (areAllMissing) return null;

  const { workingDirectory } = details;
  const paths = directories.map((directory, index) => {
    const real = lines[index] ?? '';
    if (posix.isAbsolute(real)) return real;
    const isPathKnown = posix.isAbsolute(directory) || workingDirectory !== undefined;
    return isPathKnown ? posix.resolve(workingDirectory ?? '/', directory) : null;
  });
  return paths.every((path) => path !== null) ? paths : null;
}

/** Returns the lines that `resolveScript` prints in the container; none if it was not run or has failed. */
async function readRealPaths(
  { control }: Platform,
  { container, origin }: ContainerDetails,
  directories: readonly string[],
): Promise<readonly string[]> {
  // A command in a container is expensive, and the included stack has no links.
  if (control === undefined || container.state !== 'running' || origin.isShipped) return [];
  const key = JSON.stringify([container.id, container.startedAt, directories]);
  const cached = resolvedByName.get(container.name);
  if (cached?.key === key) return cached.lines;

  const argv = ['sh', '-c', resolveScript, 'sh', ...directories];
  const result = await control.command(container.id, argv, { user: '0' }).catch(fallbackOnStackError(null));
  if (result === null) return [];
  const lines = result.exitCode === 0 ? result.output.split('\n') : [];
  resolvedByName.set(container.name, { key, lines });
  return lines;
}
