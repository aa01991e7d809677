import { formatCount, plural } from '../base/format.ts';
import type { DrillExpectation, DrillReason, DrillReport, SystemDrillResult } from '../systems/kit/drills/types.ts';
import { formatDrillDuration, formatPredictedRange, formatTimeLimit } from './format-durations.ts';

/** A system's measurements and the expectation that they are judged against. */
export type SystemMeasurement = Pick<
  SystemDrillResult,
  'system' | 'predicted' | 'phases' | 'outageMs' | 'twoPrimariesMs' | 'leaderBefore' | 'leaderAfter'
> & {
  readonly expects: DrillExpectation;
  readonly writes: Pick<SystemDrillResult['writes'], 'acked' | 'lost' | 'unexpected' | 'durability'>;
  /** The acknowledgement times of the writes that survived, in ms since the injection (negative before it). */
  readonly survivedMs: readonly number[];
  /** The deadline for writes to stop, in ms since the injection. It applies to drills that block writes until healed. */
  readonly stopsByMs: number;
  /** Writes are intermittent and have no single recovery time, so the longest gap is judged instead. */
  readonly isIntermittent: boolean;
  /** The ledger reached its capacity before the drill ended. */
  readonly isLedgerFull: boolean;
  /** The time since the last acknowledged write when the drill ended. */
  readonly stalledMs?: number;
};

export type DrillEvidence = {
  /** The user stopped the drill early. */
  readonly stopped: boolean;
  /** Another process undid the fault early. */
  readonly wasHealedExternally: boolean;
  readonly healed: boolean;
  /** When healing began, in ms since the injection. Null if there was nothing to undo. */
  readonly healingMs: number | null;
  readonly systems: readonly SystemMeasurement[];
};

export type DrillJudgement = Pick<DrillReport, 'verdict' | 'why' | 'codes'> & {
  /** In the same order as in the evidence. */
  readonly systems: readonly Pick<SystemDrillResult, 'system' | 'asPredicted' | 'failures' | 'failureCodes'>[];
};

/** When no outage is expected, gaps between writes up to this long are tolerated, in ms. */
const toleratedGapMs = 1_000;
/** If no write was acknowledged in this many ms before the drill ended, that counts as a second outage of unknown length. */
const stalledAtEndMs = 5_000;

const healedExternallyText = 'Another process undid the fault during the measurement';
const ledgerFullText = 'the drill reached the maximum number of test writes; use a lower --rate';
export const notHealedReason: DrillReason = { code: 'drill.not-healed', text: 'The stack is not fully healed' };
export const drillStoppedReason: DrillReason = {
  code: 'drill.stopped',
  text: 'The drill was stopped before it finished',
};

export const reasonIf = (condition: boolean, code: string, text: string): readonly DrillReason[] =>
  condition ? [{ code, text }] : [];
export const reasonTexts = (reasons: readonly DrillReason[]): string[] => reasons.map(({ text }) => text);
export const reasonCodes = (reasons: readonly DrillReason[]): string[] => reasons.map(({ code }) => code);
export const joinSentences = (texts: readonly string[]): string =>
  texts.map((text) => text.replace(/\.?$/, '.')).join(' ');

/** Computes the verdict. `failed` takes precedence over `inconclusive`. A time outside the prediction is not a failure. */
export function judgeDrill(evidence: DrillEvidence): DrillJudgement {
  const bySystem = evidence.systems.map((measurement) => findFailures(measurement, evidence));
  const failures = [...bySystem.flat(), ...(evidence.healed ? [] : [notHealedReason])];
  const reasons = [
    ...failures,
    ...(evidence.stopped ? [drillStoppedReason] : []),
    ...reasonIf(evidence.wasHealedExternally, 'drill.healed-externally', healedExternallyText),
    ...evidence.systems.flatMap((measurement) => inconclusiveReasons(measurement, evidence)),
    ...reasonIf(evidence.systems.length === 0, 'drill.nothing-measured', 'No system was measured'),
  ];
  const describePasses = () => evidence.systems.map((measurement) => describePass(measurement, evidence));
  return {
    verdict: failures.length > 0 ? 'failed' : reasons.length > 0 ? 'inconclusive' : 'passed',
    why: joinSentences(reasons.length > 0 ? reasonTexts(reasons) : describePasses()),
    codes: reasonCodes(reasons),
    systems: evidence.systems.map((measurement, index) => ({
      system: measurement.system,
      asPredicted: isAsPredicted(measurement, evidence),
      failures: reasonTexts(bySystem[index] ?? []),
      failureCodes: reasonCodes(bySystem[index] ?? []),
    })),
  };
}

