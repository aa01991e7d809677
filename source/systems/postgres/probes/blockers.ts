/**
 * Follows up on a poll that shows long waits, an old transaction or nearly exhausted connections, to find who causes
 * them.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { arrayOrEmpty, isUnknownRecord, numberOrZero, type UnknownRecord } from '../../../base/fields.ts';
import { timeoutMultiplier } from '../../../base/timeout-multiplier.ts';
import { withTimeout } from '../../../base/wait.ts';
import type { PostgresProbeResult } from '../types.ts';
import { blocksVacuumSql, sessionFieldsSql } from './session-sql.ts';
import type { PostgresStatusRow } from './status-query.ts';
import {
  groupStalledSessions,
  longWaitMs,
  parseClientIdentity,
  parseSession,
  parseWaitGraph,
  summarizeWaits,
  type WaitGraph,
  waitGraphQuery,
} from './waits.ts';

type SessionBlockers = NonNullable<PostgresProbeResult['held']>;
type BlockersDraft = { -readonly [K in keyof SessionBlockers]: SessionBlockers[K] };

/** Shorter waits are normal under load and are not investigated. */
const syncWaitThresholdMs = 3_000;
const oldTransactionThresholdMs = 900_000;
/** The server counts as nearly full when this fraction of its non-reserved connections is in use. */
const nearlyFullRatio = 0.9;
/** A second check after this delay filters out connection bursts and long statements that wait only briefly for a standby. */
const recheckDelayMs = 200;

const oldestTransactionQuery = `select json_build_object(${sessionFieldsSql}) as session,
    extract(epoch from clock_timestamp() - xact_start)::float8 * 1000 as ms
  from pg_stat_activity where ${blocksVacuumSql} order by xact_start limit 1`;

/** Counts the connections and the commits that still wait for a standby. `by` lists the three heaviest clients. */
const recheckQuery = `select count(*)::int as connections, count(*) filter (where wait_event = 'SyncRep'
    and clock_timestamp() - query_start > interval '${syncWaitThresholdMs} ms')::int as commits,
    (select json_agg(most) from (
      select application_name as application, host(client_addr) as address, count(*) as connections from pg_stat_activity
      where backend_type = 'client backend' group by 1, 2 order by 3 desc, 1, 2 limit 3) as most) as by
  from pg_stat_activity where backend_type = 'client backend'`;

/**
 * Finds out what blocks sessions. Runs extra queries only if the status query shows a wait of several seconds or nearly
 * exhausted connections. Returns null on timeout, in which case the query still occupies the connection.
 */
export async function findSessionBlockers(
  readRow: (label: string, sql: string) => Promise<UnknownRecord>,
  row: PostgresStatusRow,
  timeoutMs: number,
): Promise<SessionBlockers | null> {
  const deadline = performance.now() + timeoutMs;
  const queryRow = (label: string, sql: string): Promise<UnknownRecord | null> => {
    const leftMs = Math.max(10, deadline - performance.now()) * timeoutMultiplier();
    return withTimeout(readRow(label, sql), leftMs, () => null);
  };

  // The status row has the longest lock wait (`locked_ms`), the age of the oldest transaction (`oldest_ms`), and the
  // longest wait for a sync standby (`unconfirmed_ms`). Each is investigated only above its threshold.
  let graph: WaitGraph = [];
  if (numberOrZero(row.locked_ms) >= longWaitMs) {
    const answer = await queryRow('lock waits', waitGraphQuery);
    if (answer === null) return null;
    graph = parseWaitGraph(answer);
  }

  const blockers: BlockersDraft = summarizeWaits(graph);
  const stalled = arrayOrEmpty(row.stalled).filter(isUnknownRecord).map(parseSession);
  if (stalled.length > 0) blockers.stalled = groupStalledSessions(stalled, graph);

  if (numberOrZero(row.oldest_ms) >= oldTransactionThresholdMs) {
    const answer = await queryRow('old transactions', oldestTransactionQuery);
    if (answer === null) return null;
    if (isUnknownRecord(answer.session)) blockers.old = parseSession({ ...answer.session, ms: answer.ms });
  }

  const usable = countUsableConnections(row);
  const hasLongSyncWait = numberOrZero(row.unconfirmed_ms) >= syncWaitThresholdMs;
  // If connecting used most of the time, leave this check to the next poll.
  const hasTime = deadline - performance.now() > 2 * recheckDelayMs;
  const needsRecheck = hasLongSyncWait || row.connections >= nearlyFullRatio * usable;
  if (!hasTime || !needsRecheck) return blockers;

  await sleep(recheckDelayMs);
  const answer = await queryRow('waiting commits', recheckQuery);
  if (answer === null) return null;
  if (hasLongSyncWait && numberOrZero(answer.commits) > 0) blockers.syncMs = numberOrZero(row.unconfirmed_ms);
  return { ...blockers, ...assessConnectionUse(row, answer) };
}

/** Connections count as used only if both the status query and the second check saw them. */
function assessConnectionUse(row: PostgresStatusRow, answer: UnknownRecord): Pick<SessionBlockers, 'full' | 'crowded'> {
  const usable = countUsableConnections(row);
  const used = Math.min(row.connections, numberOrZero(answer.connections));

  const blockers: BlockersDraft = {};
  if (used >= usable) blockers.full = true;
  if (used >= nearlyFullRatio * usable) {
    const heaviest = arrayOrEmpty(answer.by).filter(isUnknownRecord);
    const clients = heaviest.map((client) => ({
      ...parseClientIdentity(client),
      connections: numberOrZero(client.connections),
    }));
    blockers.crowded = { of: usable, by: clients };
  }
  return blockers;
}

/** Connections available to ordinary roles, excluding those reserved for superusers and pg_use_reserved_connections (16+). */
const countUsableConnections = ({ max_connections, reserved_connections }: PostgresStatusRow): number =>
  max_connections - numberOrZero(reserved_connections);
