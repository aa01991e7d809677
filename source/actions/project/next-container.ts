/** Predicts where the container that Compose creates for a service will look for its data. */
import { posix } from 'node:path';
import { findDataDirectory, readDataSetup, type Startup } from '../../guard/directories.ts';
import { describeUnreadSetup } from '../../guard/fate.ts';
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

/** Returns the part of a container's `argv` that a new command, which begins with `first`, does not replace. */
function guessEntrypoint(argv: readonly string[], first: string | undefined): readonly string[] {
  if (first === undefined) return argv;
  const isOption = first.startsWith('-');
  const start = isOption ? argv.findIndex((word) => /^--?\w/.test(word)) : argv.indexOf(first);
  if (start !== -1) return argv.slice(0, start);
  return isOption ? argv : argv.slice(0, 1);
}

/** Until the image is pulled, `current` stands in for it. */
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

/** Reads the files of a container that does not exist yet. Only `current` can show those in a volume or in the image. */
export function createNextReader(
  platform: Platform,
  service: ResolvedLaunchService,
  mounts: Mounts,
  current?: ContainerDetails,
): ReadContainerFile {
  const { resolved, config, image } = service;

  async function readInherited(path: string, place: Place | null): Promise<string | null> {
    // An image is taken to have its predecessor's entry point, or else, unless it is built here, the official one.
    const isUsualEntrypoint = path === imageEntrypointPath && place === null;
    if (current === undefined) return isUsualEntrypoint && resolved.build === undefined ? '' : null;

    const currentPlace = findPlace(path, listMounts(current));
    const isInImage = place === null && currentPlace === null;
    const isSameFile = isInImage ? image?.id.endsWith(current.imageId ?? '') : isSamePlace(place, currentPlace);
    return isSameFile || isUsualEntrypoint ? createRestartReader(platform, current)(path) : null;
  }

  return async (name) => {
    const path = posix.resolve(predictStartup(service, current).workingDirectory || '/', name);
    const entry = resolved.configs?.find(({ source, target }) => posix.resolve('/', target ?? source) === path);
    const { content, file, environment } = config.configs?.[entry?.source ?? ''] ?? {};
    if (content !== undefined) return unescapeDollars(content);
    if (environment !== undefined) return null;

    const place = file ? { type: 'bind', source: file, subpath: '', target: path } : findPlace(path, mounts);
    return (await readBoundFile(platform, place)) ?? readInherited(path, place);
  };
}

/** Where the files leave a doubt, only the options and variables are compared. */
async function compareDirectories(
  platform: Platform,
  current: ContainerDetails,
  next: Startup,
  readNext: ReadContainerFile,
): Promise<NonNullable<ContainerChange['move']> & Pick<ContainerChange, 'doubt' | 'nextFile'>> {
  const before = await readDataSetup(current, createRestartReader(platform, current));
  const after = await readDataSetup(next, readNext, current);
  const nextFile = { name: after?.loads, isCertain: after?.isCertain === true };
  const declared = { from: findDataDirectory(current), to: findDataDirectory(next, current), nextFile };
  const source = after?.source ?? before?.source;
  if (!source) return declared;

  const from = before === null ? declared.from : before.directory;
  const to = after === null ? declared.to : after.directory;
  const isCertain = before?.isCertain !== false && after?.isCertain !== false;
  // A file that no option names, such as postgresql.conf, may only be out of reach.
  const isOutOfReach = after === null && (await readNext(source)) === null;
  if (isCertain && !isOutOfReach) return { from, to, nextFile };
  return from === to && to !== null ? declared : { ...declared, doubt: describeUnreadSetup(source) };
}

export async function describeReplacement(
  platform: Platform,
  service: ResolvedLaunchService,
  current: ContainerDetails,
  { renewsVolumes = false, builds }: Pick<ProjectRequest, 'renewsVolumes' | 'builds'>,
): Promise<Pick<ContainerChange, 'remounts' | 'move' | 'doubt' | 'nextFile'>> {
  const mounts = listMounts(current);
  const imageVolumes = service.image?.volumes ?? null;
  const nextMounts = listNextMounts(service.resolved, service.config, mounts, { imageVolumes, renewsVolumes });
  const remounts = current.mounts === undefined ? [] : listRemounts(mounts, nextMounts);

  // The files of an image are unknown before its build, too.
  const isRebuilt = builds === true && service.resolved.build !== undefined;
  const readNext = createNextReader(platform, isRebuilt ? { ...service, image: null } : service, nextMounts, current);
  const { from, to, ...loading } = await compareDirectories(
    platform,
    current,
    predictStartup(service, current),
    readNext,
  );
  if (from === to) return { remounts, ...loading };

  const place = findPlace(from, mounts);
  const nextPlace = findPlace(to, nextMounts);
  if (!isSamePlace(place, nextPlace)) return { remounts, move: { from, to }, ...loading };
  // The mount and the directory have changed together, so the server finds the same files.
  return { remounts: remounts.filter(({ path }) => path !== place?.target && path !== nextPlace?.target), ...loading };
}
