/** Finds what a snapshot of a project holds, and what it leaves out. */
import { posix } from 'node:path';
import { formatFullList, sanitizeLine } from '../../base/format.ts';
import { shell } from '../../base/quoting.ts';
import { compareByName } from '../../base/topology.ts';
import { warnOnce } from '../../base/warnings.ts';
import { isCustomaryDataPath, listVolumeDirectories } from '../../guard/directories.ts';
import { findPlace, formatPlace, listMounts } from '../../platform/compose/project/mounts.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import { isAnonymousVolume, isWithinFolder } from '../../platform/storage.ts';
import type { VolumeDefinition } from '../../platform/volumes.ts';
import type { ActionDependencies } from '../../systems/contract/actions/types.ts';
import { readServers, type Server, type Servers } from './servers.ts';
import { isLive, type ProjectServices, readServices, type Service } from './services.ts';
import { findExclusions, nameSetting, readSettings, type Settings } from './settings.ts';
import { isMemory, openVolumes, type Source } from './store.ts';

/** What a snapshot leaves out. `why` is shown in parentheses. */
export type Omission = {
  readonly name: string;
  readonly why: string;
  /** The service that can write to it. */
  readonly service?: string | undefined;
  /** Set if a snapshot would not be whole without it. */
  readonly remedy?: string;
  /** The project file leaves it out. */
  readonly isExcluded?: true;
  /** A stop of the service empties it. */
  readonly isInMemory?: true;
  /** For a server's host folder: what it is if a snapshot shows that it has data. */
  readonly source?: Source;
};

export type Survey = ProjectServices &
  Servers &
  Pick<Engine, 'volumes'> & { readonly sources: readonly Source[]; readonly omitted: readonly Omission[] };

/** The entry of `omitted` for the folders and external volumes that only unreadable Compose files name. */
const unreadServices = 'the folders of services without a container';

/** The name of an anonymous volume, and of a folder in no volume. */
export const namePlace = (path: string, service: string): string => `${path} of ${service}`;
/** Snapshots store this text, and a restore looks for it, so it must not change. */
export const nameServerData = (service: string): string => `the data of ${service}`;

const hostFolderReason = `on the host, and not listed under ${nameSetting('include')}`;
const exclusion = { why: `listed under ${nameSetting('exclude')}`, isExcluded: true } as const;
const toExclude = (name: string): string => `or list ${name} under ${nameSetting('exclude')}`;

type Engine = {
  readonly project: string;
  readonly folder: string | undefined;
  readonly volumes: ReadonlyMap<string, VolumeDefinition>;
  /** The containers outside the project. */
  readonly strangers: readonly ContainerDetails[];
};
/** What one mount means for a snapshot. `names` are those by which the project file can exclude it. */
type Use = { readonly names: readonly string[] } & ({ readonly taken: Source } | { readonly left: Omission });

const volumeNames = ({ name, declaredName = name }: VolumeDefinition): readonly string[] => [name, declaredName];

function take(source: Source): Use {
  const own = 'volume' in source ? volumeNames(source.volume) : [];
  return { taken: source, names: [...source.services, ...own, source.name] };
}

const leave = (left: Omission, ...more: readonly string[]): Use => ({
  left,
  names: [left.name, ...more, ...(left.service === undefined ? [] : [left.service])],
});

export const toOmission = (source: Source, why: string): Omission => ({
  name: source.name,
  why,
  service: source.services[0],
  ...(isMemory(source) && { isInMemory: true }),
});

