import type { Access, ContainerDetails } from '../../../engine/types.ts';
import type { Report } from '../../../stack/report.ts';
import type { PredictionInput } from './prediction-steps.ts';
import type { Drill, DrillFacts, Expectation, MeasuredSystem, Prediction, StackState } from './types.ts';

/** A system's drill definitions, and the hooks that drills use to plan and predict. */
export type DrillSupport = {
  /** The roles that a drill file can target, by the name after `patroni.`. The leader role comes first, if there is one. */
  readonly roles: Readonly<Record<string, DrillTargetRole>>;
  /** The drills that inject a fault into this system, even if other systems are affected too. */
  readonly drills: readonly DrillDefinition[];
  /** Returns messages about anything, besides a verdict that is not ok, that blocks drills involving this system. */
  readonly obstacles?: (state: StackState) => readonly string[];
  /** Adapts a drill of any system to the live stack. Must be idempotent. */
  readonly adapt?: (drill: Drill, state: StackState, facts: DrillFacts) => Drill;
  /** Inputs for predictions. `facts` come from containers; `lastFacts` change fast and are read just before injection. */
  readonly facts?: (containers: readonly ContainerDetails[]) => Partial<DrillFacts>;
  readonly lastFacts?: (access: readonly Access[]) => Promise<Partial<DrillFacts>>;
  /** For a system that accepts writes: predicts the time from injection to the first durable write. */
  readonly predict?: (input: PredictionInput) => Prediction;
  /** For drills that block writes until healed: ms from injection until writes have stopped. Immediately if omitted. */
  readonly stopsByMs?: (state: StackState) => number;
};

/** `missing` is the message that explains what to do if no member has the role. */
export type DrillTargetRole = { readonly of: (report: Report) => readonly string[]; readonly missing: string };

/** A drill definition that lists only the expectations that differ from each system's defaults. */
export type DrillDefinition = Omit<Drill, 'expects'> & {
  readonly expects: Readonly<Record<MeasuredSystem, ExpectationOverrides>>;
};
export type ExpectationOverrides = Pick<Expectation, 'change'> & Partial<Expectation>;

export const newLeader: ExpectationOverrides = { change: 'new-leader' };
export const sameLeader: ExpectationOverrides = { change: 'same-leader' };
export const noDowntime: ExpectationOverrides = { change: 'same-leader', outage: 'none', loss: 'none' };

export const holdUntilRecovered = { hold: 'recovered', beyondTolerance: false } as const;
export const nothingToUndo = { hold: 'none', beyondTolerance: false } as const;
export const holdFor = (ms: number) => ({ hold: { ms }, beyondTolerance: false }) as const;
/** How long a fault that does not stop writes is observed, in ms. */
export const observationMs = 10_000;

export const listOfName = (name: string | null | undefined): readonly string[] => (name == null ? [] : [name]);
