import type { MemberAccess } from '../../../model/access.ts';
import { probeTimeoutMs } from '../../contract/diagnosis/inspection.ts';
import type { Session } from '../../contract/sessions.ts';
import { openSessionsProbe } from '../clients/sessions.ts';

/** Pools check a connection with an empty query, a comment or `SELECT 1`, and reset it with ROLLBACK or DISCARD. */
const workPattern = /\b(?:from|into|update|call|commit)\b|\$1/i;
/** In any other state, the statement has failed or is still running. */
const finishedStates = ['idle', 'idle in transaction'];

/** @throws StackError */
export async function listWorkingSessions(access: MemberAccess): Promise<readonly Session[]> {
  const probe = openSessionsProbe(access, probeTimeoutMs);
  const sessions = await probe.query().finally(() => probe.close());
  return sessions.filter(
    ({ state, query, application }) =>
      finishedStates.includes(state) && workPattern.test(query) && !application.startsWith('paws-top'),
  );
}
