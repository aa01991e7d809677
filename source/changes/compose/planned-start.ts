/**
 * Checks whether a server that a plan starts would ignore its stored data and then overwrite it, as a Redis does with its
 * snapshot once `appendonly` is switched on. `guard/ignored-data.ts` decides that from the server's files. This file
 * predicts which files the server will see, because its container may not exist yet.
 */
import {
  checkContainerForIgnoredData,
  checkForIgnoredData,
  maxReadBytes,
  noRisks,
  type StartRisks,
} from '../../guard/ignored-data.ts';
import { readLastRun } from '../../guard/last-run.ts';
import type { ResolvedLaunchService } from '../../platform/compose/project/compare.ts';
import { findPlace, listMounts, listNextMounts } from '../../platform/compose/project/mounts.ts';
import type { Platform } from '../../platform/platform.ts';
import { createNextReader, type NextContainerOptions, predictStartup } from './next-container.ts';
import { isAlive } from './select.ts';
import type { PlannedChange } from './types.ts';

/** Returns the dangers and doubts of one planned change. There are none unless it starts a server that is down now. */
export async function checkPlannedStart(
  platform: Platform,
  service: ResolvedLaunchService,
  { container, kind, outcome }: Pick<PlannedChange, 'container' | 'kind' | 'outcome'>,
  { renewsVolumes = false, awaitsBuild }: NextContainerOptions = {},
): Promise<StartRisks> {
  const { resolved, config, image, project, containers, declared } = service;
  const current = containers.find((details) => details.container.name === container);
  // A server that still runs is judged by `describeReplacement`.
  if (outcome !== 'runs' || (current && isAlive(current.container))) return noRisks;

  // A new container's files are read through its image. If that is missing or about to be built, the check is put off:
  // the plan is made again once the images are built and pulled, before a container changes.
  if (awaitsBuild || (current === undefined && image === null)) return noRisks;
  const startup = predictStartup(service, current);
  const keepsContainer = current !== undefined && kind !== 'replace';
  if (keepsContainer) return checkContainerForIgnoredData(platform, current);
  if (image === null) return noRisks;

  const currentMounts = current ? listMounts(current) : new Map();
  const mounts = listNextMounts(resolved, config, currentMounts, { imageVolumes: image.volumes, renewsVolumes });
  return checkForIgnoredData({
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
      // `entries` has one entry for each of `mounted`, and the result needs one for each of `paths`.
      return places.map((place) => (place === null ? null : (entries?.[mounted.indexOf(place)] ?? null)));
    },
  });
}