/** @throws StackError */
export async function surveyProject(dependencies: ActionDependencies, known?: ProjectServices): Promise<Survey> {
  const { platform, project } = dependencies;
  const [own, volumes, all] = await Promise.all([
    known ?? readServices(dependencies),
    openVolumes(platform).then((access) => access.list()),
    platform.list(project),
  ]);
  const [{ servers, access }, settings] = await Promise.all([
    readServers(dependencies, own.services, all),
    readSettings(dependencies, own),
  ]);
  const isHelper = ({ container, origin }: ContainerDetails): boolean =>
    container.project === null && !!origin.isOneOff;
  const engine: Engine = {
    project,
    folder: own.origin?.folder,
    volumes: new Map(volumes.map((volume) => [volume.name, volume])),
    strangers: all.filter((details) => details.container.project !== project && !isHelper(details)),
  };

  const mounted = own.services.flatMap((service) => listUses(service, servers.get(service.name), engine));
  const isMounted = ({ name }: VolumeDefinition): boolean => mounted.some(({ names }) => names.includes(name));
  const unmounted = volumes.filter((volume) => volume.project === project && !isMounted(volume));
  const uses = [
    ...mounted,
    ...unmounted.map((volume) => judgeVolume({ name: volume.name, volume, services: [] }, engine)),
  ];
  const { sources, omitted } = applySettings(uses, settings, own.services);
  const unread = own.failure === undefined ? [] : [{ name: unreadServices, why: own.failure }];
  return { ...own, servers, access, volumes: engine.volumes, sources, omitted: [...omitted, ...unread] };
}

function applySettings(
  uses: readonly Use[],
  settings: Settings,
  services: readonly Service[],
): Pick<Survey, 'sources' | 'omitted'> {
  // The replicas of a service have names of their own.
  const composeNames = new Map(services.map(({ name, details }) => [name, details?.container.service ?? name]));
  const expand = (names: readonly string[]) => names.flatMap((name) => [name, composeNames.get(name) ?? name]);
  const used = findExclusions(settings, expand([...uses.flatMap(({ names }) => names), ...composeNames.keys()]));
  for (const { name } of settings.excluded.filter((entry) => !used.includes(entry)))
    warnOnce(sanitizeLine(`${nameSetting('exclude')} has "${name}", which is no service, volume or mounted folder`));

  const taken = [...settings.included];
  const left: Omission[] = [];
  for (const use of uses) {
    const isListed = findExclusions(settings, expand(use.names)).length > 0;
    if ('left' in use) {
      const { name, service, isInMemory } = use.left;
      left.push(isListed ? { name, service, ...exclusion, ...(isInMemory && { isInMemory }) } : use.left);
    } else if (isListed) left.push({ ...toOmission(use.taken, exclusion.why), ...exclusion });
    else taken.push(use.taken);
  }

  // A service that is left out still writes to a volume that it shares with the others.
  const all = [...taken, ...uses.flatMap((use) => ('taken' in use ? use.taken : []))];
  const sources = [...Map.groupBy(taken, ({ name }) => name).values()].map((same): Source => {
    const source = same.find(({ server }) => server !== undefined) ?? (same[0] as Source);
    const writers = all.filter(({ name }) => name === source.name).flatMap((other) => other.services);
    const readers = left.filter(({ name }) => name === source.name).flatMap(({ service }) => service ?? []);
    return { ...source, services: [...new Set([...writers, ...readers])].sort() };
  });
  const isHeld = ({ name, remedy }: Omission): boolean =>
    sources.some(
      (source) => name === source.name || (!remedy && 'only' in source && isWithinFolder(name, source.name)),
    );
  const omitted = [
    ...Map.groupBy(
      left.filter((omission) => !isHeld(omission)),
      ({ name }) => name,
    ).values(),
  ].map((same) => same.find(({ remedy }) => remedy !== undefined) ?? (same[0] as Omission));
  return { sources: sources.toSorted(compareByName), omitted: omitted.toSorted(compareByName) };
}

/** Lists the containers outside the project that can write to the volume, or to a part of the folder. */
function listOutsideWriters(source: Source, { strangers }: Engine): readonly ContainerDetails[] {
  const isSame = ({ name, source: path }: NonNullable<ContainerDetails['mounts']>[number]): boolean =>
    'volume' in source ? name === source.volume.name : path !== undefined && isWithinFolder(path, source.name);
  return strangers.filter(({ mounts = [] }) => mounts.some((mount) => !mount.isReadOnly && isSame(mount)));
}

const namesOf = (containers: readonly ContainerDetails[]): readonly string[] =>
  containers.map(({ container }) => container.name).sort();

