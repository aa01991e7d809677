import { findBackendSystem } from '../../ledger/measured-systems.ts';
import { buildWriteHistogram, tallyWrites } from '../../ledger/tally.ts';
import type { Ledger, MeasuredSystem, WriteAttempt } from '../../model/drills/ledger.ts';
import type { DrillReport, DrillTimelineEvent, FailoverSignal, RecoveryPhases } from '../../model/drills/report.ts';
import type { DrillPlan, DrillProgress, DrillStage } from '../../systems/contract/drills/types.ts';

const liveSliceMs = 250;
/** A lane is one row of the live chart of writes. It shows at most the last two minutes. */
const liveLaneMs = 120_000;
const maxEvents = 500;

/** A client whose requests appear in the live chart, but are not judged as test writes. */
type ChartedClient = { readonly name: string; attempts(): readonly WriteAttempt[] };

/** Times the phases of each system's recovery from the injection. Its inputs are monotonic ms. */
class RecoveryClock {
  injectedAt: number | null = null;
  /** When the test writes stopped. The silence after that is no outage. */
  writtenUntil: number | null = null;
  readonly #plan: DrillPlan;
  readonly #begunAt: number;
  readonly #signals: FailoverSignal[] = [];
  readonly #redundantAt: Record<MeasuredSystem, number> = {};

  constructor(plan: DrillPlan, begunAt: number) {
    this.#plan = plan;
    this.#begunAt = begunAt;
  }

  addSignal(signal: FailoverSignal): void {
    if (this.#signals.length < maxEvents) this.#signals.push(signal);
  }

  markRedundant(system: MeasuredSystem, at: number): void {
    this.#redundantAt[system] ??= at;
  }

  /** `writableAt` is the time at which the ledger shows that writes resumed. */
  phasesOf(system: MeasuredSystem, writableAt: number | null): RecoveryPhases {
    const backend = findBackendSystem(system, this.#plan.drill.expects);
    return {
      detectedMs: this.#firstSignalMs(backend, 'detected'),
      electedMs: this.#firstSignalMs(backend, 'elected'),
      writableMs: this.#sinceInjection(writableAt),
      redundantMs: this.#sinceInjection(this.#redundantAt[system]),
    };
  }

  /** Returns the phases of a running drill. It assumes that every acknowledged write survives. */
  livePhases(ledger: Ledger): RecoveryPhases {
    const { injectedAt } = this;
    if (injectedAt === null) return this.phasesOf(ledger.system, null);

    const attempts = ledger.attempts();
    const acked = new Set(attempts.filter(({ outcome }) => outcome === 'acked').map(({ id }) => id));
    const to = this.writtenUntil ?? performance.now();
    const tally = tallyWrites({ attempts, read: acked, injectedAt, from: this.#begunAt, to });
    return this.phasesOf(ledger.system, tally.writableAt);
  }

  #firstSignalMs(system: MeasuredSystem, kind: FailoverSignal['kind']): number | null {
    const { injectedAt } = this;
    if (injectedAt === null) return null;

    const first = this.#signals.find(
      (signal) => signal.system === system && signal.kind === kind && signal.at >= injectedAt,
    );
    return this.#sinceInjection(first?.at);
  }

  #sinceInjection(at: number | null | undefined): number | null {
    if (at === null || at === undefined || this.injectedAt === null) return null;
    return Math.max(0, Math.round(at - this.injectedAt));
  }
}

/** Records a drill's events and publishes its progress, throttled to four times per second. Times are monotonic ms. */
export type DrillRecorder = ReturnType<typeof createDrillRecorder>;

export function createDrillRecorder(plan: DrillPlan, onProgress: (progress: DrillProgress) => void) {
  // The same moment, in epoch ms and in monotonic ms.
  const startedAt = Date.now();
  const begunAt = performance.now();
  const events: DrillTimelineEvent[] = [];
  const clock = new RecoveryClock(plan, begunAt);
  let ledgers: readonly Ledger[] = [];
  let clients: readonly ChartedClient[] = [];
  let stage: DrillStage = 'preparing';
  let waitsFor = '';
  let report: DrillReport | null = null;
  let timer: NodeJS.Timeout | null = null;

  function note(source: string, text: string, at = performance.now()): void {
    if (events.length < maxEvents) events.push({ at, source, text });
    schedulePublish();
  }

  function timeline(): DrillReport['timeline'] {
    const originAt = clock.injectedAt ?? performance.now();
    return [...events]
      .sort((a, b) => a.at - b.at)
      .map(({ at, source, text }) => ({ atMs: Math.round(at - originAt), source, text }));
  }

  function progress(): DrillProgress {
    const now = performance.now();
    const { injectedAt } = clock;
    const liveWindow = { from: Math.max(begunAt, now - liveLaneMs), to: now, sliceMs: liveSliceMs };
    const bySystem = <T>(read: (ledger: Ledger) => T) =>
      Object.fromEntries(ledgers.map((ledger) => [ledger.system, read(ledger)])) as Record<MeasuredSystem, T>;
    const buildLane = (writer: Pick<ChartedClient, 'attempts'>) =>
      buildWriteHistogram(writer.attempts(), { ...liveWindow, injectedAt: injectedAt ?? now });

    return {
      plan,
      stage,
      waitsFor,
      startedAt,
      injectedAt: injectedAt === null ? null : monotonicToEpochMs(injectedAt),
      phases: bySystem((ledger) => clock.livePhases(ledger)),
      counts: bySystem((ledger) => ledger.counts()),
      lanes: bySystem(buildLane),
      clientLanes: clients.map((client) => ({ name: client.name, lane: buildLane(client) })),
      timeline: timeline(),
      report,
    };
  }

  function publish(): void {
    if (timer !== null) clearTimeout(timer);
    timer = null;
    onProgress(progress());
  }

  function schedulePublish(): void {
    timer ??= setTimeout(publish, liveSliceMs);
  }

  return {
    startedAt,
    begunAt,
    note,
    phasesOf: (system: MeasuredSystem, writableAt: number | null): RecoveryPhases => clock.phasesOf(system, writableAt),
    timeline,
    /** Records a system's own report that it has detected the failure or elected a leader. */
    signal(signal: FailoverSignal): void {
      clock.addSignal(signal);
      note(signal.source, signal.text, signal.at);
    },
    /** Sets the ledgers, the streams of test writes, whose counts and charts the progress shows. */
    follow(followed: readonly Ledger[]): void {
      ledgers = followed;
      for (const ledger of followed) ledger.onEnd(schedulePublish);
    },
    chart(charted: readonly ChartedClient[]): void {
      clients = charted;
    },
    /** Begins a stage. `waiting` says what the drill now waits for, such as "connections to the members". */
    enter(next: DrillStage, waiting: string): void {
      if (next === 'reading') clock.writtenUntil ??= performance.now();
      stage = next;
      waitsFor = waiting;
      publish();
    },
    /** Sets the time of the fault, from which all phases count. Null withdraws it, after a refused injection. */
    injected(at: number | null): void {
      clock.injectedAt = at;
      publish();
    },
    injectedAt: () => clock.injectedAt,
    /** Records when all of a system's members were healthy again. */
    redundant(system: MeasuredSystem, at: number): void {
      clock.markRedundant(system, at);
      schedulePublish();
    },
    end(final: DrillReport): void {
      report = final;
      stage = 'done';
      waitsFor = '';
      publish();
    },
  };
}

export const monotonicToEpochMs = (at: number): number => Date.now() - (performance.now() - at);
export const epochToMonotonicMs = (epochMs: number): number => epochMs + (performance.now() - Date.now());
