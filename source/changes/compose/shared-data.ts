/**
 * Keeps a second server away from a data directory that is in use. PostgreSQL's own lock relies on process ids and shared
 * memory (src/backend/utils/init/miscinit.c), so it does not see a server in another container.
 */
import { fallbackOnStackError } from '../../base/errors.ts';
import { sanitizeLine } from '../../base/format.ts';
import {
  findDataDirectory,
  findSystemRules,
  isCustomaryDataPath,
  needsOwnDirectory,
  readDataSetup,
  type Startup,
} from '../../guard/directories.ts';
import { createRestartReader } from '../../guard/next-start.ts';
import type { ResolvedLaunchService } from '../../platform/compose/project/compare.ts';
import {
  findPlace,
  formatPlace,
  isSamePlace,
  listMounts,
  listNextMounts,
  type Mounts,
  type Place,
} from '../../platform/compose/project/mounts.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import { isOpaquePath, toHostPath } from '../../platform/host-paths.ts';
import type { Platform } from '../../platform/platform.ts';
import { isWithinFolder } from '../../platform/storage.ts';
import type { DataSetup } from '../../systems/contract/data-rules.ts';
import { runStackDiscovery } from '../../systems/find/stack-discovery.ts';
import type { Blocker } from '../blockers.ts';
import { createNextReader, predictStartup } from './next-container.ts';
import { isAlive } from './select.ts';

/** A container, running or planned, and where it keeps its data. A *holder* is one that is running now. */
type DataUser = {
  readonly name: string;
  readonly mounts: Mounts;
  /** Null unless it is a server whose data another container could mount. */
  readonly place: Place | null;
  /** Set for a server that needs only some files of its directory, as in `DataSetup`. */
  readonly files?: readonly string[] | 'unknown';
  readonly isReplica?: boolean | undefined;
  /** The server already runs on the same data as another one, so the user may accept that. */
  readonly isSharing?: boolean;
};

/** `setup` comes from the server's files. It is null if they do not matter, or have not been read. */
function toDataUser(name: string, startup: Startup, mounts: Mounts, setup: DataSetup | null): DataUser {
  const declared = needsOwnDirectory(startup) ? findDataDirectory(startup) : null;
  // A server that can be asked for its files (`askSetup`), such as Redis, can share a directory if their files differ.
  const mayShare = setup !== null && findSystemRules(startup)?.askSetup !== undefined;
  const directory = setup?.isCertain || mayShare ? (setup.directory ?? declared) : declared;
  // A path with a variable, such as $HOSTNAME, may be another directory in each container, so it has no known place.
  const place = directory?.includes('$') ? null : findPlace(directory, mounts);
  if (!mayShare) return { name, mounts, place };
  return { name, mounts, place, files: setup.isCertain ? (setup.files ?? []) : 'unknown', isReplica: setup.isReplica };
}

async function predictDataUser(platform: Platform, service: ResolvedLaunchService): Promise<DataUser> {
  const { resolved, config, image, declared, isJob, containers } = service;
  const mounts = listNextMounts(resolved, config, new Map(), { imageVolumes: image?.volumes ?? null });
  if (isJob) return { name: declared.name, mounts, place: null };

  const startup = predictStartup(service);
  const setup = await readDataSetup(startup, createNextReader(platform, service, mounts, containers[0]));
  return toDataUser(declared.name, startup, mounts, setup);
}

/**
 * Finds where a running server keeps its data. Its configuration file may have been edited since it started, so the server
 * itself is asked, but only if it belongs to the user's `project`.
 */
async function readRunningSetup(
  platform: Platform,
  details: ContainerDetails,
  all: readonly ContainerDetails[],
  project: string,
): Promise<DataSetup | null> {
  const setup = await readDataSetup(details, createRestartReader(platform, details));
  const ask = findSystemRules(details)?.askSetup;
  // A setup without a `source` depends on no file or script that could have been edited.
  const isKnownWithoutAsking = setup === null || (setup.isCertain && setup.source === null);
  if (ask === undefined || isKnownWithoutAsking || details.container.project !== project) return setup;

  const { access } = await runStackDiscovery(platform, all, { project }).catch(fallbackOnStackError({ access: [] }));
  const server = access.find(({ member }) => member.container === details.container.name);
  const running = server && (await ask(server).catch(fallbackOnStackError(null)));
  // A replica that was promoted still has the same data as its former master.
  return running ? { ...running, isReplica: Boolean(running.isReplica || setup.isReplica) } : setup;
}