/** A running container outside the project cannot be paused for the copy. A stopped one writes nothing. */
function takeUnlessBusy(source: Source, engine: Engine): Use {
  const use = take(source);
  const running = namesOf(listOutsideWriters(source, engine).filter(isLive));
  if (running.length === 0) return use;
  const why = `in use by ${formatFullList(running)}, outside the project`;
  const remedy = `run \`${shell`docker stop ${running[0] ?? ''}`}\`, ${toExclude(source.name)}`;
  return leave({ name: source.name, why, service: source.services[0], remedy }, ...use.names);
}

const isInMemory = ({ options }: VolumeDefinition): boolean => ['tmpfs', 'ramfs'].includes(options.type ?? '');

function judgeVolume(source: Source & { readonly volume: VolumeDefinition }, engine: Engine): Use {
  const { name, volume, server } = source;
  const [service] = source.services;
  const omit = (why: string): Use => leave({ name, why, service }, ...volumeNames(volume));
  if (isInMemory(volume)) return leave({ name, why: 'in memory', service, isInMemory: true }, ...volumeNames(volume));
  if (server !== undefined) return takeUnlessBusy(source, engine);

  // Such a volume is a folder of the host or of a file server, and may hold the source code.
  if (volume.options.device !== undefined) return omit(`a view of ${volume.options.device}`);
  const others = namesOf(listOutsideWriters(source, engine));
  const isOwn = volume.project === engine.project && service !== undefined;
  if (others.length > 0 && !isOwn) return omit(`also used by ${formatFullList(others)}, outside the project`);
  return takeUnlessBusy(source, engine);
}

/** Lists the server's directories that begin in this mount, as paths of the host. */
function listHostDirectories({ mounts }: Service, { directories }: Server, target: string): readonly string[] {
  const places = directories.map((directory) => findPlace(directory, mounts));
  const paths = [...new Set(places.flatMap((place) => (place?.target === target ? formatPlace(place) : [])))];
  return paths.filter((path) => !paths.some((other) => other !== path && isWithinFolder(path, other)));
}

function judgeFolder(
  service: Service,
  server: Server | undefined,
  path: string,
  folder: string,
  engine: Engine,
): Use[] {
  const { name, mounts } = service;
  const omission = { name: folder, why: hostFolderReason, service: name };
  if (server === undefined) return [leave(omission)];

  const toSource = (taken: string): Source => ({
    name: taken,
    folder: taken,
    services: [name],
    server: server.identity,
  });
  // Of a mount above a data directory, only that directory is taken.
  const held = listHostDirectories(service, server, path);
  const isLocated = server.directories.some((directory) => findPlace(directory, mounts) !== null);
  const isInDirectory = server.directories.some((directory) => isWithinFolder(path, directory));
  const isLikely = isCustomaryDataPath(path) && (isInDirectory || (!isLocated && !server.data?.isReported));
  if (held.length === 0 && !isLikely) return [leave({ ...omission, source: toSource(folder) })];

  return (held.length > 0 ? held : [folder]).map((taken) => {
    if (engine.folder === undefined || !isWithinFolder(engine.folder, taken))
      return takeUnlessBusy(toSource(taken), engine);
    const why = `where ${name} keeps its data among the project's own files`;
    return leave({ name: taken, why, service: name, remedy: `give ${name} a volume, ${toExclude(name)}` });
  });
}

function judgeMountedVolume(
  service: Service,
  server: Server | undefined,
  path: string,
  volume: VolumeDefinition,
  engine: Engine,
): Use[] {
  const { details, mounts } = service;
  const isAnonymous = isAnonymousVolume(volume.name);
  if (isAnonymous && details === null) return [];
  const name = isAnonymous ? namePlace(path, service.name) : volume.name;
  if (isAnonymous && details?.origin.isOneOff) return [leave({ name, why: 'temporary', service: service.name })];

  const directories = server?.directories ?? [];
  const isAmongData = (directory: string): boolean =>
    findPlace(directory, mounts)?.target === path || isWithinFolder(path, directory);
  const holdsData = server !== undefined && (directories.length === 0 || directories.some(isAmongData));
  const isReproducible = isAnonymous && details !== null && !listVolumeDirectories(details).includes(path);
  if (isReproducible && !holdsData) return [leave({ name, why: 'dependencies or a cache', service: service.name })];
  return [
    judgeVolume({ name, volume, services: [service.name], server: holdsData ? server.identity : undefined }, engine),
  ];
}

