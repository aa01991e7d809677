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
import { createNextReader, predictStartup } from './next-container.ts';
import { isAlive } from './select.ts';
import type { Blocker } from './types.ts';

type DataUser = {
  readonly name: string;
  readonly mounts: Mounts;
  /** Null unless it is a server whose data another container could mount. */
  readonly place: Place | null;
  /** Set for a server that needs only some files of its directory, as in `DataSetup`. */
  readonly files?: readonly string[] | 'unknown';
};

function toDataUser(name: string, startup: Startup, mounts: Mounts, setup: DataSetup | null): DataUser {
  const declared = needsOwnDirectory(startup) ? findDataDirectory(startup) : null;
  const mayShare = setup !== null && findSystemRules(startup)?.askSetup !== undefined;
  const directory = setup?.isCertain || mayShare ? (setup.directory ?? declared) : declared;
  // The container's shell may make another directory of it each time, as with $HOSTNAME.
  const place = directory?.includes('$') ? null : findPlace(directory, mounts);
  if (!mayShare) return { name, mounts, place };
  return { name, mounts, place, files: setup.isCertain ? (setup.files ?? []) : 'unknown' };
}

async function predictDataUser(platform: Platform, service: ResolvedLaunchService): Promise<DataUser> {
  const { resolved, config, image, declared, isJob, containers } = service;
  const mounts = listNextMounts(resolved, config, new Map(), { imageVolumes: image?.volumes ?? null });
  if (isJob) return { name: declared.name, mounts, place: null };

  const startup = predictStartup(service);
  const setup = await readDataSetup(startup, createNextReader(platform, service, mounts, containers[0]));
  return toDataUser(declared.name, startup, mounts, setup);
}

/** The file of a running server may have been edited, so the server is asked, but only within the user's `project`. */
async function readRunningSetup(
  platform: Platform,
  details: ContainerDetails,
  all: readonly ContainerDetails[],
  project: string,
): Promise<DataSetup | null> {
  const setup = await readDataSetup(details, createRestartReader(platform, details));
  const ask = findSystemRules(details)?.askSetup;
  const isSettled = setup === null || (setup.isCertain && setup.source === null);
  if (ask === undefined || isSettled || details.container.project !== project) return setup;

  const { access } = await runStackDiscovery(platform, all, { project }).catch(fallbackOnStackError({ access: [] }));
  const server = access.find(({ member }) => member.container === details.container.name);
  return (server && (await ask(server).catch(fallbackOnStackError(null)))) ?? setup;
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
  if (files === undefined || other.files === undefined) return files === other.files;
  return files.includes(other.files[0] ?? '') || other.files.includes(files[0] ?? '');
}

function describeDoubt(user: DataUser, other: DataUser): string | null {
  const files = [user.files, other.files];
  if (!files.includes('unknown') || !files.every((names) => names?.length)) return null;
  const shared = listPossiblePlaces(user).find((place) => canReach(other.mounts, place));
  if (shared === undefined) return null;

  const names = user === other ? `the replicas of ${user.name}` : `${user.name} and ${other.name}`;
  return sanitizeLine(
    `Cannot tell whether ${names} overwrite each other's data in ${shared.source}, because a script or an unreadable file configures that. Check that each has its own directory.`,
  );
}

/** A renamed service leaves its container behind, whichever database it runs. Returns a clause about that container. */
function describeOrphanUse({ mounts }: DataUser, orphan: DataUser): string | null {
  for (const path of [...mounts.keys()].filter(
    (target) => isCustomaryDataPath(target) || target === orphan.place?.target,
  )) {
    const wanted = findPlace(path, mounts);
    const held = findPlace(path, orphan.mounts);
    if (wanted === null || held?.target !== path) continue;
    if (isSamePlace(wanted, held)) return `still uses the data in ${formatPlace(wanted)}`;
    if (wanted.type === 'bind' && isOpaquePath(held.source)) return `may still use the data in ${formatPlace(wanted)}`;
  }
  return null;
}

function describeUse(user: DataUser, holder: DataUser, isOrphan: boolean): string | null {
  if (user.place !== null && haveSameData(user, holder)) return `still uses the data in ${formatPlace(user.place)}`;
  return isOrphan ? describeOrphanUse(user, holder) : null;
}

const toBlocker = (problem: string, hint: string): Blocker => ({
  code: 'precondition.data-in-use',
  message: sanitizeLine(`${problem}, and two servers would damage it; ${hint}`),
});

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
 * `all` has the containers of every project, and `orphans` those of this one that its files no longer define. `doubts`
 * are sentences for the plan.
 */
export async function findDataInUse(
  platform: Platform,
  starting: readonly ResolvedLaunchService[],
  all: readonly ContainerDetails[],
  orphans: readonly ContainerDetails[],
): Promise<{ readonly blockers: readonly Blocker[]; readonly doubts: readonly string[] }> {
  const blockers: Blocker[] = [];
  const doubts: (string | null)[] = [];
  const earlier: DataUser[] = [];

  for (const service of starting) {
    const user = await predictDataUser(platform, service);
    const holders = await readHolders(platform, service, user, all);
    for (const [details, holder] of holders) {
      const use = describeUse(user, holder, orphans.includes(details));
      if (use !== null)
        blockers.push(toBlocker(`cannot start ${user.name}: ${holder.name} ${use}`, `stop ${holder.name} first`));
    }

    const rival = earlier.find((other) => haveSameData(user, other));
    if (rival?.place) {
      const problem = `cannot start ${rival.name} and ${user.name}: both keep their data in ${formatPlace(rival.place)}`;
      blockers.push(toBlocker(problem, 'give each its own volume or directory'));
    }
    const addsReplicas = service.declared.scale > Math.max(1, service.containers.length);
    if (addsReplicas && user.place !== null && haveSameData(user, user)) {
      const problem = `cannot start replicas of ${user.name}: all keep their data in ${formatPlace(user.place)}`;
      blockers.push(toBlocker(problem, 'make each a service with its own volume'));
    }

    const others = [...holders.values(), ...earlier, ...(addsReplicas ? [user] : [])];
    doubts.push(...others.map((other) => describeDoubt(user, other)));
    earlier.push(user);
  }
  // The engine's order varies, and a changed preview needs another confirmation.
  return { blockers, doubts: doubts.filter((doubt) => doubt !== null).sort() };
}
