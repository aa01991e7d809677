/**
 * Reads from a primary's catalogs what the inspection judges: the applications' logins, its clients, and its limits.
 */
import {
  arrayOrEmpty,
  numberOrNull,
  numberOrZero,
  recordOrEmpty,
  stringOrEmpty,
  stringOrNull,
} from '../../../base/fields.ts';
import type { PostgresClient } from '../client.ts';
import { describeRefusals } from '../client-problems.ts';
import { querySections, type Sections, toJsonLiteral } from '../probes/sections.ts';
import {
  type ArchiveBacklog,
  archiveBacklogSql,
  parseArchiveBacklog,
  parseReplayBacklogs,
  type ReplayBacklog,
  replayBacklogSql,
} from './backlogs.ts';
import { type HbaRule, mayReadHbaRulesSql, type RemoteClient, readHbaRules } from './hba.ts';
import type { Login } from './logins.ts';

/** What the catalogs say about a new session of a role in a database. */
export type CatalogLogin = Omit<Login, 'password'> & {
  /** Why PostgreSQL would reject the login, in its own words; null if it would not. */
  readonly rejection: string | null;
  /** Whether VALID UNTIL has passed, which matters only to a login with a password. */
  readonly isExpired: boolean;
  /** Where default_transaction_read_only is turned on, named as in pg_settings.source; null if it is off. */
  readonly readOnlySource: string | null;
};

export type LeaderFacts = {
  readonly logins: readonly CatalogLogin[];
  /** Applications and standbys that are connected from other hosts. */
  readonly clients: readonly RemoteClient[];
  /** Null if the rules in effect are unknown. */
  readonly hbaRules: readonly HbaRule[] | null;
  readonly transactionIdAge: number;
  readonly retainedWalBytes: number;
  readonly retainedWalLimitBytes: number | null;
  /** Null if archiving is off, or if the role may not list the archive status. */
  readonly archiveBacklog: ArchiveBacklog | null;
  readonly replayBacklogs: readonly ReplayBacklog[];
  /** Why its clients' errors may be missing from its container's log, or go unrecognised there. */
  readonly logLimit?: string | undefined;
  /** What the server refused to tell, and why. */
  readonly unchecked?: string;
};

/**
 * Returns a `CatalogLogin` for each login that applications probably use. For PostgreSQL 12–18; needs no privileges.
 *
 * The WITH clauses choose the logins. `used` has the `configured` ones and those of the applications' sessions.
 * If there are none, `likely` has the owner of the only user database. Failing that, `logins` has our `own` login.
 *
 * `rejection` repeats the server's checks. VALID UNTIL applies only to passwords, so a session that began later shows
 * that the role logs in without one. A connection limit of -1 means none, hence `between 0 and`. In `readOnlySource`,
 * the most specific setting wins: role in database, role, database, all roles (PostgreSQL manual, ALTER ROLE).
 */
const loginsSql = (configured: string): string => `
with sessions as (select usesysid as role, datid as db, application_name, backend_start from pg_stat_activity
    where backend_type = 'client backend' and application_name <> 'paws-top'),
  own as (select r.oid as role, d.oid as db from pg_roles r, pg_database d
    where rolname = current_user and datname = current_database()),
  used as (select role, db from sessions where application_name !~ '^(Patroni|psql$|pg_)' except select * from own
    union select r.oid, d.oid from json_to_recordset(${configured}) as login(role text, database text)
      join pg_roles r on rolname = role join pg_database d on datname = database),
  databases as (select datdba as role, oid as db from pg_database
    where datallowconn and not datistemplate and datname <> 'postgres'),
  likely as (select * from used union all select role, db from databases join pg_roles on oid = role
    where rolcanlogin and not exists (select from used) and (select count(*) from databases) = 1),
  logins as (select * from likely union all select * from own where not exists (select from likely))
select (select json_agg(json_build_object('role', rolname, 'database', datname,
    'rejection', case
      when not rolcanlogin then format('role "%s" is not permitted to log in', rolname)
      when not datallowconn then format('database "%s" is not currently accepting connections', datname)
      when rolvaliduntil < now()
        and not exists (select from sessions where role = r.oid and backend_start > rolvaliduntil)
        then format('the password has expired for role "%s"', rolname)
      when rolsuper then null
      when not has_database_privilege(r.oid, d.oid, 'connect') then format('permission denied for database "%s"', datname)
      when rolconnlimit between 0 and (select count(*) from sessions where role = r.oid)
        then format('too many connections for role "%s"', rolname)
      when datconnlimit between 0 and (select count(*) from sessions where db = d.oid)
        then format('too many connections for database "%s"', datname) end,
    'isExpired', rolvaliduntil < now(),
    'readOnlySource', (select case when split_part(setting, '=', 2)::boolean then
        case when setrole <> 0 then 'user' when setdatabase <> 0 then 'database' else 'global' end end
      from pg_db_role_setting, unnest(setconfig) as setting
      where setrole in (0, r.oid) and setdatabase in (0, d.oid) and setting like 'default_transaction_read_only=%'
      order by setrole desc, setdatabase desc limit 1)) order by rolname, datname)
  from logins join pg_roles r on r.oid = role join pg_database d on d.oid = db) as logins`;

