/**
 * A profile is a named set of Compose services. Changing to a smaller one removes members for good. Through these
 * types, a system can refuse that, move its leader to a member that stays, and forget the members that have left.
 */

import type { UnknownRecord } from '../../../base/fields.ts';
import type { SystemName } from '../../../base/topology.ts';
import type { MemberAccess } from '../../../model/access.ts';
import type { Finding } from '../../../model/finding.ts';
import type { StackState } from '../../../model/view.ts';
import type { ActionDependencies, ActionUndo } from './types.ts';

/** One step of a profile change. Steps run in order, and each must meet its condition before the next begins. */
export type ProfileChangeStep = {
  /**
   * `start`: Compose starts the new profile's services, or absent ones that are needed to elect a leader. `remove`:
   * stops and removes the container, keeping its volumes. `await`: waits for an ok verdict. Systems define other kinds.
   */
  readonly kind: string;
  /** The affected services or members, in order. For a switchover: the new leader, then the current one. */
  readonly names: readonly string[];
  /** A description, such as `patroni1 takes over from patroni3`. */
  readonly text: string;
  /** The exact request or command; '' for a step that only waits. */
  readonly literal: string;
};

/** A system's checks and steps for removing members permanently, as in a profile change. */
export type ScaleDownRules = {
  /** The system that carries a switchover out, if it is not this one. */
  readonly switchedOverBy?: SystemName;
  /** Reads the live settings that a plan depends on. @throws StackError if no member responds */
  readonly settings?: (access: readonly MemberAccess[]) => Promise<UnknownRecord>;
  /** Whether an earlier change is still taking effect, so that the plan may soon be different. */
  readonly isChangePending?: (state: StackState, settings: UnknownRecord) => boolean;
  /** Returns a message explaining why the members cannot be removed, regardless of the leader; null if they can. */
  readonly obstacle?: (context: ScaleDownContext) => string | null;
  /** Plans a switchover if the leader is removed. Returns a message if that is impossible, or null if none is needed. */
  readonly planSwitchover?: (context: ScaleDownContext) => PlannedSwitchover | string | null;
  /** Returns messages about other effects on clients and about lost redundancy. */
  readonly effects?: (state: StackState | null, sizes: MemberCountChange) => readonly string[];
  readonly forget?: ForgetMembersStep;
};

export type ScaleDownContext = {
  readonly stackState: StackState;
  readonly remains: (name: string) => boolean;
  /** Whether a system that depends on this one still has members after the change. */
  readonly hasDependents: boolean;
  /** Empty if the settings were not queried. */
  readonly settings: UnknownRecord;
};

/** `remaining` is the number of members after the change. */
export type MemberCountChange = {
  readonly removesMembers: boolean;
  readonly addsMembers: boolean;
  readonly remaining: number;
};

export type PlannedSwitchover = {
  readonly system: SystemName;
  readonly from: string;
  readonly to: string;
  /** Whether `to` could take over now; false if it is still starting. */
  readonly ready: boolean;
  /** A message describing the effect on clients. */
  readonly effect: string;
  readonly steps: (settings: UnknownRecord) => readonly ProfileChangeStep[];
  /** Reads the current state of the settings that the switchover will change. @throws StackError */
  readonly begin: (access: readonly MemberAccess[]) => Promise<PreparedSwitchover>;
  /** Whether the former leader can be stopped without leaving work unfinished. If omitted, it can be stopped at once. */
  readonly canStopOldLeader?: (state: StackState) => boolean;
};

export type PreparedSwitchover = {
  /** The journal step that undoes the temporary changes; null if there are none. */
  readonly undo: ActionUndo | null;
  /** Reverts the temporary changes, even after a failure. Returns what it did, or null if nothing. @throws StackError */
  readonly revert: () => Promise<string | null>;
  /** Resolves once the new leader has taken over. @throws StackError */
  readonly run: (context: SwitchoverDependencies) => Promise<void>;
};

export type SwitchoverDependencies = {
  readonly dependencies: ActionDependencies;
  readonly log: (text: string) => void;
  readonly signal: AbortSignal;
  /** Called with the kind of each step as it begins. */
  readonly onStep: (kind: string) => void;
  /** Await this before affecting clients, so that switchovers run one at a time. Rejects if the previous one failed. */
  readonly waitForTurn: () => Promise<void>;
};

/** The step that removes departed members from the member lists that the remaining members keep. */
export type ForgetMembersStep = {
  readonly kind: string;
  /**
   * `names` are the remaining running services. Returns null if there is nothing to forget. `removed` holds the roles
   * of the removed containers, such as `redis`.
   */
  step(
    names: readonly string[],
    removed: ReadonlySet<string | null>,
    state: StackState | null,
  ): ProfileChangeStep | null;
  /** Returns a message if forgetting the removed members would resolve all of these verdict reasons, otherwise null. */
  readonly resolves: (reasons: readonly Finding[]) => string | null;
  run(dependencies: ActionDependencies, options: Pick<SwitchoverDependencies, 'log' | 'signal'>): Promise<unknown>;
};

/** Returns a warning such as `Redis has only one member and no redundancy` if removing members leaves at most one. */
export function redundancyWarnings(
  systemTitle: string,
  { removesMembers, remaining }: MemberCountChange,
): readonly string[] {
  if (!removesMembers || remaining > 1) return [];
  return [`${systemTitle} ${remaining === 0 ? 'is removed completely' : 'has only one member and no redundancy'}`];
}
