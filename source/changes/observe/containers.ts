/** Observes containers that exist, for a change that takes them down or starts them one by one. */

import { fallbackOnStackError, StackError } from '../../base/errors.ts';
import { sanitizeLine } from '../../base/format.ts';
import { plainStackName } from '../../base/topology.ts';
import { findFailoverRefusals } from '../../guard/failover-harm.ts';
import { describeStarts } from '../../guard/ignored-data.ts';
import { describeStoredMember } from '../../guard/start-order.ts';
import type { StackChange } from '../../model/guard.ts';
import type { StackState } from '../../model/view.ts';
import { readLaunch } from '../../platform/compose/project/launch.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import { assignReplicaNames } from '../../platform/replicas.ts';
import type { MemberOutage } from '../../systems/contract/actions/operations.ts';
import { anyOrder, type StartOrder } from '../../systems/contract/actions/start-order.ts';
import { containerRowOfTarget, memberOfTarget } from '../../systems/contract/actions/targets.ts';
import type { ActionDependencies, ActionTarget } from '../../systems/contract/actions/types.ts';
import type { Blocker } from '../blockers.ts';
import { type Declared, listHooks } from '../containers/hooks.ts';
import { loadSystemOperations, type SystemWithOperations } from '../operable-systems.ts';
import type { ContainersRequest, ReplaceRequest, ResumeRequest } from '../request.ts';
import { readState, type Session, withMembers } from '../session.ts';
import { toTarget } from '../start-all.ts';
import { openStartJournal } from '../start-journal.ts';
import { listApplications } from '../wait/members.ts';
import {
  type ComposeStart,
  findUnfinishedRestore,
  observeCompose,
  observeServices,
  type ServicesObservation,
} from './compose.ts';

/** Files that are absent, as on a remote engine, are no problem. */
const keepFileProblem = (error: unknown): string | null =>
  error instanceof StackError && error.code.endsWith('.invalid-compose-file')
    ? sanitizeLine(error.message)
    : fallbackOnStackError(null)(error);

export async function readDeclared(session: Session, state: StackState | null): Promise<Declared> {
  const isCompose = state?.report.containers.some(({ service }) => service !== null) ?? true;
  const readProject = async () => session.connection?.composeProject() ?? (await session.compose()).project;
  const found = isCompose ? await readProject().catch(keepFileProblem) : null;
  if (found === null || typeof found === 'string')
    return { services: [], hooks: new Map(), ...(found !== null && { fileProblem: found }) };
  const { services } = found.file;
  if (!services.some(({ hasHooks }) => hasHooks)) return { services, hooks: new Map() };
  const { project, containers, files } = await session.compose();
  return { services, hooks: listHooks(await readLaunch(session.engine, project, containers, files)) };
}

async function requireState(session: Session): Promise<StackState> {
  const state = await readState(session);
  if (state === null) throw new StackError('precondition.not-polled', 'the stack has not been polled yet; try again');
  return state;
}

/** What decides the order in which containers go down, and what their clients notice. */
export type Outage = Declared & {
  readonly state: StackState;
  readonly systems: readonly SystemWithOperations[];
  /** A target is an application whose port is awaited. */
  readonly hasApplication: boolean;
  readonly blockers: readonly Blocker[];
};

async function observeOutage(
  session: Session,
  verb: MemberOutage['verb'],
  targets: readonly ActionTarget[],
  previous?: Outage,
  known?: { readonly state: StackState; readonly declared: Declared },
): Promise<Outage> {
  const state = known?.state ?? (await requireState(session));
  const comesBack = verb === 'restart' || verb === 'recreate';
  const findApplication = (dependencies: ActionDependencies) =>
    listApplications({ ...dependencies, stackState: () => state }, targets).then(({ length }) => length > 0);
  const [declared, systems, hasApplication] = await Promise.all([
    known?.declared ?? readDeclared(session, state),
    loadSystemOperations(),
    previous?.hasApplication ?? (comesBack && withMembers(session, findApplication)),
  ]);
  const refusal = targets
    .map(({ container }) => session.engine.platform.refusal?.(container ?? '', verb))
    .find(Boolean);
  const blockers: Blocker[] = refusal ? [{ code: 'precondition.action-refused', message: refusal }] : [];
  const outage = { ...declared, state, systems, hasApplication, blockers };
  return { ...outage, blockers: [...blockers, ...(await findFailoverBlockers(session, verb, targets, outage))] };
}

/** A replacement may be the very fix, so it is judged only at its switchover, when the other members are new. */
async function findFailoverBlockers(
  session: Session,
  verb: MemberOutage['verb'],
  targets: readonly ActionTarget[],
  { state, systems }: Outage,
): Promise<readonly Blocker[]> {
  if (verb === 'recreate') return [];
  const names = targets.flatMap((target) => memberOfTarget(target, state)?.name ?? []);
  const failingOver = systems.filter(
    ({ leadership }) =>
      leadership !== undefined &&
      names.includes(leadership.leader(state.report) ?? '') &&
      leadership.candidates(state, verb === 'restart' ? [] : names).length > 0,
  );
  if (failingOver.length === 0) return [];
  return withMembers(session, async (dependencies) =>
    (await Promise.all(failingOver.map(({ system }) => findFailoverRefusals(dependencies, system)))).flat(),
  );
}

