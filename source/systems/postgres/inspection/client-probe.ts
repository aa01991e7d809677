/**
 * Logs in as an application would, to test whether it could write. Also lists the errors that such a login can meet,
 * with their fixes.
 */
import { StackError } from '../../../base/errors.ts';
import type { MemberAccess } from '../../../model/access.ts';
import { errorMessageOf, systemErrorCodeOf } from '../../clients/failures.ts';
import { quoteIdentifier } from '../../clients/sql-identifier.ts';
import {
  type EntryPoint,
  type KnownError,
  notProbed,
  type ProbeOutcome,
  probeFailed,
  probePassed,
  probeTimeoutMs,
} from '../../contract/diagnosis/inspection.ts';
import { withSslPolicy } from '../../find/ssl-policy.ts';
import { withPostgresClient } from '../query-once.ts';
import { combineWithApplicationPolicy } from './application-policy.ts';
import type { Login } from './logins.ts';

type Postgres = NonNullable<MemberAccess['postgres']>;
type SessionState = {
  readonly in_recovery: boolean;
  /** A pooler may know the database by another name. */
  readonly database: string;
  readonly read_only_source: string | null;
  readonly empty_path_source: string | null;
};

/**
 * pg_settings is slow to read, so it is only read for a setting that has an unusual value. Each `_source` column says
 * where that value was set, such as `database` or `session`, and is null if the value is normal.
 */
const sessionQuery = `select pg_is_in_recovery() as in_recovery, current_database() as database,
  case when not pg_is_in_recovery() and current_setting('transaction_read_only') = 'on'
    then (select source from pg_settings where name = 'default_transaction_read_only') end as read_only_source,
  case when current_setting('search_path') in ('', '""')
    then (select source from pg_settings where name = 'search_path') end as empty_path_source`;

export type ClientProbe = {
  readonly access: MemberAccess;
  /** The connection settings, whose login is replaced by `login`. */
  readonly postgres: Postgres;
  readonly login: Login;
  /** `any` if it is unknown whether the entry point is meant to reach the primary. */
  readonly wants: EntryPoint['purpose'] | 'any';
  /** Whether applications are known to use this password here. If not, a rejected login proves nothing. */
  readonly isPasswordInUse: boolean;
  /** Called if the server let us in without asking for the password, so that the login has not tested it. */
  readonly onTrusted?: (() => void) | undefined;
};

/** Opens a new connection and checks that it could write, without writing. @throws StackError */
export async function probeAsClient({ access, postgres, login, wants, isPasswordInUse, onTrusted }: ClientProbe) {
  try {
    const client = { ...access, postgres: await applyLogin(postgres, login) };
    const [state] = await withPostgresClient(client, probeTimeoutMs, async ({ query, hasSentPassword }) => {
      const rows = await query<SessionState>(sessionQuery);
      if (hasSentPassword?.() === false) onTrusted?.();
      return rows;
    });
    // pg_dump empties search_path, and a transaction pooler reuses that session (pgbouncer/pgbouncer#396).
    if (state?.empty_path_source === 'session') return probeFailed('search_path was left empty by an earlier client');
    if (state?.in_recovery) return wants === 'writes' ? probeFailed(reachesStandbyText) : readsOnly(null);
    return wants === 'reads'
      ? probePassed
      : judgeReadOnlySource(state?.read_only_source ?? null, state?.database ?? login.database);
  } catch (error) {
    if (!(error instanceof StackError)) throw error;
    // paws-top refused to make an unsafe connection, which says nothing about the application.
    if (error.kind === 'usage' || error.kind === 'precondition') return notProbed(error.message);
    if (!isAboutOurLogin(error, isPasswordInUse)) throw error;
    return notProbed(`paws-top cannot log in: ${errorMessageOf(error.cause)}`);
  }
}

async function applyLogin(postgres: Postgres, { role, password, database, security }: Login): Promise<Postgres> {
  const settings = { ...postgres, database, credentials: { username: role, password } };
  // Only an application's login has `security`: the options with which that application protects its password.
  if (security === undefined) return settings;
  const policy = await combineWithApplicationPolicy(postgres.endpoint?.ssl, security);
  return { ...settings, endpoint: withSslPolicy(postgres.endpoint, policy), isApplicationLogin: true };
}

const reachesStandbyText = 'the connection reaches a standby, which rejects writes';
const readsOnly = (detail: string | null): ProbeOutcome => ({ result: 'ok', purpose: 'reads', detail });

