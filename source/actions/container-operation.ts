/**
 * Previews and runs a stop, restart or similar operation on containers, one at a time and the leader last. The user
 * picks a `choice` in the preview: `handover` switches over before the leader goes down, `anyway` accepts the downtime,
 * and `go` is offered when there is nothing to decide.
 */

import { StackError } from '../base/errors.ts';
import type { ContainerChange, StackChange } from '../model/guard.ts';
import type { StackState } from '../model/view.ts';
import type { LeadershipOperations, MemberOutage } from '../systems/contract/actions/operations.ts';
import {
  cancelChoice,
  cancelledMessage,
  createActionPreview,
  refusedPreview,
} from '../systems/contract/actions/preview.ts';
import {
  createSystemGoal,
  createTargetGoal,
  healthyTimeoutMs,
  waitUntilReady,
} from '../systems/contract/actions/ready.ts';
import { performSwitchover } from '../systems/contract/actions/switchover.ts';
import { formatTargetNames, memberOfTarget, sortForShutdown } from '../systems/contract/actions/targets.ts';
import type {
  ActionContext,
  ActionPreview,
  ActionRunContext,
  ActionTarget,
} from '../systems/contract/actions/types.ts';
import { describeOutageEffects } from './container-effects.ts';
import { loadSystemOperations, type SystemWithOperations } from './operable-systems.ts';
import { createRestartWait, findAwaitedApplication } from './service-wait.ts';

/** An operation that takes containers down one at a time. If it `isTemporary`, as a restart is, they come back. */
export type ContainerOperation = MemberOutage & {
  /** Returns the API calls or commands for one target, as shown in the preview. */
  readonly commands: (target: ActionTarget, context: ActionContext) => readonly string[];
  readonly apply: (target: ActionTarget, running: ActionRunContext) => Promise<void>;
  /** Past participle for messages, such as `stopped` or `restarted`. */
  readonly pastParticiple: string;
  /** `apply` waits until the container is healthy, which leaves only a member's own health to wait for. */
  readonly waitsForContainer?: boolean;
  /** Progress text logged when a slow operation starts, such as `is restarting`. */
  readonly progressText?: string;
};

export async function previewContainerOperation(
  operation: ContainerOperation,
  context: ActionContext,
): Promise<ActionPreview> {
  const { targets, stackState, dependencies } = context;
  const refused = targets
    .map(({ container }) => dependencies.platform.refusal?.(container ?? '', operation.verb))
    .find(Boolean);
  if (refused) return refusedPreview(refused);

  const systems = await loadSystemOperations();
  const { effects, losses, choices } = describeOutageEffects(operation, targets, stackState, systems);
  const leaderLast = sortForShutdown(targets, stackState, createLeadershipLookup(systems));
  const ordered = deferApplications(operation, leaderLast, stackState);
  const names = listMemberNames(ordered, stackState);
  const outage = operation.isTemporary
    ? { stayingDown: [], restarting: names }
    : { stayingDown: names, restarting: [] };
  const canSwitchOver = choices.some(({ id }) => id === 'handover');
  const commands = ordered.flatMap((target) => {
    const leadership = leadershipHeldBy(target, stackState, systems);
    if (leadership === null || !canSwitchOver) return operation.commands(target, context);

    const note = operation.alwaysSwitchesOver ? '' : '   # only if switching over first';
    const switchover = switchoverCommands(leadership, outage, stackState).map((command) => command + note);
    return [...switchover, ...operation.commands(target, context)];
  });

  // A member that runs outside any container has an empty container name.
  const noun = targets[0]?.container === '' ? 'member' : 'container';
  const subject = targets.length > 1 ? 'each container' : `the ${noun}`;
  const limit = operation.waitsForContainer ? '' : ` up to ${healthyTimeoutMs / 1_000} s`;
  const awaited = await Promise.all(targets.map((target) => findAwaitedApplication(context, target)));
  const port = awaited.some(Boolean) ? ", and then for an application's port" : '';
  const waits = operation.isTemporary ? [`Waits${limit} for ${subject} to become healthy${port}.`] : [];
  const rows = ordered.map(({ name }) => ({ service: name, action: operation.verb, reason: 'as requested' }));
  const table = { rows, sentences: [] };
  return createActionPreview({ effects: [...effects, ...waits], losses, table, commands, choices });
}

const disruptions = {
  stop: 'stop',
  restart: 'restart',
  pause: 'suspend',
  recreate: 'recreate',
  remove: 'remove',
} as const satisfies Record<ContainerOperation['verb'], ContainerChange['disruption']>;

/** `groups` are the containers that go down together. In a temporary operation, each group is back before the next goes. */
export function describeContainerChanges(
  { verb, isTemporary }: MemberOutage,
  groups: readonly (readonly string[])[],
  choice: string,
): readonly StackChange[] {
  return (isTemporary ? groups : [groups.flat()]).map((names) => ({
    containers: names.map((container) => ({ container, disruption: disruptions[verb] })),
    switchesOverFirst: choice === 'handover',
  }));
}

const createLeadershipLookup =
  (systems: readonly SystemWithOperations[]) =>
  (name: string): LeadershipOperations | undefined =>
    systems.find(({ system }) => system === name)?.leadership;

/** Returns the leadership operations of the system that the target's member leads; null if it is not a leader. */
function leadershipHeldBy(
  target: ActionTarget,
  state: StackState,
  systems: readonly SystemWithOperations[],
): LeadershipOperations | null {
  const member = memberOfTarget(target, state);
  const leadership = member === null ? undefined : createLeadershipLookup(systems)(member.system);
  return leadership !== undefined && leadership.leader(state.report) === member?.name ? leadership : null;
}

