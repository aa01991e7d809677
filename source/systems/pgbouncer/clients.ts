import { createPersistentProbe, formatMemberWithAddress } from '../kit/connection.ts';
import { numberOrZero, stringOrEmpty, type UnknownRecord } from '../kit/fields.ts';
import type { ClientQueries, Session } from '../kit/sessions.ts';
import { loadPostgresClient } from '../postgres/index.ts';
import { adminConsoleDatabase } from './parse-status.ts';

const { classifyPostgresError, openPostgresClient } = await loadPostgresClient();

export const pgbouncerClientQueries: ClientQueries = {
  sessions({ member, endpoint, credentials }, timeoutMs) {
    const subject = formatMemberWithAddress(member.name, endpoint);
    return createPersistentProbe({
      subject,
      endpoint,
      timeoutMs,
      open: (address) => openPostgresClient(address, { credentials, database: adminConsoleDatabase, pooled: true }),
      query: async (client) => sessionsOf(await client.query<UnknownRecord>('show clients')),
      classifyError: (error) => classifyPostgresError(error, subject),
    });
  },
};

/** PgBouncer prints times to the second in its own time zone, so only differences between them are meaningful. */
const timeOf = (value: unknown): number => Date.parse(`${stringOrEmpty(value).slice(0, 19).replace(' ', 'T')}Z`) || 0;

function sessionsOf(rows: readonly UnknownRecord[]): readonly Session[] {
  // The rows include this query itself, so the latest request time is the current time on PgBouncer's clock.
  const now = rows.reduce((latest, row) => Math.max(latest, timeOf(row.request_time)), 0);
  return rows
    .filter((row) => row.database !== adminConsoleDatabase && row.application_name !== 'paws-top')
    .map((row) => {
      const isWaiting = stringOrEmpty(row.state).startsWith('waiting');
      return {
        id: String(row.id ?? row.ptr),
        user: stringOrEmpty(row.user),
        database: stringOrEmpty(row.database),
        application: stringOrEmpty(row.application_name),
        address: row.addr === 'unix' ? null : stringOrEmpty(row.addr),
        port: numberOrZero(row.port),
        // PgBouncer calls every non-waiting client active. Only a client linked to a server is running a query.
        state: isWaiting || stringOrEmpty(row.link) !== '' ? 'active' : 'idle',
        sinceMs: now - timeOf(row.request_time),
        ageMs: Math.max(0, now - timeOf(row.connect_time) - 1_000),
        waits: isWaiting ? 'a free server' : null,
        blockedBy: [],
        query: '',
      };
    });
}
