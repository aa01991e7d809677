/**
 * Reconstructs a project's "launch": the files, profiles, shell variables and numbers of containers with which it was
 * started. Compose records little of this, and a change that ignored it would undo the user's choices. The sources are the
 * containers, their labels, and the last start that paws-top has stored.
 */

import { existsSync } from 'node:fs';
import type { ServiceSign } from '../../../base/topology.ts';
import type { ContainerDetails, ContainerEvent, UninspectedContainer } from '../../container.ts';
import { listOmitted } from '../../listing.ts';
import { readOrAbsent } from '../../platform.ts';
import { inferActiveProfile } from '../active-profile.ts';
import type { ComposeProject } from '../compose.ts';
import { type ComposeService, listComposeProfiles } from '../compose-file.ts';
import type { ComposeFilePaths } from '../compose-files.ts';
import type { ComposeVariables } from '../compose-variables.ts';
import { findExitCause, findServiceSign, isJob } from '../jobs.ts';
import type { ComposeInput, ProjectEngine } from './config.ts';
import { createDefinitionLoader, type Definition, type FileChoice } from './definitions.ts';
import { type FileTimes, isModifiedSince, readFileTimes } from './file-times.ts';
import { listServiceContainers } from './find.ts';
import { findContainerFiles, type LastStart, type RememberedService, readLastStart } from './last-start.ts';
import { findActiveProfiles } from './profiles.ts';
import { traitsOf } from './traits.ts';
import { describeVariables, type ServiceVariables } from './value-origins.ts';

export type LaunchedService = ServiceVariables & {
  /** The project as the files of this service's containers define it. Worktrees and `-f` can make these differ. */
  readonly project: ComposeProject;
  readonly declared: ComposeService;
  /** The newest comes first. */
  readonly containers: readonly ContainerDetails[];
  /** Containers that could not be inspected, and that the user has agreed to skip. They are not in `containers`. */
  readonly omitted?: readonly UninspectedContainer[];
  /** What the stored last start says about the service. */
  readonly remembered: RememberedService | undefined;
  /** The files that were last applied to its newest container. */
  readonly recordedFiles: ComposeFilePaths | null;
  readonly exit: RememberedService['exit'];
  readonly isJob: boolean;
  readonly sign: ServiceSign | undefined;
  /** The file's number of containers when the existing ones were started. Any other number was set by hand. */
  readonly appliedScale: number;
};

export type ProjectLaunch = {
  readonly project: ComposeProject;
  readonly services: readonly LaunchedService[];
  /** The containers whose service is in no file any more. */
  readonly orphans: readonly ContainerDetails[];
  readonly profiles: readonly string[];
  /** The profiles that were taken out of COMPOSE_PROFILES, and still have containers. */
  readonly droppedProfiles: readonly string[];
  readonly lastStart: LastStart | null;
  /** The stored start as JSON, also if it is that of other files. */
  readonly stored: string;
  readonly fileTimes: FileTimes;
};

/**
 * `found` is the selected project, and `all` may have the containers of other projects too. `given` has the values with
 * which paws-top has just run Compose. @throws StackError
 */