const hasBaselineWrites = ({ survivedMs, writes }: SystemMeasurement): boolean =>
  survivedMs.some((at) => at < 0) || (writes.lost === null && writes.acked > 0);

/** Timing and leader checks are meaningless if the drill was cut short, was interfered with, or has no baseline. */
const isTimingValid = (measurement: SystemMeasurement, { stopped, wasHealedExternally }: DrillEvidence): boolean =>
  !stopped && !wasHealedExternally && !measurement.isLedgerFull && hasBaselineWrites(measurement);

function inconclusiveReasons(measurement: SystemMeasurement, { stopped, healingMs }: DrillEvidence): DrillReason[] {
  const { system, expects, writes, phases, leaderBefore, leaderAfter } = measurement;
  const { isLedgerFull, stopsByMs, stalledMs = 0 } = measurement;
  const noBaseline = `${system}: cannot measure downtime, because no test write made before the fault was read back`;
  if (!hasBaselineWrites(measurement)) return [{ code: 'drill.no-baseline', text: noBaseline }];
  const isHealedEarly = !stopped && expects.outage === 'until-healed' && (healingMs === null || healingMs <= stopsByMs);
  const isLeaderUnknown = expects.change !== 'either' && (leaderBefore === null || leaderAfter === null);
  const isStalled = phases.writableMs !== null && stalledMs >= stalledAtEndMs && !isLedgerFull;
  const [stalled, when] = [formatDrillDuration(stalledMs), leaderBefore === null ? 'before' : 'after'];
  return [
    ...reasonIf(isStalled, 'drill.writes-stalled', `writes stalled again for the last ${stalled} of the drill`),
    ...reasonIf(writes.lost === null, 'drill.loss-unknown', 'data loss is unknown: the test writes were not read back'),
    ...reasonIf(isLedgerFull, 'drill.too-many-writes', ledgerFullText),
    ...reasonIf(isHealedEarly, 'drill.healed-early', 'the fault was undone before writes were expected to stop'),
    ...reasonIf(isLeaderUnknown, 'drill.leader-unknown', `cannot tell which member was leader ${when} the fault`),
  ].map(({ code, text }) => ({ code, text: `${system}: ${text}` }));
}

/** Returns the expectations that a system definitely violated. */
function findFailures(measurement: SystemMeasurement, evidence: DrillEvidence): DrillReason[] {
  const { system, expects, writes, outageMs, leaderBefore, leaderAfter } = measurement;
  const { healingMs } = evidence;
  const failures: DrillReason[] = [];
  const fail = (code: string, text: string) => failures.push({ code, text: `${system}: ${text}` });
  const { unexpected } = writes;
  if (unexpected)
    fail('drill.unexpected-writes', `read back ${plural(unexpected, 'test write')} recorded as failed or never sent`);
  if (expects.loss === 'none' && writes.lost) fail('drill.data-loss', describeDataLoss(measurement));
  if (!isTimingValid(measurement, evidence)) return failures;

  const tookMs = recoveryMs(measurement, healingMs);
  const start = expects.outage === 'until-healed' ? 'healing' : 'the fault';
  const target = `(target ${formatTimeLimit(expects.targetMs)})`;
  const downtime = `downtime (RTO) was ${formatDrillDuration(outageMs)}`;
  const maxGapMs = Math.max(toleratedGapMs, measurement.predicted.maxMs);
  if (tookMs === null && writes.lost !== null) fail('drill.not-writable', 'writes did not resume');
  if (tookMs !== null && tookMs > expects.targetMs)
    fail('drill.slow-recovery', `writes did not resume until ${formatDrillDuration(tookMs)} after ${start} ${target}`);
  // The longest gap may come after the recovery, for example when the old leader returns.
  const isLaterGap = expects.outage !== 'until-healed' && tookMs !== null && (outageMs ?? 0) > tookMs + toleratedGapMs;
  if ((measurement.isIntermittent || isLaterGap) && (outageMs ?? 0) > expects.targetMs)
    fail('drill.long-downtime', `${downtime} ${target}`);
  if (expects.outage === 'none' && (outageMs ?? 0) > maxGapMs)
    fail('drill.unexpected-downtime', `${downtime}, but none was expected (limit ${formatTimeLimit(maxGapMs)})`);
  if (expects.outage === 'until-healed' && healingMs !== null) {
    const accepted = measurement.survivedMs.filter((at) => at > measurement.stopsByMs && at < healingMs);
    const found = `${plural(accepted.length, 'write')} succeeded, starting ${formatDrillDuration(Math.min(...accepted))} after the fault`;
    if (accepted.length > 0) fail('drill.writes-not-blocked', `writes should have stopped until healing, but ${found}`);
  }
  if (leaderBefore === null || leaderAfter === null) return failures;
  if (expects.change === 'new-leader' && leaderAfter === leaderBefore)
    fail('drill.leader-unchanged', `a new leader was expected, but ${leaderBefore} is still the leader`);
  if (expects.change === 'same-leader' && leaderAfter !== leaderBefore)
    fail('drill.unexpected-failover', `${leaderBefore} was expected to stay leader, but ${leaderAfter} took over`);
  return failures;
}

