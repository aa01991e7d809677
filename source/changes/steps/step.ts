/** What every kind of step must say about itself. To add a kind, write its file, list it in `kinds.ts`, and plan it. */
import type { Danger, StackChange } from '../../model/guard.ts';
import type { StackState } from '../../model/view.ts';
import type { ComposeProject } from '../../platform/compose/compose.ts';
import type { StartContext } from '../../systems/contract/actions/start-order.ts';
import type { ActionDependencies, ActionTarget } from '../../systems/contract/actions/types.ts';
import type { PreparedChange } from '../compose/prepare.ts';
import type { Observation } from '../observe/observation.ts';
import type { ChangeProgress, Line, RunProgress } from '../progress.ts';
import type { Request } from '../request.ts';
import { type Session, withMembers } from '../session.ts';
import type { SavedSnapshot } from '../snapshots/store.ts';
import { createPatience } from '../wait/log-progress.ts';
import type { AwaitedContainer } from '../wait/readiness.ts';

/** Any step of `kinds.ts`, which imports every step and so cannot be imported by one. */
export type Child = { readonly kind: string };

/** Declares a new plan, for what depends on the earlier steps, such as on the images that they have pulled. */
export type ReplanStep = {
  readonly kind: 'replan';
  readonly request: Request;
  /** The steps that the new plan will probably have. The user and the guard see these. */
  readonly expected: readonly Child[];
  /** The new plan cannot be predicted, so it is shown and confirmed as a first plan is. */
  readonly isOpen?: boolean;
  /** What `expected` was planned from. The observer keeps those parts that still hold. */
  readonly previous?: Observation;
};

export type StepKind<Own> = {
  /** What the plan shows. A step that only keeps books has no line. */
  describe(step: Own): readonly Line[];
  /** What it does to containers and their data, for the guard; null if it stops, removes and overwrites nothing. */
  touches(step: Own): Touch | null | Promise<Touch | null>;
  /** Names each thing that it changes. A new plan goes on without a new question only if it claims nothing more. */
  claims(step: Own): readonly string[];
  /** The further claims that the consent to this step covers. */
  allows?(step: Own): readonly string[];
  /** What it asks of the user. By default, a step with a claim needs `consent`, and any other `nothing`. */
  needs?(step: Own): Need;
  /** The steps that it runs, or expects to run, as a part of its own work. */
  children?(step: Own): readonly Child[];
  /** Its error says what state it has left, so the runner adds nothing. */
  readonly explainsFailure?: true;
  /** Returns what later steps or the caller need to know. @throws StackError */
  run(step: Own, context: StepContext): Promise<Partial<Result> | undefined>;
};

/** `name`: something is lost for good, so the user must type a name. */
export type Need = 'nothing' | 'consent' | 'name';

/** With `staysDown`, its containers are judged together with those of the other steps that have the same value. */
export type Touch = StackChange & { readonly staysDown?: string };

export type Result = {
  /** The plans that Compose has carried out. */
  readonly applied: readonly PreparedChange[];
  /** The containers that the last of them has started, which may not be healthy yet. */
  readonly started: readonly AwaitedContainer[];
  /** The containers whose ports cannot be read, and which are therefore only known to run. */
  readonly unread: readonly string[];
  /** The state before a container went down. The wait for its return ignores the problems that this had. */
  readonly before: StackState | undefined;
  /** The applications that did not serve yet, and may need a later restart of the same plan. */
  readonly postponed: readonly ActionTarget[];
  /** The project with the addresses that were chosen for it, and whether images were built for it. */
  readonly prepared: { readonly project: ComposeProject; readonly hasBuilt: boolean } | null;
  readonly snapshots: readonly SavedSnapshot[];
  /** What was achieved, if only the run can tell. */
  readonly text: string | null;
  /** How to get back what was saved first. */
  readonly wayBack: string | null;
};

export type StepContext = {
  readonly session: Session;
  readonly progress: RunProgress;
  readonly signal: AbortSignal;
  /** What the earlier steps have returned. */
  readonly result: Result;
  isAccepted(danger: Danger): boolean;
  /** Runs a step's children. */
  run(steps: readonly Child[]): Promise<void>;
  /** Makes a new plan, has the guard judge it, and runs it. */
  replan(step: ReplanStep): Promise<void>;
  /** Like `replan`, for the way back from a failure. Nobody is asked, and no harm is accepted. */
  recover(request: Request): Promise<void>;
};

export const toChangeProgress = ({ progress, signal }: StepContext): ChangeProgress => ({
  note: progress.note,
  detail: progress.detail,
  signal,
});

/** Runs the part of a step that needs the members, in the form that the systems' own operations take. */
export const withStartContext = <T>(
  { session, progress, signal, isAccepted }: StepContext,
  use: (context: StartContext & { readonly showOutput: (line: string) => void }) => Promise<T>,
): Promise<T> =>
  withMembers(session, (dependencies: ActionDependencies) =>
    use({
      dependencies,
      log: progress.note,
      showOutput: progress.detail,
      signal,
      isAccepted,
      patience: createPatience(session),
    }),
  );

/** For a step that changes no container and no data. */
export const changesNothing = { touches: () => null, claims: () => [] } as const;
