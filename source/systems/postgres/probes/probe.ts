import type { StackError } from '../../../base/errors.ts';
import type { UnknownRecord } from '../../../base/fields.ts';
import { nullOnFailureOrTimeout } from '../../../base/timeout.ts';
import type { MemberAccess } from '../../../model/access.ts';
import type { Endpoint } from '../../../platform/platform.ts';
import { createPersistentProbe, formatMemberWithAddress, type Probe } from '../../clients/connection.ts';
import { createProbeError, errorMessageOf } from '../../clients/failures.ts';
import { classifyPostgresError } from '../client.ts';
import { openMonitoringClient, type PeerAccess } from '../login/monitoring-client.ts';
import { takeOwnTransactions } from '../own-transactions.ts';
import { postgresReaders, type SharedSession } from '../reader.ts';
import { shuttingDownError, watchForShutdown } from '../shutdown/watch.ts';
import type { PostgresProbeResult, PostgresServerStatus } from '../types.ts';
import { findSessionBlockers } from './blockers.ts';
import { makeWayForDatabaseChanges } from './make-way.ts';
import { querySections, type Sections } from './sections.ts';
import {
  databaseSizeQuery,
  initialTransactionRateState,
  type PostgresStatusRow,
  parsePostgresStatus,
  statusSections,
  updateTransactionRate,
} from './status-query.ts';

const sizeEveryMs = 30_000;
/** How long to skip the size query after it times out, which happens if a database has very many files. */
const sizeBackoffMs = 600_000;
/** The fraction of the timeout by which the optional queries must have ended. */
const optionalQueriesShare = 0.8;
/** A login that takes more than this fraction of the timeout is slow. */
const slowLoginShare = 0.4;

/**
 * Polls a server with one prepared query, and reads the size of its databases every 30 s. The timeout is client-side,
 * because a server-side one would only cancel the query. `extension` is passed for servers without Patroni: it adds
 * sections to the query, receives the row, and turns on the watch for a smart shutdown, which Patroni never requests.
 */
export function openPostgresProbe(
  access: MemberAccess,
  timeoutMs: number,
  extension?: { readonly sections: Sections; readonly onRow: (row: UnknownRecord) => void },
): Probe<PostgresProbeResult & Pick<PostgresServerStatus, 'shutdown'>> {
  const login = access.postgres ?? noPostgres;
  const { endpoint } = login;
  const subject = formatMemberWithAddress(`Postgres on ${access.member.name}`, endpoint);
  const sections = { ...statusSections, ...extension?.sections };
  let size: number | null = null;
  let nextSizeAt = 0;
  let lastSession: ProbeSession | undefined;

  async function refreshSize(session: ProbeSession, sizeTimeoutMs: number): Promise<void> {
    const answer = await nullOnFailureOrTimeout(
      session.query<{ bytes: number | null }>(databaseSizeQuery),
      sizeTimeoutMs,
    );
    size = answer?.[0]?.bytes ?? size;
    nextSizeAt = performance.now() + (answer === null ? sizeBackoffMs : sizeEveryMs);
    countOwnQuery(session);
    // Discard the connection, because the timed-out query would block the next one.
    if (answer === null) session.isUnusable = true;
  }

  return createPersistentProbe({
    subject,
    endpoint,
    timeoutMs,
    reader: postgresReaders.create(access, timeoutMs),
    open(to) {
      lastSession = openSession(to, login, { ...access, detour: lastSession?.nextDetour }, extension !== undefined);
      return lastSession;
    },
    async query(session, hints, startedAt) {
      session.isPolling = true;
      await session.ready();
      const { name = 'status', sections: added } = session.shutdownWatch?.nextSections() ?? {};
      const { row, refusals } = await querySections(session, name, { ...sections, ...added }, { isPolled: true });
      // The section named `its role` is required, because it says whether the server is a primary.
      if ('its role' in refusals) throw createProbeError('rejected', subject, undefined, refusals['its role']);

      extension?.onRow(row);
      const status = parsePostgresStatus(row, subject);

      const now = performance.now();
      const isFirstPoll = session.transactionRate.at === null;
      countOwnQuery(session, takeOwnTransactions(access.member.name));
      if (status.counters !== null)
        session.transactionRate = updateTransactionRate(session.transactionRate, status.counters, now);
      // Our own queries are subtracted from the rate. A new connection has sent an extra one, to detect a pooler.
      if (isFirstPoll) countOwnQuery(session);

      const shutdown = await session.shutdownWatch?.check({ ...hints, session, row, askedAt: now });
      // A smart shutdown waits for all sessions. If only paws-top's session is left, throw, which closes that session.
      if (shutdown?.waitsFor.length === 0) throw shuttingDownError(subject);

      const budgetMs = optionalQueriesShare * timeoutMs;
      const elapsedMs = now - startedAt;
      // After a slow login, postpone the size query: it would time out, and the connection would be discarded.
      const wasLoginSlow = isFirstPoll && elapsedMs > slowLoginShare * timeoutMs;
      if (now >= nextSizeAt && !wasLoginSlow) await refreshSize(session, Math.max(10, budgetMs - elapsedMs));

      const remainingMs = budgetMs - (performance.now() - startedAt);
      const blockers = await readBlockers(session, row, refusals, remainingMs);
      session.isPolling = false;
      session.isPrimary = !status.value.inRecovery;
      if (session.isUnusable) session.close();
      return {
        ...status.value,
        ...blockers,
        ...(shutdown && { shutdown }),
        tps: session.transactionRate.perSecond,
        sizeBytes: size,
      };
    },
    classifyError: (error) =>
      extension !== undefined && /the database system is shutting down/.test(errorMessageOf(error))
        ? shuttingDownError(subject)
        : classifyProbeError(error, subject, access),
  });
}

