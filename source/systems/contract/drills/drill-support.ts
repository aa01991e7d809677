import type { MemberAccess } from '../../../model/access.ts';
import type { MeasuredSystem } from '../../../model/drills/ledger.ts';
import type { DowntimePrediction } from '../../../model/drills/report.ts';
import type { Report } from '../../../model/report.ts';
import type { StackState } from '../../../model/view.ts';
import type { ContainerDetails } from '../../../platform/container.ts';
import type { Platform } from '../../../platform/platform.ts';
import type { PredictionInput, QuorumImpact } from './prediction-steps.ts';
import type { SingleServerSupport } from './single-server.ts';
import type { Drill, DrillExpectation, DrillFacts, Fault, TargetSelector } from './types.ts';

/** A system's drill definitions, and the hooks that drills use to plan and predict. */
export type DrillSupport = {
  /** The roles that a drill file can target, such as `leader` in `patroni.leader`. The leader role comes first, if there is one. */
  readonly roles: Readonly<Record<string, DrillTargetRole>>;
  /** The drills that inject a fault into this system, even if other systems are affected too. */
  readonly drills: readonly DrillDefinition[];
  /** A drill that makes the leader fail even in pods whose Pod Security forbids killing or freezing a container. */
  readonly unprivilegedDrill?: DrillDefinition;
  /** Returns system-specific reasons why a drill involving this system cannot run. The verdict is checked separately. */
  readonly blockers?: (state: StackState) => readonly string[];
  /**
   * The system has no failover of its own. A drill that takes its leader down may then exceed the tolerance, and a
   * Kubernetes operator may be asked for a switchover.
   */
  readonly mayLackFailover?: true;
  /** Says what would limit the loss of acknowledged writes in a failover, and what that costs. */
  readonly lossAdvice?: string;
  /** Present if a failover can be imitated on a single server of this system. */
  readonly singleServer?: SingleServerSupport;
  /** Adapts a drill of any system to the live stack. Must be idempotent. */
  readonly adapt?: (drill: Drill, state: StackState, facts: DrillFacts) => Drill;
  /** Inputs for predictions. `facts` come from containers; `preInjectionFacts` change fast and are read just before injection. */
  readonly facts?: (containers: readonly ContainerDetails[], platform: Platform) => Promise<Partial<DrillFacts>>;
  readonly preInjectionFacts?: (access: readonly MemberAccess[]) => Promise<Partial<DrillFacts>>;
  /** For a system that accepts writes: predicts the time from injection to the first durable write. */
  readonly predict?: (input: PredictionInput) => DowntimePrediction;
  /** Predicts what the faults do to this system's quorum. The predictions of dependent systems use it. */
  readonly quorumImpact?: (input: PredictionInput) => QuorumImpact;
  /** Returns the deadline for writes to stop in a drill that blocks them, in ms since the last fault. The default is 1 s. */
  readonly stopsByMs?: (state: StackState) => number;
};

export type DrillTargetRole = {
  readonly membersIn: (report: Report) => readonly string[];
  /** Explains what to do if no member has the role. */
  readonly missingMessage: string;
  /** Replaces `missingMessage` if the report shows a more specific reason. */
  readonly explainMissing?: (report: Report) => string | null;
  /** Returns why no member of this kind of cluster can ever have the role; null if one can. */
  readonly describeUnsupported?: (report: Report) => string | null;
};

/** A drill definition that lists only the expectations that differ from each system's defaults. */
export type DrillDefinition = Omit<Drill, 'expects'> & {
  readonly expects: Readonly<Record<MeasuredSystem, ExpectationOverrides>>;
};
export type ExpectationOverrides = Pick<DrillExpectation, 'change'> & Partial<DrillExpectation>;

export const expectNewLeader: ExpectationOverrides = { change: 'new-leader' };
export const expectSameLeader: ExpectationOverrides = { change: 'same-leader' };
export const expectNoDowntime: ExpectationOverrides = { change: 'same-leader', outage: 'none', loss: 'none' };

// These are spread into drill definitions. `hold` is how long the fault stays in place. None of them takes down more
// members than the cluster tolerates.
export const holdUntilRecovered = { hold: 'recovered', beyondTolerance: false } as const;
export const nothingToUndo = { hold: 'none', beyondTolerance: false } as const;
export const holdForDuration = (ms: number) => ({ hold: { ms }, beyondTolerance: false }) as const;
/** How long a fault that does not stop writes is observed, in ms. */
export const faultObservationMs = 10_000;

export const optionalNameToList = (name: string | null | undefined): readonly string[] => (name == null ? [] : [name]);

/** Defines a drill that imitates a failover on a single server. `target` has the form `SYSTEM.ROLE`. */
export function defineImitationDrill(
  text: Pick<DrillDefinition, 'id' | 'label' | 'title' | 'does'>,
  fault: Fault,
  target: Extract<TargetSelector, string>,
): DrillDefinition {
  const [system = ''] = target.split('.');
  return {
    ...text,
    breaks: [{ fault, target }],
    expects: { [system]: { change: 'same-leader', loss: 'none' } },
    hold: 'recovered',
    beyondTolerance: false,
  };
}
