/** The one runner. It takes the lock, observes again, asks the guard, and runs each step. It has no policy of its own. */
import { debug } from '../base/debug.ts';
import { StackError } from '../base/errors.ts';
import { formatList } from '../base/format.ts';
import { saveChangePeriod } from '../evidence/change-periods.ts';
import { announceChange } from '../journal/announce.ts';
import { withStackLock } from '../journal/stack-lock.ts';
import { assertUnblocked, createOutdatedError } from './blockers.ts';
import { assertAccepted, assertPermitted, type Consent, findUncovered, type JudgedPlan } from './guard.ts';
import type { Line, RunProgress } from './progress.ts';
import { type Proposal, proposeChange } from './propose.ts';
import type { Session } from './session.ts';
import { asSteps, kindOf, listLines, type Step } from './steps/kinds.ts';
import type { ReplanStep, Result, StepContext } from './steps/step.ts';

type Run = { readonly session: Session; readonly progress: RunProgress; readonly signal: AbortSignal };

/** Runs the plan to which `consent` was given. @throws StackError, which is `precondition.interrupted` after an abort */
export function runChange({ request, observed }: Proposal, consent: Consent, run: Run): Promise<Result> {
  const { session, progress, signal } = run;
  const { steps, title } = consent.plan;
  // What changes a container is planned again first, because the stack may have changed while the user was reading.
  const isCheckedLater = steps.every((step) => step.kind === 'replan' || listClaimsOf(step).length === 0);
  const checked: readonly Step[] = [{ kind: 'replan', request, expected: steps, previous: observed }];

  return withStackLock(session.engine.env, session.project, async () => {
    await assertPermitted(session, consent);
    // There is nothing to undo. The entry tells other processes what the holder of the lock is doing.
    const { project, engine, connection } = session;
    const end = await (connection?.journalUndo(title, []) ??
      announceChange({ env: engine.env, project, engine: engine.platform.address, what: title }));
    const runner = new Runner(run, consent);
    const from = Date.now();
    try {
      await runner.run(isCheckedLater ? steps : checked);
      return runner.result;
    } catch (error) {
      if (signal.aborted) throw runner.describeInterruption(error);
      const state = runner.describeState();
      if (state !== null) progress.left(state);
      throw error;
    } finally {
      await saveChangePeriod(project, { from, to: Date.now() }, engine.env);
      await end();
    }
  });
}

const listClaimsOf = (step: Step): readonly string[] => [
  ...kindOf(step).claims(step),
  ...(step.kind === 'replan' ? [] : asSteps(kindOf(step).children?.(step)).flatMap(listClaimsOf)),
];

class Runner {
  result: Result = {
    applied: [],
    started: [],
    unread: [],
    before: undefined,
    postponed: [],
    prepared: null,
    snapshots: [],
    text: null,
    wayBack: null,
  };

  readonly #run: Run;
  /** The last one decides about dangers. */
  readonly #consents: Consent[];
  readonly #done: Line[] = [];
  /** The lines of the step that has failed, and those of the steps that then did not run. */
  #failed: readonly Line[] | null = null;
  #skipped: readonly Line[] = [];
  #isExplained = false;

  constructor(run: Run, consent: Consent) {
    this.#run = run;
    this.#consents = [consent];
  }

