/** Reads everything from which `plan/profile.ts` plans a change of profiles. */
import { ignoreError } from '../../base/debug.ts';
import { fallbackOnStackError } from '../../base/errors.ts';
import { formatFullList } from '../../base/format.ts';
import type { MemberAccess } from '../../model/access.ts';
import { type AddressChoice, choosePorts } from '../../platform/compose/choose-addresses.ts';
import type { ComposeProject } from '../../platform/compose/compose.ts';
import { type ComposeService, servicesInAnyProfile } from '../../platform/compose/compose-file.ts';
import { findPortConflicts, type PortCheckInput, publishesOnThisMachine } from '../../platform/compose/preflight.ts';
import type { ProjectEngine } from '../../platform/compose/project/config.ts';
import { listServiceContainers } from '../../platform/compose/project/find.ts';
import { type ProjectLaunch, readLaunch } from '../../platform/compose/project/launch.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import type { ComposeDependencies } from '../../systems/contract/actions/types.ts';
import { recogniseComposeService } from '../../systems/find/recognise.ts';
import type { Blocker } from '../blockers.ts';
import { describeContainer, listDepartures, planDepartures } from '../compose/departures.ts';
import type { Departure, ProjectRequest } from '../compose/types.ts';
import { findUninspectedBlockers } from '../compose/uninspected.ts';
import { type Policy, policyOf } from '../included/policy.ts';
import { loadSystemOperations, type SystemWithOperations } from '../operable-systems.ts';
import { type Extras, findExtraServices, noExtras } from '../profile/extra-services.ts';
import {
  type ExistingContainer,
  isMember,
  type LiveSystemSettings,
  type ProfileInput,
  type RemovalInput,
} from '../profile/input.ts';
import { readSavedMemoryUsage } from '../profile/memory.ts';
import { checkDependents, type ProfileSelection, selectProfiles, servicesToStart } from '../profile/selection.ts';
import type { ProfileRequest, ProfileSequelRequest, RevertRequest } from '../request.ts';
import { type Session, withMembers } from '../session.ts';
import type { AwaitedContainer } from '../wait/readiness.ts';
import { type ComposeStart, observeCompose } from './compose.ts';

/** Nothing more can be observed before the passwords are stored and the images are built. */
export type UnpreparedObservation = {
  readonly kind: 'unprepared';
  readonly request: ProfileRequest;
  readonly project: ComposeProject;
  readonly profile: string;
  readonly services: readonly ComposeService[];
};

export type ProfileObservation = ProfileInput & { readonly kind: 'profile'; readonly request: ProfileRequest };

/** The request's profiles must be defined. @throws StackError */
export async function observeProfile(
  session: Session,
  request: ProfileRequest,
  previous: ProfileObservation | undefined,
  signal: AbortSignal,
): Promise<ProfileObservation | UnpreparedObservation> {
  const { engine } = session;
  const { profile, isUp = false } = request;
  const found = await session.compose();
  const policy = policyOf(found.project);
  if (policy.isManaged && isUp && !request.isPrepared && typeof profile === 'string') {
    const { project } = found;
    return { kind: 'unprepared', request, project, profile, services: servicesInAnyProfile(project.file, [profile]) };
  }

  const launch = await readLaunch(engine, found.project, found.containers, request.options.files ?? found.files);
  const { project } = launch;
  const selection = selectProfiles(launch, profile);
  const listed = [...found.containers, ...(engine.platform.omitted ?? [])];
  const containers = listServiceContainers(listed, project.name).map(describeContainer);
  const base = toProjectRequest(request, policy, selection);
  const kept = planDepartures(launch, base);
  const wanted = isUp ? selection.wanted : servicesToStart(selection.wanted, containers);
  // A paused container outside the profile may be a leader, which must hand over before it is removed.
  const paused = kept.departures.filter(({ state }) => state === 'paused').map(({ service }) => service);
  const names = [...wanted.map(({ name }) => name), ...paused];
  const earlier = previous?.start?.change;
  const [{ start, extras }, members] = await Promise.all([
    observeStart(session, { request, base, found, names, containers, earlier, staying: kept.staying }, signal),
    readMembers(session, kept.departures),
  ]);

  const planned = start?.change.plan ?? kept;
  const dependents = checkDependents(launch, selection, planned);
  const leaving = project.file.services.map(({ name }) => name).filter((name) => !planned.staying.includes(name));
  const ports = isUp
    ? null
    : await planPorts(engine, { project, services: wanted, containers: found.containers }, containers);
  const added = listAdded(start, leaving);
  return {
    ...members,
    kind: 'profile',
    request,
    project,
    policy,
    activeProfiles: launch.profiles,
    selection: { ...selection, effects: [...extras.notes, ...dependents.effects, ...selection.effects] },
    staying: project.file.services.filter(({ name }) => planned.staying.includes(name)),
    departures: [...planned.departures, ...added],
    temporary: added.map(({ service }) => service),
    undecided: extras.undecided,
    start,
    containers,
    running: listRunning(launch, selection, start),
    savedMemoryUsage: readSavedMemoryUsage(engine.env, project.name),
    availableBytes: engine.platform.local ? process.availableMemory() : null,
    portChoices: ports?.choices ?? [],
    blockers: [
      ...dependents.blockers,
      ...findUninspectedBlockers(engine.platform, leaving),
      ...(ports?.conflicts ?? []),
    ],
  };
}

