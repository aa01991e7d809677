/** A plan is data. The other files of this folder make one from a request and an observation, and read nothing. */
import type { GuardAnswer } from '../../model/guard.ts';
import type { ActionChoice, PlanTable } from '../../systems/contract/actions/types.ts';
import type { Blocker } from '../blockers.ts';
import type { ProfileDetails } from '../profile/details.ts';
import type { Step } from '../steps/kinds.ts';

export type Plan = {
  /** Names the change in the journal, such as `change of profile to minimal`. */
  readonly title: string;
  readonly steps: readonly Step[];
  readonly blockers: readonly Blocker[];
  /** Sentences for the user. */
  readonly effects: readonly string[];
  /** Those of the `effects` that say what is lost or at risk. */
  readonly losses: readonly string[];
  /** Those of the `losses` that a later plan may have only if the user has seen them. */
  readonly risks: readonly string[];
  /** What must be said even if there is nothing to do. */
  readonly warnings: readonly string[];
  readonly table?: PlanTable;
  /** The sentence for its success, unless only the run can tell. */
  readonly summary?: string;
  /** Tells it from the other plans for the same request, such as "switch over first, then stop". */
  readonly choice?: Pick<ActionChoice, 'id' | 'label'>;
  /** A system would stop working, so the dialog's default is to cancel. */
  readonly isDiscouraged?: boolean;
  /** It only leads to the real plan, so a command does not print it. */
  readonly isPreliminary?: boolean;
  /** A person should read it first, although it needs no consent. */
  readonly needsAttention?: boolean;
  /** False while an earlier change is still taking effect, so that a later plan may be another one. */
  readonly isSettled?: boolean;
  readonly profile?: ProfileDetails;
};

/** The containers whose data the guard wants saved. A plan is first made without, and again if the guard names any. */
export type Saves = Pick<GuardAnswer, 'savedFirst'> & { readonly unproven?: readonly string[] };

export const createPlan = (parts: Partial<Plan> & Pick<Plan, 'title' | 'steps'>): Plan => ({
  blockers: [],
  effects: [],
  losses: [],
  risks: [],
  warnings: [],
  ...parts,
});
