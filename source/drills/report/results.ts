import type { StackState } from '../../model/view.ts';
import { formatFault, isNetworkDegradation } from '../../systems/kit/drills/fault-kinds.ts';
import type {
  DowntimePrediction,
  DrillPlan,
  DrillReason,
  DrillReport,
  Ledger,
  SystemDrillResult,
} from '../../systems/kit/drills/types.ts';
import { addAppResultsToReport } from '../app/judge.ts';
import { type AppProbe, measureAppDowntime } from '../app/probe.ts';
import {
  type DrillEvidence,
  joinSentences,
  judgeDrill,
  notHealedReason,
  reasonCodes,
  reasonTexts,
  type SystemMeasurement,
} from '../judge.ts';
import { type DrillRecorder, monotonicToEpochMs } from '../recorder.ts';
import { leaderOf } from '../recovery.ts';
import { buildWriteHistogram, findWriteOutages, tallyWrites } from './tally.ts';

type SystemObservations = Pick<SystemMeasurement, 'stopsByMs' | 'isLedgerFull'> & {
  readonly ledger: Ledger;
  /** The write IDs returned by the final read; null if there was no final read. */
  readonly read: ReadonlySet<string> | null;
  readonly durability: string;
};

export type DrillRunData = Pick<DrillEvidence, 'healed' | 'stopped' | 'wasHealedExternally'> & {
  readonly plan: DrillPlan;
  readonly stack: string;
  readonly recorder: DrillRecorder;
  readonly observations: readonly SystemObservations[];
  readonly probes?: readonly AppProbe[];
  readonly before: StackState;
  readonly after: StackState | null;
  readonly perSecond: number;
  /** When writing ended; monotonic ms. */
  readonly writtenUntil: number;
  /** When healing began, in monotonic ms; null if there was nothing to undo. */
  readonly healingAt: number | null;
};

const sliceMs = 100;
const maxLostWrites = 100;

/** Builds the report of a drill whose faults were injected. Pure, except that it reads the clock. */
export function buildDrillReport(outcome: DrillRunData): DrillReport {
  const { recorder, observations, writtenUntil, perSecond, probes = [] } = outcome;
  const { healed, healingAt, stopped, wasHealedExternally } = outcome;
  const injectedAt = recorder.injectedAt() ?? performance.now();
  const measured = observations.map((observed) => measure(observed, outcome, injectedAt));
  const healingMs = healingAt === null ? null : healingAt - injectedAt;
  const measurements = measured.map(({ measurement }) => measurement);
  const evidence = { stopped, wasHealedExternally, healed, healingMs, systems: measurements };
  const { systems: judged, ...verdict } = judgeDrill(evidence);
  const systems = measured.map(({ result }, i) => ({ ...result, asPredicted: null, failures: [], ...judged[i] }));
  const report: DrillReport = {
    ...reportHeader(outcome),
    injectedAt: new Date(monotonicToEpochMs(injectedAt)).toISOString(),
    healed,
    ...(healingMs === null ? {} : { healedMs: Math.round(healingMs) }),
    systems,
    timeline: recorder.timeline(),
    ...verdict,
  };
  const writable = systems.map(({ phases }) => phases.writableMs);
  const times = {
    injectedAt,
    writableAt: writable.includes(null) ? null : injectedAt + Math.max(0, ...writable.map(Number)),
    databaseOutages: observations.flatMap(({ ledger }) => findWriteOutages(ledger.attempts(), writtenUntil, perSecond)),
    isStopped: stopped,
  };
  const apps = probes.map((probe) => measureAppDowntime(probe, times));
  return addAppResultsToReport(report, apps);
}

type DrillRun = Pick<DrillRunData, 'plan' | 'stack' | 'recorder'>;

/** Builds the report of a drill that injected no fault. */
export const buildNotRunReport = (run: DrillRun, reasons: readonly DrillReason[]): DrillReport => ({
  ...reportHeader(run),
  injectedAt: null,
  healed: true,
  systems: [],
  timeline: run.recorder.timeline(),
  verdict: 'not-run',
  why: joinSentences(reasonTexts(reasons)),
  codes: reasonCodes(reasons),
});

/** Builds an aborted drill's report. It is failed if healing failed, inconclusive if a fault was injected, else not run. */
export function buildAbortedReport(run: DrillRun, reason: DrillReason, healed: boolean): DrillReport {
  const report = buildNotRunReport(run, healed ? [reason] : [notHealedReason, reason]);
  const at = run.recorder.injectedAt();
  if (at === null && healed) return report;
  const injectedAt = at === null ? null : new Date(monotonicToEpochMs(at)).toISOString();
  return { ...report, injectedAt, healed, verdict: healed ? 'inconclusive' : 'failed' };
}

function reportHeader({ plan, stack, recorder }: DrillRun) {
  return {
    schema: 1,
    drill: plan.drill.id,
    does: plan.drill.does,
    stack,
    target: [...new Set(plan.breaks.flatMap(({ targets }) => targets.map(({ name }) => name)))].join(', '),
    fault: [...new Set(plan.breaks.map(({ fault }) => formatFault(fault)))].join(', '),
    startedAt: new Date(recorder.startedAt).toISOString(),
    endedAt: new Date().toISOString(),
  } as const;
}

type Result = Omit<SystemDrillResult, 'asPredicted' | 'failures'>;

function measure(
  { ledger, read, durability, stopsByMs, isLedgerFull }: SystemObservations,
  { plan, recorder, before, after, perSecond, writtenUntil, healingAt }: DrillRunData,
  injectedAt: number,
): { readonly result: Result; readonly measurement: SystemMeasurement } {
  const { system } = ledger;
  const expects = plan.drill.expects[system];
  if (expects === undefined) throw new Error(`${plan.drill.id} has no expectation for ${system}`);
  const attempts = ledger.attempts();
  const to = Math.max(injectedAt, writtenUntil);
  const isIntermittent = plan.breaks.every(({ fault }) => isNetworkDegradation(fault));
  const times = { from: recorder.begunAt, injectedAt, healingAt, to };
  const counted = tallyWrites({ attempts, read, ...times, perSecond, isIntermittent });
  const { writes } = counted;
  const result: Result = {
    system,
    targetMs: expects.targetMs,
    predicted: plan.predictions[system] ?? unpredicted,
    phases: recorder.phasesOf(system, counted.writableAt),
    outageMs: round(counted.outageMs),
    writes: { ...writes, durability },
    lostWrites: counted.lost
      .slice(0, maxLostWrites)
      .map(({ id, member, ackedAt }) => ({ id, member, ackedMs: Math.round(ackedAt - injectedAt) })),
    twoPrimariesMs: Math.round(counted.twoPrimariesMs),
    leaderBefore: leaderOf(before.report, system),
    leaderAfter: after === null ? null : leaderOf(after.report, system),
    lane: buildWriteHistogram(attempts, { from: recorder.begunAt, to, sliceMs, injectedAt }),
  };
  const survivedMs = attempts.flatMap(({ id, outcome, endedAt }) =>
    outcome === 'acked' && endedAt !== null && read?.has(id) === true ? [endedAt - injectedAt] : [],
  );
  const stalledMs = to - (findWriteOutages(attempts, to, perSecond).find(({ open }) => open)?.start ?? to);
  const measurement = { ...result, expects, survivedMs, stopsByMs, isIntermittent, isLedgerFull, stalledMs };
  return { result, measurement };
}

const unpredicted: DowntimePrediction = { minMs: 0, maxMs: 0, boundMs: 0, why: 'no prediction is available' };
const round = (ms: number | null): number | null => (ms === null ? null : Math.round(ms));