/** Adds advice if `postgres` is missing. paws-top picks no other database itself, because test writes would go there. */
function classifyProbeError(error: unknown, subject: string, { member }: MemberAccess): StackError | null {
  const text = errorMessageOf(error);
  if (member.container === '' || text !== 'database "postgres" does not exist')
    return classifyPostgresError(error, subject);

  const key = member.system === 'postgres' ? 'database' : 'postgres.database';
  return createProbeError(
    'rejected',
    subject,
    error,
    `${text}; create it, or set services.NAME.${key} in .paws-top.yaml`,
  );
}

/** Stands in for a member without a PostgreSQL address, whose probe then reports that it has none. */
const noPostgres = { endpoint: null, credentials: { username: null, password: null }, database: 'postgres' };

type ProbeSession = SharedSession & {
  readonly shutdownWatch: ReturnType<typeof watchForShutdown> | null;
  transactionRate: ReturnType<typeof updateTransactionRate>;
  /** The session must be replaced: a query that has timed out still occupies it, or it must leave its database. */
  isUnusable: boolean;
  /** A poll is under way, so the check for locked databases (make-way.ts) must neither query nor close the session. */
  isPolling: boolean;
  /** As of the last poll. */
  isPrimary: boolean;
  /** The database for the next session, because the usual one is locked (make-way.ts). */
  nextDetour?: string;
};

/** Finds what blocks sessions. Queries that the server refuses are added to the `refusals` of the status query. */
async function readBlockers(
  session: ProbeSession,
  row: UnknownRecord,
  refusals: Readonly<Record<string, string>>,
  timeoutMs: number,
): Promise<Pick<PostgresProbeResult, 'held' | 'refused'>> {
  const refused = { ...refusals };

  const readRow = async (label: string, sql: string): Promise<UnknownRecord> => {
    const answer = await querySections(session, label, { [label]: sql });
    Object.assign(refused, answer.refusals);
    return answer.row;
  };

  const held = await findSessionBlockers(readRow, row as PostgresStatusRow, timeoutMs);
  // Null means that a query has timed out and still occupies the connection.
  if (held === null) session.isUnusable = true;

  const blockers = held === null || Object.keys(held).length === 0 ? {} : { held };
  const gaps = Object.keys(refused).length === 0 ? {} : { refused };
  return { ...blockers, ...gaps };
}

function countOwnQuery(session: ProbeSession, count = 1): void {
  session.transactionRate = { ...session.transactionRate, ownQueries: session.transactionRate.ownQueries + count };
}

function openSession(
  endpoint: Endpoint,
  login: NonNullable<MemberAccess['postgres']>,
  access: PeerAccess,
  handlesShutdown: boolean,
): ProbeSession {
  const shutdownTestLogin = { ...login, database: access.detour ?? login.database };
  const shutdownWatch = handlesShutdown
    ? watchForShutdown(endpoint, shutdownTestLogin, () => countOwnQuery(session))
    : null;
  const client = openMonitoringClient(endpoint, login, access, shutdownWatch?.suspect);
  const session: ProbeSession = {
    ...client,
    // The spread above copies the target only once, so this getter keeps it current.
    get target() {
      return client.target;
    },
    shutdownWatch,
    openedAt: performance.now(),
    isOnDetour: access.detour !== undefined,
    countOwnQuery: () => countOwnQuery(session),
    transactionRate: initialTransactionRateState,
    isUnusable: false,
    isPolling: false,
    isPrimary: false,
    isDead: () => session.isUnusable || (client.isDead?.() ?? false),
    close() {
      stopMakingWay();
      session.shutdownWatch?.close();
      client.close();
    },
  };
  const stopMakingWay = makeWayForDatabaseChanges(client, {
    isOnDetour: session.isOnDetour,
    isPolling: () => session.isPolling,
    isPrimary: () => session.isPrimary,
    onQuery: () => countOwnQuery(session),
    onLeave(detour) {
      if (detour !== null) session.nextDetour = detour;
      session.isUnusable = true;
      if (!session.isPolling) session.close();
    },
  });
  return session;
}