/** The members that are `stayingDown` cannot take over. The `restarting` ones can: they restart before the leader. */
function switchoverCommands(
  leadership: LeadershipOperations,
  { stayingDown, restarting }: Readonly<Record<'stayingDown' | 'restarting', readonly string[]>>,
  state: StackState,
): readonly string[] {
  const leader = leadership.leader(state.report);
  let [candidate] = leadership.candidates(state, stayingDown);
  // A candidate that restarts first loses its place. Patroni, for example, then picks another synchronous standby.
  if (candidate === undefined || restarting.includes(candidate))
    candidate = leadership.nextCandidate?.(state, stayingDown) ?? candidate;

  if (leader === null || candidate === undefined) return [];
  return leadership.switchoverCommands({ leader, candidate }, state);
}

export async function orderForShutdown({
  targets,
  dependencies,
  stackState,
}: ActionContext): Promise<readonly ActionTarget[]> {
  const systems = await loadSystemOperations();
  return sortForShutdown(targets, dependencies.stackState() ?? stackState, createLeadershipLookup(systems));
}

const isRestart = ({ verb }: ContainerOperation): boolean => verb === 'restart';

/** Applications restart after the members, because they may be unable to serve until their database has restarted. */
function deferApplications(
  operation: ContainerOperation,
  targets: readonly ActionTarget[],
  state: StackState,
): readonly ActionTarget[] {
  if (!isRestart(operation)) return targets;
  const rank = (target: ActionTarget): number => (memberOfTarget(target, state) === null ? 1 : 0);
  return targets.toSorted((a, b) => rank(a) - rank(b));
}

/** Applies the operation to one target at a time, least disruptive first. An abort stops it between targets. */
export async function runContainerOperation(operation: ContainerOperation, running: ActionRunContext): Promise<string> {
  const { choice, signal, log } = running;
  if (choice === cancelChoice.id) return cancelledMessage;

  const completed: ActionTarget[] = [];
  const systems = await loadSystemOperations();
  const ordered = deferApplications(operation, await orderForShutdown(running), running.stackState);
  const waitForPorts = createRestartWait(running);
  for (const target of ordered) {
    const remaining = ordered.filter((other) => !completed.includes(other));
    if (signal.aborted) throw abortedError(operation, completed, remaining);

    // An interruption can also come during the switchover. Its message must say whether the target itself was touched.
    let hasBegun = false;
    const apply: ContainerOperation['apply'] = (...args) => {
      hasBegun = true;
      return operation.apply(...args);
    };

    try {
      await runOnTarget({ ...operation, apply }, running, target, { remaining, systems });
      if (isRestart(operation)) await waitForPorts(target, remaining.slice(1));
    } catch (error) {
      if (!signal.aborted) throw error;
      if (!hasBegun) throw abortedError(operation, completed, remaining);
      throw abortedError(operation, [...completed, target], remaining.slice(1));
    }

    completed.push(target);
    log(`${target.name} ${operation.pastParticiple}`);
  }

  return `${formatTargetNames(ordered)} ${operation.pastParticiple}`;
}

/** Switches over if that was chosen, applies the operation to one target, and waits until it is safe to go on. */
async function runOnTarget(
  operation: ContainerOperation,
  running: ActionRunContext,
  target: ActionTarget,
  {
    remaining,
    systems,
  }: { readonly remaining: readonly ActionTarget[]; readonly systems: readonly SystemWithOperations[] },
): Promise<void> {
  const { dependencies, choice } = running;
  const before = dependencies.stackState() ?? running.stackState;
  const member = memberOfTarget(target, before);
  const leadership = leadershipHeldBy(target, before, systems);
  if (choice === 'handover' && leadership !== null) {
    const without = operation.isTemporary ? [target] : remaining;
    await performSwitchover(running, leadership, { without: listMemberNames(without, before) });
  }
  if (operation.progressText !== undefined) running.log(`${target.name} ${operation.progressText}`);
  await operation.apply(target, running);

  const since = Date.now();
  const hasWaitedForHealth = member === null && operation.waitsForContainer;
  const hasMoreInSystem = remaining.some(
    (other) => other !== target && memberOfTarget(other, before)?.system === member?.system,
  );
  if (operation.isTemporary && !hasWaitedForHealth)
    await waitUntilReady(running, createTargetGoal(target), { since, before });
  // With `anyway`, the user has accepted downtime.
  if (member === null || choice === 'anyway') return;

  // Let the system recover after a restart, and before it loses another member.
  if (operation.isTemporary || hasMoreInSystem) {
    const { isStable } = systems.find(({ system }) => system === member.system) ?? {};
    await waitUntilReady(running, createSystemGoal(member.system, isStable), { since, before });
  }
}

const listMemberNames = (targets: readonly ActionTarget[], state: StackState): readonly string[] =>
  targets.map((target) => memberOfTarget(target, state)?.name ?? target.name);

function abortedError(
  { pastParticiple }: ContainerOperation,
  completed: readonly ActionTarget[],
  remaining: readonly ActionTarget[],
): StackError {
  const parts = completed.length === 0 ? [] : [`${formatTargetNames(completed)} ${pastParticiple}`];
  const verb = remaining.length === 1 ? 'was' : 'were';
  if (remaining.length > 0) parts.push(`${formatTargetNames(remaining)} ${verb} not ${pastParticiple}`);
  return new StackError('precondition.interrupted', `interrupted: ${parts.join('; ')}`);
}
