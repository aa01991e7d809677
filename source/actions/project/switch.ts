/**
 * Runs a plan that switches profiles. Its *departures* are the containers that it removes. One that holds a port or a
 * name that a starting service needs *makes way*: it is removed first. A failed start brings the old profiles back.
 */
import { StackError } from '../../base/errors.ts';
import { formatFullList } from '../../base/format.ts';
import type { ComposeProject } from '../../platform/compose/compose.ts';
import { servicesInAnyProfile } from '../../platform/compose/compose-file.ts';
import type { ProjectEngine } from '../../platform/compose/project/config.ts';
import type { LaunchedService } from '../../platform/compose/project/launch.ts';
import { listConfiguredProfiles } from '../../platform/compose/project/profiles.ts';
import { remember } from './apply.ts';
import { listDepartures } from './departures.ts';
import { type AppliedChange, type Execution, executeChanges } from './execute.ts';
import { assertRemovalIsSafe, toRemoval } from './guard.ts';
import { type PreparedChange, prepareChange } from './prepare.ts';
import { OutputError } from './progress.ts';
import { removeServiceContainers } from './remove-services.ts';
import { isAlive } from './select.ts';
import type { Departure } from './types.ts';

export type SwitchExecution = Execution & {
  /** Runs before these containers make way, and may refuse that by throwing. */
  beforeRemoval(departures: readonly Departure[]): Promise<unknown>;
  onRemove(service: string): void;
  onWayMade?(): void;
  /** Whether a start that has failed is undone. */
  readonly isReversible: boolean;
  onReverted(text: string): void;
};

/** Removes only the departures that block the start. The caller removes the others later. @throws StackError */
export async function executeSwitch(
  change: PreparedChange,
  execution: SwitchExecution,
): Promise<readonly AppliedChange[]> {
  const { signal } = execution.progress;
  let removed: readonly Departure[] = [];
  async function makeWay({ engine, launch: { project }, facts, plan }: PreparedChange): Promise<void> {
    const containers = plan.departures.filter(({ makesWay }) => makesWay);
    if (containers.length === 0) return;
    await execution.beforeRemoval(containers);
    removed = containers;
    await rememberProfiles(engine, project, facts.profiles);
    await removeServiceContainers({ engine, project, containers, onRemove: execution.onRemove, signal });
    execution.onWayMade?.();
  }

  try {
    return await executeChanges([change], { ...execution, makeWay });
  } catch (error) {
    // An OutputError means that Compose or a service failed. Other errors count only if a service was removed already.
    const isFailedStart = error instanceof OutputError || (removed.length > 0 && error instanceof StackError);
    if (execution.isReversible && isFailedStart && !signal?.aborted) await revert(change, removed, execution);
    throw error;
  }
}

/**
 * Stores which profiles are active. Call it both before and after a removal, because a screen that watches the stack must
 * know that a profile is off before its containers disappear. After a rollback, `undone` has the services as they were
 * before the failed start, so that the containers of that start are not remembered.
 */
export async function rememberProfiles(
  engine: ProjectEngine,
  project: ComposeProject,
  profiles: readonly string[],
  undone: readonly LaunchedService[] = [],
): Promise<void> {
  const profilesOff = listConfiguredProfiles(project).filter((name) => !profiles.includes(name));
  await remember(engine, { project }, await engine.platform.list(project.name), { profiles, profilesOff, undone });
}

/** Brings the previous profiles back. A failure to do so is only logged, so that the error of the start is not lost. */
async function revert(
  failed: PreparedChange,
  removed: readonly Departure[],
  execution: SwitchExecution,
): Promise<void> {
  const { project, profiles } = failed.launch;
  const engine = keepShellValues(failed, removed);
  try {
    await rememberProfiles(engine, project, profiles);
    await removeAddedServices({ ...failed, engine }, execution);
    await rememberProfiles(engine, project, profiles, failed.launch.services);
    await restoreServices({ ...failed, engine }, removed.filter(isAlive), execution);
    execution.onReverted('the profiles are as before');
  } catch (error) {
    if (!(error instanceof StackError)) throw error;
    execution.progress.note(`cannot bring back the previous profiles: ${error.message}`);
  }
}

const listServices = (departures: readonly Departure[]): readonly string[] => [
  ...new Set(departures.map(({ service }) => service)),
];

/** Returns an engine with the variables that the removed containers had from a shell, which nothing else records. */
function keepShellValues({ engine, launch }: PreparedChange, removed: readonly Departure[]): ProjectEngine {
  const values = launch.services
    .filter(({ declared }) => listServices(removed).includes(declared.name))
    .flatMap(({ shellValues }) => Object.entries(shellValues));
  const kept = Object.fromEntries(values);
  return {
    ...engine,
    env: { ...engine.env, ...kept },
    run: (argv, options) => engine.run(argv, { ...options, env: { ...kept, ...options?.env } }),
  };
}

/** Removes the services that the failed plan has created, and that the previous profiles do not have. */
async function removeAddedServices({ engine, launch, plan }: PreparedChange, execution: Execution): Promise<void> {
  const { platform } = engine;
  const { project, profiles } = launch;
  const enabled = servicesInAnyProfile(project.file, profiles).map(({ name }) => name);
  const isAdded = (name: string): boolean =>
    !enabled.includes(name) &&
    plan.changes.some(({ service }) => service === name) &&
    launch.services.some(({ declared, containers }) => declared.name === name && containers.length === 0);
  const staying = project.file.services.map(({ name }) => name).filter((name) => !isAdded(name));
  const containers = listDepartures(project, staying, await platform.list(project.name));
  if (containers.length === 0) return;

  const { progress, openDependencies } = execution;
  await assertRemovalIsSafe(toRemoval(platform, project.name, containers), { progress, openDependencies });
  progress.note(`removing ${formatFullList(listServices(containers))} again`);
  await removeServiceContainers({ engine, project, containers, signal: progress.signal });
}

async function restoreServices(
  { engine, launch: { project, profiles }, request: { files = 'labels' } }: PreparedChange,
  removed: readonly Departure[],
  { progress, openDependencies, lock }: Execution,
): Promise<void> {
  if (removed.length === 0) return;
  const services = listServices(removed);
  const change = await prepareChange(engine, project, {
    services,
    profiles,
    files,
    starts: 'all',
    replaces: 'none',
  });
  for (const loss of change.plan.losses) progress.note(loss);
  await executeChanges([change], { progress, openDependencies, lock });
}
