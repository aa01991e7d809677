/** The steps that a system carries out among its members. A move of the leader claims nothing, as it only spares clients. */

import { StackError } from '../../base/errors.ts';
import type { SystemName } from '../../base/topology.ts';
import type { LeadershipOperations } from '../../systems/contract/actions/operations.ts';
import type { ForgetMembersStep } from '../../systems/contract/actions/scale-down.ts';
import { performSwitchover } from '../../systems/contract/actions/switchover.ts';
import { assertMaySwitchOver, moveLeadership } from '../leaders/move-leadership.ts';
import type { Line } from '../progress.ts';
import type { Child } from './step.ts';
import { changesNothing, type StepKind, withStartContext } from './step.ts';

/** Moves every leader to the `staying` services. It reads the roles anew, so it runs even if it has no `lines`. */
export type MoveLeadersStep = {
  readonly kind: 'move-leaders';
  readonly staying: readonly string[];
  /** The switchovers that the roles called for when the plan was made. */
  readonly lines: readonly Line[];
  /** A candidate gets only seconds to become ready, so that an unhealthy stack does not delay a shutdown or a repair. */
  readonly isHurried?: boolean;
  /** Set if the change goes on without the move. It says what follows from that. */
  readonly ifFailed?: string;
  /** Without the move, the members would fail over by themselves, so a harmful failover still ends the change. */
  readonly mayFailOver?: boolean;
  /** The steps that are safe only after the move. */
  readonly ifMoved?: readonly Child[];
};

export const moveLeaders: StepKind<MoveLeadersStep> = {
  ...changesNothing,
  describe: ({ lines }) => lines,
  children: ({ ifMoved = [] }) => ifMoved,
  async run({ staying, lines, isHurried = false, ifFailed, mayFailOver, ifMoved = [] }, context) {
    const { progress, signal } = context;
    const text = 'switch over, because the leader has changed since the plan was made';
    function onStep(kind: string): void {
      const line = lines.find((planned) => planned.kind === kind) ?? { kind, names: [], text, commands: [] };
      // The runner has begun the first.
      if (line !== lines[0]) progress.begin(line);
    }

    progress.step('leaders');
    progress.detail('finding the current leaders');
    try {
      const options = { staying: new Set(staying), isHurried, onStep };
      const moves = await withStartContext(context, (start) => moveLeadership({ ...start, ...options }));
      progress.done(moves.length === 0 ? '' : `moved ${moves.length} to the members that stay`);
    } catch (error) {
      if (ifFailed === undefined || signal.aborted || !(error instanceof StackError)) throw error;
      if (mayFailOver && error.code === 'precondition.harmful-failover') throw error;
      progress.note(`cannot move the leaders (${error.message}); ${ifFailed}`);
      return undefined;
    }
    await context.run(ifMoved);
    return undefined;
  },
};

/** Makes one member hand its role over, if it leads by then. The members in `without` cannot take over. */
export type SwitchoverStep = {
  readonly kind: 'switchover';
  readonly system: SystemName;
  readonly member: string;
  readonly leadership: LeadershipOperations;
  readonly without: readonly string[];
  /** Empty if it does not lead now. */
  readonly commands: readonly string[];
};

export const switchover: StepKind<SwitchoverStep> = {
  ...changesNothing,
  describe: ({ member, commands }) =>
    commands.length === 0
      ? []
      : [{ kind: 'switchover', names: [member], text: `switch over from ${member}`, commands }],
  run: ({ system, member, leadership, without }, context) =>
    withStartContext(context, async (start) => {
      const before = start.dependencies.stackState() ?? undefined;
      if (before !== undefined && leadership.leader(before.report) === member) {
        await assertMaySwitchOver(start.dependencies, system, member);
        await performSwitchover({ ...start, stackState: before }, leadership, { without });
      }
      return { before };
    }),
};

/** Some members, such as Sentinels, keep lists of their peers, and must be told to forget the removed ones. */
export type ForgetStep = { readonly kind: 'forget'; readonly rule: ForgetMembersStep; readonly line: Line };

export const forget: StepKind<ForgetStep> = {
  ...changesNothing,
  describe: ({ line }) => [line],
  async run({ rule, line }, context) {
    context.progress.step(line.kind);
    await withStartContext(context, (start) => rule.run(start.dependencies, start));
    context.progress.done(line.text);
    return undefined;
  },
};
