/**
 * Compares the measurements of one stream of test writes with what the drill expects of its system, and describes a pass.
 * A measurement of the kind `client` comes from `paws-top measure`, and one of the kind `ledger` from a drill.
 * `writes.lost` is null if the loss is unknown, and a `predicted.maxMs` of 0 predicts no downtime. `stopsByMs` (by when
 * writes must have stopped) and `survivedMs` (when each surviving write was acknowledged) count from the fault.
 */

import { formatCount, plural } from '../../base/format.ts';
import {
  describeLostWrites,
  formatDrillDuration,
  formatPredictedRange,
  formatTimeLimit,
} from '../../model/drills/format.ts';
import type { DrillReason } from '../../model/drills/report.ts';
import { describeDowntime } from '../report/client-view.ts';
import {
  areTimesUnreliable,
  type DrillEvidence,
  formatLedgerSubject,
  healingMsOf,
  type LedgerMeasurement,
  type WriteMeasurement,
  wasHealedExternally,
} from './evidence.ts';
import { type Doubt, doubtIf } from './judgement.ts';

/** When no outage is expected, gaps between writes up to this long are tolerated, in ms. */
const toleratedGapMs = 1_000;

/**
 * Whether downtime has a starting point: a write from before the fault that survived or, if nothing was read back, any
 * acknowledged write. `paws-top measure` needs none, because it counts from the start of the user's command.
 */
function hasWritesBeforeFault(measurement: WriteMeasurement): boolean {
  if (measurement.kind === 'client') return true;
  const { survivedMs, writes } = measurement;
  return survivedMs.some((at) => at < 0) || (writes.lost === null && writes.acked > 0);
}

/** Timing and leader checks are meaningless if the drill was cut short, was interfered with, or has no starting point. */
export function isTimingValid(measurement: WriteMeasurement, evidence: DrillEvidence): boolean {
  if (evidence.stopped || wasHealedExternally(evidence) || areTimesUnreliable(evidence)) return false;
  return !measurement.isLedgerFull && hasWritesBeforeFault(measurement);
}

export function findDoubts(measurement: WriteMeasurement, evidence: DrillEvidence): Doubt[] {
  const subject = formatLedgerSubject(measurement);
  const { isLedgerFull, hasRelapsed = false, writes } = measurement;
  if (!hasWritesBeforeFault(measurement)) {
    const problem = `${subject}: cannot measure downtime, because no test write made before the fault was read back`;
    return [{ code: 'drill.no-baseline', problem, remedy: 'make the server keep its data, and run the drill again' }];
  }

  const isStalled = hasRelapsed && !isLedgerFull;
  const ledgerFullText = 'the drill reached the maximum number of test writes';
  return [
    ...doubtIf(isStalled, 'drill.writes-stalled', 'writes were failing again at the end', 'run it again'),
    ...(writes.lost === null ? [describeUnknownLoss(measurement)] : []),
    ...doubtIf(isLedgerFull, 'drill.too-many-writes', ledgerFullText, 'use a lower --rate'),
    ...(measurement.kind === 'ledger' ? findLedgerDoubts(measurement, evidence) : []),
  ].map((doubt) => ({ ...doubt, problem: `${subject}: ${doubt.problem}` }));
}

function describeUnknownLoss({ writes: { lossUnknown } }: WriteMeasurement): Doubt {
  return {
    code: 'drill.loss-unknown',
    problem: `data loss is unknown: ${lossUnknown?.text ?? 'the test writes were not read back'}`,
    remedy: lossUnknown?.remedy ?? 'run it again when a single server accepts writes at the end',
  };
}

