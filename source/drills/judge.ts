import { count, plural } from '../base/format.ts';
import type { DrillVerdict, Expectation, SystemResult } from '../systems/kit/drills/types.ts';
import { formatDrillDuration, formatPredictedRange, formatTimeLimit } from './format-durations.ts';

/** A system's measurements and the expectation that they are judged against. */
export type Measurement = Pick<
  SystemResult,
  'system' | 'predicted' | 'phases' | 'outageMs' | 'twoPrimariesMs' | 'leaderBefore' | 'leaderAfter'
> & {
  readonly expects: Expectation;
  readonly writes: Pick<SystemResult['writes'], 'acked' | 'lost' | 'unexpected' | 'durability'>;
  /** The acknowledgement times of the writes that survived, in ms since the injection (negative before it). */
  readonly survivedMs: readonly number[];
  /** For a drill that should block all writes until healed: the time by which they must stop, in ms since the injection. */
  readonly stopsByMs: number;
  /** Writes are intermittent and have no single recovery time, so the longest gap is judged instead. */
  readonly fitful: boolean;
  /** The ledger reached its capacity before the drill ended. */
  readonly full: boolean;
  /** The time since the last acknowledged write when the drill ended. */
  readonly stalledMs?: number;
};

export type DrillEvidence = {
  /** The reasons why the drill was not run. Empty if it ran. */
  readonly missing: readonly string[];
  /** The user stopped the drill early. */
  readonly stopped: boolean;
  /** Another process undid the fault early. */
  readonly meddled: boolean;
  readonly healed: boolean;
  /** When healing began, in ms since the injection. Null if there was nothing to undo. */
  readonly healingMs: number | null;
  readonly systems: readonly Measurement[];
};

export type Judgement = {
  readonly verdict: DrillVerdict;
  /** The explanation, in one or a few sentences. */
  readonly why: string;
  /** In the same order as in the evidence. */
  readonly systems: readonly Pick<SystemResult, 'system' | 'asPredicted' | 'failures'>[];
};

/** When no outage is expected, gaps between writes up to this long are tolerated, in ms. */
const toleratedGapMs = 1_000;
/** Writes stalled for this many ms at the end count as a second outage, of unknown length. */
const stalledAtEndMs = 5_000;

/**
 * Computes a drill's verdict. A definite failure takes precedence over missing measurements. A time outside the
 * prediction is mentioned, but is not a failure. Has no side effects.
 */
export function judgeDrill(evidence: DrillEvidence): Judgement {
  if (evidence.missing.length > 0) return { verdict: 'not-run', why: joinSentences(evidence.missing), systems: [] };
  const systems = evidence.systems.map((measurement) => {
    const inconclusive = inconclusiveReasonsOf(measurement, evidence);
    return {
      one: measurement,
      unclear: inconclusive,
      failures: failuresOf(measurement, evidence),
      asPredicted: asPredicted(measurement, evidence),
    };
  });
  const failures = [
    ...systems.flatMap((each) => each.failures),
    ...(evidence.healed ? [] : ['Not everything is healed']),
  ];
  const inconclusive = [
    ...(evidence.stopped ? ['It was stopped before its end'] : []),
    ...(evidence.meddled ? ['Somebody else undid the fault while it was measured'] : []),
    ...systems.flatMap((each) => each.unclear),
    ...(systems.length === 0 ? ['Nothing was measured'] : []),
  ];
  const verdict = failures.length > 0 ? 'failed' : inconclusive.length > 0 ? 'inconclusive' : 'passed';
  const why =
    verdict === 'passed'
      ? systems.map(({ one, ...each }) => describePass(one, each.asPredicted, evidence))
      : [...failures, ...inconclusive];
  return {
    verdict,
    why: joinSentences(why),
    systems: systems.map(({ one, failures: own, asPredicted: inside }) => ({
      system: one.system,
      failures: own,
      asPredicted: inside,
    })),
  };
}

const joinSentences = (texts: readonly string[]): string => texts.map((text) => text.replace(/\.?$/, '.')).join(' ');

const hasBaselineWrites = ({ survivedMs, writes }: Measurement): boolean =>
  survivedMs.some((at) => at < 0) || (writes.lost === null && writes.acked > 0);

/** Returns the reasons why a system's result is inconclusive. */
function inconclusiveReasonsOf(measurement: Measurement, { stopped, healingMs }: DrillEvidence): string[] {
  const { system, expects, writes } = measurement;
  if (!hasBaselineWrites(measurement)) return [`${system}: no write from before the fault is there to compare with`];
  const isHealedEarly = expects.outage === 'until-healed' && (healingMs === null || healingMs <= measurement.stopsByMs);
  const isLeaderUnknown =
    expects.change !== 'either' && (measurement.leaderBefore === null || measurement.leaderAfter === null);
  const { stalledMs = 0 } = measurement;
  const isStalled = measurement.phases.writableMs !== null && stalledMs >= stalledAtEndMs && !measurement.full;
  return [
    ...(isStalled ? [`${system}: writes stopped again ${formatDrillDuration(stalledMs)} before the drill ended`] : []),
    ...(writes.lost === null
      ? [`${system}: nobody could read back what was written, so what was lost is not known`]
      : []),
    ...(measurement.full ? [`${system}: the ledger was full before the end: write less often, with --rate`] : []),
    ...(isHealedEarly && !stopped ? [`${system}: healed before writes were bound to stop, so nothing was seen`] : []),
    ...(isLeaderUnknown
      ? [`${system}: who led ${measurement.leaderBefore === null ? 'before' : 'afterwards'} is not known`]
      : []),
  ];
}

