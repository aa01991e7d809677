/** What to change after a failed trial. A library's own fix is given only if there is a sign of that library. */
import { type ClientFault, type ClientLibrary, formatAdvice } from '../../systems/kit/drills/client-libraries.ts';
import type { TrialOutcome, TrialResult } from '../../systems/kit/drills/rehearsal-types.ts';

const repeatFix =
  'Make the write safe to repeat, as with a unique key for its request: after a lost connection, it may already be stored.';
const lossFix =
  'Acknowledge a write, or remove its job, only once it is stored. A new connection needs the whole transaction again.';
const dataFixes: Readonly<Partial<Record<TrialOutcome, string>>> = {
  duplicated: repeatFix,
  repeated: repeatFix,
  lost: lossFix,
  dropped: lossFix,
  partial: 'Make these writes in one transaction, or store a job with the first that completes the others.',
  unverified: 'Add --app-verify with a check of the data, or an --app-read that counts the copies of {id}.',
};

function findClientFault({ outcome, kind }: TrialResult): ClientFault | null {
  if (kind === 'demotion' || kind === 'blackhole') return kind;
  return outcome === 'exited' ? 'crash' : null;
}

/** Says only what follows from the trial itself. */
function describeRule({ outcome, kind }: TrialResult): string | null {
  if (outcome === 'exited') return null;
  if (kind === 'demotion')
    return 'Replace a connection when the server answers that it is read-only: SQLSTATE 25006 or 0A000 in PostgreSQL, READONLY in Redis.';
  if (kind !== 'blackhole') return null;
  return 'Give each statement a timeout in the client, and then close its connection. The relay cannot test TCP timeouts.';
}

export function listFixes(trial: TrialResult, libraries: readonly ClientLibrary[]): readonly string[] {
  const dataFix = dataFixes[trial.outcome];
  if (dataFix !== undefined) return [dataFix];
  if (trial.health === 'working') return [];
  const fault = findClientFault(trial);
  const fixes: string[] = [];
  for (const library of libraries) {
    const advice = fault === null ? null : formatAdvice(library, fault);
    if (advice !== null) fixes.push(`${advice} See ${library.source}`);
  }
  return [describeRule(trial), ...fixes].filter((text) => text !== null);
}
