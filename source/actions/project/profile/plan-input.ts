/** Reads everything that `plan.ts` needs to plan a change of profiles, so that the planning itself can be pure. */
import { ignoreError } from '../../../base/debug.ts';
import type { UnknownRecord } from '../../../base/fields.ts';
import type { SystemName } from '../../../base/topology.ts';
import type { MemberAccess } from '../../../model/access.ts';
import type { StackState } from '../../../model/view.ts';
import { type AddressChoice, choosePorts } from '../../../platform/compose/choose-addresses.ts';
import type { ComposeProject } from '../../../platform/compose/compose.ts';
import type { ComposeService } from '../../../platform/compose/compose-file.ts';
import { findPortConflicts, type PortCheckInput, publishesOnThisMachine } from '../../../platform/compose/preflight.ts';
import { listServiceContainers } from '../../../platform/compose/project/find.ts';
import { readLaunch } from '../../../platform/compose/project/launch.ts';
import type { ActionDependencies } from '../../../systems/contract/actions/types.ts';
import { loadSystemOperations, type SystemWithOperations } from '../../operable-systems.ts';
import { isHarmlessStart } from '../consent.ts';
import { describeContainer, planDepartures } from '../departures.ts';
import { findUnpreparedStack } from '../included/checks.ts';
import { type PreparedChange, prepareChange } from '../prepare.ts';
import { isAlive } from '../select.ts';
import type { Blocker, Departure, PrintablePlan, ProjectRequest } from '../types.ts';
import { findUninspectedBlockers } from '../uninspected.ts';
import { readSavedMemoryUsage, type SavedMemoryUsage } from './memory.ts';
import { checkDependents, type ProfileRequest, type ProfileSelection, selectProfiles } from './selection.ts';

type ExistingContainer = Omit<Departure, 'makesWay'>;

/** The parts of each system's live configuration that a plan depends on. */
export type LiveSystemSettings = Readonly<Partial<Record<SystemName, UnknownRecord>>>;

export type ProfilePlanInput = {
  readonly systems: readonly SystemWithOperations[];
  readonly project: ComposeProject;
  readonly activeProfiles: readonly string[];
  readonly selection: Pick<ProfileSelection, 'profiles' | 'profilesOff' | 'effects'>;
  readonly staying: readonly ComposeService[];
  readonly departures: readonly Departure[];
  /** The plan that starts the wanted services; null if they all run. */
  readonly start: PrintablePlan | null;
  /** null if the monitor has not polled this project yet. */
  readonly stackState: StackState | null;
  readonly containers: readonly ExistingContainer[];
  readonly settings: LiveSystemSettings;
  readonly savedMemoryUsage: SavedMemoryUsage;
  /** Available memory of this machine; null if the engine is remote. */
  readonly availableBytes: number | null;
  /** Blockers that the planner cannot detect itself. */
  readonly blockers: readonly Blocker[];
  /** The replacements for ports that are taken. */
  readonly portChoices?: readonly AddressChoice[];
  /** The start loses nothing, and has no notice or doubt that the user should read first. */
  readonly isPlainStart?: boolean;
};

