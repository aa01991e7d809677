import { setTimeout as pause } from 'node:timers/promises';
import { StackError } from '../../../base/errors.ts';
import type { Caller, Holder, PostgresClaim } from '../../../base/usage.ts';
import { withinDeadline } from '../../kit/deadline.ts';
import { type Fields, fieldsOf, isFields, listOf, numberOf, textOf } from '../../kit/fields.ts';
import type { PostgresClient } from './postgres-client.ts';
import { holdsVacuum, type PostgresRow } from './postgres-query.ts';

type Held = NonNullable<PostgresClaim['held']>;

/** Shorter waits are normal under load and are not investigated. */
const lockedMs = 8_000;
const unconfirmedMs = 3_000;
const oldMs = 900_000;
/** Fraction of the connections available to ordinary roles at which the server counts as nearly full. */
const crowdedShare = 0.9;
/** Delay before rechecking, so that a brief wait for the standby after a long statement, or a connection burst, can pass. */
const secondLookMs = 200;

/** Measures waits from `waitstart` (PostgreSQL 14+), else from the query start. The root blocker is not itself waiting. */
const lockQuery = `
with waiting as materialized (
  select pid, extract(epoch from clock_timestamp() - coalesce(
    (select min((to_jsonb(lock) ->> 'waitstart')::timestamptz) from pg_locks as lock where lock.pid = session.pid and not granted),
    query_start)) * 1000 as ms
  from pg_stat_activity as session where backend_type = 'client backend' and wait_event_type = 'Lock')
select count(*)::int as sessions, max(ms)::float8 as ms, (
  select json_build_object('pid', pid, 'application', application_name, 'address', host(client_addr), 'state', state,
    'ms', extract(epoch from clock_timestamp() - state_change) * 1000)
  from pg_stat_activity where pid in (select unnest(pg_blocking_pids(pid)) from waiting) and pid not in (select pid from waiting)
  order by xact_start limit 1) as by
from waiting`;

const oldQuery = `select pid, application_name as application, host(client_addr) as address, state,
    extract(epoch from clock_timestamp() - xact_start)::float8 * 1000 as ms
  from pg_stat_activity where ${holdsVacuum} order by xact_start limit 1`;

const againQuery = `select count(*)::int as connections, count(*) filter (where wait_event = 'SyncRep'
    and clock_timestamp() - query_start > interval '${unconfirmedMs} ms')::int as commits,
    (select json_agg(most) from (
      select application_name as application, host(client_addr) as address, count(*) as connections from pg_stat_activity
      where backend_type = 'client backend' group by 1, 2 order by 3 desc, 1, 2 limit 3) as most) as by
  from pg_stat_activity where backend_type = 'client backend'`;

/**
 * Finds out what blocks sessions. Runs extra queries only if the status query shows a wait of several seconds or nearly
 * exhausted connections. Returns null on timeout, in which case the query still occupies the connection.
 */
export async function whatHolds(
  client: Pick<PostgresClient, 'query'>,
  row: PostgresRow,
  patienceMs: number,
): Promise<Held | null> {
  const until = performance.now() + patienceMs;
  const ask = async (text: string): Promise<Fields | null> => {
    const answer = await inTime(client.query(text), Math.max(10, until - performance.now()));
    return answer === null ? null : fieldsOf(answer[0]);
  };
  const held: { -readonly [K in keyof Held]: Held[K] } = {};
  if (numberOf(row.locked_ms) >= lockedMs) {
    const answer = await ask(lockQuery);
    if (answer === null) return null;
    const { sessions, ms, by } = answer;
    if (numberOf(ms) >= lockedMs)
      held.locks = { sessions: numberOf(sessions), ms: numberOf(ms), by: isFields(by) ? holderOf(by) : null };
  }
  if (numberOf(row.oldest_ms) >= oldMs) {
    const answer = await ask(oldQuery);
    if (answer === null) return null;
    if (answer.pid !== undefined) held.old = holderOf(answer);
  }
  const usable = usableOf(row);
  const unconfirmed = numberOf(row.unconfirmed_ms) >= unconfirmedMs;
  // If connecting used most of the time, leave this check to the next poll.
  const hasTime = until - performance.now() > 2 * secondLookMs;
  if (hasTime && (unconfirmed || row.connections >= crowdedShare * usable)) {
    await pause(secondLookMs);
    const answer = await ask(againQuery);
    if (answer === null) return null;
    if (unconfirmed && numberOf(answer.commits) > 0) held.syncMs = numberOf(row.unconfirmed_ms);
    const used = Math.min(row.connections, numberOf(answer.connections));
    if (used >= usable) held.full = true;
    if (used >= crowdedShare * usable) {
      const by = listOf(answer.by).filter(isFields);
      held.crowded = {
        of: usable,
        by: by.map((one) => ({ ...callerOf(one), connections: numberOf(one.connections) })),
      };
    }
  }
  return held;
}

async function inTime<T>(work: Promise<T>, deadlineMs: number): Promise<T | null> {
  try {
    return await withinDeadline(work, deadlineMs, '');
  } catch (error) {
    if (error instanceof StackError && error.kind === 'timeout') return null;
    throw error;
  }
}

/** Connections available to ordinary roles, excluding those reserved for superusers and pg_use_reserved_connections (16+). */
const usableOf = ({ max_connections, reserved_connections }: PostgresRow): number =>
  max_connections - numberOf(reserved_connections);

const callerOf = ({ application, address }: Fields): Caller => ({
  application: textOf(application),
  ...(typeof address === 'string' ? { address } : {}),
});

const holderOf = (by: Fields): Holder => ({
  ...callerOf(by),
  pid: numberOf(by.pid),
  state: textOf(by.state),
  ms: numberOf(by.ms),
});
