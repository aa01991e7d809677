/** One trace: a client is attached (routed through a relay that reports its statements) until it is detached. */
import { toProblem } from '../../base/errors.ts';
import type { CutKind, RelayFault } from '../../model/drills/rehearsal.ts';
import type {
  AttachController,
  AttachPlan,
  LiveStatement,
  LiveTrace,
  TraceBatch,
  TraceListener,
} from '../../rehearsal/attach/types.ts';
import type { Clock } from '../frame/use-view.ts';
import { TraceBuffer } from './buffer.ts';
import { type AddRows, CutExperiment } from './experiment.ts';
import { TraceFigures } from './figures.ts';

const figuresPeriodMs = 1_000;

type SessionListener = {
  onChange(): void;
  onStatements(): void;
  /** Called if the trace could not start, or has ended unexpectedly. */
  onFailure(message: string): void;
};

export class TraceSession {
  readonly plan: AttachPlan;
  readonly buffer = new TraceBuffer();
  readonly figures = new TraceFigures();
  stage: 'attaching' | 'attached' | 'detaching' | 'detached' = 'attaching';
  /** The current step of attaching, or why the trace has ended. */
  note = '';
  fault: RelayFault | null = null;
  experiment: CutExperiment | null = null;
  statementCount = 0;
  /** How many statements the trace has missed, because they were not fetched in time. */
  skippedCount = 0;

  readonly #clock: Clock;
  readonly #listener: SessionListener;
  readonly #cancelling = new AbortController();
  /** Resolves to null if attaching failed. */
  readonly #trace: Promise<LiveTrace | null>;
  #addRows: AddRows | undefined;
  #cancelTimer = (): void => {};

  constructor(plan: AttachPlan, controller: AttachController, clock: Clock, listener: SessionListener) {
    this.plan = plan;
    this.#clock = clock;
    this.#listener = listener;
    this.#trace = this.#attach(controller);
  }

  get isArmed(): boolean {
    return this.experiment?.stage === 'armed';
  }

  /**
   * Makes the relay cut the client's connection at the next run of this statement.
   * @throws StackError
   */
  async armCut(kind: CutKind, statement: LiveStatement): Promise<void> {
    const experiment = new CutExperiment(kind, statement, this.buffer, this.#addRows);
    this.experiment = experiment;
    try {
      await (await this.#trace)?.armCut(experiment.cut);
      experiment.confirmArmed();
    } catch (error) {
      experiment.abandon();
      throw error;
    }
  }

  /** @throws StackError */
  async setFault(fault: RelayFault | null): Promise<void> {
    await (await this.#trace)?.setFault(fault);
    if (this.stage === 'attached') this.fault = fault;
  }

  /** @throws StackError */
  async disarm(): Promise<void> {
    await (await this.#trace)?.armCut(null);
    if (this.isArmed) this.experiment?.abandon();
  }

  /** @throws StackError if detaching fails; the session then stays attached */
  async detach(): Promise<void> {
    if (this.stage === 'detached') return;
    this.stage = 'detaching';
    this.#cancelling.abort();
    try {
      await (await this.#trace)?.detach();
    } catch (error) {
      this.stage = 'attached';
      throw error;
    }
    this.#end('');
  }

  async #attach(controller: AttachController): Promise<LiveTrace | null> {
    const listener: TraceListener = {
      readsRows: true,
      onStep: (text) => {
        this.note = text;
        this.#listener.onChange();
      },
      onBatch: (batch) => this.#addBatch(batch),
      onDetached: ({ message }) => this.#fail(`detached from ${this.plan.client}: ${message}`),
    };
    try {
      const trace = await controller.attach(this.plan, listener, this.#cancelling.signal);
      this.#addRows = trace.addRows?.bind(trace);
      if (this.stage === 'attaching') {
        this.stage = 'attached';
        this.#startPeriod();
      }
      this.#listener.onChange();
      return trace;
    } catch (error) {
      if (!this.#cancelling.signal.aborted) this.#fail(toProblem(error).message);
      return null;
    }
  }

  #addBatch({ statements, skipped, fault }: TraceBatch): void {
    for (const statement of statements) {
      // A statement arrives again if the end of its transaction changes it, but is counted only once.
      if (statement.isUpdate) continue;
      this.statementCount += 1;
      this.figures.count(statement);
    }

    this.skippedCount += skipped;
    this.buffer.add(statements);
    if (this.stage === 'attached') this.fault = fault;
    this.experiment?.observe(statements, skipped, this.#clock.now());
    this.#listener.onStatements();
  }

  /** Starts the timer that, once a second, publishes the figures and ends a cut experiment whose wait is over. */
  #startPeriod(): void {
    const startedAt = this.#clock.now();
    this.#cancelTimer = this.#clock.after(figuresPeriodMs, () => {
      const elapsedMs = Math.max(1, this.#clock.now() - startedAt);
      this.figures.endPeriod(elapsedMs);
      // A late timer means that paws-top was suspended. Wait another period for the statements of that time.
      if (this.experiment?.stage === 'watching' && elapsedMs < 2 * figuresPeriodMs) {
        this.experiment.finishIfDue(this.#clock.now());
        this.#listener.onChange();
      }
      this.#startPeriod();
    });
  }

  #fail(message: string): void {
    this.#end(message);
    this.#listener.onFailure(message);
  }

  #end(note: string): void {
    this.stage = 'detached';
    this.note = note;
    this.fault = null;
    this.experiment?.abandon();
    this.#cancelTimer();
  }
}
