/** Finds what a snapshot of a project holds, and what it leaves out. The project may run, be stopped, or be down. */
import { posix } from 'node:path';
import { StackError } from '../../base/errors.ts';
import { formatFullList } from '../../base/format.ts';
import { displayName } from '../../base/replicas.ts';
import {
  findDataDirectory,
  isCustomaryDataPath,
  listVolumeDirectories,
  needsOwnDirectory,
  readDataSetup,
  type Startup,
} from '../../guard/directories.ts';
import { createRestartReader } from '../../guard/next-start.ts';
import { type ResolvedLaunchService, resolveServices } from '../../platform/compose/project/compare.ts';
import { readLaunch } from '../../platform/compose/project/launch.ts';
import {
  findPlace,
  formatPlace,
  listMounts,
  listNextMounts,
  type Mounts,
  type Place,
} from '../../platform/compose/project/mounts.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import type { ImageDetails, Platform } from '../../platform/platform.ts';
import { assignReplicaNames } from '../../platform/replicas.ts';
import { isAnonymousVolume, isWithinFolder } from '../../platform/storage.ts';
import type { VolumeDefinition } from '../../platform/volumes.ts';
import type { ActionDependencies } from '../../systems/contract/actions/types.ts';
import type { ReadContainerFile } from '../../systems/find/discovery-types.ts';
import { createNextReader, predictStartup } from '../project/next-container.ts';
import { openVolumes, type Source } from './store.ts';

/** A container of the project, or a service that has none. */
export type Service = {
  readonly name: string;
  readonly details: ContainerDetails | null;
  /** Set if it has no container. */
  readonly definition: ResolvedLaunchService | null;
  readonly startup: Startup;
  readonly image: ImageDetails | null;
  /** Only the mounts that it can write to. */
  readonly mounts: Mounts;
  readonly read: ReadContainerFile;
};

export type Survey = {
  readonly services: readonly Service[];
  readonly sources: readonly Source[];
  /** `why` is shown in parentheses. `isServerData`: a server is known or likely to keep data there. */
  readonly omitted: readonly { readonly name: string; readonly why: string; readonly isServerData?: boolean }[];
  /** The images in which the copying may run, those of servers first. */
  readonly images: readonly string[];
  /** The folder whose git branch a snapshot records. */
  readonly repository: string | undefined;
};

type Project = {
  readonly services: readonly Service[];
  readonly folder: string | undefined;
  readonly failure?: string;
};

/** Lists the project's services and images, which is all that the list of snapshots needs. @throws StackError */
export async function readServices(
  dependencies: ActionDependencies,
): Promise<Project & Pick<Survey, 'images' | 'repository'>> {
  const project = await readProject(dependencies);
  const servers = project.services.filter(({ startup }) => needsOwnDirectory(startup));
  // With the containerd image store, a build can remove a container's image. Its name then stands for the new one.
  const images = [...servers, ...project.services].flatMap(
    ({ image, details }) => image?.id ?? details?.container.image ?? [],
  );
  // The included stack's files are not the user's, whose branch is that of the current folder.
  const isShipped = project.services.some(({ startup }) => startup.origin.isShipped);
  return { ...project, images: [...new Set(images)], repository: isShipped ? process.cwd() : project.folder };
}

async function readProject(dependencies: ActionDependencies): Promise<Project> {
  const { platform, engine } = dependencies;
  await openVolumes(platform);
  const containers = assignReplicaNames(await dependencies.containers());
  const present = await Promise.all(containers.map((details) => describeContainer(platform, details)));
  const folder = containers.find(({ origin }) => origin.folder)?.origin.folder;
  try {
    const { project, containers: all, files } = await dependencies.compose();
    const hasContainer = (service: string): boolean =>
      containers.some(({ container, origin }) => container.service === service && !origin.isOneOff);
    if (project.file.services.every((service) => hasContainer(service.name))) return { services: present, folder };

    const launch = await readLaunch(engine, project, all, files);
    const resolved = await resolveServices(engine, launch, launch.profiles, 'keep');
    const absent = resolved.filter(({ declared }) => !hasContainer(declared.name));
    const unresolved = project.file.services
      .map(({ name }) => name)
      .filter((name) => !hasContainer(name) && !absent.some(({ declared }) => declared.name === name));
    return {
      services: [...present, ...absent.map((service) => describeAbsent(platform, service))],
      folder: project.folder,
      ...(unresolved.length > 0 && { failure: `Compose cannot resolve ${formatFullList(unresolved)}` }),
    };
  } catch (error) {
    // The containers know their own mounts, so a broken file must not keep their data from being saved.
    if (!(error instanceof StackError) || containers.length === 0) throw error;
    return { services: present, folder, failure: error.message };
  }
}