function findLedgerDoubts(measurement: LedgerMeasurement, evidence: DrillEvidence): Doubt[] {
  const { expects, leaderBefore, leaderAfter, stopsByMs } = measurement;
  const healingMs = healingMsOf(evidence);
  const mustBlockWrites = !evidence.stopped && expects.outage === 'until-healed';
  const isHealedEarly = mustBlockWrites && (healingMs === null || healingMs <= stopsByMs);
  const healedEarlyText = 'the fault was undone before writes were expected to stop';
  const isLeaderUnknown = expects.change !== 'either' && (leaderBefore === null || leaderAfter === null);
  const when = leaderBefore === null ? 'before' : 'after';
  const leaderText = `cannot tell which member was leader ${when} the fault`;
  return [
    ...doubtIf(isHealedEarly, 'drill.healed-early', healedEarlyText, 'hold the fault for longer'),
    ...doubtIf(isLeaderUnknown, 'drill.leader-unknown', leaderText, 'run it again when paws-top status shows a leader'),
  ];
}

export const forbidsLoss = (measurement: WriteMeasurement): boolean =>
  measurement.kind === 'client' ? measurement.guaranteesNoLoss : measurement.expects.loss === 'none';

/** Whether writes never resumed. For a ledger, this is certain only if the final read was made. */
function hasStayedDown({ kind, phases, writes, availability }: WriteMeasurement): boolean {
  if (phases.writableMs !== null || availability?.ending === 'unknown') return false;
  return kind === 'client' || writes.lost !== null || writes.lossUnknown !== undefined;
}

type ReportFailure = (code: string, text: string) => void;

/** Returns the expectations that were definitely violated. The user's limits are checked elsewhere. */
export function findUnmetExpectations(measurement: WriteMeasurement, evidence: DrillEvidence): DrillReason[] {
  const subject = formatLedgerSubject(measurement);
  const { writes } = measurement;
  const failures: DrillReason[] = [];
  const fail: ReportFailure = (code, text) => failures.push({ code, text: `${subject}: ${text}` });

  const { unexpected } = writes;
  if (unexpected)
    fail('drill.unexpected-writes', `read back ${plural(unexpected, 'test write')} recorded as failed or never sent`);
  if (forbidsLoss(measurement) && writes.lost) fail('drill.data-loss', describeDataLoss(measurement));
  if (!isTimingValid(measurement, evidence)) return failures;

  if (hasStayedDown(measurement)) fail('drill.not-writable', 'writes did not resume');
  if (measurement.kind === 'client') return failures;

  checkDowntime(measurement, healingMsOf(evidence), fail);
  checkWritesBlocked(measurement, healingMsOf(evidence), fail);
  checkLeader(measurement, fail);
  return failures;
}

function checkDowntime(measurement: LedgerMeasurement, healingMs: number | null, fail: ReportFailure): void {
  const { expects, outageMs } = measurement;
  const longestGapMs = outageMs ?? 0;
  const tookMs = recoveryMs(measurement, healingMs);
  const start = expects.outage === 'until-healed' ? 'healing' : 'the fault';
  const target = `(target ${formatTimeLimit(expects.targetMs)})`;
  const downtime = `downtime (RTO) was ${formatDrillDuration(outageMs)}`;
  const maxGapMs = Math.max(toleratedGapMs, measurement.predicted.maxMs);

  if (tookMs !== null && tookMs > expects.targetMs)
    fail('drill.slow-recovery', `writes did not resume until ${formatDrillDuration(tookMs)} after ${start} ${target}`);

  // The longest gap may come after the recovery, for example when the old leader returns.
  const isLaterGap = expects.outage !== 'until-healed' && tookMs !== null && longestGapMs > tookMs + toleratedGapMs;
  if ((measurement.isIntermittent || isLaterGap) && longestGapMs > expects.targetMs)
    fail('drill.long-downtime', `${downtime} ${target}`);
  if (expects.outage === 'none' && longestGapMs > maxGapMs)
    fail('drill.unexpected-downtime', `${downtime}, but none was expected (limit ${formatTimeLimit(maxGapMs)})`);
}

function checkWritesBlocked(measurement: LedgerMeasurement, healingMs: number | null, fail: ReportFailure): void {
  if (measurement.expects.outage !== 'until-healed' || healingMs === null) return;

  const accepted = measurement.survivedMs.filter((at) => at > measurement.stopsByMs && at < healingMs);
  if (accepted.length === 0) return;

  const firstAfter = formatDrillDuration(Math.min(...accepted));
  const observed = `${plural(accepted.length, 'write')} succeeded, starting ${firstAfter} after the fault`;
  fail('drill.writes-not-blocked', `writes should have stopped until healing, but ${observed}`);
}

