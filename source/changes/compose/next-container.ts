/**
 * Predicts the container that Compose will create for a service: its command, its files, and where it will look for its
 * data. The guard needs that before the old container is gone, to tell whether the new one would still find the data.
 */
import { posix } from 'node:path';
import { fallbackOnStackError } from '../../base/errors.ts';
import { findDataDirectory, readDataSetup, type Startup } from '../../guard/directories.ts';
import { describeUnreadSetup } from '../../guard/fate.ts';
import { maxReadBytes } from '../../guard/ignored-data.ts';
import { createRestartReader, readBoundFile } from '../../guard/next-start.ts';
import type { ContainerChange } from '../../model/guard.ts';
import { declaredSystemOf } from '../../platform/compose/compose-file.ts';
import type { ResolvedLaunchService } from '../../platform/compose/project/compare.ts';
import { unescapeDollars } from '../../platform/compose/project/config.ts';
import {
  findPlace,
  isSamePlace,
  listMounts,
  listNextMounts,
  listRemounts,
  type Mounts,
  type Place,
} from '../../platform/compose/project/mounts.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import type { Platform } from '../../platform/platform.ts';
import type { ReadContainerFile } from '../../systems/find/discovery-types.ts';
import { imageEntrypointPath } from '../../systems/find/start-script.ts';
import type { ProjectRequest } from './types.ts';

/** `renewsVolumes`: it gets new anonymous volumes. `awaitsBuild`: its image is built first, so its files are not known yet. */
export type NextContainerOptions = Pick<ProjectRequest, 'renewsVolumes'> & { readonly awaitsBuild?: boolean };

/**
 * Returns the part of a container's `argv` that a new command, which begins with `first`, does not replace. For
 * `docker-entrypoint.sh redis-server --save 60` and `redis-server`, that is `docker-entrypoint.sh`.
 */
function guessEntrypoint(argv: readonly string[], first: string | undefined): readonly string[] {
  if (first === undefined) return argv;
  const isOption = first.startsWith('-');
  const start = isOption ? argv.findIndex((word) => /^--?\w/.test(word)) : argv.indexOf(first);
  if (start !== -1) return argv.slice(0, start);
  return isOption ? argv : argv.slice(0, 1);
}

/** Predicts the new container's command and variables. Until its image is pulled, `current` stands in for the image. */
export function predictStartup(
  { resolved, declared, image, imageName }: ResolvedLaunchService,
  current?: ContainerDetails,
): Startup {
  const env = { ...(image ?? current)?.env };
  for (const [name, value] of Object.entries(resolved.environment ?? {})) {
    if (value !== null) env[name] = unescapeDollars(value);
  }

  // Another entry point discards the image's command (docs.docker.com/reference/compose-file/services).
  const defaultCommand = resolved.entrypoint ? [] : (image?.command ?? []);
  const command = resolved.command?.map(unescapeDollars) ?? defaultCommand;
  const entrypoint =
    resolved.entrypoint?.map(unescapeDollars) ?? image?.entrypoint ?? guessEntrypoint(current?.argv ?? [], command[0]);
  return {
    argv: [...entrypoint, ...command],
    env,
    workingDirectory: resolved.working_dir ?? image?.workingDirectory ?? current?.workingDirectory ?? '/',
    origin: { system: declaredSystemOf(declared) },
    ports: declared.ports,
    container: { image: resolved.image === undefined ? declared.name : imageName },
  };
}

/**
 * Reads the files of a container that does not exist yet. Those in a volume or in the image come from `current` if it
 * has the same ones, and else from a helper container, which takes time.
 */
export function createNextReader(
  platform: Platform,
  service: ResolvedLaunchService,
  mounts: Mounts,
  current?: ContainerDetails,
  { mayUseHelper = false }: { readonly mayUseHelper?: boolean } = {},
): ReadContainerFile {
  const { resolved, config, image } = service;

  /** Whether the current container has the same file at this path: from the same image, or from the same mount. */
  function isInCurrent(path: string, place: Place | null, details: ContainerDetails): boolean {
    const currentPlace = findPlace(path, listMounts(details));
    const isInImage = place === null && currentPlace === null;
    return isInImage ? image?.id.endsWith(details.imageId ?? '') === true : isSamePlace(place, currentPlace);
  }

  async function readThroughHelper(file: Place | string): Promise<string | null> {
    if (!mayUseHelper || image === null) return null;
    const files = await platform.openFiles?.();
    const [entry] = (await files?.readInStorage(image, [file], maxReadBytes).catch(fallbackOnStackError(null))) ?? [];
    return entry?.kind === 'file' && entry.isWhole ? entry.head.toString() : null;
  }

  /** Reads a file that is in a volume or in the image. */
  async function readFromVolumeOrImage(path: string, place: Place | null): Promise<string | null> {
    if (current && isInCurrent(path, place, current)) return createRestartReader(platform, current)(path);
    const isImageEntrypoint = path === imageEntrypointPath && place === null;
    if (!isImageEntrypoint) return readThroughHelper(place ?? path);

    // Unless it is built here, an image is taken to have its predecessor's entry point, or else the official one.
    // An empty script stands for the official one, because null would mean an unread script that may set anything.
    const isBuilt = resolved.build !== undefined;
    const builtEntrypoint = isBuilt ? await readThroughHelper(path) : null;
    if (current) return builtEntrypoint ?? createRestartReader(platform, current)(path);
    return isBuilt ? builtEntrypoint : '';
  }

  return async (name) => {
    const path = posix.resolve(predictStartup(service, current).workingDirectory || '/', name);
    // One of Compose's `configs` may be mounted at this path. It comes from inline content, a variable or a file.
    const entry = resolved.configs?.find(({ source, target }) => posix.resolve('/', target ?? source) === path);
    const { content, file, environment } = config.configs?.[entry?.source ?? ''] ?? {};
    if (content !== undefined) return unescapeDollars(content);
    if (environment !== undefined) return null;

    const place = file ? { type: 'bind', source: file, subpath: '', target: path } : findPlace(path, mounts);
    return (await readBoundFile(platform, place)) ?? readFromVolumeOrImage(path, place);
  };
}

