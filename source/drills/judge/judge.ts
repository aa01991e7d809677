/**
 * The one place that decides whether a drill passed. The rules in this folder return two kinds of reasons: a "failure" is
 * something that certainly went wrong, and a "doubt" is something that the drill could not establish.
 */

import { describeAppResult, isAppAtFault, isAppFailing } from '../../application/app-result.ts';
import type {
  AppDrillResult,
  DrillReason,
  DrillReport,
  DrillVerdict,
  SystemDrillResult,
} from '../../model/drills/report.ts';
import { findAppWriteDoubts, findAppWriteFailures } from './app-writes.ts';
import { discountAppResult } from './attached.ts';
import { areTimesUnreliable, type DrillEvidence, type WriteMeasurement, wasHealedExternally } from './evidence.ts';
import { describePass, findDoubts, findUnmetExpectations, forbidsLoss, isAsPredicted } from './expectations.ts';
import { describeImitation, findImitationDoubts } from './imitation.ts';
import { isDecidedBeforeUndo } from './late-undo.ts';
import { findExceededAppLimits, findExceededLimits, findLimit, findUnappliedLimits } from './limits.ts';
import { findOwnTroubleDoubts, withLowerBounds } from './own-trouble.ts';
import { drillStoppedReason, joinSentences, notHealedReason, reasonCodes, reasonIf, reasonTexts } from './reasons.ts';
import { judgeRehearsal } from './rehearsal.ts';
import { findCommandFailures, findUserFaultDoubts } from './user-fault.ts';
import { judgeWorkload } from './workload.ts';

type MeasurementJudgement = Pick<
  SystemDrillResult,
  'verdict' | 'asPredicted' | 'failures' | 'failureCodes' | 'maxLost'
>;

/** `measurements` and `apps` have the same order as in `DrillEvidence`. */
export type DrillJudgement = Pick<DrillReport, 'verdict' | 'why' | 'codes' | 'workload' | 'rehearsal'> & {
  readonly measurements: readonly MeasurementJudgement[];
  readonly apps: readonly AppDrillResult[];
};

/**
 * Any failure fails the drill. Otherwise, any doubt makes it inconclusive. No rule removes another rule's failure. A
 * time outside the predicted range is not a failure.
 */
