import type { PostgresProbeResult } from '../../../base/usage.ts';
import type { Access, Endpoint } from '../../../engine/types.ts';
import { createPersistentProbe, subjectOf } from '../../kit/connection.ts';
import { nullOnFailure } from '../../kit/deadline.ts';
import type { Probe } from '../../kit/probe.ts';
import { findSessionBlockers } from './postgres-blockers.ts';
import { classifyPostgresError, openPostgresClient, type PostgresClient } from './postgres-client.ts';
import {
  initialRateState,
  type PostgresRow,
  parsePostgres,
  sizeQuery,
  statusQuery,
  updateTransactionRate,
} from './postgres-query.ts';

const sizeEveryMs = 30_000;
/** Back-off after the size query times out, which happens for a database with very many files. */
const sizeBackoffMs = 600_000;

/**
 * Polls a Patroni member's Postgres with one prepared query, and reads the size of its databases every 30 s. The
 * timeout is client-side: a server-side one would only cancel the query, and the connection is destroyed anyway.
 */
export function openPostgresProbe(access: Access, deadlineMs: number): Probe<PostgresProbeResult> {
  const login = access.postgres ?? noPostgres;
  const { endpoint } = login;
  const subject = subjectOf(`Postgres on ${access.member.name}`, endpoint);
  let size: number | null = null;
  let nextSizeAt = 0;

  return createPersistentProbe({
    subject,
    endpoint,
    deadlineMs,
    open: (to) => openSession(to, login),
    async ask(session) {
      const startedAt = performance.now();
      await session.ready();
      const [row] = await session.query<PostgresRow>(statusQuery);
      const status = parsePostgres(row, subject);
      const now = performance.now();
      session.counted = updateTransactionRate(session.counted, status.counters, now);
      if (now >= nextSizeAt) {
        const sizeTimeoutMs = Math.max(10, 0.8 * deadlineMs - (now - startedAt));
        const answer = await nullOnFailure(session.query<{ bytes: number | null }>(sizeQuery), sizeTimeoutMs);
        size = answer?.[0]?.bytes ?? size;
        nextSizeAt = performance.now() + (answer === null ? sizeBackoffMs : sizeEveryMs);
        session.counted = { ...session.counted, own: session.counted.own + 1 };
        // Discard the connection, because the timed-out query would block the next one.
        if (answer === null) session.spent = true;
      }
      const remainingMs = 0.8 * deadlineMs - (performance.now() - startedAt);
      const held = await findSessionBlockers(session, row as PostgresRow, remainingMs);
      if (held === null) session.spent = true;
      const blockers = held === null || Object.keys(held).length === 0 ? {} : { held };
      return { ...status.value, ...blockers, tps: session.counted.perSecond, sizeBytes: size };
    },
    explain: (error) => classifyPostgresError(error, subject),
  });
}

const noPostgres = { endpoint: null, credentials: { username: null, password: null }, database: 'postgres' };

type ProbeSession = PostgresClient & { counted: ReturnType<typeof updateTransactionRate>; spent: boolean };

function openSession(to: Endpoint, login: NonNullable<Access['postgres']>): ProbeSession {
  const client = openPostgresClient(to, login);
  return {
    ...client,
    counted: initialRateState,
    spent: false,
    isDead() {
      return this.spent || (client.isDead?.() ?? false);
    },
  };
}