function listRunning(
  { services }: ProjectLaunch,
  { wanted }: ProfileSelection,
  start: ComposeStart | null,
): readonly AwaitedContainer[] {
  const isChanged = (name: string): boolean =>
    start?.change.plan.changes.some(({ service }) => service === name) === true;
  return services
    .filter(
      ({ declared: { name } }) =>
        wanted.some((own) => own.name === name && own.profiles.length > 0) && !isChanged(name),
    )
    .flatMap(({ containers, isJob }) => containers.map(({ container }) => ({ ...container, mustComplete: isJob })))
    .filter(({ state }) => state === 'running' || state === 'restarting');
}

function toProjectRequest(
  { options: { stopsIncluded: _, ...options }, isUp }: ProfileRequest,
  { isManaged, hasOneProfile }: Policy,
  { profiles, removes }: Pick<ProjectRequest, 'profiles'> & Required<Pick<ProjectRequest, 'removes'>>,
): ProjectRequest {
  return {
    ...options,
    // Such a stack keeps no variables from an earlier start: it reads them from this shell and `./.env`.
    ...(isManaged && isUp && { values: 'reset' }),
    services: [],
    profiles,
    removes: hasOneProfile ? 'all' : removes,
    starts: 'all',
    // Otherwise running containers stay as they are, even if their files have changed.
    replaces: isUp ? 'changed' : 'none',
  };
}

type StartQuery = {
  readonly request: ProfileRequest;
  readonly base: ProjectRequest;
  readonly found: ComposeDependencies;
  readonly names: readonly string[];
  readonly staying: readonly string[];
  readonly containers: readonly ExistingContainer[];
  readonly earlier: ComposeStart['change'] | undefined;
};

/** Adds the members outside the profiles without which the others cannot lead, or would lose the newest data. */
async function observeStart(
  session: Session,
  { request, base, found, names, staying, containers, earlier }: StartQuery,
  signal: AbortSignal,
): Promise<{ readonly start: ComposeStart | null; readonly extras: Extras }> {
  const { project } = found;
  const declared = project.file.services.filter(({ name }) => staying.includes(name));
  const isRunning = (name: string): boolean =>
    containers.some(({ service, state }) => service === name && state === 'running');
  const startsMember = declared.some(
    (service) =>
      names.includes(service.name) && !isRunning(service.name) && isMember({ role: recogniseComposeService(service) }),
  );
  const isHealthy = session.connection?.stackState()?.report.verdict.level === 'ok';
  const query = { engine: session.engine, project, services: declared, signal };
  const extras =
    startsMember || !isHealthy ? await findExtraServices({ ...query, asksMembers: !startsMember }) : noExtras;

  const services = [...names, ...extras.services];
  // A removal alone must work even if Compose could not create the other services.
  if (services.length === 0) return { start: null, extras };
  const options = { previous: earlier, found, isPrepared: request.isPrepared };
  const start = await observeCompose(session, { ...base, services }, options);
  const lacking = project.file.services
    .map(({ name }) => name)
    .filter((name) => start.change.facts.order?.lacking.includes(name));
  if (lacking.length === 0) return { start, extras };

  const notes = [...extras.notes, `the newest data is on ${formatFullList(lacking)}, which starts temporarily`];
  const whole = await observeCompose(
    session,
    { ...base, services: [...services, ...lacking] },
    { ...options, previous: start.change },
  );
  return { start: whole, extras: { ...extras, notes } };
}

