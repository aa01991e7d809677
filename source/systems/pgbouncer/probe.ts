import type { MemberAccess } from '../../engine/types.ts';
import { createPersistentProbe, formatMemberLabel } from '../kit/connection.ts';
import type { Probe } from '../kit/probe.ts';
import { classifyPostgresError } from '../patroni/ask/postgres-client.ts';
import { openConsole } from './console.ts';
import type { PgbouncerStatus } from './parse-status.ts';

export function openPgbouncerProbe(access: MemberAccess, timeoutMs: number): Probe<PgbouncerStatus> {
  const subject = formatMemberLabel(access.member.name, access.endpoint);
  return createPersistentProbe({
    subject,
    endpoint: access.endpoint,
    timeoutMs,
    open: (endpoint) => openConsole(access, endpoint),
    query: (admin) => admin.read(),
    classifyError: (error) => classifyPostgresError(error, subject),
  });
}
