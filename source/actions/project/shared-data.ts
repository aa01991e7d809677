/**
 * Keeps a second server away from a data directory that is in use. PostgreSQL's own lock relies on process ids and shared
 * memory (src/backend/utils/init/miscinit.c), so it does not see a server in another container. Pure.
 */
import { sanitizeLine } from '../../base/format.ts';
import { findDataDirectory, isCustomaryDataPath, needsOwnDirectory, type Startup } from '../../guard/directories.ts';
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
import { isOpaquePath } from '../../platform/host-paths.ts';
import { predictStartup } from './next-container.ts';
import { isAlive } from './select.ts';
import type { Blocker } from './types.ts';

/** `place` is null unless it is a server whose data another container could mount. */
type DataUser = { readonly name: string; readonly mounts: Mounts; readonly place: Place | null };

function toDataUser(name: string, startup: Startup, mounts: Mounts): DataUser {
  const directory = needsOwnDirectory(startup) ? findDataDirectory(startup) : null;
  // The container's shell may make another directory of it each time, as with $HOSTNAME.
  return { name, mounts, place: directory?.includes('$') ? null : findPlace(directory, mounts) };
}

function predictDataUser(service: ResolvedLaunchService): DataUser {
  const { resolved, config, image, declared, isJob } = service;
  const mounts = listNextMounts(resolved, config, new Map(), { imageVolumes: image?.volumes ?? null });
  const user = toDataUser(declared.name, predictStartup(service), mounts);
  return isJob ? { ...user, place: null } : user;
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
  if (user.place !== null && isSamePlace(user.place, holder.place))
    return `still uses the data in ${formatPlace(user.place)}`;
  return isOrphan ? describeOrphanUse(user, holder) : null;
}

const toBlocker = (problem: string, hint: string): Blocker => ({
  code: 'precondition.data-in-use',
  message: sanitizeLine(`${problem}, and two servers would damage it; ${hint}`),
});

/** `all` has the containers of every project, and `orphans` those of this one that its files no longer define. */
export function findDataInUse(
  starting: readonly ResolvedLaunchService[],
  all: readonly ContainerDetails[],
  orphans: readonly ContainerDetails[],
): readonly Blocker[] {
  const blockers: Blocker[] = [];
  const running = all.filter(({ container }) => isAlive(container));
  const holders = new Map(
    running.map((details) => [details, toDataUser(details.container.name, details, listMounts(details))]),
  );
  const earlier: DataUser[] = [];

  for (const service of starting) {
    const user = predictDataUser(service);
    for (const [details, holder] of holders) {
      const use = service.containers.includes(details) ? null : describeUse(user, holder, orphans.includes(details));
      if (use !== null)
        blockers.push(toBlocker(`cannot start ${user.name}: ${holder.name} ${use}`, `stop ${holder.name} first`));
    }

    const rival = earlier.find(({ place }) => isSamePlace(place, user.place));
    if (rival?.place) {
      const problem = `cannot start ${rival.name} and ${user.name}: both keep their data in ${formatPlace(rival.place)}`;
      blockers.push(toBlocker(problem, 'give each its own volume or directory'));
    }
    if (user.place !== null && service.declared.scale > Math.max(1, service.containers.length)) {
      const problem = `cannot start replicas of ${user.name}: all keep their data in ${formatPlace(user.place)}`;
      blockers.push(toBlocker(problem, 'make each a service with its own volume'));
    }
    earlier.push(user);
  }
  return blockers;
}
