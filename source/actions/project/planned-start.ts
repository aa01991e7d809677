/** Shows the guard the files that a server will see when a plan starts it. */
import {
  checkContainerStart,
  checkStart,
  describeDoubt,
  harmless,
  maxReadBytes,
  mayIgnoreData,
  type StartRisks,
} from '../../guard/ignored-data.ts';
import { readLastRun } from '../../guard/last-run.ts';
import type { ResolvedLaunchService } from '../../platform/compose/project/compare.ts';
import { findPlace, listMounts, listNextMounts } from '../../platform/compose/project/mounts.ts';
import type { Platform } from '../../platform/platform.ts';
import { createNextReader, predictStartup, type Renewal } from './next-container.ts';
import { isAlive } from './select.ts';
import type { PlannedChange } from './types.ts';

export async function checkPlannedStart(
  platform: Platform,
  service: ResolvedLaunchService,
  { container, kind, outcome }: Pick<PlannedChange, 'container' | 'kind' | 'outcome'>,
  { renewsVolumes = false, awaitsBuild }: Renewal = {},
): Promise<StartRisks> {
  const { resolved, config, image, project, containers, declared } = service;
  const current = containers.find((details) => details.container.name === container);
  if (project.isShipped || outcome !== 'runs' || (current && isAlive(current.container))) return harmless;

  // `executeChanges` asks again once the images are built and pulled, before it changes a container.
  if (current === undefined && image === null) return harmless;
  const startup = predictStartup(service, current);
  if (awaitsBuild && mayIgnoreData(startup)) return describeDoubt(declared.name, 'that is checked after the build');
  if (current && kind !== 'replace') return checkContainerStart(platform, current);
  if (image === null) return harmless;

  const inherited = current ? listMounts(current) : new Map();
  const mounts = listNextMounts(resolved, config, inherited, { imageVolumes: image.volumes, renewsVolumes });
  return checkStart({
    name: declared.name,
    startup,
    readSettings: createNextReader(platform, service, mounts, current, { mayUseHelper: true }),
    readLastRun: () => readLastRun(platform, { project: project.name, name: container }, current),
    async readData(paths) {
      // A new container has no earlier data outside its mounts.
      const places = paths.map((path) => findPlace(path, mounts));
      const mounted = places.filter((place) => place !== null);
      const files = mounted.length > 0 ? await platform.openFiles?.() : undefined;
      const entries = await files?.readInStorage(image, mounted, maxReadBytes);
      return places.map((place) => (place && entries?.[mounted.indexOf(place)]) ?? null);
    },
  });
}