export async function readLaunch(
  engine: ProjectEngine,
  found: ComposeProject,
  all: readonly ContainerDetails[],
  fileChoice: FileChoice = 'labels',
  given: readonly ComposeVariables[] = [],
): Promise<ProjectLaunch> {
  const containers = listServiceContainers(all, found.name).toSorted((a, b) => createdAtOf(b) - createdAtOf(a));
  const byService = Map.groupBy(containers, ({ container }) => container.service ?? '');
  const { hasUserFiles } = traitsOf(found);
  // Only a user's project has a stored start. The stack that is included with paws-top has none.
  const stored = hasUserFiles ? readLastStart(engine.env, found.name) : null;
  // A start from another main file says nothing about these services, but still tells which files a container has.
  const lastStart = stored?.files.path === found.path ? stored : null;
  const loadDefinition = createDefinitionLoader(engine, found, hasUserFiles ? fileChoice : 'given');
  const lastCreated = containers.length > 0 ? containers : (lastStart?.services ?? []);
  const startedAt = Math.max(0, ...lastCreated.map(createdAtOf));
  const [main, events] = await Promise.all([
    loadDefinition(found, startedAt),
    hasUserFiles ? readExitEvents(engine, containers) : [],
  ]);

  const { env, startsServer } = engine;
  const timesByDefinition = new Map<Definition, FileTimes>();
  const services: LaunchedService[] = [];
  const orphans: ContainerDetails[] = [];
  for (const name of new Set([...main.project.file.services.map((service) => service.name), ...byService.keys()])) {
    const replicas = byService.get(name) ?? [];
    const [newest] = replicas;
    const files = newest === undefined ? null : findContainerFiles(newest, stored);
    const hasOwnFiles = newest !== undefined && files !== null && existsSync(files.path);
    const definition = hasOwnFiles ? await loadDefinition(files, createdAtOf(newest)) : main;
    const declared = definition.project.file.services.find((service) => service.name === name);
    const remembered = lastStart?.services.find((service) => service.name === name);
    const times = timesByDefinition.get(definition) ?? (await readFileTimes(definition.project));
    timesByDefinition.set(definition, times);
    const changedAt = Math.max(...times.values());
    const evidence = { events, shells: [env, ...given], changedAt, startsServer, all: containers };
    const known = {
      containers: replicas,
      omitted: listOmitted(engine.platform, name),
      remembered,
      recordedFiles: files,
    };
    if (declared === undefined) orphans.push(...replicas);
    else services.push(describeService(definition, { ...known, declared }, evidence));
  }
  return {
    project: main.project,
    services,
    orphans,
    ...findProfiles(main.project, services, lastStart),
    lastStart,
    stored: JSON.stringify(stored),
    fileTimes: new Map([...timesByDefinition.values()].flatMap((times) => [...times])),
  };
}

const createdAtOf = ({ createdAt }: { readonly createdAt?: number | null | undefined }): number => createdAt ?? 0;

function findProfiles(
  project: ComposeProject,
  services: readonly LaunchedService[],
  lastStart: LastStart | null,
): Pick<ProjectLaunch, 'profiles' | 'droppedProfiles'> {
  const started = services
    .map((service) => ({ ...service, containers: [...service.containers, ...(service.omitted ?? [])] }))
    .filter(({ containers }) => containers.length > 0);
  const existing = started.map((service) => ({
    name: service.declared.name,
    isJob: service.isJob,
    createdAt: service.containers[0]?.createdAt,
  }));
  if (traitsOf(project).hasOneProfile) {
    const { profile } = inferActiveProfile(
      project.file,
      existing.map(({ name }) => name),
    );
    return { profiles: profile === null ? [] : [profile], droppedProfiles: [] };
  }

  const listStartedIn = (profile: string) => started.filter(({ declared }) => declared.profiles.includes(profile));
  /** Whether COMPOSE_PROFILES enabled the profile when its containers were started, and not a flag or the screen. */
  function wasConfigured(profile: string): boolean {
    const isStoredAsConfigured = lastStart?.configuredProfiles?.includes(profile) === true;
    // If the stored start shows that COMPOSE_PROFILES did not enable this profile, trust that over the file times below.
    const hasStoredAnswer = lastStart?.configuredProfiles !== undefined || lastStart?.profiles.includes(profile);
    if (hasStoredAnswer && !isStoredAsConfigured) return false;

    const startedOutside = listStartedIn(profile).filter(
      ({ containers, remembered }) => remembered?.createdAt !== containers[0]?.createdAt,
    );
    if (startedOutside.length === 0) return isStoredAsConfigured;

    // These services were started outside paws-top. If an env file has changed since, COMPOSE_PROFILES may have named
    // their profile at the time.
    const startedAt = Math.max(...startedOutside.flatMap(({ containers }) => containers.map(createdAtOf)));
    const hasSetting = isStoredAsConfigured || project.variables.COMPOSE_PROFILES !== undefined;
    return hasSetting && project.envFiles.some((path) => isModifiedSince(path, startedAt));
  }

  const configuredProfiles = listComposeProfiles(project.file).filter(wasConfigured);
  const profiles = findActiveProfiles(project, existing, {
    profiles: [],
    profilesOff: [],
    ...lastStart,
    configuredProfiles,
  });
  const droppedProfiles = configuredProfiles.filter(
    (profile) => !profiles.includes(profile) && listStartedIn(profile).length > 0,
  );
  return { profiles, droppedProfiles };
}