/**
 * Lists the applications and standbys that are connected from other hosts. Excludes sessions in the database postgres,
 * where monitoring agents connect to their own member only, and streams not among `standbys`.
 */
const clientsSql = (standbys: string): string => `select json_agg(client) as clients from (
    select distinct usename as role, datname as database, host(client_addr) as address
    from pg_stat_activity where not client_addr <<= any ('{127.0.0.0/8, ::1}') and case backend_type
      when 'client backend' then datname <> 'postgres' and application_name !~ '^(paws-top$|Patroni|psql$|pg_)'
      when 'walsender' then datname is null and application_name in (select json_array_elements_text(${standbys})) end
    order by 1, 2, 3 limit 200) as client`;

const limitSections = {
  'access to pg_hba.conf': `select ${mayReadHbaRulesSql} as may_read_hba`,
  'transaction IDs': 'select max(age(datfrozenxid)) as transaction_id_age from pg_database',
  'retained WAL': `select max(pg_wal_lsn_diff(pg_current_wal_lsn(), restart_lsn))::float8 as retained_wal,
    nullif(pg_size_bytes(current_setting('max_slot_wal_keep_size', true)), -1)::float8 as retained_wal_limit
    from pg_replication_slots where not pg_is_in_recovery()`,
  archiving: `select current_setting('archive_mode') <> 'off'
    and has_function_privilege('pg_ls_archive_statusdir()', 'execute') as lists_archive`,
  standbys: replayBacklogSql,
  // CloudNativePG, which sets cnpg.config_sha256, passes the logging collector's output on to the pod's log.
  logging: `select (current_setting('logging_collector') = 'on' or current_setting('log_destination') !~ 'stderr')
    and current_setting('cnpg.config_sha256', true) is null as logs_elsewhere,
    current_setting('lc_messages') as message_locale`,
} satisfies Sections;

function describeLogLimit(logsElsewhere: boolean, locale: string): string | undefined {
  if (logsElsewhere) return 'what goes to files or syslog is not read (logging_collector, log_destination)';
  return /^(?:$|C\b|POSIX|en)/i.test(locale)
    ? undefined
    : `only English ones are recognised, and lc_messages is ${locale}`;
}

export async function readLeaderFacts(
  client: PostgresClient,
  configured: readonly Login[],
  members: readonly string[],
): Promise<LeaderFacts> {
  const loginNames = configured.map(({ role, database }) => ({ role, database }));
  const { row, refusals } = await querySections(client, 'leader', {
    logins: loginsSql(toJsonLiteral(loginNames)),
    clients: clientsSql(toJsonLiteral(members)),
    ...limitSections,
  });
  const archive =
    row.lists_archive === true ? await querySections(client, 'archive', { archive: archiveBacklogSql }) : null;

  return {
    logins: arrayOrEmpty(row.logins)
      .map(recordOrEmpty)
      .map((login) => ({
        role: stringOrEmpty(login.role),
        database: stringOrEmpty(login.database),
        rejection: stringOrNull(login.rejection),
        isExpired: login.isExpired === true,
        readOnlySource: stringOrNull(login.readOnlySource),
      })),
    clients: arrayOrEmpty(row.clients)
      .map(recordOrEmpty)
      .map(({ role, database, address }) => ({
        role: stringOrEmpty(role),
        database: stringOrNull(database),
        address: stringOrEmpty(address),
      })),
    hbaRules: row.may_read_hba === true ? await readHbaRules(client) : null,
    transactionIdAge: numberOrZero(row.transaction_id_age),
    retainedWalBytes: numberOrZero(row.retained_wal),
    retainedWalLimitBytes: numberOrNull(row.retained_wal_limit),
    archiveBacklog: archive && parseArchiveBacklog(archive.row),
    replayBacklogs: parseReplayBacklogs(row),
    logLimit: describeLogLimit(row.logs_elsewhere === true, stringOrEmpty(row.message_locale)),
    ...(Object.keys(refusals).length > 0 && { unchecked: describeRefusals(refusals) }),
  };
}