/** Lists the containers that the start creates for these services, and that the same change removes again. */
function listAdded(start: ComposeStart | null, leaving: readonly string[]): readonly Departure[] {
  const { plan, launch } = start?.change ?? {};
  const created = plan?.changes.filter(({ kind, service }) => kind === 'create' && leaving.includes(service)) ?? [];
  return created.flatMap(({ container: name, service }): readonly Departure[] => {
    const own = launch?.services.find(({ declared }) => declared.name === service);
    const role = own === undefined ? null : recogniseComposeService(own.declared);
    return own?.containers.length === 0 ? [{ name, service, role, state: 'created', makesWay: false }] : [];
  });
}

/** Polls the members only if one of them is removed, unless their state is known already. */
async function readMembers(
  session: Session,
  departures: readonly Departure[],
): Promise<Pick<RemovalInput, 'systems' | 'stackState' | 'settings'>> {
  const systems = await loadSystemOperations();
  const isOwn = (state: RemovalInput['stackState'] | undefined) =>
    state?.snapshot.stack === session.project ? state : null;
  const known = { systems, stackState: isOwn(session.connection?.stackState()), settings: {} };
  if (!departures.some(isMember)) return known;
  return withMembers(session, async (dependencies) => {
    const polling = known.stackState === null ? dependencies.refresh() : null;
    const [settings] = await Promise.all([
      dependencies.access().then((access) => readSettings(systems, access)),
      polling,
    ]);
    return { systems, stackState: isOwn(dependencies.stackState()), settings };
  }).catch(fallbackOnStackError(known));
}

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

/** Replaces taken ports only for the services without a container, because a change of profile recreates none. */
async function planPorts(
  { env, platform }: ProjectEngine,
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

export type SequelObservation = RemovalInput & {
  readonly kind: 'profile-sequel';
  readonly request: ProfileSequelRequest;
  /** The start of the further members that the running ones need, and why they do. */
  readonly start: ComposeStart | null;
  readonly notes: readonly string[];
};

export async function observeSequel(
  session: Session,
  request: ProfileSequelRequest,
  signal: AbortSignal,
): Promise<SequelObservation> {
  const { first, profiles, undecided } = request;
  const found = await session.compose();
  const { project } = found;
  const policy = policyOf(project);
  const staying = project.file.services.filter(({ name }) => profiles.staying.includes(name));
  const common = { kind: 'profile-sequel', request, project, policy, staying } as const;
  if (undecided.length === 0) {
    const departures = listDepartures(project, profiles.staying, found.containers);
    // The monitor may not have seen the containers that have just started.
    if (departures.some(isMember)) await session.connection?.refresh();
    return {
      ...common,
      ...(await readMembers(session, departures)),
      departures,
      temporary: request.temporary,
      start: null,
      notes: [],
    };
  }

  const { services, notes } = await findExtraServices({
    engine: session.engine,
    project,
    services: staying,
    signal,
    undecided,
    asksMembers: true,
  });
  const base = toProjectRequest(first, policy, { profiles: profiles.after, removes: 'all' });
  const wanted = { ...base, services, hasImages: request.hasImages === true };
  const start =
    services.length === 0 ? null : await observeCompose(session, wanted, { found, isPrepared: first.isPrepared });
  const departures = listAdded(start, services);
  const temporary = [...request.temporary, ...departures.map(({ service }) => service)];
  return { ...common, ...(await readMembers(session, [])), departures, temporary, start, notes };
}

export type RevertObservation = {
  readonly kind: 'revert';
  readonly request: RevertRequest;
  readonly containers: readonly ContainerDetails[];
};

export async function observeRevert({ engine, project }: Session, request: RevertRequest): Promise<RevertObservation> {
  return { kind: 'revert', request, containers: await engine.platform.list(project) };
}