/** Whether a container with these mounts could reach the place. */
const canReach = (mounts: Mounts, place: Place): boolean =>
  [...mounts.values()].some(
    ({ source }) => source !== '' && isWithinFolder(toHostPath(place.source), toHostPath(source)),
  );

/** A server whose files are unknown may have them in any mount that is customary for data. */
function listPossiblePlaces({ place, files, mounts }: DataUser): readonly Place[] {
  const paths = files === 'unknown' ? [...mounts.keys()].filter(isCustomaryDataPath) : [];
  return [place, ...paths.map((path) => findPlace(path, mounts))].filter((candidate) => candidate !== null);
}

/** Whether one server is known to write what the other loads. */
function haveSameData({ place, files }: DataUser, other: DataUser): boolean {
  if (!isSamePlace(place, other.place) || files === 'unknown' || other.files === 'unknown') return false;
  // Without `files`, a server needs the whole directory. Otherwise the first file is the one that it loads.
  if (files === undefined || other.files === undefined) return files === other.files;
  return files.includes(other.files[0] ?? '') || other.files.includes(files[0] ?? '');
}

/**
 * Whether one server may be the other's replica, which saves the same keys, so that the user may accept that they
 * share their data. Any replica counts, because it may reach its master under an alias.
 */
const mayReplicate = (user: DataUser, other: DataUser): boolean => Boolean(user.isReplica || other.isReplica);

/** Returns a doubt if two servers can reach the same mount, and the files of at least one of them are unknown. */
function describeDoubt(user: DataUser, other: DataUser): string | null {
  if (user.files !== 'unknown' && other.files !== 'unknown') return null;
  const mayWriteFiles = ({ files = [] }: DataUser): boolean => files === 'unknown' || files.length > 0;
  if (!mayWriteFiles(user) || !mayWriteFiles(other)) return null;
  const shared = listPossiblePlaces(user).find((place) => canReach(other.mounts, place));
  if (shared === undefined) return null;

  const names = user === other ? `the replicas of ${user.name}` : `${user.name} and ${other.name}`;
  return sanitizeLine(
    `cannot tell whether ${names} overwrite each other's data in ${shared.source}, because a script or an unreadable file configures that; give each its own volume`,
  );
}

/**
 * Returns a clause if an orphan, which is a container that the files no longer define, has the same data mount. A
 * renamed service leaves such a container behind. Only the mounts are compared, so this works for any database.
 */
function describeOrphanUse({ mounts }: DataUser, orphan: DataUser): string | null {
  const isDataPath = (path: string): boolean => isCustomaryDataPath(path) || path === orphan.place?.target;
  for (const path of [...mounts.keys()].filter(isDataPath)) {
    const wanted = findPlace(path, mounts);
    const held = findPlace(path, orphan.mounts);
    if (wanted === null || held?.target !== path) continue;
    if (isSamePlace(wanted, held)) return `still uses the data in ${formatPlace(wanted)}`;
    // Docker Desktop in WSL reports a hash in place of a bind mount's source, so the two cannot be compared.
    if (wanted.type === 'bind' && isOpaquePath(held.source)) return `may still use the data in ${formatPlace(wanted)}`;
  }
  return null;
}

function describeUse(user: DataUser, holder: DataUser, isOrphan: boolean): string | null {
  if (user.place !== null && haveSameData(user, holder)) return `still uses the data in ${formatPlace(user.place)}`;
  return isOrphan ? describeOrphanUse(user, holder) : null;
}

/** `problem` completes "cannot start". A tolerated conflict is a doubt, which the user can accept. */
type Conflict = { readonly problem: string; readonly hint: string; readonly isTolerated: boolean | undefined };

const toBlocker = ({ problem, hint }: Conflict): Blocker => ({
  code: 'precondition.data-in-use',
  message: sanitizeLine(`cannot start ${problem}, and two servers would damage it; ${hint}`),
});

const toDoubt = ({ problem, hint }: Conflict): string =>
  sanitizeLine(`it is risky to start ${problem}, and two servers may damage it; ${hint}`);