/** Returns the recovery time. For a system that is kept down on purpose, it counts from the start of healing. */
function recoveryMs({ expects, phases }: SystemMeasurement, healingMs: number | null): number | null {
  if (phases.writableMs === null) return null;
  return expects.outage === 'until-healed' ? Math.max(0, phases.writableMs - (healingMs ?? 0)) : phases.writableMs;
}

/** Whether the measured time is within the prediction. Null if it was not measured. */
function isAsPredicted(measurement: SystemMeasurement, evidence: DrillEvidence): boolean | null {
  if (!isTimingValid(measurement, evidence)) return null;
  const { predicted, outageMs, phases } = measurement;
  if (predicted.maxMs === 0) return outageMs === null ? null : outageMs <= toleratedGapMs;
  if (measurement.isIntermittent) return outageMs === null ? null : outageMs <= predicted.maxMs;
  const { writableMs } = phases;
  return writableMs === null ? null : writableMs >= predicted.minMs && writableMs <= predicted.maxMs;
}

function describePass(measurement: SystemMeasurement, evidence: DrillEvidence): string {
  const { system, twoPrimariesMs, writes } = measurement;
  const splitBrain = twoPrimariesMs > 0 ? [`split brain for ${formatDrillDuration(twoPrimariesMs)}`] : [];
  const lost = writes.lost ? describeDataLoss(measurement) : 'no data loss';
  return `${system}: ${[describeRecovery(measurement, evidence), ...splitBrain, lost].join(', ')}`;
}

function describeRecovery(measurement: SystemMeasurement, evidence: DrillEvidence): string {
  const { expects, predicted, outageMs, phases } = measurement;
  const isMiss = isAsPredicted(measurement, evidence) === false;
  const [gap, range] = [formatDrillDuration(outageMs), formatPredictedRange(predicted)];
  const writable = `writable after ${formatDrillDuration(phases.writableMs)}`;
  if (predicted.maxMs === 0)
    return isMiss ? `downtime ${gap} (none was predicted)` : `no downtime (longest gap ${gap})`;
  if (measurement.isIntermittent)
    return `downtime ${gap} (${isMiss ? 'above' : 'within'} the predicted maximum of ${formatTimeLimit(predicted.maxMs)})`;
  if (isMiss) return `${writable} (outside the predicted ${range})`;
  return expects.outage === 'until-healed'
    ? `writes stopped as expected and resumed ${formatDrillDuration(recoveryMs(measurement, evidence.healingMs))} after healing`
    : `${writable} (target ${formatTimeLimit(expects.targetMs)}, predicted ${range})`;
}

const describeDataLoss = ({ writes }: SystemMeasurement): string =>
  `${formatCount(writes.lost)} of ${formatCount(writes.acked)} acknowledged writes lost (${writes.durability})`;
