import { StackError } from '../base/errors.ts';
import { handOver } from '../systems/kit/actions/hand-over.ts';
import { healthyTimeoutMs, untilSettled, waitUntilHealthy } from '../systems/kit/actions/health.ts';
import type { Leadership, MemberOutage } from '../systems/kit/actions/operations.ts';
import { memberOfTarget, namesOf, sortForShutdown } from '../systems/kit/actions/targets.ts';
import { cancelChoice, cancelledMessage, previewOf } from '../systems/kit/preview.ts';
import type { ActionContext, ActionPreview, ActionRunContext, StackState, Target } from '../systems/kit/types.ts';
import { describeOutageEffects } from './container-effects.ts';
import { loadOperableSystems, type OperableSystem } from './operable-systems.ts';

/** An operation that takes containers down, or restarts them, one at a time. */
export type ContainerOperation = MemberOutage & {
  /** Returns the API calls or commands for one target, as shown in the preview. */
  readonly literal: (target: Target, context: Pick<ActionContext, 'seen' | 'means'>) => readonly string[];
  readonly does: (target: Target, running: ActionRunContext) => Promise<void>;
  /** Past participle for messages, such as `stopped` or `restarted`. */
  readonly done: string;
  /** Progress text logged when a slow operation starts, such as `is restarting`. */
  readonly begins?: string;
};

export async function previewContainerOperation(
  operation: ContainerOperation,
  context: ActionContext,
): Promise<ActionPreview> {
  const { targets, seen } = context;
  const all = await loadOperableSystems();
  const { effects, choices } = describeOutageEffects(operation, targets, seen, all);
  const ordered = sortForShutdown(targets, seen, leadershipIn(all));
  const names = namesIn(ordered, seen);
  const exclusions = operation.passing ? { without: [], before: names } : { without: names, before: [] };
  const literal = ordered.flatMap((target) => {
    const leadership = leadershipHeldBy(target, seen, all);
    const first =
      leadership === null || !choices.some(({ id }) => id === 'handover')
        ? []
        : switchoverCommands(leadership, exclusions, seen).map((text) =>
            operation.always ? text : `${text}   # only if switching over first`,
          );
    return [...first, ...operation.literal(target, context)];
  });
  const which = targets.length > 1 ? 'each container' : 'the container';
  const waits = operation.passing ? [`Waits up to ${healthyTimeoutMs / 1_000} s for ${which} to become healthy.`] : [];
  return previewOf({ effects: [...effects, ...waits], literal, choices });
}

const leadershipIn =
  (all: readonly OperableSystem[]) =>
  (name: string): Leadership | undefined =>
    all.find(({ system }) => system === name)?.leadership;

/** Returns the leadership operations of the system that the target's member leads; null if it is not a leader. */
function leadershipHeldBy(target: Target, seen: StackState, all: readonly OperableSystem[]): Leadership | null {
  const member = memberOfTarget(target, seen);
  const leadership = member === null ? undefined : leadershipIn(all)(member.system);
  return leadership !== undefined && leadership.leader(seen.report) === member?.name ? leadership : null;
}

/** Switchover commands; empty without a leader or candidate. `without` cannot take over; `before` restart first. */
function switchoverCommands(
  { leader: leaderOf, heirs, nextHeir, literal }: Leadership,
  { without, before }: { readonly without: readonly string[]; readonly before: readonly string[] },
  seen: StackState,
): readonly string[] {
  const leader = leaderOf(seen.report);
  const [now] = heirs(seen, without);
  const candidate = now === undefined || before.includes(now) ? (nextHeir?.(seen, without) ?? now) : now;
  return leader === null || candidate === undefined ? [] : literal({ leader, candidate }, seen);
}

/** Applies the operation to one target at a time, least disruptive first. An abort stops it between targets. */
export async function runContainerOperation(operation: ContainerOperation, running: ActionRunContext): Promise<string> {
  const { targets, choice, signal, say, means } = running;
  if (choice === cancelChoice.id) return cancelledMessage;
  const completed: Target[] = [];
  const all = await loadOperableSystems();
  const ordered = [...sortForShutdown(targets, means.seen() ?? running.seen, leadershipIn(all))];
  for (const target of ordered) {
    const left = ordered.filter((one) => !completed.includes(one));
    if (signal.aborted) throw abortedError(operation, completed, left);
    try {
      await runOnTarget(operation, running, target, { left, all });
    } catch (error) {
      if (signal.aborted) throw abortedError(operation, [...completed, target], left.slice(1));
      throw error;
    }
    completed.push(target);
    say(`${target.name} ${operation.done}`);
  }
  return `${namesOf(ordered)} ${operation.done}`;
}

async function runOnTarget(
  operation: ContainerOperation,
  running: ActionRunContext,
  target: Target,
  { left, all }: { readonly left: readonly Target[]; readonly all: readonly OperableSystem[] },
): Promise<void> {
  const { means, choice } = running;
  const before = means.seen() ?? running.seen;
  const member = memberOfTarget(target, before);
  const leadership = leadershipHeldBy(target, before, all);
  if (choice === 'handover' && leadership !== null) {
    const without = operation.passing ? [target] : left;
    await handOver(running, leadership, { without: namesIn(without, before) });
  }
  if (operation.begins !== undefined) running.say(`${target.name} ${operation.begins}`);
  await operation.does(target, running);
  const since = Date.now();
  const next = left.find((one) => one !== target && memberOfTarget(one, before)?.system === member?.system);
  if (operation.passing) await waitUntilHealthy(running, target, since);
  if (member !== null && choice !== 'anyway' && (operation.passing || next !== undefined)) {
    const { settled } = all.find(({ system }) => system === member.system) ?? {};
    await untilSettled(running, member.system, { before, since, settled });
  }
}

const namesIn = (targets: readonly Target[], seen: StackState): readonly string[] =>
  targets.map((target) => memberOfTarget(target, seen)?.name ?? target.name);

function abortedError({ done }: ContainerOperation, completed: readonly Target[], left: readonly Target[]): StackError {
  const first = completed.length === 0 ? 'nothing was changed' : `${namesOf(completed)} ${done}`;
  const rest = left.length === 0 ? '' : `; ${namesOf(left)} ${left.length === 1 ? 'was' : 'were'} not ${done}`;
  return new StackError('precondition.interrupted', `interrupted: ${first}${rest}`);
}