/** The longest time between a stop's signal and its exit that is searched. */
const stopWindowMs = 120_000;

/** Reads the engine's events around the exits, which tell whether each container was stopped or ended by itself. */
async function readExitEvents(
  { platform }: ProjectEngine,
  containers: readonly ContainerDetails[],
): Promise<readonly ContainerEvent[]> {
  const exited = containers.filter(({ container }) => container.state === 'exited');
  if (exited.length === 0) return [];

  const firstExitAt = Math.min(...exited.map(({ container }) => container.finishedAt ?? 0));
  const { ms: skewMs } = await platform.skew();
  // Without these events, a finished job could run again, and a stopped server could be taken for a finished job.
  return readOrAbsent(() => platform.pastEvents(Math.max(0, firstExitAt - stopWindowMs), Date.now() + skewMs), []);
}

type KnownService = Pick<LaunchedService, 'declared' | 'containers' | 'omitted' | 'remembered' | 'recordedFiles'>;
type Evidence = Pick<ProjectEngine, 'startsServer'> & {
  readonly all: readonly ContainerDetails[];
  readonly events: readonly ContainerEvent[];
  readonly shells: readonly ComposeVariables[];
  /** When one of the service's files last changed, in epoch ms. */
  readonly changedAt: number;
};

function describeService(definition: Definition, known: KnownService, evidence: Evidence): LaunchedService {
  const { project } = definition;
  const { declared, containers, remembered } = known;
  const [newest] = containers;
  const exit = newest === undefined ? null : findExit(newest, evidence.events, remembered);
  // The service has ended only if all its replicas have.
  const representative = containers.find(({ container }) => container.state !== 'exited') ?? newest;
  const subject = { ...evidence, file: project.file, declared, details: representative };
  return {
    ...known,
    ...describeVariables(definition, declared.name, { ...evidence, newest, remembered }),
    project,
    exit,
    isJob: isJob(subject, exit?.cause),
    sign: findServiceSign(subject),
    appliedScale: findAppliedScale(known, evidence.changedAt),
  };
}

/**
 * Returns the `appliedScale`. If the number of containers differs from the file's, then either the file was edited after
 * they were started, or the user has scaled the service by hand.
 */
function findAppliedScale({ declared, containers, remembered }: KnownService, changedAt: number): number {
  const count = listReplicaNumbers(containers).length;
  if (count === declared.scale) return count;
  // No container was added or removed since the last start was stored, or none exists, so the stored number holds.
  if (count === 0 || remembered?.scale === count) return remembered?.declaredScale ?? declared.scale;
  const hasNewScale = declared.scale !== (remembered?.declaredScale ?? 1);
  const isFileNewer = changedAt > (containers[0]?.createdAt ?? 0);
  return hasNewScale && isFileNewer ? count : declared.scale;
}

function findExit(
  { container }: ContainerDetails,
  events: readonly ContainerEvent[],
  remembered: RememberedService | undefined,
): RememberedService['exit'] {
  const { id, finishedAt = null } = container;
  if (finishedAt === null) return null;
  const known = remembered?.exit?.at === finishedAt ? remembered.exit : null;
  // Keep a remembered `stopped`, because the engine drops a stop's signal event before it drops the exit event.
  if (known?.cause === 'stopped') return known;
  const cause = findExitCause(events, id);
  return cause === null ? known : { at: finishedAt, cause };
}

/** Lists the distinct replica numbers. An interrupted recreation leaves two containers with the same number. */
export const listReplicaNumbers = (containers: readonly ContainerDetails[]): readonly number[] => [
  ...new Set(containers.map(({ origin }) => Number(origin.replicaNumber ?? 1))),
];

/** Sets missing required variables to `1` (valid even as a port), because Compose demands them even for a removal. */
export function toRemovalInput({ project, services }: ProjectLaunch): ComposeInput {
  const missing = services.flatMap(({ missingVariables }) => missingVariables);
  const standIns = Object.fromEntries(missing.map((name) => [name, '1']));
  return { project, values: Object.assign(standIns, ...services.map(({ shellValues }) => shellValues)) };
}
