import { StackError } from '../base/errors.ts';
import { handOver } from '../systems/kit/actions/hand-over.ts';
import { untilSettled, untilWell, wellDeadlineMs } from '../systems/kit/actions/health.ts';
import type { Away, Leadership } from '../systems/kit/actions/operations.ts';
import { inOrder, memberBehind, namesOf } from '../systems/kit/actions/targets.ts';
import { leaveIt, leftAlone, previewOf } from '../systems/kit/preview.ts';
import type { Given, Preview, Running, Seen, Target } from '../systems/kit/types.ts';
import { effectsOf } from './container-effects.ts';
import { type Operated, operated } from './operated.ts';

/** An operation that takes containers down, or restarts them, one at a time. */
export type Taking = Away & {
  /** Returns the API calls or commands for one target, as shown in the preview. */
  readonly literal: (target: Target, given: Pick<Given, 'seen' | 'means'>) => readonly string[];
  readonly does: (target: Target, running: Running) => Promise<void>;
  /** Past participle for messages, such as `stopped` or `restarted`. */
  readonly done: string;
  /** Progress text logged when a slow operation starts, such as `restarts`. */
  readonly begins?: string;
};

export async function previewAway(taking: Taking, given: Given): Promise<Preview> {
  const { targets, seen } = given;
  const all = await operated();
  const { effects, choices } = effectsOf(taking, targets, seen, all);
  const ordered = inOrder(targets, seen, leadershipIn(all));
  const names = ordered.map((target) => memberBehind(target, seen)?.name ?? target.name);
  const going = taking.passing ? { without: [], before: names } : { without: names, before: [] };
  const literal = ordered.flatMap((target) => {
    const leadership = ledBy(target, seen, all);
    const first =
      leadership === null || !choices.some(({ id }) => id === 'handover')
        ? []
        : handOverLiterals(leadership, going, seen).map((text) =>
            taking.always ? text : `${text}   # when switched over first`,
          );
    return [...first, ...taking.literal(target, given)];
  });
  const whom = targets.length > 1 ? 'Each is awaited' : 'It is awaited';
  const waits = taking.passing ? [`${whom} until it is healthy, ${wellDeadlineMs / 1_000} s at most.`] : [];
  return previewOf({ effects: [...effects, ...waits], literal, choices });
}

const leadershipIn =
  (all: readonly Operated[]) =>
  (name: string): Leadership | undefined =>
    all.find(({ system }) => system === name)?.leadership;

/** Returns the leadership operations of the system that the target's member leads; null if it is not a leader. */
function ledBy(target: Target, seen: Seen, all: readonly Operated[]): Leadership | null {
  const member = memberBehind(target, seen);
  const leadership = member === null ? undefined : leadershipIn(all)(member.system);
  return leadership !== undefined && leadership.leader(seen.report) === member?.name ? leadership : null;
}

/** Switchover commands; empty without a leader or candidate. `without` cannot take over; `before` restart first. */
function handOverLiterals(
  { leader: leaderOf, heirs, nextHeir, literal }: Leadership,
  { without, before }: { readonly without: readonly string[]; readonly before: readonly string[] },
  seen: Seen,
): readonly string[] {
  const leader = leaderOf(seen.report);
  const [now] = heirs(seen, without);
  const candidate = now === undefined || before.includes(now) ? (nextHeir?.(seen, without) ?? now) : now;
  return leader === null || candidate === undefined ? [] : literal({ leader, candidate }, seen);
}

/** Applies the operation to one target at a time, least disruptive first. An abort stops it between targets. */
export async function takeAway(taking: Taking, running: Running): Promise<string> {
  const { targets, choice, signal, say, means } = running;
  if (choice === leaveIt.id) return leftAlone;
  const gone: Target[] = [];
  const all = await operated();
  const ordered = [...inOrder(targets, means.seen() ?? running.seen, leadershipIn(all))];
  for (const target of ordered) {
    const left = ordered.filter((one) => !gone.includes(one));
    if (signal.aborted) throw cutShort(taking, gone, left);
    try {
      await takeOne(taking, running, target, { left, all });
    } catch (error) {
      if (signal.aborted) throw cutShort(taking, [...gone, target], left.slice(1));
      throw error;
    }
    gone.push(target);
    say(`${target.name} ${taking.done}`);
  }
  return `${namesOf(ordered)} ${taking.done}`;
}

async function takeOne(
  taking: Taking,
  running: Running,
  target: Target,
  { left, all }: { readonly left: readonly Target[]; readonly all: readonly Operated[] },
): Promise<void> {
  const { means, choice } = running;
  const before = means.seen() ?? running.seen;
  const member = memberBehind(target, before);
  const leadership = ledBy(target, before, all);
  if (choice === 'handover' && leadership !== null) {
    const without = taking.passing ? [target] : left;
    await handOver(running, leadership, { without: namesIn(without, before) });
  }
  if (taking.begins !== undefined) running.say(`${target.name} ${taking.begins}`);
  await taking.does(target, running);
  const since = Date.now();
  const next = left.find((one) => one !== target && memberBehind(one, before)?.system === member?.system);
  if (taking.passing) await untilWell(running, target, since);
  if (member !== null && choice !== 'anyway' && (taking.passing || next !== undefined)) {
    const { settled } = all.find(({ system }) => system === member.system) ?? {};
    await untilSettled(running, member.system, { before, since, settled });
  }
}

const namesIn = (targets: readonly Target[], seen: Seen): readonly string[] =>
  targets.map((target) => memberBehind(target, seen)?.name ?? target.name);

function cutShort({ done }: Taking, gone: readonly Target[], left: readonly Target[]): StackError {
  const first = gone.length === 0 ? 'nothing was done' : `${namesOf(gone)} ${done}`;
  const rest = left.length === 0 ? '' : `; ${namesOf(left)} left as ${left.length === 1 ? 'it was' : 'they were'}`;
  return new StackError('precondition', `stopped: ${first}${rest}`);
}
