/** What to change after a failed trial. A library's own fix is given only if there is a sign of that library. */
import { type ClientFault, type ClientLibrary, formatAdvice } from '../../systems/kit/drills/client-libraries.ts';
import type { TrialResult } from '../../systems/kit/drills/rehearsal-types.ts';

function findClientFault({ outcome, kind }: TrialResult): ClientFault | null {
  if (outcome === 'lost' || outcome === 'duplicated') return null;
  if (kind === 'demotion' || kind === 'blackhole') return kind;
  return outcome === 'exited' ? 'crash' : null;
}

/** Says only what follows from the trial itself. */
function describeRule({ outcome, kind }: TrialResult): string | null {
  if (outcome === 'duplicated')
    return 'Make the write safe to repeat, as with a unique key for its id: after a lost connection, it may already be stored.';
  if (outcome === 'lost')
    return 'Acknowledge a write, or remove its job, only once it is stored. A new connection needs the whole transaction again.';
  if (outcome === 'exited') return null;
  if (kind === 'demotion')
    return 'Replace a connection when the server answers that it is read-only: SQLSTATE 25006 or 0A000 in PostgreSQL, READONLY in Redis.';
  if (kind !== 'blackhole') return null;
  return 'Give each statement a timeout in the client, and then close its connection. The relay cannot test TCP timeouts.';
}

export function listFixes(trial: TrialResult, libraries: readonly ClientLibrary[]): readonly string[] {
  if (trial.verdict !== 'failed') return [];
  const fault = findClientFault(trial);
  const fixes: string[] = [];
  for (const library of libraries) {
    const advice = fault === null ? null : formatAdvice(library, fault);
    if (advice !== null) fixes.push(`${advice} See ${library.source}`);
  }
  return [describeRule(trial), ...fixes].filter((text) => text !== null);
}