/** Returns the expectations that a system definitely violated. */
function failuresOf(measurement: Measurement, { stopped, meddled, healingMs }: DrillEvidence): string[] {
  const { system, expects, writes, outageMs, leaderBefore, leaderAfter } = measurement;
  const failures: string[] = [];
  if ((writes.unexpected ?? 0) > 0)
    failures.push(`${system}: ${plural(writes.unexpected ?? 0, 'id')} read back that nobody ever wrote`);
  if (expects.loss === 'none' && (writes.lost ?? 0) > 0) failures.push(`${system}: ${describeDataLoss(measurement)}`);
  // Timing and leader checks are meaningless if the drill was cut short, was interfered with, or has no baseline.
  if (stopped || meddled || measurement.full || !hasBaselineWrites(measurement)) return failures;

  const tookMs = recoveryMs(measurement, healingMs);
  if (tookMs === null && writes.lost !== null) failures.push(`${system} did not become writable again`);
  if (tookMs !== null && tookMs > expects.targetMs)
    failures.push(
      `${system} writable ${formatDrillDuration(tookMs)} after ${recoveryStartLabel(measurement)}, target ${formatTimeLimit(expects.targetMs)}`,
    );
  if (measurement.fitful && outageMs !== null && outageMs > expects.targetMs)
    failures.push(
      `${system}: writes stopped for ${formatDrillDuration(outageMs)}, target ${formatTimeLimit(expects.targetMs)}`,
    );

  const maxGapMs = Math.max(toleratedGapMs, measurement.predicted.maxMs);
  if (expects.outage === 'none' && outageMs !== null && outageMs > maxGapMs)
    failures.push(
      `${system}: writes were to go on, but stopped for ${formatDrillDuration(outageMs)} (at most ${formatTimeLimit(maxGapMs)})`,
    );
  if (expects.outage === 'until-healed' && healingMs !== null) {
    const unexpectedWrites = measurement.survivedMs.filter((at) => at > measurement.stopsByMs && at < healingMs);
    if (unexpectedWrites.length > 0)
      failures.push(
        `${system}: no write was to last before the healing, but ${count(unexpectedWrites.length)} did, the first ${formatDrillDuration(Math.min(...unexpectedWrites))} after the fault`,
      );
  }

  if (leaderBefore !== null && leaderAfter !== null) {
    if (expects.change === 'new-leader' && leaderAfter === leaderBefore)
      failures.push(`${system}: a new leader was expected, but ${leaderBefore} leads as before`);
    if (expects.change === 'same-leader' && leaderAfter !== leaderBefore)
      failures.push(`${system}: ${leaderBefore} was expected to stay leader, but ${leaderAfter} leads`);
  }
  return failures;
}

/** Returns the recovery time. For a system that is kept down on purpose, it counts from the start of healing. */
function recoveryMs({ expects, phases }: Measurement, healingMs: number | null): number | null {
  if (phases.writableMs === null) return null;
  return expects.outage === 'until-healed' ? Math.max(0, phases.writableMs - (healingMs ?? 0)) : phases.writableMs;
}
const recoveryStartLabel = ({ expects }: Measurement): string =>
  expects.outage === 'until-healed' ? 'the healing' : 'the fault';

/** Whether the measured time is within the prediction. Null if it was not measured. */
function asPredicted(measurement: Measurement, { stopped, meddled }: DrillEvidence): boolean | null {
  if (stopped || meddled || measurement.full || !hasBaselineWrites(measurement)) return null;
  const { predicted, outageMs, phases } = measurement;
  if (predicted.maxMs === 0) return outageMs === null ? null : outageMs <= toleratedGapMs;
  if (measurement.fitful) return outageMs === null ? null : outageMs <= predicted.maxMs;
  return phases.writableMs === null
    ? null
    : phases.writableMs >= predicted.minMs && phases.writableMs <= predicted.maxMs;
}

function describePass(measurement: Measurement, inside: boolean | null, { healingMs }: DrillEvidence): string {
  const { system, expects, predicted, outageMs, phases, twoPrimariesMs, writes } = measurement;
  const mismatchNote = 'either the stack or the model is wrong';
  const mismatchSuffix = inside === false ? `: ${mismatchNote}` : '';
  const recoveryText =
    measurement.fitful && predicted.maxMs > 0
      ? `${system}: writes stopped for ${formatDrillDuration(outageMs)} at most, predicted up to ${formatTimeLimit(predicted.maxMs)}${mismatchSuffix}`
      : predicted.maxMs === 0
        ? inside === false
          ? `${system} was to go on taking writes, but they stopped for ${formatDrillDuration(outageMs)}: ${mismatchNote}`
          : `${system}: writes went on (longest gap ${formatDrillDuration(outageMs)})`
        : inside === false
          ? `${system} writable after ${formatDrillDuration(phases.writableMs)}, predicted ${formatPredictedRange(predicted)}: ${mismatchNote}`
          : expects.outage === 'until-healed'
            ? `${system} took no writes until it was healed, as expected, and was writable ${formatDrillDuration(recoveryMs(measurement, healingMs))} after that`
            : `${system} writable after ${formatDrillDuration(phases.writableMs)} (target ${formatTimeLimit(expects.targetMs)}, predicted ${formatPredictedRange(predicted)})`;
  const splitBrainText =
    twoPrimariesMs > 0 ? [`two members took writes for ${formatDrillDuration(twoPrimariesMs)}`] : [];
  const lost = (writes.lost ?? 0) > 0 ? describeDataLoss(measurement) : 'no acknowledged write lost';
  return [recoveryText, ...splitBrainText, lost].join(inside === false ? '; ' : ', ');
}

const describeDataLoss = ({ writes }: Measurement): string =>
  `${count(writes.lost)} of ${count(writes.acked)} acknowledged writes lost (${writes.durability})`;