function checkLeader({ expects, leaderBefore, leaderAfter }: LedgerMeasurement, fail: ReportFailure): void {
  if (leaderBefore === null || leaderAfter === null) return;

  if (expects.change === 'new-leader' && leaderAfter === leaderBefore)
    fail('drill.leader-unchanged', `a new leader was expected, but ${leaderBefore} is still the leader`);
  if (expects.change === 'same-leader' && leaderAfter !== leaderBefore)
    fail('drill.unexpected-failover', `${leaderBefore} was expected to stay leader, but ${leaderAfter} took over`);
}

/** Returns the recovery time. For a system that is kept down on purpose, it counts from the start of healing. */
function recoveryMs({ expects, phases }: LedgerMeasurement, healingMs: number | null): number | null {
  if (phases.writableMs === null) return null;
  return expects.outage === 'until-healed' ? Math.max(0, phases.writableMs - (healingMs ?? 0)) : phases.writableMs;
}

/** Whether the measured time is within the prediction. Null if it was not measured. */
export function isAsPredicted(measurement: WriteMeasurement, evidence: DrillEvidence): boolean | null {
  if (measurement.kind === 'client' || !isTimingValid(measurement, evidence)) return null;
  const { predicted, outageMs, phases } = measurement;
  if (predicted.maxMs === 0) return outageMs === null ? null : outageMs <= toleratedGapMs;
  if (measurement.isIntermittent) return outageMs === null ? null : outageMs <= predicted.maxMs;
  const { writableMs } = phases;
  return writableMs === null ? null : writableMs >= predicted.minMs && writableMs <= predicted.maxMs;
}

export function describePass(measurement: WriteMeasurement, evidence: DrillEvidence): string {
  const subject = formatLedgerSubject(measurement);
  const { twoPrimariesMs } = measurement;
  const splitBrain = twoPrimariesMs > 0 ? [`split brain for ${formatDrillDuration(twoPrimariesMs)}`] : [];
  const lost = describeDataLoss(measurement, evidence);
  return `${subject}: ${[describeRecovery(measurement, evidence), ...splitBrain, lost].join(', ')}`;
}

function describeRecovery(measurement: WriteMeasurement, evidence: DrillEvidence): string {
  if (measurement.kind === 'client')
    return describeDowntime(measurement) + (measurement.client.server === 'changed' ? '' : ', no failover seen');

  const { expects, predicted, outageMs, phases } = measurement;
  const isOutsidePrediction = isAsPredicted(measurement, evidence) === false;
  const gap = formatDrillDuration(outageMs);
  const range = formatPredictedRange(predicted);
  const writable = `writable after ${formatDrillDuration(phases.writableMs)}`;
  if (predicted.maxMs === 0)
    return isOutsidePrediction ? `downtime ${gap} (none was predicted)` : `no downtime (longest gap ${gap})`;
  if (measurement.isIntermittent)
    return `downtime ${gap} (${isOutsidePrediction ? 'above' : 'within'} the predicted maximum of ${formatTimeLimit(predicted.maxMs)})`;
  if (isOutsidePrediction) return `${writable} (outside the predicted ${range})`;

  return expects.outage === 'until-healed'
    ? `writes stopped as expected and resumed ${formatDrillDuration(recoveryMs(measurement, healingMsOf(evidence)))} after healing`
    : `${writable} (target ${formatTimeLimit(expects.targetMs)}, predicted ${range})`;
}

function describeDataLoss(
  { writes }: WriteMeasurement,
  { crashLosses }: Pick<DrillEvidence, 'crashLosses'> = {},
): string {
  const { lost, acked, durability } = writes;
  if (!lost) return describeLostWrites(lost, crashLosses);
  return `${formatCount(lost)} of ${formatCount(acked)} acknowledged writes lost (${durability})`;
}