function listConflicts(user: DataUser, holder: DataUser, isOrphan: boolean): readonly Conflict[] {
  const use = describeUse(user, holder, isOrphan);
  if (use === null) return [];
  const hint = isOrphan ? `stop ${holder.name} first` : `stop ${holder.name} first, or give each its own directory`;
  const isTolerated = user.isSharing || (!isOrphan && mayReplicate(user, holder));
  return [{ problem: `${user.name}: ${holder.name} ${use}`, hint, isTolerated }];
}

/** Whether a container of the service already runs on the data of all the `rivals`. */
async function isAlreadySharing(
  platform: Platform,
  { containers, project }: ResolvedLaunchService,
  rivals: readonly DataUser[],
  all: readonly ContainerDetails[],
): Promise<boolean> {
  const details = containers.find(({ container }) => isAlive(container));
  if (details === undefined || rivals.length === 0) return false;
  const setup = await readRunningSetup(platform, details, all, project.name);
  const current = toDataUser(details.container.name, details, listMounts(details), setup);
  return rivals.every((rival) => haveSameData(current, rival));
}

/** Reads the configuration only of those running containers that could reach the data of `user`. */
async function readHolders(
  platform: Platform,
  service: ResolvedLaunchService,
  user: DataUser,
  all: readonly ContainerDetails[],
): Promise<ReadonlyMap<ContainerDetails, DataUser>> {
  const holders = new Map<ContainerDetails, DataUser>();
  for (const details of all.filter((other) => isAlive(other.container) && !service.containers.includes(other))) {
    const { name } = details.container;
    const mounts = listMounts(details);
    const declared = toDataUser(name, details, mounts, null);
    const isNear = listPossiblePlaces(user).some(
      (place) => canReach(mounts, place) || isSamePlace(place, declared.place),
    );
    const setup = isNear ? await readRunningSetup(platform, details, all, service.project.name) : null;
    holders.set(details, setup === null ? declared : toDataUser(name, details, mounts, setup));
  }
  return holders;
}

/**
 * Compares the data of each `starting` service with that of the running containers, of the other starting services, and of
 * its own replicas. `all` has the containers of every project, and `orphans` those of this one that its files no longer
 * define. `doubts` are for the guard.
 */
export async function findDataInUse(
  platform: Platform,
  starting: readonly ResolvedLaunchService[],
  all: readonly ContainerDetails[],
  orphans: readonly ContainerDetails[],
): Promise<{ readonly blockers: readonly Blocker[]; readonly doubts: readonly string[] }> {
  const conflicts: Conflict[] = [];
  const doubts: (string | null)[] = [];
  const earlier: DataUser[] = [];

  for (const service of starting) {
    const user = await predictDataUser(platform, service);
    const holders = await readHolders(platform, service, user, all);
    const rivals = [...holders.values()].filter((holder) => haveSameData(user, holder));
    const isSharing = await isAlreadySharing(platform, service, rivals, all);
    for (const [details, holder] of holders)
      conflicts.push(...listConflicts({ ...user, isSharing }, holder, orphans.includes(details)));

    for (const rival of earlier) {
      if (rival.place === null || !haveSameData(user, rival)) continue;
      // If both servers already run on this data, the loop over `holders` has reported them.
      if (isSharing && rival.isSharing) continue;
      const problem = `${rival.name} and ${user.name}: both keep their data in ${formatPlace(rival.place)}`;
      conflicts.push({
        problem,
        hint: 'give each its own volume or directory',
        isTolerated: mayReplicate(user, rival),
      });
    }
    const addsReplicas = service.declared.scale > Math.max(1, service.containers.length);
    // Comparing the service with itself tells whether two of its replicas would write the same files.
    if (addsReplicas && user.place !== null && haveSameData(user, user)) {
      const problem = `replicas of ${user.name}: all keep their data in ${formatPlace(user.place)}`;
      conflicts.push({ problem, hint: 'make each a service with its own volume', isTolerated: user.isReplica });
    }

    const others = [...holders.values(), ...earlier, ...(addsReplicas ? [user] : [])];
    doubts.push(...others.map((other) => describeDoubt(user, other)));
    earlier.push({ ...user, isSharing });
  }
  const blockers = conflicts.filter(({ isTolerated }) => !isTolerated).map(toBlocker);
  doubts.push(...conflicts.filter(({ isTolerated }) => isTolerated).map(toDoubt));
  // The engine's order varies, and a changed preview needs another confirmation.
  return { blockers, doubts: doubts.filter((doubt) => doubt !== null).sort() };
}