/** Judges the data of a server that no mount keeps: in its container's own files, in a tmpfs, or only in its memory. */
function judgeUnmountedData(
  { name, mounts }: Service,
  details: ContainerDetails,
  server: Server,
  engine: Engine,
): Use[] {
  const { identity, directories, data } = server;
  const remedy = `mount a volume at ${directories[0] ?? 'its data directory'}, ${toExclude(name)}`;
  const refuse = (why: string): Use[] => [leave({ name: nameServerData(name), why, service: name, remedy })];
  const source = { services: [name], server: identity, container: details.container.name };
  if (directories.length === 0) {
    const mayBeKept = ([path, { type }]: readonly [string, { readonly type: string }]): boolean =>
      type === 'volume' || (type === 'bind' && isCustomaryDataPath(path));
    const hasRun = details.container.state !== 'created';
    return hasRun && ![...mounts].some(mayBeKept) ? refuse('in an unknown directory') : [];
  }

  const all = listMounts(details);
  const findMount = (directory: string) =>
    [...all].filter(([path]) => isWithinFolder(directory, path)).toSorted(([a], [b]) => b.length - a.length)[0]?.[1];
  const isVolatile = (directory: string): boolean => {
    const mount = findMount(directory);
    const volume = engine.volumes.get(mount?.source ?? '');
    return mount?.type === 'tmpfs' || isWithinFolder(directory, '/dev/shm') || (!!volume && isInMemory(volume));
  };
  // No files can be put there before the server starts.
  const volatile = { name: nameServerData(name), why: 'in a tmpfs', service: name, remedy, isInMemory: true } as const;
  if (directories.some(isVolatile)) return isLive(details) ? [leave(volatile)] : [];
  if (data?.isCache) {
    const path = posix.join(directories[0] ?? '', data.nextFile?.name ?? 'dump.rdb');
    return isLive(details) ? [take({ ...source, name: `the keys of ${name}`, path, isMemory: true })] : [];
  }

  const own = directories.filter((directory) => findMount(directory) === undefined);
  const outermost = own.filter((path) => !own.some((other) => other !== path && isWithinFolder(path, other)));
  return [...new Set(outermost)].flatMap((path) => {
    // A restore replaces the whole directory. Redis may share its own with a program, or even save to `/`.
    const isShared = path === '/' || (data?.files !== undefined && !isCustomaryDataPath(path));
    if (isShared || [...all.keys()].some((target) => isWithinFolder(target, path)))
      return refuse(`among other files in ${path}, and in no volume`);
    return [take({ ...source, name: namePlace(path, name), path })];
  });
}

function listUses(service: Service, server: Server | undefined, engine: Engine): readonly Use[] {
  const { name, details, mounts } = service;
  const uses = [...mounts].flatMap(([path, { type, source }]): Use[] => {
    if (type === 'bind') return judgeFolder(service, server, path, source, engine);
    if (type === 'tmpfs' && details !== null)
      return [leave({ name: namePlace(path, name), why: 'in memory', service: name, isInMemory: true })];
    const volume = engine.volumes.get(source);
    return volume === undefined ? [] : judgeMountedVolume(service, server, path, volume, engine);
  });
  return server === undefined || details === null
    ? uses
    : [...uses, ...judgeUnmountedData(service, details, server, engine)];
}

/** Says why a snapshot of these services would not be whole, one line for each cause; null if it would. */
export function findGaps(omitted: readonly Omission[]): string | null {
  const gaps = omitted.filter(({ remedy }) => remedy !== undefined);
  return gaps.length === 0
    ? null
    : gaps.map(({ name, why, remedy }) => sanitizeLine(`it would lack ${name} (${why}); ${remedy}`)).join('\n');
}