const omitPaths = (mounts: Mounts, paths: readonly string[]): Mounts =>
  new Map([...mounts].filter(([path]) => !paths.includes(path)));

async function describeContainer(platform: Platform, details: ContainerDetails): Promise<Service> {
  const readOnly = (details.mounts ?? []).filter(({ isReadOnly }) => isReadOnly).map(({ destination }) => destination);
  return {
    name: details.origin.isOneOff ? details.container.name : displayName(details.container),
    details,
    definition: null,
    startup: details,
    image: (await platform.inspectImage?.(details.imageId ?? details.container.image)) ?? null,
    mounts: omitPaths(listMounts(details), readOnly),
    read: createRestartReader(platform, details),
  };
}

function describeAbsent(platform: Platform, definition: ResolvedLaunchService): Service {
  const { declared, resolved, config, image, project } = definition;
  const mounts = listNextMounts(resolved, config, new Map(), { imageVolumes: image?.volumes ?? [] });
  const readOnly = (resolved.volumes ?? []).filter((volume) => volume.read_only).map(({ target }) => target);
  const predicted = predictStartup(definition);
  return {
    name: declared.name,
    details: null,
    definition,
    startup: { ...predicted, origin: { ...predicted.origin, isShipped: project.isShipped } },
    image,
    mounts: omitPaths(mounts, readOnly),
    read: createNextReader(platform, definition, mounts, undefined, { mayUseHelper: true }),
  };
}

/**
 * The entry of `omitted` for the folders and external volumes that only unreadable Compose files name. Snapshots store
 * this text, and a restore looks for it, so it must not change.
 */
export const unreadServices = 'the folders of services without a container';

export const nameAnonymousVolume = (path: string, service: string): string => `${path} of ${service}`;

/** The official images set these variables. Others have the version only in their tag. */
const versionVariable = /^(PG|REDIS|VALKEY|MYSQL|MARIADB|MONGO|RABBITMQ)_(MAJOR|VERSION)$/;
const versionTag = /(?:^|\/)(?:postgres|postgresql|redis|valkey|mysql|mariadb|mongo|rabbitmq|etcd|\w+search):v?(\d+)/;

/** Returns the major version of a service's server; null if its image does not show it. */
export function findMajorVersion({ image, startup }: Service): string | null {
  const env = image?.env ?? {};
  const variable = Object.keys(env).find((name) => versionVariable.test(name));
  // MariaDB's has Debian's epoch, as in `1:11.4.2+maria`.
  const declared = /^(?:\d+:)?(\d+)/.exec(env[variable ?? ''] ?? '') ?? /\/postgresql\/(\d+)\//.exec(env.PATH ?? '');
  return (declared ?? versionTag.exec(startup.container.image))?.[1] ?? null;
}

type Engine = {
  readonly volumes: ReadonlyMap<string, VolumeDefinition>;
  /** The volumes that a container outside the project can write to. */
  readonly shared: ReadonlySet<string>;
  readonly folder: string | undefined;
};
/** What one mount means for a snapshot. */
type Use = { readonly source: Source } | Survey['omitted'][number];

/** @throws StackError */
export async function surveyProject(dependencies: ActionDependencies): Promise<Survey> {
  const { platform, project } = dependencies;
  const [{ services, images, folder, repository, failure }, volumes, all] = await Promise.all([
    readServices(dependencies),
    openVolumes(platform).then((access) => access.list()),
    platform.list(project),
  ]);
  const strangers = all.filter(({ container, origin }) => container.project !== project && !origin.isOneOff);
  const foreignMounts = strangers.flatMap(({ mounts = [] }) => mounts.filter(({ isReadOnly }) => !isReadOnly));
  const engine: Engine = {
    volumes: new Map(volumes.map((volume) => [volume.name, volume])),
    shared: new Set(foreignMounts.flatMap(({ name }) => name ?? [])),
    folder,
  };

  const labelled = volumes.filter((volume) => volume.project === project);
  const uses = [
    ...(await Promise.all(services.map((service) => listUses(service, engine)))).flat(),
    ...labelled.map((volume) => judgeVolume({ name: volume.name, volume, services: [] }, engine, false)),
  ];
  const sources = mergeSources(uses.flatMap((use) => ('source' in use ? [use.source] : [])));
  const omitted = uses.filter((use) => 'why' in use).filter((use) => !sources.some(({ name }) => name === use.name));
  if (failure !== undefined) omitted.push({ name: unreadServices, why: failure });
  const distinct = omitted.filter((use) => omitted.find(({ name }) => name === use.name) === use);
  return { services, sources, omitted: distinct, images, repository };
}

