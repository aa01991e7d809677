import type { PostgresClaim } from '../../../base/usage.ts';
import type { Access, Endpoint } from '../../../engine/types.ts';
import { keepConnection, subjectOf } from '../../kit/connection.ts';
import { orNull } from '../../kit/deadline.ts';
import type { Probe } from '../../kit/probe.ts';
import { explainPostgres, openPostgresClient, type PostgresClient } from './postgres-client.ts';
import { whatHolds } from './postgres-held.ts';
import {
  notCounted,
  type PostgresRow,
  parsePostgres,
  sizeQuery,
  statusQuery,
  transactionRate,
} from './postgres-query.ts';

const sizeEveryMs = 30_000;
/** Back-off after the size query times out, which happens for a database with very many files. */
const sizeAgainAfterMs = 600_000;

/**
 * Polls a Patroni member's Postgres with one prepared query, and reads the size of its databases every 30 s. The
 * timeout is client-side: a server-side one would only cancel the query, and the connection is destroyed anyway.
 */
export function openPostgresProbe(access: Access, deadlineMs: number): Probe<PostgresClaim> {
  const way = access.postgres ?? noPostgres;
  const { endpoint } = way;
  const subject = subjectOf(`Postgres of ${access.member.name}`, endpoint);
  let size: number | null = null;
  let nextSizeAt = 0;

  return keepConnection({
    subject,
    endpoint,
    deadlineMs,
    open: (to) => openSession(to, way),
    async ask(session) {
      const startedAt = performance.now();
      await session.ready();
      const [row] = await session.query<PostgresRow>(statusQuery);
      const claim = parsePostgres(row, subject);
      const now = performance.now();
      session.counted = transactionRate(session.counted, claim.counters, now);
      if (now >= nextSizeAt) {
        const patience = Math.max(10, 0.8 * deadlineMs - (now - startedAt));
        const answer = await orNull(session.query<{ bytes: number | null }>(sizeQuery), patience);
        size = answer?.[0]?.bytes ?? size;
        nextSizeAt = performance.now() + (answer === null ? sizeAgainAfterMs : sizeEveryMs);
        session.counted = { ...session.counted, own: session.counted.own + 1 };
        // Discard the connection, because the timed-out query would block the next one.
        if (answer === null) session.spent = true;
      }
      const held = await whatHolds(session, row as PostgresRow, 0.8 * deadlineMs - (performance.now() - startedAt));
      if (held === null) session.spent = true;
      const holds = held === null || Object.keys(held).length === 0 ? {} : { held };
      return { ...claim.value, ...holds, tps: session.counted.perSecond, sizeBytes: size };
    },
    explain: (error) => explainPostgres(error, subject),
  });
}

const noPostgres = { endpoint: null, credentials: { username: null, password: null }, database: 'postgres' };

type Session = PostgresClient & { counted: ReturnType<typeof transactionRate>; spent: boolean };

function openSession(to: Endpoint, way: NonNullable<Access['postgres']>): Session {
  const client = openPostgresClient(to, way);
  return {
    ...client,
    counted: notCounted,
    spent: false,
    isDead() {
      return this.spent || (client.isDead?.() ?? false);
    },
  };
}
