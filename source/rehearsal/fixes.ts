/** What to change after a failed trial. A library's own fix is given only if there is a sign of that library. */

import { isUnhandledErrorEvent } from '../application/workload/output.ts';
import { listDecisive, listLeftovers } from '../drills/judge/trial-groups.ts';
import { type ClientFault, type ClientLibrary, formatAdvice } from '../model/drills/client-libraries.ts';
import { hasPossibleCopy, isGuessed, type TrialOutcome, type TrialResult } from '../model/drills/rehearsal.ts';
import { trialKinds } from '../model/drills/trial-kinds.ts';

const repeatFix =
  'Make the write safe to repeat, as with a unique key for its request: after a lost connection, it may already be stored.';
const lossFix =
  'Acknowledge a write, or remove its job, only once it is stored. A new connection needs the whole transaction again.';
const leftoverFix =
  "The job or lock is still stored. Release it after a lost connection, or shorten the queue's lock timeout, and set --settle above that.";
const restartFix = 'Resume unfinished work while the application runs, and not only at its start.';
const triggerFix = 'Add --app-verify with a check of the data that the triggers of this table change.';
const exitFix =
  'Handle the error of a lost connection, also in background work. If the exit is intended, let a supervisor restart the process.';
const dataFixes: Readonly<Partial<Record<TrialOutcome, string>>> = {
  duplicated: repeatFix,
  repeated: repeatFix,
  lost: lossFix,
  dropped: lossFix,
  partial: 'Make these writes in one transaction, or store a job with the first that completes the others.',
  raced:
    'Let the database decide: add a unique constraint, update the value in one statement, or lock the row before reading it.',
  unverified:
    "Add --app-verify with a check of the data. For a request's only write, an --app-read that counts the copies of {id} is enough.",
};

function findClientFault({ outcome, kind, output }: TrialResult): ClientFault | null {
  // The libraries' fixes for a crash add a listener, which does not help against an unhandled rejection.
  if (outcome === 'exited' && output?.some(isUnhandledErrorEvent)) return 'crash';
  return kind === 'demotion' || kind === 'blackhole' ? kind : null;
}

export function listFixes(trial: TrialResult, libraries: readonly ClientLibrary[]): readonly string[] {
  // The user's checks do not run in a race.
  if (trial.kind === 'race' && trial.outcome === 'unverified') return [];
  // No read or check can vouch for an extra row.
  if (trial.outcome === 'unverified' && trial.data !== undefined && hasPossibleCopy(trial.data)) return [];
  // Only the user knows whether a cache or a log may differ, and the report prints the line that accepts it.
  if (trial.outcome === 'unverified' && trial.data && listDecisive(trial.data).some(isGuessed)) return [];
  // The missing work was done only after paws-top had restarted the application.
  if (trial.needsRestart) return [restartFix];
  // Another trial's failure ended the wait for the missing writes, so they might still have come.
  if (trial.isInterrupted) return [];
  // The missing work was done only after paws-top had ended the demotion or the black hole.
  if (trial.needsRelease) return listRecoveryFixes(trial, libraries);
  if (trial.outcome === 'unverified' && trial.data?.differences.some(({ mayFireTrigger }) => mayFireTrigger))
    return [triggerFix];
  const isWorkMissing = ['dropped', 'lost', 'stalled'].includes(trial.outcome);
  if (isWorkMissing && listLeftovers(trial.data).length > 0) return [leftoverFix];
  const dataFix = dataFixes[trial.outcome];
  if (dataFix !== undefined) return [dataFix];
  return trial.health === 'working' ? [] : listRecoveryFixes(trial, libraries);
}

function listRecoveryFixes(trial: TrialResult, libraries: readonly ClientLibrary[]): readonly string[] {
  const fault = findClientFault(trial);
  const fixes: string[] = [];
  for (const library of libraries) {
    const advice = fault === null ? null : formatAdvice(library, fault);
    if (advice !== null) fixes.push(`${advice} See ${library.source}`);
  }
  if (trial.outcome === 'exited') return fixes.length > 0 ? fixes : [exitFix];
  return [trialKinds[trial.kind].fix, ...fixes].filter((text) => text !== undefined);
}