function mergeSources(sources: readonly Source[]): readonly Source[] {
  const merged = new Map<string, Source>();
  for (const source of sources) {
    const earlier = merged.get(source.name);
    const services = [...new Set([...(earlier?.services ?? []), ...source.services])];
    merged.set(source.name, { ...source, services, server: earlier?.server ?? source.server });
  }
  return [...merged.values()].toSorted((a, b) => a.name.localeCompare(b.name));
}

const notServerData = "a host folder that is no known server's data directory";

function judgeVolume(source: Source & { volume: VolumeDefinition }, { shared }: Engine, isServerData: boolean): Use {
  const { name, volume } = source;
  if (['tmpfs', 'ramfs'].includes(volume.options.type ?? '')) return { name, why: 'in memory', isServerData };
  if (shared.has(volume.name)) return { name, why: 'also used outside the project', isServerData };
  // Such a volume is a folder of the host or of a file server, and may hold the source code.
  if (volume.options.device !== undefined && !isServerData) return { name, why: notServerData };
  return { source };
}

/** What is known about the server in a service. `directory` and `place` are null if it is unknown where its data is. */
type Server = { readonly identity: Source['server']; readonly directory: string | null; readonly place: Place | null };

function judgeFolder({ name }: Service, server: Server, path: string, folder: string, engine: Engine): readonly Use[] {
  const { identity, directory, place } = server;
  // Of a mount above the data directory, only that directory is taken.
  const taken = path === place?.target ? formatPlace(place) : folder;
  const holdsProject = engine.folder !== undefined && isWithinFolder(engine.folder, taken);
  const holdsData = path === place?.target || (directory !== null && isWithinFolder(path, directory));
  if (path === place?.target && !holdsProject)
    return [{ source: { name: taken, folder: taken, services: [name], server: identity } }];
  // Settings, scripts and sockets are not worth naming.
  if (posix.extname(folder) !== '') return [];
  const isServerData = holdsData || (identity !== undefined && isCustomaryDataPath(path));
  return [{ name: taken, why: holdsProject ? "has the project's own files" : notServerData, isServerData }];
}

function judgeMountedVolume(
  service: Service,
  server: Server,
  path: string,
  volume: VolumeDefinition,
  engine: Engine,
): readonly Use[] {
  const { identity, directory, place } = server;
  const { details } = service;
  const holdsData =
    identity !== undefined && (directory === null || path === place?.target || isWithinFolder(path, directory));
  const isAnonymous = isAnonymousVolume(volume.name);
  if (isAnonymous && (details === null || details.origin.isOneOff)) return [];

  const name = isAnonymous ? nameAnonymousVolume(path, service.name) : volume.name;
  const isReproducible = isAnonymous && details !== null && !listVolumeDirectories(details).includes(path);
  if (isReproducible && !holdsData) return [{ name, why: 'dependencies or a cache' }];
  const source = { name, volume, services: [service.name], server: holdsData ? identity : undefined };
  return [judgeVolume(source, engine, holdsData)];
}

async function listUses(service: Service, engine: Engine): Promise<readonly Use[]> {
  const { name, details, mounts, startup, read } = service;
  const isServer = needsOwnDirectory(startup) && !details?.origin.isOneOff;
  const directory = isServer ? ((await readDataSetup(startup, read))?.directory ?? findDataDirectory(startup)) : null;
  const identity = isServer
    ? { service: name, versions: [findMajorVersion(service)].filter((version) => version !== null) }
    : undefined;
  const server = { identity, directory, place: findPlace(directory, mounts) };

  const uses = [...mounts].flatMap(([path, { type, source }]) => {
    if (type === 'bind') return judgeFolder(service, server, path, source, engine);
    const volume = engine.volumes.get(source);
    return volume === undefined ? [] : judgeMountedVolume(service, server, path, volume, engine);
  });
  const hasNoStorage = directory === null ? uses.length === 0 : server.place === null;
  if (!isServer || details === null || !hasNoStorage) return uses;
  return [...uses, { name: `the data of ${name}`, why: 'in no volume', isServerData: true }];
}
