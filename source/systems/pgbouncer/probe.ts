import type { Access } from '../../engine/types.ts';
import { keepConnection, subjectOf } from '../kit/connection.ts';
import type { Probe } from '../kit/probe.ts';
import { explainPostgres } from '../patroni/ask/postgres-client.ts';
import type { PgbouncerClaim } from './claim.ts';
import { openConsole } from './console.ts';

export function openPgbouncerProbe(access: Access, deadlineMs: number): Probe<PgbouncerClaim> {
  const subject = subjectOf(access.member.name, access.endpoint);
  return keepConnection({
    subject,
    endpoint: access.endpoint,
    deadlineMs,
    open: (endpoint) => openConsole(access, endpoint),
    ask: (admin) => admin.read(),
    explain: (error) => explainPostgres(error, subject),
  });
}
