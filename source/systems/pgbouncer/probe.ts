import type { Access } from '../../engine/types.ts';
import { createPersistentProbe, subjectOf } from '../kit/connection.ts';
import type { Probe } from '../kit/probe.ts';
import { classifyPostgresError } from '../patroni/ask/postgres-client.ts';
import { openConsole } from './console.ts';
import type { PgbouncerStatus } from './parse-status.ts';

export function openPgbouncerProbe(access: Access, deadlineMs: number): Probe<PgbouncerStatus> {
  const subject = subjectOf(access.member.name, access.endpoint);
  return createPersistentProbe({
    subject,
    endpoint: access.endpoint,
    deadlineMs,
    open: (endpoint) => openConsole(access, endpoint),
    ask: (admin) => admin.read(),
    explain: (error) => classifyPostgresError(error, subject),
  });
}
