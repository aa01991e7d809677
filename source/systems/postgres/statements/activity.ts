/**
 * Polls a server's clients and its busiest statements. The figures come from pg_stat_statements if that is installed,
 * and otherwise from samples of pg_stat_activity.
 */
import { StackError } from '../../../base/errors.ts';
import type { MemberAccess } from '../../../model/access.ts';
import { createPersistentProbe, formatMemberWithAddress, type Probe } from '../../clients/connection.ts';
import type { MemberActivity } from '../../contract/sessions.ts';
import type { StatementLoad } from '../../contract/statements.ts';
import { classifyPostgresError, type PostgresClient } from '../client.ts';
import { openMonitoringClient } from '../login/monitoring-client.ts';
import { countOwnTransaction } from '../own-transactions.ts';
import { isClientSql } from '../probes/session-sql.ts';
import type { Queryable } from './counters.ts';
import { ExtensionReader } from './extension-reader.ts';
import { type SampledSession, StatementSampler } from './samples.ts';

type ActivityRow = {
  readonly at: number;
  readonly has_module: boolean;
  readonly database: string;
  readonly rollbacks: number;
  /** The connections that are left under the limit of our role or database; null without a limit. */
  readonly spare: number | null;
  readonly sessions: readonly SampledSession[] | null;
};

const minSpareConnections = 3;

/** Patroni's own polling would crowd the application out of the panes. It matters only when it is blocked. */
const isRoutinePatroniSession = ({ application, blockedBy }: SampledSession): boolean =>
  /^Patroni( heartbeat| restapi)?$/.test(application) && blockedBy.length === 0;

const toMsSql = (value: string): string => `extract(epoch from ${value})::float8 * 1000`;

/**
 * Samples the sessions, for PostgreSQL 12–18. `has_module` tests three settings, which all exist only if
 * pg_stat_statements is loaded. pg_blocking_pids briefly blocks the lock manager, so it is called only after a wait of
 * 1 s.
 */
const activityQuery = {
  name: 'paws-top-activity',
  text: `select ${toMsSql('now()')} as at, current_database() as database,
  current_setting('pg_stat_statements.save', true) || current_setting('pg_stat_statements.max', true)
    || current_setting('pg_stat_statements.track_utility', true) is not null as has_module,
  (select sum(pg_stat_get_db_xact_rollback(oid))::float8 from pg_database) as rollbacks,
  least((select rolconnlimit - (select count(*) from pg_stat_activity where usename = rolname)
      from pg_roles where rolname = session_user and rolconnlimit >= 0),
    (select datconnlimit - pg_stat_get_db_numbackends(oid)
      from pg_database where datname = current_database() and datconnlimit >= 0))::int as spare,
  json_agg(json_build_object('id', pid::text, 'user', coalesce(usename, ''), 'database', coalesce(datname, ''),
    'application', application_name, 'address', host(client_addr), 'port', client_port,
    'ageMs', coalesce(${toMsSql('now() - backend_start')}, 0), 'sinceMs', 0, 'waits', null, 'query', '',
    'state', coalesce(state, case when backend_type is null then 'hidden' else 'starting' end),
    'startedAt', ${toMsSql('query_start')},
    'tookMs', greatest(0, ${toMsSql("case state when 'active' then now() else state_change end - query_start")}),
    'blockedBy', case when wait_event_type = 'Lock' and query_start < now() - interval '1 s'
      then pg_blocking_pids(pid)::text[] else '{}' end,
    'statement', json_build_object('partial', length(query) > 2000,
      'text', case when state = 'active' or state_change > now() - interval '10 s' then left(query, 2000) else '' end)
  ) order by state <> 'active', query_start) as sessions
from pg_stat_activity where ${isClientSql} and application_name <> 'paws-top' and pid <> pg_backend_pid()`,
};

/** The probe installs and resets nothing on the server. */
export function openActivityProbe(access: MemberAccess, timeoutMs: number): Probe<MemberActivity> {
  const endpoint = access.postgres?.endpoint ?? null;
  const subject = formatMemberWithAddress(`Postgres on ${access.member.name}`, endpoint);
  const login = access.postgres ?? { credentials: { username: null, password: null }, database: 'postgres' };

  return createPersistentProbe({
    subject,
    endpoint,
    timeoutMs,
    open(to) {
      const client = openMonitoringClient(to, login, access);
      return { ...client, read: createActivityReader(access, client) };
    },
    query: (connection) => connection.read(),
    classifyError: (error) => classifyPostgresError(error, subject),
  });
}

function createActivityReader(access: MemberAccess, connection: PostgresClient): () => Promise<MemberActivity> {
  const client: Queryable = {
    query(statement) {
      countOwnTransaction(access.member.name);
      return connection.query(statement);
    },
  };
  const sampler = new StatementSampler();
  const extension = new ExtensionReader(access, client);

  return async () => {
    const [row] = await client.query<ActivityRow>(activityQuery);
    if (row === undefined) return { sessions: [], statements: [] };
    // Throwing closes this connection, which frees one of the last slots for the application.
    if (row.spare !== null && row.spare < minSpareConnections)
      throw new StackError(
        'rejected.too-many-clients',
        `${access.member.name} is not read: the login is near its connection limit`,
      );

    const sessions = (row.sessions ?? []).filter((session) => !isRoutinePatroniSession(session));
    const visible = sessions.filter(({ state }) => state !== 'hidden');
    const withText = visible.filter(({ statement }) => statement?.text);
    const sampled = sampler.add(withText, row.at);
    const otherDatabases = visible.map(({ database }) => database).filter((name) => name !== row.database);
    const counted = row.has_module ? await extension.read(otherDatabases) : null;
    return {
      sessions,
      statements: counted === null ? sampled : addCurrentCalls(counted, sampled),
      rollbacks: row.rollbacks,
      note: visible.length < sessions.length ? 'the statements of other roles need GRANT pg_monitor' : undefined,
    };
  };
}

/** pg_stat_statements counts a call only when it ends, so those that are blocked or still running come from samples. */
function addCurrentCalls(
  counted: readonly StatementLoad[],
  sampled: readonly StatementLoad[],
): readonly StatementLoad[] {
  const statements = [...counted];
  for (const sample of sampled.filter(({ current }) => current !== undefined)) {
    const index = counted.findIndex(
      ({ text, example }) => text === sample.text && example?.database === sample.example?.database,
    );
    const match = counted[index];
    if (match === undefined) statements.push(sample);
    else statements[index] = { ...match, current: sample.current, load: Math.max(match.load, sample.load) };
  }
  return statements;
}