/**
 * Finds the data directory of the current container (`from`) and of the next (`to`). If their configuration files do not
 * show these for certain, it returns the directories that their options and variables declare.
 */
async function compareDirectories(
  platform: Platform,
  current: ContainerDetails,
  next: Startup,
  readNext: ReadContainerFile,
): Promise<
  NonNullable<ContainerChange['move']> & Pick<ContainerChange, 'doubt'> & Required<Pick<ContainerChange, 'nextFile'>>
> {
  const before = await readDataSetup(current, createRestartReader(platform, current));
  const after = await readDataSetup(next, readNext, current);
  const nextFile = { name: after?.loads, isCertain: after?.isCertain === true };
  const declared = { from: findDataDirectory(current), to: findDataDirectory(next, current), nextFile };
  const decidingFile = after?.source ?? before?.source;
  if (!decidingFile) return declared;

  const from = before === null ? declared.from : before.directory;
  const to = after === null ? declared.to : after.directory;
  const isCertain = before?.isCertain !== false && after?.isCertain !== false;
  // A file that no option names, such as postgresql.conf, may only be out of reach.
  const isOutOfReach = after === null && (await readNext(decidingFile)) === null;
  if (isCertain && !isOutOfReach) return { from, to, nextFile };
  const seemsUnchanged = from === to && to !== null;
  return seemsUnchanged ? declared : { ...declared, doubt: describeUnreadSetup(decidingFile) };
}

/**
 * Returns null if the engine will generate the host name. Returns undefined, for unknown, if the container takes it from
 * the host or from another container, whose namespace it shares.
 */
function predictHostname({ resolved }: ResolvedLaunchService): ContainerChange['hostname'] {
  const isInherited = resolved.uts === 'host' || /^(host$|service:|container:)/.test(resolved.network_mode ?? '');
  return resolved.hostname ?? (isInherited ? undefined : null);
}

/** Describes to the guard how the next container differs from `current`: in its mounts, data directory and host name. */
export async function describeReplacement(
  platform: Platform,
  service: ResolvedLaunchService,
  current: ContainerDetails,
  { renewsVolumes = false, awaitsBuild }: NextContainerOptions,
): Promise<Pick<ContainerChange, 'remounts' | 'move' | 'doubt' | 'nextFile' | 'hostname'>> {
  const mounts = listMounts(current);
  const imageVolumes = service.image?.volumes ?? null;
  const nextMounts = listNextMounts(service.resolved, service.config, mounts, { imageVolumes, renewsVolumes });
  const remounts = current.mounts === undefined ? [] : listRemounts(mounts, nextMounts);

  const serviceWithKnownImage = awaitsBuild ? { ...service, image: null } : service;
  const readNext = createNextReader(platform, serviceWithKnownImage, nextMounts, current, { mayUseHelper: true });
  const { from, to, doubt, nextFile } = await compareDirectories(
    platform,
    current,
    predictStartup(service, current),
    readNext,
  );
  // The files of an image that is yet to be built or pulled are no doubt: `executeChanges` asks again once it exists.
  const isPutOff = serviceWithKnownImage.image === null;
  const nextLoad = isPutOff && !nextFile.isCertain ? { nextFile: { name: undefined, isCertain: false } } : { nextFile };
  const next = { ...nextLoad, doubt: isPutOff ? undefined : doubt, remounts, hostname: predictHostname(service) };
  if (from === to) return next;

  const place = findPlace(from, mounts);
  const nextPlace = findPlace(to, nextMounts);
  if (!isSamePlace(place, nextPlace)) return { ...next, move: { from, to } };
  // The mount and the directory have changed together, so the server finds the same files.
  return { ...next, remounts: remounts.filter(({ path }) => path !== place?.target && path !== nextPlace?.target) };
}
