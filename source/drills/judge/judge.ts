/**
 * Judges a drill, a measurement or a rehearsal. Each of its parts has a judge in this folder, which returns what it
 * proved, what failed and its doubts (judgement.ts).
 */

import type {
  AppDrillResult,
  DrillReason,
  DrillReport,
  DrillVerdict,
  SystemDrillResult,
} from '../../model/drills/report.ts';
import { judgeApp } from './app.ts';
import { discountAppResult } from './attached.ts';
import type { DrillEvidence, WriteMeasurement } from './evidence.ts';
import { forbidsLoss, isAsPredicted } from './expectations.ts';
import { describeImitation, judgeImitation } from './imitation.ts';
import { combineJudgements, decideVerdict, emptyJudgement, type Judgement, listReasons } from './judgement.ts';
import { isDecidedBeforeUndo } from './late-undo.ts';
import { findExceededAppLimits, findExceededLimits, findLimit, findUnappliedLimits } from './limits.ts';
import { judgeMeasurement } from './measurement.ts';
import { withAppLowerBound, withLowerBounds } from './own-trouble.ts';
import { joinSentences, reasonCodes, reasonTexts } from './reasons.ts';
import { judgeRehearsal, listRehearsalNotes } from './rehearsal.ts';
import { findEarlyEnd, judgeRun } from './run.ts';
import { judgeUserFault } from './user-fault.ts';
import { judgeWorkload } from './workload.ts';

type MeasurementJudgement = Pick<
  SystemDrillResult,
  'verdict' | 'asPredicted' | 'failures' | 'failureCodes' | 'maxLost' | 'maxOutageMs'
>;

/** `measurements` and `apps` have the same order as in `DrillEvidence`. */
export type DrillJudgement = Pick<DrillReport, 'verdict' | 'why' | 'codes' | 'workload' | 'rehearsal'> & {
  readonly measurements: readonly MeasurementJudgement[];
  readonly apps: readonly AppDrillResult[];
};

/** A time outside the predicted range is not a failure. */
export function judgeDrill(observed: DrillEvidence): DrillJudgement {
  const evidence = {
    ...observed,
    // paws-top's relay changes how a client sees the fault, so no application's result proves anything then.
    apps: observed.wasChangedByRelay ? observed.apps.map(discountAppResult) : observed.apps,
    wasUndoDelayed: observed.wasUndoDelayed === true && !isDecidedBeforeUndo(observed),
  };
  const workload = judgeWorkload(evidence.workload, evidence);
  const withoutLimits = combineJudgements([
    judgeFault(evidence),
    ...evidence.measurements.map((measurement) => judgeMeasurement(measurement, evidence)),
    ...evidence.apps.map((app) => judgeApp(app, evidence)),
    workload,
    judgeRun(evidence),
  ]);

  // An unknown value fails the user's limit only if nothing else is in doubt.
  const context = { ...evidence, isComplete: withoutLimits.doubts.length === 0 };
  const measurements = evidence.measurements.map((measurement) => ({
    measurement,
    own: judgeMeasurement(measurement, evidence),
    exceeded: findExceededLimits(withLowerBounds(measurement, evidence), context),
  }));
  const apps = evidence.apps.map((app) => ({
    app,
    exceeded: findExceededAppLimits(withAppLowerBound(app, evidence), context),
  }));
  const brokenLimits = [
    ...[...measurements, ...apps].flatMap(({ exceeded }) => exceeded),
    ...findUnappliedLimits(context),
  ];

  const judgement = combineJudgements([{ ...emptyJudgement, failures: brokenLimits }, withoutLimits]);
  const verdict = decideVerdict(judgement);
  const reasons = listReasons(judgement);
  const findings = verdict === 'passed' ? judgement.proved : reasonTexts(reasons);
  const failing = measurements.filter(({ own, exceeded }) => own.failures.length + exceeded.length > 0);
  const blamedSystems = new Set(failing.map(({ measurement }) => measurement.system));

  /** A system shares the drill's verdict, unless only other systems failed. */
  const judgeSystem = ({ system }: WriteMeasurement, own: Judgement): DrillVerdict =>
    blamedSystems.size === 0 || blamedSystems.has(system) ? verdict : decideVerdict(own);

  return {
    verdict,
    why: joinSentences([...findings, ...listNotes(evidence)]),
    codes: reasonCodes(reasons),
    ...(workload.result && { workload: workload.result }),
    ...judgeTrials(evidence),
    measurements: measurements.map(({ measurement, own, exceeded }) => ({
      verdict: judgeSystem(measurement, own),
      ...(Boolean(measurement.writes.lost) && { maxLost: findMaxLost(measurement, evidence) }),
      ...toLimitField(findLimit(measurement, 'outageMs', evidence)),
      asPredicted: isAsPredicted(measurement, evidence),
      failures: reasonTexts([...own.failures, ...exceeded]),
      failureCodes: reasonCodes([...own.failures, ...exceeded]),
    })),
    apps: apps.map(({ app, exceeded }) => ({
      ...addBrokenLimits(app, exceeded),
      ...toLimitField(evidence.limits.app?.outageMs),
    })),
  };
}

