import type { Access, ContainerDetails } from '../../../engine/types.ts';
import type { Report } from '../../../stack/report.ts';
import type { Question } from './prediction-steps.ts';
import type { Drill, Expectation, Facts, Measured, Prediction, Seen } from './types.ts';

/** A system's drill definitions, and the hooks that drills use to plan and predict. */
export type Breakable = {
  /** The roles that a drill file can target, by the name after `patroni.`. The leader role comes first, if there is one. */
  readonly roles: Readonly<Record<string, Role>>;
  /** The drills that inject a fault into this system, even if other systems are affected too. */
  readonly drills: readonly Sketch[];
  /** Returns messages about anything, besides a verdict that is not ok, that blocks drills involving this system. */
  readonly obstacles?: (seen: Seen) => readonly string[];
  /** Adapts a drill of any system to the live stack. Must be idempotent. */
  readonly adapt?: (drill: Drill, seen: Seen, facts: Facts) => Drill;
  /** Inputs for predictions. `facts` come from containers; `lastFacts` change fast and are read just before injection. */
  readonly facts?: (containers: readonly ContainerDetails[]) => Partial<Facts>;
  readonly lastFacts?: (access: readonly Access[]) => Promise<Partial<Facts>>;
  /** For a system that accepts writes: predicts the time from injection to the first durable write. */
  readonly predict?: (question: Question) => Prediction;
  /** For drills that block writes until healed: ms from injection until writes have stopped. Immediately if omitted. */
  readonly stopsByMs?: (seen: Seen) => number;
};

/** `missing` is the message that explains what to do if no member has the role. */
export type Role = { readonly of: (report: Report) => readonly string[]; readonly missing: string };

/** A drill definition that lists only the expectations that differ from each system's defaults. */
export type Sketch = Omit<Drill, 'expects'> & { readonly expects: Readonly<Record<Measured, Held>> };
export type Held = Pick<Expectation, 'change'> & Partial<Expectation>;

export const newLeader: Held = { change: 'new-leader' };
export const sameLeader: Held = { change: 'same-leader' };
export const goesOn: Held = { change: 'same-leader', outage: 'none', loss: 'none' };

export const mended = { hold: 'recovered', beyondTolerance: false } as const;
export const nothingToMend = { hold: 'none', beyondTolerance: false } as const;
export const heldFor = (ms: number) => ({ hold: { ms }, beyondTolerance: false }) as const;
/** How long a fault that does not stop writes is observed, in ms. */
export const aWhile = 10_000;

export const only = (name: string | null | undefined): readonly string[] => (name == null ? [] : [name]);