/** Judges a session by the source of its default_transaction_read_only. A read-only role is deliberate. */
export function judgeReadOnlySource(source: string | null, database: string): ProbeOutcome {
  if (source === null) return probePassed;
  if (source === 'user' || source === 'database user') return readsOnly('the role is read-only');
  if (source === 'session') return probeFailed('default_transaction_read_only was left on by an earlier client');
  const scope = source === 'database' ? `the database ${database}` : 'the whole server';
  return probeFailed(`default_transaction_read_only is on for ${scope}`);
}

/**
 * Whether a rejection may concern paws-top alone, and so says nothing about the application. pg_hba.conf and
 * certificate rules (SQLSTATE 28000) may treat paws-top's address differently from the application's.
 */
function isAboutOurLogin({ kind, code, cause }: StackError, isPasswordInUse: boolean): boolean {
  const text = errorMessageOf(cause);
  if (/not permitted to log in/.test(text)) return !isPasswordInUse;
  if (systemErrorCodeOf(cause) === '28000' || code === 'unauthorized.no-password') return true;
  return !isPasswordInUse && (kind === 'unauthorized' || /no such user|login rejected|bouncer config error/.test(text));
}

/** Returns `ROLE "app"` for a server error with `role "app"`, or `DATABASE "shop"` for our text `… for the database shop`. */
function formatSubject(detail: string): string {
  const [, kind, name] = /\b(role|database) "(.+)"/.exec(detail) ?? /for the (database) (.+)$/.exec(detail) ?? [];
  return kind === undefined || name === undefined ? '…' : `${kind.toUpperCase()} ${quoteIdentifier(name)}`;
}

/** The server's messages are from src/backend/utils/init/postinit.c and miscinit.c. */
export const knownPostgresErrors: readonly KnownError[] = [
  {
    pattern: /default_transaction_read_only is on for the database/,
    cause: 'the database is read-only',
    fix: (detail) =>
      `Unless that is intended, run: BEGIN READ WRITE; ALTER ${formatSubject(detail)} RESET default_transaction_read_only; COMMIT. Then reconnect the clients.`,
  },
  {
    pattern: /left on by an earlier client/,
    cause: 'a pooled connection is read-only',
    fix: 'Run RECONNECT in PgBouncer. With transaction pooling, clients must use BEGIN READ ONLY instead of SET.',
  },
  {
    pattern: /search_path was left empty/,
    cause: 'a pooled connection finds no table',
    fix: 'Run RECONNECT in PgBouncer. Dump and restore directly on PostgreSQL, not through a transaction pool.',
  },
  {
    pattern: /default_transaction_read_only/,
    cause: 'new sessions are read-only',
    fix: 'Find the setting: select source, sourcefile from pg_settings where name = $$default_transaction_read_only$$',
  },
  {
    pattern: /too many connections for (role|database)/,
    cause: 'a CONNECTION LIMIT is reached',
    mayBeIntended: true,
    fix: (detail) => `Make the pools smaller, or raise the limit: ALTER ${formatSubject(detail)} CONNECTION LIMIT …`,
  },
  {
    pattern: /too many clients|connection slots are reserved/,
    cause: 'max_connections is reached',
    fix: 'Make the pools smaller, or raise max_connections and restart, on any standbys first.',
  },
  {
    pattern: /password has expired/,
    cause: "the role's VALID UNTIL has passed",
    fix: (detail) => `Set a new password or a later date: ALTER ${formatSubject(detail)} VALID UNTIL '…'`,
  },
  {
    pattern: /password authentication failed|SASL authentication failed/,
    cause: "the application's password is rejected",
    fix: "Correct the password in the application or on the server, and check the role's VALID UNTIL.",
  },
  {
    pattern: /pg_hba\.conf/,
    cause: "the application's address is not allowed",
    fix: 'Unless that is intended, add a rule to pg_hba.conf, and reload.',
  },
  {
    pattern: /not permitted to log in/,
    cause: 'the application is locked out',
    fix: (detail) => `Restore access: ALTER ${formatSubject(detail)} LOGIN`,
  },
  {
    pattern: /permission denied for database/,
    cause: 'the application is locked out',
    fix: (detail) => `Restore access: GRANT CONNECT ON ${formatSubject(detail)} TO …`,
  },
  {
    pattern: /not currently accepting connections/,
    cause: 'the application is locked out',
    fix: (detail) => `Restore access: ALTER ${formatSubject(detail)} ALLOW_CONNECTIONS true`,
  },
];