const toLimitField = (maxOutageMs: number | undefined) => (maxOutageMs === undefined ? {} : { maxOutageMs });

const addBrokenLimits = (app: AppDrillResult, exceeded: readonly DrillReason[]): AppDrillResult =>
  exceeded.length === 0
    ? app
    : { ...app, brokenLimits: reasonTexts(exceeded), brokenLimitCodes: reasonCodes(exceeded) };

/** Judges a drill that ended before it measured anything. */
export function judgeUnmeasured(
  known: Pick<DrillEvidence, 'error' | 'healed' | 'workload' | 'isHealingUnknown'>,
): DrillJudgement {
  const nothing = { planned: [], measurements: [], apps: [], limits: {} };
  return judgeDrill({ fault: { kind: 'unobserved' }, stopped: false, ...nothing, ...known });
}

/** Each trial of a rehearsal has a verdict of its own. */
function judgeTrials(evidence: DrillEvidence): Pick<DrillReport, 'rehearsal'> {
  const { fault } = evidence;
  if (fault.kind !== 'rehearsed') return {};
  const earlyEnd = findEarlyEnd(evidence);
  const judged = judgeRehearsal(fault, { hasEndedEarly: earlyEnd.length > 0 });
  const trials = judged.trials.map((judgement) => ({ ...judgement.trial, verdict: decideVerdict(judgement) }));
  const general = combineJudgements([{ ...emptyJudgement, doubts: earlyEnd }, judged.general]);
  const remarks = [...reasonTexts(listReasons(general)), ...listRehearsalNotes(fault)];
  const isComplete = general.doubts.length === 0;
  return { rehearsal: { trials, idPrefix: fault.idPrefix, requests: fault.requests, isComplete, remarks } };
}

const findMaxLost = (measurement: WriteMeasurement, evidence: DrillEvidence): number | null =>
  forbidsLoss(measurement) ? 0 : (findLimit(measurement, 'lost', evidence) ?? null);

/** Applies the rules that belong to one kind of fault. */
function judgeFault(evidence: DrillEvidence): Judgement {
  const { fault } = evidence;
  switch (fault.kind) {
    case 'user':
      return judgeUserFault(fault, evidence);
    case 'imitated':
      return judgeImitation(fault, evidence);
    case 'rehearsed':
      return judgeRehearsal(fault, { hasEndedEarly: findEarlyEnd(evidence).length > 0 });
    case 'injected':
    case 'unobserved':
      return emptyJudgement;
  }
}

/** A note states a known fact that changes no verdict. Whatever is unknown or untested is a doubt instead. */
function listNotes({ fault, crashLosses = [] }: DrillEvidence): readonly string[] {
  if (fault.kind === 'imitated') return [describeImitation(fault)];
  return fault.kind === 'rehearsed' ? listRehearsalNotes(fault) : crashLosses;
}
