import type { MemberAccess } from '../../../model/access.ts';
import type { Endpoint } from '../../../platform/platform.ts';
import { createPersistentProbe, formatMemberWithAddress, type Probe } from '../../kit/connection.ts';
import { nullOnFailureOrTimeout } from '../../kit/timeout.ts';
import { classifyPostgresError, openPostgresClient, type PostgresClient } from '../client.ts';
import type { PostgresProbeResult } from '../types.ts';
import { findSessionBlockers } from './blockers.ts';
import {
  databaseSizeQuery,
  initialTransactionRateState,
  type PostgresStatusRow,
  parsePostgresStatus,
  postgresStatusQuery,
  updateTransactionRate,
} from './status-query.ts';

const sizeEveryMs = 30_000;
/** How long to skip the size query after it times out, which happens if a database has very many files. */
const sizeBackoffMs = 600_000;

/**
 * Polls a server with one prepared query, and reads the size of its databases every 30 s. The
 * timeout is client-side: a server-side one would only cancel the query, and the connection is destroyed anyway.
 * `readMore` may run one more query in each poll.
 */
export function openPostgresProbe(
  access: MemberAccess,
  timeoutMs: number,
  readMore?: (client: PostgresClient) => Promise<void>,
): Probe<PostgresProbeResult> {
  const login = access.postgres ?? noPostgres;
  const { endpoint } = login;
  const subject = formatMemberWithAddress(`Postgres on ${access.member.name}`, endpoint);
  let size: number | null = null;
  let nextSizeAt = 0;

  return createPersistentProbe({
    subject,
    endpoint,
    timeoutMs,
    open: (to) => openSession(to, login),
    async query(session) {
      const startedAt = performance.now();
      await session.ready();
      const [row] = await session.query<PostgresStatusRow>(postgresStatusQuery);
      const status = parsePostgresStatus(row, subject);
      const now = performance.now();
      session.transactionRate = updateTransactionRate(session.transactionRate, status.counters, now);
      const countOwnQuery = () => {
        session.transactionRate = { ...session.transactionRate, ownQueries: session.transactionRate.ownQueries + 1 };
      };
      await readMore?.(session).then(countOwnQuery);
      if (now >= nextSizeAt) {
        const sizeTimeoutMs = Math.max(10, 0.8 * timeoutMs - (now - startedAt));
        const answer = await nullOnFailureOrTimeout(
          session.query<{ bytes: number | null }>(databaseSizeQuery),
          sizeTimeoutMs,
        );
        size = answer?.[0]?.bytes ?? size;
        nextSizeAt = performance.now() + (answer === null ? sizeBackoffMs : sizeEveryMs);
        countOwnQuery();
        // Discard the connection, because the timed-out query would block the next one.
        if (answer === null) session.isUnusable = true;
      }
      const remainingMs = 0.8 * timeoutMs - (performance.now() - startedAt);
      const held = await findSessionBlockers(session, row as PostgresStatusRow, remainingMs);
      if (held === null) session.isUnusable = true;
      const blockers = held === null || Object.keys(held).length === 0 ? {} : { held };
      return { ...status.value, ...blockers, tps: session.transactionRate.perSecond, sizeBytes: size };
    },
    classifyError: (error) => classifyPostgresError(error, subject),
  });
}

const noPostgres = { endpoint: null, credentials: { username: null, password: null }, database: 'postgres' };

type ProbeSession = PostgresClient & { transactionRate: ReturnType<typeof updateTransactionRate>; isUnusable: boolean };

function openSession(to: Endpoint, login: NonNullable<MemberAccess['postgres']>): ProbeSession {
  const client = openPostgresClient(to, login);
  return {
    ...client,
    transactionRate: initialTransactionRateState,
    isUnusable: false,
    isDead() {
      return this.isUnusable || (client.isDead?.() ?? false);
    },
  };
}
