/** Finds out whether a project has data that a `manual` job could overwrite, or is starting from nothing. */
import {
  findDataDirectory,
  isCustomaryDataPath,
  isReproduciblePath,
  needsOwnDirectory,
} from '../../guard/directories.ts';
import type { ResolvedLaunchService } from '../../platform/compose/project/compare.ts';
import { findPlace, listDeclaredMounts, listMounts, type Place } from '../../platform/compose/project/mounts.ts';
import type { Platform } from '../../platform/platform.ts';
import { predictStartup } from '../compose/next-container.ts';

/** Enough for a folder's own entry, and the first one in it. */
const headBytes = 8_192;

/** Lists the volumes and host folders that a service mounts or will mount, except those for caches and dependencies. */
function listMountedPlaces({ resolved, config, containers }: ResolvedLaunchService): readonly Place[] {
  const readOnly = (resolved.volumes ?? []).filter((volume) => volume.read_only).map(({ target }) => target);
  return [listDeclaredMounts(resolved, config), ...containers.map(listMounts)]
    .flatMap((mounts) => [...mounts].map(([target, mount]) => ({ ...mount, target })))
    .filter(({ source, target }) => source !== '' && !readOnly.includes(target) && !isReproduciblePath(target));
}

function findServerPlace(service: ResolvedLaunchService): Place | null {
  const startup = predictStartup(service);
  if (!needsOwnDirectory(startup)) return null;
  return findPlace(findDataDirectory(startup), listDeclaredMounts(service.resolved, service.config));
}

/**
 * A host folder has files before the first start too, such as source code. Unless it is a server's data directory, it
 * counts only for a service that has been started, in a project that has no volume for its data.
 */
function listDataPlaces(services: readonly ResolvedLaunchService[]): readonly Place[] {
  const volumes = services.flatMap(listMountedPlaces).filter(({ type }) => type === 'volume');
  const serverPlaces = services.map(findServerPlace).filter((place) => place !== null);
  if (volumes.length > 0) return [...serverPlaces, ...volumes];

  const started = services.filter(({ remembered, containers }) => remembered !== undefined || containers.length > 0);
  const folders = started.flatMap((service) =>
    listMountedPlaces(service).filter(
      ({ type, target }) => type === 'bind' && (service.isJob || isCustomaryDataPath(target)),
    ),
  );
  return [...serverPlaces, ...folders];
}

/**
 * The contents decide, because a pull creates the volumes too. Without an image they cannot be read, but the plan is
 * then made again once the images exist. @throws StackError
 */
export async function hasProjectData(
  platform: Platform,
  project: string,
  services: readonly ResolvedLaunchService[],
): Promise<boolean> {
  const containers = services.filter(({ isJob }) => !isJob).flatMap((service) => service.containers);
  // A server may also have its data in memory, or in its container's own files.
  if (containers.some((details) => needsOwnDirectory(details) && details.container.state !== 'created')) return true;

  const places = listDataPlaces(services);
  if (places.length === 0) return false;
  const image = services.map((service) => service.image).find((candidate) => candidate !== null);
  if (image === undefined || platform.openFiles === undefined) return (await platform.hasVolumes?.(project)) ?? true;

  const files = await platform.openFiles();
  const distinct = new Map(places.map((place) => [`${place.source}/${place.subpath}`, place]));
  for (const place of distinct.values()) {
    const [entry] = await files.readInStorage(image, [place], headBytes);
    if (entry?.isEmpty === false) return true;
  }
  return false;
}
