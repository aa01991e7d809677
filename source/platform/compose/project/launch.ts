/** How was this project started? Its containers, their labels and the remembered last start each tell a part. */

import { existsSync } from 'node:fs';
import { fallbackOnStackError } from '../../../base/errors.ts';
import type { ContainerDetails, ContainerEvent } from '../../container.ts';
import { inferActiveProfile } from '../active-profile.ts';
import type { ComposeProject } from '../compose.ts';
import type { ComposeService } from '../compose-file.ts';
import { readComposeFileLabels } from '../compose-files.ts';
import { listVariableNames } from '../compose-variables.ts';
import { toEnvironmentMap } from '../parse-compose-file.ts';
import type { ProjectEngine } from './config.ts';
import { createDefinitionLoader, type Definition, type FileChoice } from './definitions.ts';
import { isModifiedSince } from './file-times.ts';
import { listServiceContainers } from './find.ts';
import { findExitCause, isJob } from './jobs.ts';
import { type LastStart, type RememberedService, readLastStart } from './last-start.ts';
import { findActiveProfiles } from './profiles.ts';
import { type DeviatingVariable, observeVariables } from './shell-values.ts';

export type LaunchedService = {
  /** The project as the files of this service's containers define it. Worktrees and `-f` can make these differ. */
  readonly project: ComposeProject;
  readonly declared: ComposeService;
  /** The newest comes first. */
  readonly containers: readonly ContainerDetails[];
  readonly remembered: RememberedService | undefined;
  readonly exit: RememberedService['exit'];
  readonly isJob: boolean;
  /** The values that the shell gave its container. They may be secrets. */
  readonly shellValues: Readonly<Record<string, string>>;
  /** The variables that its definition refers to, and those among them that its build does. */
  readonly usedVariables: readonly string[];
  readonly buildVariables: readonly string[];
  /** The variables whose values show in its container, and those that do not and that no file sets. */
  readonly visibleVariables: readonly string[];
  readonly hiddenVariables: readonly string[];
};

export type ProjectLaunch = {
  readonly project: ComposeProject;
  readonly services: readonly LaunchedService[];
  /** The containers whose service is in no file any more. */
  readonly orphans: readonly ContainerDetails[];
  readonly profiles: readonly string[];
  readonly lastStart: LastStart | null;
};

/** Starts Compose only for files that use `include` or `extends`. @throws StackError */
export async function readLaunch(
  engine: ProjectEngine,
  found: ComposeProject,
  all: readonly ContainerDetails[],
  fileChoice: FileChoice = 'labels',
): Promise<ProjectLaunch> {
  const containers = listServiceContainers(all, found.name).toSorted((a, b) => createdAtOf(b) - createdAtOf(a));
  const byService = Map.groupBy(containers, ({ container }) => container.service ?? '');
  const stored = found.isShipped ? null : readLastStart(engine.env, found.name);
  const lastStart = stored?.files.path === found.path ? stored : null;
  const loadDefinition = createDefinitionLoader(engine, found, found.isShipped ? 'given' : fileChoice);
  const startedAt = Math.max(0, ...(containers.length > 0 ? containers : (lastStart?.services ?? [])).map(createdAtOf));
  const [main, events] = await Promise.all([loadDefinition(found, startedAt), readExitEvents(engine, containers)]);

  const services: LaunchedService[] = [];
  const orphans: ContainerDetails[] = [];
  for (const name of new Set([...main.project.file.services.map((service) => service.name), ...byService.keys()])) {
    const replicas = byService.get(name) ?? [];
    const [newest] = replicas;
    const files = newest && readComposeFileLabels(newest);
    const definition = files && existsSync(files.path) ? await loadDefinition(files, createdAtOf(newest)) : main;
    const declared = definition.project.file.services.find((service) => service.name === name);
    const remembered = lastStart?.services.find((service) => service.name === name);
    if (declared === undefined) orphans.push(...replicas);
    else services.push(describeService(definition, { declared, containers: replicas, remembered }, events));
  }
  return {
    project: main.project,
    services,
    orphans,
    profiles: listProfiles(main.project, services, lastStart),
    lastStart,
  };
}

