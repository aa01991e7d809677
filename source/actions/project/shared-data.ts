/**
 * Keeps a second server away from a data directory that is in use. PostgreSQL's own lock relies on process ids and shared
 * memory (src/backend/utils/init/miscinit.c), so it does not see a server in another container. Pure.
 */
import { posix } from 'node:path';
import { sanitizeLine } from '../../base/format.ts';
import { isCustomaryDataPath } from '../../guard/fate.ts';
import type { ResolvedLaunchService } from '../../platform/compose/project/compare.ts';
import { listDeclaredMounts } from '../../platform/compose/project/mounts.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import { isWithinFolder } from '../../platform/storage.ts';
import { recogniseComposeService, recogniseContainerRole } from '../../systems/find/recognise.ts';
import { isAlive } from './select.ts';
import type { Blocker } from './types.ts';

type Mount = { readonly path: string; readonly source: string };

/** Returns where a directory is outside its container, such as `shop_data/pgdata`; null if it is in no shared place. */
function locate(directory: string | undefined, mounts: readonly Mount[]): string | null {
  if (directory === undefined) return null;
  const [deepest] = mounts
    .filter(({ path }) => isWithinFolder(directory, path))
    .toSorted((a, b) => b.path.length - a.path.length);
  return deepest?.source ? posix.join(deepest.source, posix.relative(deepest.path, directory)) : null;
}

function findSharedPlace(service: ResolvedLaunchService, holder: ContainerDetails, isOrphan: boolean): string | null {
  const wanted = [...listDeclaredMounts(service.resolved, service.config)].map(([path, { source }]) => ({
    path,
    source,
  }));
  const held = (holder.mounts ?? []).map(({ destination, name, source }) => ({
    path: destination,
    source: source ?? name ?? '',
  }));

  // A renamed service leaves its container behind, whichever database it runs.
  const dataMounts = wanted.filter(({ path, source }) => source !== '' && isCustomaryDataPath(path));
  const same = dataMounts.find((mount) =>
    held.some(({ path, source }) => path === mount.path && source === mount.source),
  );
  if (isOrphan && same !== undefined) return same.source;

  const place = locate(service.resolved.environment?.PGDATA ?? service.image?.env.PGDATA, wanted);
  if (place === null || place !== locate(holder.env.PGDATA, held)) return null;
  // A backup tool may use the server's image and its volume.
  const areServers =
    !service.isJob && recogniseComposeService(service.declared) !== null && recogniseContainerRole(holder) !== null;
  return areServers ? place : null;
}

/** `all` has the containers of every project, and `orphans` those of this one that its files no longer define. */
export function findDataInUse(
  starting: readonly ResolvedLaunchService[],
  all: readonly ContainerDetails[],
  orphans: readonly ContainerDetails[],
): readonly Blocker[] {
  const blockers: Blocker[] = [];
  const running = all.filter(({ container }) => isAlive(container));
  for (const service of starting) {
    for (const holder of running.filter((details) => !service.containers.includes(details))) {
      const place = findSharedPlace(service, holder, orphans.includes(holder));
      if (place === null) continue;

      const { name } = holder.container;
      const problem = `cannot start ${service.declared.name}: ${name} still uses the data in ${place}, and two servers would damage it`;
      blockers.push({ code: 'precondition.data-in-use', message: sanitizeLine(`${problem}; stop ${name} first`) });
    }
  }
  return blockers;
}
