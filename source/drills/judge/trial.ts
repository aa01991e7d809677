/** Judges one trial of a rehearsal. A request may fail, but data must stay intact and the application must recover. */

import { clip } from '../../base/format.ts';
import {
  hasPossibleCopy,
  isDamaged,
  type Trial,
  type TrialOutcome,
  type TrialResult,
  type TrialSubject,
} from '../../model/drills/rehearsal.ts';
import type { DrillReason } from '../../model/drills/report.ts';
import { trialKinds } from '../../model/drills/trial-kinds.ts';
import { systemTitle } from '../../systems/systems.ts';
import { emptyJudgement, type Judgement } from './judgement.ts';
import { classifyOtherRows } from './trial-groups.ts';

export type ClassifiedTrial = Omit<TrialResult, 'verdict'>;

/** An outcome with a `remedy`, which says what would decide the trial, is a doubt. The others are failures. */
const problems: Readonly<Partial<Record<TrialOutcome, DrillReason & { readonly remedy?: string }>>> = {
  duplicated: { code: 'drill.app-duplicates', text: 'A write is stored twice' },
  repeated: { code: 'drill.app-duplicates', text: 'A write is applied twice' },
  lost: { code: 'drill.app-data-loss', text: 'An acknowledged write is missing' },
  dropped: { code: 'drill.app-data-loss', text: 'An acknowledged request drops a write' },
  partial: { code: 'drill.app-partial-write', text: 'A failed request is partly stored' },
  raced: { code: 'drill.app-race', text: 'Two equal requests damage the data' },
  'check-failed': { code: 'drill.app-check-failed', text: 'The check of the data fails' },
  exited: { code: 'drill.app-exited', text: 'The application exits' },
  hanging: { code: 'drill.app-hangs', text: 'A request is never answered' },
  failing: { code: 'drill.app-down', text: 'The application keeps failing' },
  stalled: { code: 'drill.app-down', text: 'New writes are no longer stored' },
  unread: {
    code: 'drill.app-loss-unknown',
    text: 'It is unknown whether writes survive',
    remedy: 'run this trial alone, with a read and a check that answer',
  },
  unverified: {
    code: 'drill.app-loss-unknown',
    text: 'It is unknown whether the data is correct',
    remedy: 'look at the difference, and accept it if it does no harm',
  },
  unconfirmed: { code: 'drill.not-confirmed', text: 'Only one run showed damage', remedy: 'run this trial alone' },
  suspected: { code: 'drill.not-confirmed', text: 'The application may exit', remedy: 'run this trial alone' },
  'not-reached': {
    code: 'drill.not-reached',
    text: 'No request showed what happens',
    remedy: 'use a request that makes the same writes each time, through the pool',
  },
};

/** Returns what would decide a trial with this outcome; undefined unless the outcome is inconclusive. */
export const findRemedy = (outcome: TrialOutcome): string | undefined => problems[outcome]?.remedy;

/** Whether the effect on the data is unknown, and neither `app.read` nor an `--app-verify` check settles it. */
function isUnverified({ data, check, isCoveredByRead }: Trial): boolean {
  if (data?.result !== 'unknown') return false;
  const isVouchedFor = (check?.result === 'passed' && !check.isCounterOnly) || isCoveredByRead === true;
  return !isVouchedFor || hasPossibleCopy(data);
}

/** Returns what is wrong with the data, or unknown about it; null if it is intact. Proven damage takes precedence. */
export function classifyData(trial: Trial): TrialOutcome | null {
  const { duplicatedIds, lostIds, unread, data, check, isConfirmed, health } = trial;
  if (duplicatedIds.length > 0) return 'duplicated';
  // A missing write is lost only if the application still works. Otherwise it may yet be made by a queued job.
  // `isInterrupted` means that another trial's failure ended the wait for the missing writes.
  const hasHadTime = health === 'working' && trial.isInterrupted !== true;
  if (lostIds.length > 0 && hasHadTime) return 'lost';
  if (data?.result === 'dropped' && health !== 'working') return 'unverified';
  const isIncomplete = data?.result === 'dropped' || data?.result === 'partial';
  if (isIncomplete && trial.isInterrupted) return check?.result === 'failed' ? 'check-failed' : 'unverified';
  // `isConfirmed` is false if no second run has shown the damage again.
  if (isDamaged(data) && isConfirmed !== false) return data.result;
  if (check?.result === 'failed') return 'check-failed';
  if (isConfirmed === false) return 'unconfirmed';
  if (unread > 0 || lostIds.length > 0 || check?.result === 'unknown') return 'unread';
  if (isUnverified(trial)) return 'unverified';
  // The check proves nothing if it already failed before this trial (`skipped`), or failed after several (`shared`).
  return check?.result === 'skipped' || check?.result === 'shared' ? 'unread' : null;
}

export const isFailure = (outcome: TrialOutcome | null): boolean =>
  outcome !== null && problems[outcome] !== undefined && findRemedy(outcome) === undefined;

/**
 * Returns the one outcome that the report shows. Problems come first. The outcomes from `unaffected` on all pass, and
 * only say how the application dealt with the fault. `contact` says whether any request ran into the cut or the fault.
 */
function classifyTrial(trial: Trial): TrialOutcome {
  const { health, contact, isAcknowledged, isResent } = trial;
  const dataProblem = classifyData(trial);
  if (health !== 'working' && dataProblem !== 'duplicated') return health;
  if (dataProblem !== null && isFailure(dataProblem)) return dataProblem;
  // The application exited after several trials, including this one, but not when each ran alone.
  if (trial.isSuspected) return 'suspected';
  if (contact === 'missed') return 'not-reached';
  if (dataProblem !== null) return dataProblem;
  if (contact !== 'met') return 'unaffected';
  if (trial.kind === 'race') return isAcknowledged ? 'serialized' : 'refused';
  if (isAcknowledged === undefined) return 'recovered'; // the trial was a fault, and cut no write
  if (!isAcknowledged) return 'error';
  return isResent ? 'retried' : 'stored';
}

export function judgeTrial(observed: Trial): Judgement & { readonly trial: ClassifiedTrial } {
  const trial = { ...observed, outcome: classifyTrial(observed) };
  const text = describeTrial(trial);
  const problem = problems[trial.outcome];
  if (problem === undefined) return { ...emptyJudgement, trial, proved: [text] };

  const { code, remedy } = problem;
  const findings =
    remedy === undefined ? { failures: [{ code, text }] } : { doubts: [{ code, problem: text, remedy }] };
  return { ...emptyJudgement, ...findings, trial: { ...trial, code } };
}

/** Returns a text such as "COMMIT of orders, stock". It is empty if the trial cuts no statement. */
export function nameStatement({ statement }: TrialSubject): string {
  const text = statement?.summary ?? statement?.text ?? '';
  if (statement?.tables === undefined) return text;
  return `${/^with\b/i.test(text) ? 'WITH … on' : `${text} of`} ${statement.tables.join(', ')}`;
}

const otherRowTexts = { extra: 'An extra row is stored', changed: 'A row has other values than usual' };

/** Returns a sentence such as "A write is stored twice if the answer to COMMIT of orders is lost". */
export function describeTrial(trial: ClassifiedTrial): string {
  const place = clip(nameStatement(trial), 48) || systemTitle(trial.system);
  const otherRows = classifyOtherRows(trial);
  const problem = otherRows === null ? problems[trial.outcome]?.text : otherRowTexts[otherRows];
  return `${problem ?? 'The application works correctly'} ${trialKinds[trial.kind].describe(place)}`;
}