const createdAtOf = ({ createdAt }: { readonly createdAt?: number | null | undefined }): number => createdAt ?? 0;

function listProfiles(
  project: ComposeProject,
  services: readonly LaunchedService[],
  lastStart: LastStart | null,
): readonly string[] {
  const started = services.filter(({ containers }) => containers.length > 0);
  const existing = started.map((service) => ({ name: service.declared.name, isJob: service.isJob }));
  if (!project.isShipped) return findActiveProfiles(project, existing, lastStart);

  // The included stack's profiles are sizes, of which one is active.
  const { profile } = inferActiveProfile(
    project.file,
    existing.map(({ name }) => name),
  );
  return profile === null ? [] : [profile];
}

/** The longest time between a stop's signal and its exit that is searched. */
const stopWindowMs = 120_000;

async function readExitEvents(
  { platform }: ProjectEngine,
  containers: readonly ContainerDetails[],
): Promise<readonly ContainerEvent[]> {
  const exited = containers.filter(({ container, origin }) => container.state === 'exited' && !origin.isShipped);
  if (exited.length === 0) return [];

  const firstExitAt = Math.min(...exited.map(({ container }) => container.finishedAt ?? 0));
  const { ms: skewMs } = await platform.skew();
  return platform
    .pastEvents(Math.max(0, firstExitAt - stopWindowMs), Date.now() + skewMs)
    .catch(fallbackOnStackError([]));
}

function describeService(
  { project, services, defaults }: Definition,
  known: Pick<LaunchedService, 'declared' | 'containers' | 'remembered'>,
  events: readonly ContainerEvent[],
): LaunchedService {
  const { declared, containers, remembered } = known;
  const [newest] = containers;
  const template = services[declared.name] ?? {};
  const { visible = [], deviating = [] } = newest === undefined ? {} : observeVariables(template, newest, defaults);

  // The included stack's passwords come from its secrets file.
  const stored = project.isShipped ? project.file.requiredVariables : [];

  /** A value also deviates after its file was edited. If that cannot be told apart, the value is kept. */
  function isFromShell({ name, fallbacks }: DeviatingVariable): boolean {
    if (stored.includes(name)) return false;
    if (remembered !== undefined && remembered.createdAt === newest?.createdAt)
      return remembered.shellVariables.includes(name);
    const isInEnvFile = [name, ...fallbacks].some((variable) => defaults[variable] !== undefined);
    return !isInEnvFile || !project.envFiles.some((path) => isModifiedSince(path, newest?.createdAt ?? 0));
  }

  const exit = newest === undefined ? null : findExit(newest, events, remembered);
  // Another env file would show in the variables that differ.
  const usedVariables = listVariableNames(
    JSON.stringify([{ ...template, env_file: undefined }, toEnvironmentMap(template.environment)]),
  );
  const unset = usedVariables.filter((name) => project.variables[name] === undefined && !project.isShipped);
  return {
    ...known,
    project,
    exit,
    isJob: isJob(
      project.file,
      declared,
      containers.find(({ container }) => container.state !== 'exited') ?? newest,
      exit?.cause,
    ),
    shellValues: Object.fromEntries(deviating.filter(isFromShell).map(({ name, value }) => [name, value])),
    usedVariables,
    buildVariables: listVariableNames(JSON.stringify(template.build ?? '')),
    visibleVariables: visible,
    hiddenVariables: unset.filter((name) => !visible.includes(name)),
  };
}

function findExit(
  { container }: ContainerDetails,
  events: readonly ContainerEvent[],
  remembered: RememberedService | undefined,
): RememberedService['exit'] {
  const { id, finishedAt = null } = container;
  if (finishedAt === null) return null;
  const known = remembered?.exit?.at === finishedAt ? remembered.exit : null;
  // The engine forgets the signal of a stop sooner than the exit that follows it.
  const cause = known?.cause === 'stopped' ? null : findExitCause(events, id);
  return cause === null ? known : { at: finishedAt, cause };
}

/** An interrupted recreation leaves two containers with one number. */
export const listReplicaNumbers = (containers: readonly ContainerDetails[]): readonly number[] => [
  ...new Set(containers.map(({ origin }) => Number(origin.replicaNumber ?? 1))),
];