/** Gathers the inputs of a plan without changing anything. The request's profiles must be defined. @throws StackError */
export async function readProfilePlanInput(
  dependencies: ActionDependencies,
  request: ProfileRequest,
): Promise<{ readonly input: ProfilePlanInput; readonly start: PreparedChange | null }> {
  const { engine, platform } = dependencies;
  const compose = await dependencies.compose();
  const { containers } = compose;
  const launch = await readLaunch(engine, compose.project, containers, compose.files);
  const { project } = launch;
  const selection = selectProfiles(launch, request);
  const [access, systems] = await Promise.all([dependencies.access(), loadSystemOperations()]);
  const savedMemoryUsage = readSavedMemoryUsage(dependencies.env, project.name);
  const [settings, pendingChanges] = await Promise.all([readSettings(systems, access), dependencies.pendingChanges()]);
  const listed = [...containers, ...(platform.omitted ?? [])];
  const existing = listServiceContainers(listed, project.name).map(describeContainer);
  const services = servicesToStart(selection.wanted, existing);
  const projectRequest: ProjectRequest = {
    services: services.map(({ name }) => name),
    profiles: selection.profiles,
    removes: selection.removes,
    files: compose.files,
    starts: 'all',
    // Running containers stay as they are, even if their files have changed.
    replaces: 'none',
  };
  // A removal alone must work even if Compose could not create the other services.
  const start = services.length === 0 ? null : await prepareChange(engine, compose.project, projectRequest, containers);
  const planned = start?.plan ?? planDepartures(launch, projectRequest);
  const dependents = checkDependents(launch, selection, planned);
  const leaving = project.file.services.map(({ name }) => name).filter((name) => !planned.staying.includes(name));
  const ports = await planPorts(dependencies, { project, services, containers }, existing);
  const state = dependencies.stackState();

  const input: ProfilePlanInput = {
    systems,
    project,
    activeProfiles: launch.profiles,
    selection: { ...selection, effects: [...dependents.effects, ...selection.effects] },
    staying: project.file.services.filter(({ name }) => planned.staying.includes(name)),
    departures: planned.departures,
    start: start?.plan ?? null,
    stackState: state?.snapshot.stack === project.name ? state : null,
    containers: existing,
    settings,
    savedMemoryUsage,
    availableBytes: dependencies.platform.local ? process.availableMemory() : null,
    portChoices: ports.choices,
    isPlainStart: start !== null && isHarmlessStart(start) && !isSurprising(start),
    blockers: [
      ...pendingChanges.map((message): Blocker => ({ code: 'precondition.busy', message })),
      ...dependents.blockers,
      ...findUninspectedBlockers(platform, leaving),
      ...(start === null ? [] : [...findUnpreparedStack(start), ...start.plan.blockers]),
      ...ports.conflicts,
    ],
  };
  return { input, start };
}

/** Replaces taken ports only for the services without a container, because a change of profile recreates none. */
async function planPorts(
  { env, platform }: ActionDependencies,
  start: Omit<PortCheckInput, 'hasLocalPorts'>,
  existing: readonly ExistingContainer[],
): Promise<{ readonly choices: readonly AddressChoice[]; readonly conflicts: readonly Blocker[] }> {
  // Without `addresses`, no port can be replaced, and the plan of the start reports those that are taken.
  if (start.project.addresses === undefined) return { choices: [], conflicts: [] };

  const check = { ...start, hasLocalPorts: publishesOnThisMachine(platform) };
  const added = start.services.filter(({ name }) => !existing.some(({ service }) => service === name));
  const choices = await choosePorts({ env, stack: start.project.name }, { ...check, services: added });
  const services = start.services.map((service) => ({
    ...service,
    ports: service.ports.filter((port) => !choices.some(({ variable }) => variable === port.variable)),
  }));
  return { choices, conflicts: await findPortConflicts({ ...check, services }) };
}

/** Whether the plan has a warning or a notice that the user should read before the start. */
const isSurprising = ({ plan, facts }: PreparedChange): boolean =>
  Boolean(plan.sharesNetwork || plan.sharedData?.length) || facts.notices.length > 0;

/** Reads each system's live settings; they are empty for a system that is absent or does not respond. */
async function readSettings(
  systems: readonly SystemWithOperations[],
  access: readonly MemberAccess[],
): Promise<LiveSystemSettings> {
  const entries = systems.map(async ({ system, scaleDown }) => {
    const settings = await scaleDown?.settings?.(access).catch(ignoreError("read a system's live settings"));
    return [system, settings ?? {}];
  });
  return Object.fromEntries(await Promise.all(entries)) as LiveSystemSettings;
}

/** Returns the wanted services that must be started: those without a running, restarting or paused container. */
export function servicesToStart(
  wanted: readonly ComposeService[],
  containers: readonly ExistingContainer[],
): readonly ComposeService[] {
  const present = new Set(containers.filter(isAlive).map(({ service }) => service));
  return wanted.filter(({ name }) => !present.has(name));
}

/** Whether an earlier change is still taking effect, so that a plan made now could soon be outdated. Pure. */
export function isChangeStillSettling(input: Pick<ProfilePlanInput, 'systems' | 'stackState' | 'settings'>): boolean {
  const { systems, stackState, settings } = input;
  if (stackState === null) return false;
  return systems.some(({ system, scaleDown }) => scaleDown?.isChangePending?.(stackState, settings[system] ?? {}));
}