export function judgeDrill(observed: DrillEvidence): DrillJudgement {
  const evidence = {
    ...observed,
    // paws-top's relay changes how a client sees the fault, so no application's result proves anything then.
    apps: observed.wasChangedByRelay ? observed.apps.map(discountAppResult) : observed.apps,
    wasUndoDelayed: observed.wasUndoDelayed === true && !isDecidedBeforeUndo(observed),
  };
  const doubts = findAllDoubts(evidence);
  // An unknown value fails the user's limit only if the drill is complete, with nothing else in doubt.
  const context = { ...evidence, isComplete: doubts.length === 0 };

  // The times are judged at their lower bounds, so that a problem of paws-top itself cannot fail the drill.
  const measurements = evidence.measurements.map((measurement) => ({
    measurement,
    unmet: toPublicCodes(measurement, findUnmetExpectations(withLowerBounds(measurement), evidence)),
    exceeded: toPublicCodes(measurement, findExceededLimits(withLowerBounds(measurement), context)),
  }));
  const apps = evidence.apps.map((app) => ({ app, exceeded: findExceededAppLimits(app, context) }));
  const appsAtFault = evidence.apps.filter((app) => isBlamed(app, evidence));
  const workload = judgeWorkload(evidence.workload, evidence);
  const { healed = true } = evidence;
  const fault = judgeFault(evidence);
  const failures = [
    ...fault.failures,
    ...[...measurements, ...apps].flatMap(({ exceeded }) => exceeded),
    ...findUnappliedLimits(context),
    ...appsAtFault.map((app) => ({ code: 'drill.app-down', text: describeAppResult(app) })),
    ...evidence.apps.flatMap(findAppWriteFailures),
    ...workload.failures,
    ...measurements.flatMap(({ unmet }) => unmet),
    ...(healed || evidence.isHealingUnknown ? [] : [notHealedReason]),
  ];

  const reasons = [...failures, ...doubts];
  const isClean = doubts.length === 0 && healed && measurements.every(({ unmet }) => unmet.length === 0);
  const passes = isClean ? evidence.measurements.map((measurement) => describePass(measurement, evidence)) : [];
  const recoveredApps = evidence.apps.filter((app) => !isAppFailing(app)).map(describeAppResult);
  const verdict = decideVerdict(failures, doubts);
  const failing = measurements.filter(({ unmet, exceeded }) => unmet.length + exceeded.length > 0);
  const blamedSystems = new Set(failing.map(({ measurement }) => measurement.system));

  /** A system shares the drill's verdict, unless only other systems failed. */
  function judgeSystem(measurement: WriteMeasurement): DrillVerdict {
    if (blamedSystems.size === 0 || blamedSystems.has(measurement.system)) return verdict;
    return decideVerdict([], findMeasurementDoubts(measurement, evidence));
  }

  return {
    verdict,
    why: joinSentences([...reasonTexts(reasons), ...passes, ...recoveredApps, ...fault.notes]),
    codes: reasonCodes(reasons),
    ...(workload.result && { workload: workload.result }),
    ...judgeTrials(evidence),
    measurements: measurements.map(({ measurement, unmet, exceeded }) => ({
      verdict: judgeSystem(measurement),
      ...(Boolean(measurement.writes.lost) && { maxLost: findMaxLost(measurement, evidence) }),
      asPredicted: isAsPredicted(measurement, evidence),
      failures: reasonTexts([...unmet, ...exceeded]),
      failureCodes: reasonCodes([...unmet, ...exceeded]),
    })),
    apps: apps.map(({ app, exceeded }) =>
      exceeded.length === 0
        ? app
        : { ...app, brokenLimits: reasonTexts(exceeded), brokenLimitCodes: reasonCodes(exceeded) },
    ),
  };
}

/** Judges a drill that ended before it measured anything. */
export const judgeUnmeasured = (
  known: Pick<DrillEvidence, 'error' | 'healed' | 'workload' | 'isHealingUnknown'>,
): DrillJudgement =>
  judgeDrill({ fault: { kind: 'unobserved' }, stopped: false, measurements: [], apps: [], limits: {}, ...known });

const describeStop = ({ kind }: DrillEvidence['fault']): DrillReason =>
  kind === 'rehearsed'
    ? { ...drillStoppedReason, text: 'The rehearsal was stopped before it finished' }
    : drillStoppedReason;

/** Each trial of a rehearsal has a verdict of its own. */
function judgeTrials({ fault, error, stopped }: DrillEvidence): Pick<DrillReport, 'rehearsal'> {
  if (fault.kind !== 'rehearsed') return {};
  const judged = judgeRehearsal(fault);
  const trials = judged.trials.map(({ trial, failures, doubts }) => ({
    ...trial,
    verdict: decideVerdict(failures, doubts),
  }));
  const earlyEnd = stopped ? describeStop(fault) : error;
  const remarks = earlyEnd === undefined ? judged.remarks : [earlyEnd.text, ...judged.remarks];
  const isComplete = judged.isComplete && earlyEnd === undefined;
  return { rehearsal: { trials, idPrefix: fault.idPrefix, requests: fault.requests, isComplete, remarks } };
}

function decideVerdict(
  failures: readonly DrillReason[],
  doubts: readonly DrillReason[],
): Exclude<DrillVerdict, 'not-run'> {
  if (failures.length > 0) return 'failed';
  return doubts.length > 0 ? 'inconclusive' : 'passed';
}

const findMaxLost = (measurement: WriteMeasurement, evidence: DrillEvidence): number | null =>
  forbidsLoss(measurement) ? 0 : (findLimit(measurement, 'lost', evidence) ?? null);