  get #consent(): Consent {
    return this.#consents.at(-1) as Consent;
  }

  async run(steps: readonly Step[]): Promise<void> {
    for (const [index, step] of steps.entries()) {
      const lines = kindOf(step).describe(step);
      let rest = steps.slice(index);
      try {
        this.#run.signal.throwIfAborted();
        rest = rest.slice(1);
        debug?.write('run', `step ${step.kind}: ${lines.map(({ text }) => text).join('; ')}`);
        if (lines[0] !== undefined) this.#run.progress.begin(lines[0]);
        const returned = await kindOf(step).run(step, this.#createContext());
        this.result = { ...this.result, ...returned };
        this.#done.push(...lines);
      } catch (error) {
        this.#isExplained ||= kindOf(step).explainsFailure === true;
        this.#failed ??= rest.includes(step) ? [] : lines;
        this.#skipped = [...this.#skipped, ...listLines(rest)];
        throw error;
      }
    }
  }

  #createContext(): StepContext {
    const runner = this;
    return {
      ...this.#run,
      get result() {
        return runner.result;
      },
      isAccepted: (danger) => this.#consent.accepts(danger),
      run: (steps) => this.run(asSteps(steps)),
      replan: (step) => this.#replan(step),
      recover: async (request) => {
        this.#consents.push({ plan: this.#consent.plan, by: 'flag', accepts: () => false });
        await this.#replan({ kind: 'replan', request, expected: [], isOpen: true });
        this.#isExplained = true;
      },
    };
  }

  async #replan({ request, previous, isOpen = false }: ReplanStep): Promise<void> {
    const { session, signal, progress } = this.#run;
    const { prepared } = this.result;
    const compose = async () => ({ ...(await session.compose()), ...(prepared && { project: prepared.project }) });
    const options = { previous, signal, onWait: progress.note, choice: this.#consent.plan.choice?.id };
    const { plans } = await proposeChange({ ...session, compose }, request, options);
    const [plan] = plans;
    await this.#obtainConsent(plan, isOpen);
    assertAccepted(
      plan.judgement,
      this.#consent.accepts,
      this.#done.length > 0 ? 'the change has stopped:' : undefined,
    );
    await this.run(plan.steps);
  }

  /** @throws StackError unless the plan is covered by the consent so far, or gets one of its own */
  async #obtainConsent(plan: JudgedPlan, isOpen: boolean): Promise<void> {
    const { by, renew } = this.#consent;
    const { claims, remarks } = findUncovered(plan, this.#consents);
    const needsQuestion = isOpen || (by !== 'flag' && claims.length + remarks.length > 0);
    if (needsQuestion && renew !== undefined) return void this.#consents.push(await renew(plan, isOpen));

    assertUnblocked(plan);
    const isCovered = claims.length === 0 && (remarks.length === 0 || by === 'flag');
    const isImplied = isOpen && (by === 'flag' || plan.demand.need === 'nothing');
    if (!isCovered && !isImplied) {
      assertAccepted(plan.judgement, this.#consent.accepts);
      throw createOutdatedError();
    }
    if (plan.judgement.dangers.every(this.#consent.accepts)) for (const text of remarks) this.#run.progress.note(text);
    this.#consents.push({ ...this.#consent, plan: { ...plan, ...pickChoice(this.#consent.plan) } });
  }

  /** Says what is done and what is not. Null if nothing is worth saying beside the error. */
  describeState(isInterrupted = false): string | null {
    const list = (label: string, lines: readonly Line[]): readonly string[] => {
      const changes = lines
        .filter(({ kind, commands }) => commands.length > 0 && !['images', 'prepare'].includes(kind))
        .map(({ text }) => text.replace(/;.*/, ''));
      return changes.length === 0 ? [] : [`${label}: ${formatList(changes)}`];
    };
    const done = list('done', this.#done);
    const unfinished = list('unfinished', this.#failed ?? []);
    const skipped = list('not done', this.#skipped);
    const isPartial = [done, unfinished, skipped].filter(({ length }) => length > 0).length > 1;
    if (!isInterrupted && (this.#isExplained || !isPartial)) return null;
    if (done.length + unfinished.length === 0) return ['nothing was changed', ...skipped].join('; ');
    return [...done, ...unfinished, ...skipped, 'start the change again to continue'].join('; ');
  }

  /** A step that knows more about the state that it has left throws that itself. */
  describeInterruption(error: unknown): StackError {
    const isExplained = error instanceof StackError && error !== this.#run.signal.reason;
    if (isExplained && ['precondition.interrupted', 'unreachable.undo-pending'].includes(error.code)) return error;
    return new StackError('precondition.interrupted', `interrupted; ${this.describeState(true)}`, { cause: error });
  }
}

const pickChoice = ({ choice }: JudgedPlan): Pick<JudgedPlan, 'choice'> => (choice === undefined ? {} : { choice });
