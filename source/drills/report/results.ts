import { faultName, isNetworkFault } from '../../systems/kit/drills/fault-kinds.ts';
import type {
  DrillPlan,
  DrillReport,
  Ledger,
  Prediction,
  StackState,
  SystemResult,
} from '../../systems/kit/drills/types.ts';
import { withApps } from '../app/judge.ts';
import { type AppProbe, measureApp } from '../app/probe.ts';
import { judgeDrill, type Measurement } from '../judge.ts';
import { type DrillRecorder, toEpochMs } from '../recorder.ts';
import { leaderOf } from '../recovery.ts';
import { laneOf, outagesOf, tallyWrites } from './tally.ts';

/** The data that a drill collected for one system. */
export type SystemObservations = {
  readonly ledger: Ledger;
  /** The write IDs returned by the final read; null if there was no final read. */
  readonly read: ReadonlySet<string> | null;
  readonly durability: string;
  /** For drills that should stop writes: the time by which they must have stopped, in ms after the injection. */
  readonly stopsByMs: number;
  /** True if the ledger reached its maximum number of write attempts. */
  readonly full: boolean;
};

export type DrillRunData = {
  readonly plan: DrillPlan;
  readonly stack: string;
  readonly recorder: DrillRecorder;
  readonly found: readonly SystemObservations[];
  readonly probes?: readonly AppProbe[];
  readonly before: StackState;
  readonly after: StackState | null;
  readonly perSecond: number;
  /** When writing ended; monotonic ms. */
  readonly writtenUntil: number;
  readonly healed: boolean;
  /** When healing began, in monotonic ms; null if there was nothing to undo. */
  readonly healingAt: number | null;
  readonly stopped: boolean;
  /** True if something outside the drill undid the fault early. */
  readonly meddled: boolean;
};

const sliceMs = 100;
const maxLostWrites = 100;

/** Builds the report of a drill whose faults were injected. Pure, except that it reads the clock. */
export function buildDrillReport(outcome: DrillRunData): DrillReport {
  const { recorder, found, healed, healingAt, stopped, meddled, writtenUntil, perSecond, probes = [] } = outcome;
  const injectedAt = recorder.injectedAt() ?? performance.now();
  const measured = found.map((each) => measure(each, outcome, injectedAt));
  const judgement = judgeDrill({
    missing: [],
    stopped,
    meddled,
    healed,
    healingMs: healingAt === null ? null : healingAt - injectedAt,
    systems: measured.map(({ measurement }) => measurement),
  });
  const systems = measured.map(({ result }, index): SystemResult => {
    const { asPredicted = null, failures = [] } = judgement.systems[index] ?? {};
    return { ...result, asPredicted, failures };
  });
  const report: DrillReport = {
    ...reportHeaderOf(outcome),
    injectedAt: new Date(toEpochMs(injectedAt)).toISOString(),
    healed,
    ...(healingAt === null ? {} : { healedMs: Math.round(healingAt - injectedAt) }),
    systems,
    timeline: recorder.timeline(),
    verdict: judgement.verdict,
    why: judgement.why,
  };
  const writable = systems.map(({ phases }) => phases.writableMs);
  const times = {
    injectedAt,
    writableAt: writable.includes(null) ? null : injectedAt + Math.max(0, ...writable.map(Number)),
    databaseOutages: found.flatMap(({ ledger }) => outagesOf(ledger.attempts(), writtenUntil, perSecond)),
    isStopped: stopped,
  };
  return withApps(
    report,
    probes.map((probe) => measureApp(probe, times)),
  );
}

/** Builds the report of a drill that injected no fault. `missing` lists the reasons as sentences. */
export function buildNotRunReport(
  plan: DrillPlan,
  stack: string,
  recorder: DrillRecorder,
  missing: readonly string[],
): DrillReport {
  const nothing = { stopped: false, meddled: false, healed: true, healingMs: null, systems: [] };
  const { verdict, why } = judgeDrill({ ...nothing, missing });
  const timeline = recorder.timeline();
  return {
    ...reportHeaderOf({ plan, stack, recorder }),
    injectedAt: null,
    healed: true,
    systems: [],
    timeline,
    verdict,
    why,
  };
}

/** Builds the report of an aborted drill: not run if nothing was injected, else inconclusive, or failed if not healed. */
export function buildAbortedReport(
  plan: DrillPlan,
  stack: string,
  recorder: DrillRecorder,
  { why, healed }: { readonly why: string; readonly healed: boolean },
): DrillReport {
  const report = buildNotRunReport(plan, stack, recorder, [why]);
  const injectedAt = recorder.injectedAt();
  if (injectedAt === null && healed) return report;
  return {
    ...report,
    injectedAt: injectedAt === null ? null : new Date(toEpochMs(injectedAt)).toISOString(),
    healed,
    verdict: healed ? 'inconclusive' : 'failed',
    why: healed ? report.why : `Not everything is healed. ${report.why}`,
  };
}

function reportHeaderOf({ plan, stack, recorder }: Pick<DrillRunData, 'plan' | 'stack' | 'recorder'>) {
  return {
    schema: 1,
    drill: plan.drill.id,
    does: plan.drill.does,
    stack,
    target: [...new Set(plan.breaks.flatMap(({ targets }) => targets.map(({ name }) => name)))].join(', '),
    fault: [...new Set(plan.breaks.map(({ fault }) => faultName(fault)))].join(', '),
    startedAt: new Date(recorder.startedAt).toISOString(),
    endedAt: new Date().toISOString(),
  } as const;
}

type Result = Omit<SystemResult, 'asPredicted' | 'failures'>;

function measure(
  { ledger, read, durability, stopsByMs, full }: SystemObservations,
  { plan, recorder, before, after, perSecond, writtenUntil }: DrillRunData,
  injectedAt: number,
): { readonly result: Result; readonly measurement: Measurement } {
  const { system } = ledger;
  const expects = plan.drill.expects[system];
  if (expects === undefined) throw new Error(`${plan.drill.id} expects nothing of ${system}`);
  const attempts = ledger.attempts();
  const to = Math.max(injectedAt, writtenUntil);
  const fitful = plan.breaks.every(({ fault }) => isNetworkFault(fault));
  const counted = tallyWrites({ attempts, read, injectedAt, from: recorder.begunAt, to, perSecond, fitful });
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
    lane: laneOf(attempts, { from: recorder.begunAt, to, sliceMs, injectedAt }),
  };
  const survivedMs = attempts.flatMap(({ id, outcome, endedAt }) =>
    outcome === 'acked' && endedAt !== null && read?.has(id) === true ? [endedAt - injectedAt] : [],
  );
  const stalledMs = to - (outagesOf(attempts, to, perSecond).find(({ open }) => open)?.start ?? to);
  return { result, measurement: { ...result, expects, survivedMs, stopsByMs, fitful, full, stalledMs } };
}

const unpredicted: Prediction = { minMs: 0, maxMs: 0, boundMs: 0, why: 'nothing was predicted' };
const round = (ms: number | null): number | null => (ms === null ? null : Math.round(ms));