type FaultJudgement = Readonly<{
  failures: readonly DrillReason[];
  doubts: readonly DrillReason[];
  notes: readonly string[];
}>;

/** Applies the rules that belong to one kind of fault. */
function judgeFault(evidence: DrillEvidence): FaultJudgement {
  const { fault } = evidence;
  switch (fault.kind) {
    case 'user':
      return {
        failures: findCommandFailures(fault, evidence),
        doubts: findUserFaultDoubts(fault, evidence),
        notes: [],
      };
    case 'imitated':
      return { failures: [], doubts: findImitationDoubts(fault, evidence), notes: describeImitation(fault) };
    case 'rehearsed':
      return judgeRehearsal(fault);
    case 'injected':
    case 'unobserved':
      return { failures: [], doubts: [], notes: evidence.crashLosses ?? [] };
  }
}

const healedExternallyText = 'Another process undid the fault during the measurement';
const connectionLostText =
  'The times are unreliable, because the connection to the platform or one of its nodes was lost during the drill';

const undoDelayedText = 'The times are unreliable, because the fault could not be undone on time';
const healingUnknownText =
  'It could not be verified that the stack is healed; run paws-top heal, and then paws-top status';

const findMeasurementDoubts = (measurement: WriteMeasurement, evidence: DrillEvidence): readonly DrillReason[] => [
  ...findOwnTroubleDoubts(measurement, evidence),
  ...findDoubts(measurement, evidence),
];

function findAllDoubts(evidence: DrillEvidence): readonly DrillReason[] {
  const { error, stopped, wasConnectionLost = false, measurements, apps } = evidence;
  const excusedApps = apps.filter((app) => isAppFailing(app) && !isBlamed(app, evidence));
  const workloadDoubts = judgeWorkload(evidence.workload, evidence).doubts;
  const mayMeasureNothing = evidence.fault.kind === 'rehearsed' || error !== undefined || workloadDoubts.length > 0;

  return [
    ...(error === undefined ? [] : [error]),
    ...(stopped ? [describeStop(evidence.fault)] : []),
    ...reasonIf(wasHealedExternally(evidence), 'drill.healed-externally', healedExternallyText),
    ...measurements.flatMap((measurement) => findMeasurementDoubts(measurement, evidence)),
    ...reasonIf(measurements.length === 0 && !mayMeasureNothing, 'drill.nothing-measured', 'No system was measured'),
    ...judgeFault(evidence).doubts,
    ...excusedApps.map((app) => ({ code: 'drill.app-inconclusive', text: describeAppResult(app) })),
    ...apps.flatMap(findAppWriteDoubts),
    ...workloadDoubts,
    ...reasonIf(wasConnectionLost, 'drill.connection-lost', connectionLostText),
    ...reasonIf(evidence.wasUndoDelayed === true, 'drill.undo-delayed', undoDelayedText),
    ...reasonIf(
      evidence.isHealingUnknown === true && evidence.healed === false,
      notHealedReason.code,
      healingUnknownText,
    ),
  ];
}

/** If paws-top lost its connection or undid the fault late, that may be why the application failed. */
const isBlamed = (app: AppDrillResult, evidence: DrillEvidence): boolean =>
  isAppAtFault(app) && !areTimesUnreliable(evidence);

/** Failures of writes through a Kubernetes Service are reduced to two codes, on which users' scripts match. */
const serviceCodes: Readonly<Record<string, string>> = {
  'drill.not-writable': 'drill.long-downtime',
  'drill.slow-recovery': 'drill.long-downtime',
  'drill.limit-downtime': 'drill.long-downtime',
  'drill.limit-data-loss': 'drill.data-loss',
};

function toPublicCodes(measurement: WriteMeasurement, reasons: readonly DrillReason[]): readonly DrillReason[] {
  if (measurement.kind === 'client' || measurement.service === undefined) return reasons;
  return reasons.map(({ code, text }) => ({ code: serviceCodes[code] ?? code, text }));
}