export type ContainersObservation = Outage & {
  readonly kind: 'containers';
  readonly request: ContainersRequest;
  /** By container, the platform's own request for its restart. */
  readonly restarts: ReadonlyMap<string | null, string | undefined>;
  readonly first: ServicesObservation | ResumeObservation | null;
};

/** Adds the running containers of the services whose `depends_on` has `restart: true`. */
function addDependents(request: ContainersRequest, state: StackState, { services }: Declared): ContainersRequest {
  const { targets, startsFirst } = request;
  const starting = startsFirst?.kind === 'services' ? (startsFirst.services ?? []) : [];
  const own = targets.map((target) => containerRowOfTarget(target, state)?.service);
  const running = state.report.containers.filter((row) => row.state === 'running' || row.state === 'restarting');
  const restarted = new Set([...own, ...starting]);
  const candidates = services.filter(({ name }) => running.some(({ service }) => service === name));
  // The loop also visits the names that it adds, and so finds the dependents of dependents.
  for (const name of restarted) {
    const dependents = candidates.filter(({ dependsOn }) =>
      dependsOn.some(({ service, restarts }) => restarts && service === name),
    );
    for (const dependent of dependents) restarted.add(dependent.name);
  }
  const added = running.filter(({ service }) => restarted.has(service) && !own.includes(service));
  return { ...request, targets: [...targets, ...added.map(toTarget)] };
}

export async function observeContainers(
  session: Session,
  asked: ContainersRequest,
  previous?: ContainersObservation,
): Promise<ContainersObservation> {
  const state = await requireState(session);
  const declared = await readDeclared(session, state);
  const request = asked.followsDependents ? addDependents(asked, state, declared) : asked;
  const { verb, targets, startsFirst } = request;
  const { platform } = session.engine;
  const outage = await observeOutage(session, verb, targets, previous, { state, declared });
  const restarts = new Map(targets.map(({ container }) => [container, platform.describeRestart?.(container ?? '')]));
  const first =
    startsFirst?.kind === 'services'
      ? await observeServices(session, startsFirst)
      : startsFirst && (await observeResume(session, startsFirst));
  return { ...outage, kind: 'containers', request, restarts, first: first ?? null };
}

export type ReplaceObservation = Outage & {
  readonly kind: 'replace';
  readonly request: ReplaceRequest;
  /** Compose replaces all replicas of a service together, so one target stands for each service. */
  readonly starts: ReadonlyMap<ActionTarget, ComposeStart>;
};

export async function observeReplace(
  session: Session,
  request: ReplaceRequest,
  previous?: ReplaceObservation,
): Promise<ReplaceObservation> {
  const outage = await observeOutage(session, 'recreate', request.targets, previous);
  const serviceOf = (target: ActionTarget): string =>
    containerRowOfTarget(target, outage.state)?.service ?? target.name;
  const options = { ...request.options, starts: 'all', replaces: 'all', repeatsJobs: true } as const;
  const starts = new Map<ActionTarget, ComposeStart>();
  for (const [service, target] of new Map(request.targets.map((own) => [serviceOf(own), own]))) {
    const earlier = { previous: previous?.starts.get(target)?.change };
    starts.set(target, await observeCompose(session, { ...options, services: [service] }, earlier));
  }
  return { ...outage, kind: 'replace', request, starts };
}

export type ResumeObservation = Declared & {
  readonly kind: 'resume';
  readonly request: ResumeRequest;
  readonly state: StackState;
  readonly containers: readonly ContainerDetails[];
  readonly order: StartOrder;
  /** What the servers would ignore of their stored data. */
  readonly risks: readonly StackChange[];
  readonly blockers: readonly Blocker[];
};

/** Finds the order in which the named containers must be started or unpaused. @throws StackError */
async function orderContainers(
  { platform, access }: ActionDependencies,
  all: readonly ContainerDetails[],
  names: readonly string[],
  leader: string | null = null,
): Promise<StartOrder> {
  if (platform.openFiles === undefined) return anyOrder;
  const containers = assignReplicaNames(all).filter(({ origin }) => !origin.isOneOff);
  const isNamed = ({ container }: ContainerDetails): boolean => names.includes(container.name);
  const project = containers.find(isNamed)?.container.project ?? plainStackName;
  const journal = await openStartJournal({ env: process.env, platform, project });
  return journal.order(
    (reader) =>
      containers.flatMap(
        (details) => describeStoredMember({ platform: reader, access }, details, isNamed(details)) ?? [],
      ),
    leader,
  );
}

export function observeResume(session: Session, request: ResumeRequest): Promise<ResumeObservation> {
  const { targets, leaders } = request;
  const names = targets.map(({ container, name }) => container ?? name);
  return withMembers(session, async (dependencies) => {
    const [state, containers] = await Promise.all([requireState(session), dependencies.containers()]);
    const stopped = containers.filter(({ container }) => container.state !== 'paused');
    const [proven, declared, blockers, risks] = await Promise.all([
      orderContainers(dependencies, containers, names),
      request.declared ?? readDeclared(session, state),
      findUnfinishedRestore(session),
      // `leaders` come from a snapshot, which has that data already.
      leaders === undefined ? describeStarts({ ...dependencies, containers: async () => stopped }, names) : [],
    ]);
    const leader = leaders?.find((name) => proven.candidates.includes(name));
    const order = leader === undefined ? proven : await orderContainers(dependencies, containers, names, leader);
    return { ...declared, kind: 'resume', request, state, containers, order, risks, blockers };
  });
}
