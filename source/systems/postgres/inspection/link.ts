/** Finds why an application cannot connect: TLS, pg_hba.conf, login, database or privileges. Uses the catalogs or its error. */

import { fallbackOnStackError } from '../../../base/errors.ts';
import { closestMatch } from '../../../base/nearest.ts';
import { shell } from '../../../base/quoting.ts';
import { nameSetting } from '../../../config/clients/settings.ts';
import type { LinkProblem } from '../../../model/link.ts';
import { quoteIdentifier } from '../../clients/sql-identifier.ts';
import { adviseSetting, type LinkAttempt, type LinkCheck, nameServerPassword } from '../../contract/diagnosis/links.ts';
import type { PostgresReader } from '../reader.ts';
import { withPostgresReader } from '../reader.ts';
import { findHbaRejection, type HbaRule, mayReadHbaRulesSql, needsPassword, readHbaRules } from './hba.ts';
import { matchesStoredPassword } from './stored-password.ts';

/** A value is null if the role or the database that it is about does not exist. */
type Catalogs = {
  readonly has_tls: boolean;
  readonly may_read_hba: boolean;
  readonly can_login: boolean | null;
  readonly is_expired: boolean | null;
  readonly allows_connections: boolean | null;
  readonly may_connect: boolean | null;
  readonly databases: readonly string[];
};
type Facts = Partial<Catalogs> & {
  readonly rules?: readonly HbaRule[] | null;
  readonly isPasswordRight?: boolean | null;
};
/**
 * What each check gets. `settings` are the application's, and `error` is what it has logged, if anything. `role` and
 * `database` are '' if they are unknown. `facts` is empty if paws-top cannot log in.
 */
type ExaminedLink = LinkAttempt & Readonly<Record<'member' | 'role' | 'database', string>> & { readonly facts: Facts };

const catalogsSql = `select current_setting('ssl') = 'on' as has_tls, ${mayReadHbaRulesSql} as may_read_hba,
  rolcanlogin as can_login, rolvaliduntil < now() as is_expired, datallowconn as allows_connections,
  has_database_privilege(r.oid, d.oid, 'connect') as may_connect,
  array(select datname::text from pg_database where not datistemplate and datname <> 'postgres' limit 50) as databases
  from (select) as one left join pg_roles r on rolname = $1 left join pg_database d on datname = $2`;

export async function checkPostgresLink(attempt: LinkAttempt): Promise<LinkCheck> {
  const { settings, server, error } = attempt;
  // What the application's settings do not name may be quoted in its error.
  const role = settings.user ?? /(?:user|role) "([\w.@-]+)"/.exec(error?.text ?? '')?.[1] ?? '';
  const database = settings.database ?? /database "([\w.-]+)"/.exec(error?.text ?? '')?.[1] ?? '';

  async function readFacts(client: PostgresReader): Promise<Facts> {
    const [catalogs] = await client.query<Catalogs>(catalogsSql, [role, database]);
    const rules = catalogs?.may_read_hba ? await readHbaRules(client) : null;
    const isPasswordRight =
      role && settings.password ? await matchesStoredPassword(client, role, settings.password) : null;
    return { ...catalogs, rules, isPasswordRight };
  }

  const facts = await withPostgresReader(server.access, readFacts).catch(fallbackOnStackError<Facts>({}));
  const link: ExaminedLink = { ...attempt, member: server.access.member.name, role, database, facts };
  const problem = checkTls(link) ?? checkHba(link) ?? checkRole(link) ?? checkPassword(link) ?? checkDatabase(link);
  return problem === null && facts.isPasswordRight == null
    ? { problem, detail: 'the password was not checked' }
    : { problem };
}

/** Tells the user how to run `sql`. docker exec needs no password, because the official image trusts its socket. */
function adviseSql({ server: { access, details }, member }: ExaminedLink, sql: string): string {
  if (details?.origin.folder === undefined) return `Run ${sql} on ${member}.`;
  const user = access.postgres?.credentials.username ?? 'postgres';
  return `Run ${sql} in:\n${shell`docker exec -it ${details.container.name} psql -U ${user} postgres`}`;
}

/** Returns a note if `variable` has this value already: the official image applies it only to an empty data directory. */
const explainOldVolume = ({ server }: ExaminedLink, variable: string, value: string | null): string =>
  server.details?.env[variable] === value ? `; ${variable} applies only to an empty volume` : '';

function checkTls({ settings, facts, member, error }: ExaminedLink): LinkProblem | null {
  const isRequired = /^(require|verify)/.test(settings.options.sslmode ?? '');
  // Some drivers require TLS by default, which only their error shows.
  if (facts.has_tls === false && (isRequired || error?.kind === 'tls')) {
    const fix = `${adviseSetting(settings, 'sslmode', 'disable')}, or turn ssl on in ${member}.`;
    return { step: 'tls', text: `it requires TLS, but ${member} has ssl off`, fix };
  }
  if (error?.kind !== 'tls' || !/certificate/i.test(error.text)) return null;

  const fix = `Give the client the CA of ${member} (sslrootcert), and use a certificate that is valid for ${settings.servers[0]?.host}.`;
  return { step: 'tls', text: `it does not accept the TLS certificate of ${member}`, fix };
}

/** Describes the application as pg_hba.conf sees it. The server's own error is the best source for its address. */
function toRemoteClient({ role, database, sourceAddress, settings, facts, error }: ExaminedLink) {
  const errorText = error?.kind === 'hba' ? error.text : '';
  const address = /host "([\da-f.:]+)"/.exec(errorText)?.[1] ?? sourceAddress ?? '';
  const isPlain =
    facts.has_tls === false || settings.options.sslmode === 'disable' || /no encryption|SSL off/.test(errorText);
  return { role, database, address, ...(isPlain && { isEncrypted: false }) };
}

function checkHba(link: ExaminedLink): LinkProblem | null {
  const { role, database, member, settings, facts, error } = link;
  const client = toRemoteClient(link);
  const rules = role && database ? facts.rules : null;
  const isRejectedByRules = rules != null && findHbaRejection(rules, client) !== null;
  if (!isRejectedByRules && error?.kind !== 'hba') return null;

  const admitsWithTls = isRejectedByRules && findHbaRejection(rules, { ...client, isEncrypted: true }) === null;
  if (facts.has_tls && admitsWithTls) {
    const fix = `${adviseSetting(settings, 'sslmode', 'require')}.`;
    return { step: 'tls', text: `it does not use TLS, which pg_hba.conf of ${member} requires (hostssl)`, fix };
  }

  const names = [database, role].map((name) => (name ? quoteIdentifier(name) : 'all')).join(' ');
  return {
    step: 'pg_hba',
    text: `pg_hba.conf of ${member} does not admit ${role || 'it'} from ${client.address || 'its address'}`,
    fix: `Put this line first in pg_hba.conf, then run SELECT pg_reload_conf():\nhost ${names} samenet scram-sha-256`,
  };
}

function checkRole(link: ExaminedLink): LinkProblem | null {
  const { role, member, settings, facts } = link;
  if (role === '') return null;
  if (facts.can_login === null) {
    const sql = `CREATE ROLE ${quoteIdentifier(role)} LOGIN PASSWORD '…' (with ${nameSetting(settings, 'password')})`;
    const text = `the role ${role} (${nameSetting(settings, 'user')}) does not exist on ${member}`;
    return { step: 'login', text: text + explainOldVolume(link, 'POSTGRES_USER', role), fix: adviseSql(link, sql) };
  }
  if (facts.can_login !== false) return null;
  return {
    step: 'login',
    text: `the role ${role} has NOLOGIN`,
    fix: adviseSql(link, `ALTER ROLE ${quoteIdentifier(role)} LOGIN`),
  };
}

/**
 * Returns the application's password. If no variable holds the application's address, and the server rejects paws-top's
 * login too, it returns paws-top's password instead.
 */
function findRejectedPassword({ settings, server, snapshot, member }: ExaminedLink): string | null {
  const polled = snapshot.postgres?.find(({ name }) => name === member);
  const isOwnRejected = settings.variable === null && polled?.reading.problem?.kind === 'unauthorized';
  return isOwnRejected ? (server.access.postgres?.credentials.password ?? null) : settings.password;
}

function checkPassword(link: ExaminedLink): LinkProblem | null {
  const { role, facts, error } = link;
  const isRejected = error?.kind === 'login';
  const isPasswordRequired = facts.rules != null && needsPassword(facts.rules, toRemoteClient(link));
  if (role === '' || !(isRejected || isPasswordRequired)) return null;

  if (facts.is_expired) {
    const fix = adviseSql(link, `ALTER ROLE ${quoteIdentifier(role)} VALID UNTIL '…' (with a later date)`);
    return { step: 'login', text: `the password of ${role} has expired`, fix };
  }
  // The stored hash decides. If it could not be compared, the application's error does.
  const isAccepted = facts.isPasswordRight ?? !isRejected;
  return isAccepted ? null : explainWrongPassword(link);
}

function explainWrongPassword(link: ExaminedLink): LinkProblem {
  const { role, member, settings, server, facts } = link;
  const setting = nameSetting(settings, 'password');
  // The server's variable POSTGRES_PASSWORD says something only about the role that paws-top itself logs in as.
  const ownLogin = server.access.postgres?.credentials;
  const isOwnRole = (ownLogin?.username ?? 'postgres') === role;
  const oldVolume = isOwnRole ? explainOldVolume(link, 'POSTGRES_PASSWORD', findRejectedPassword(link)) : '';
  if (oldVolume !== '') {
    const fix = adviseSql(link, `ALTER ROLE ${quoteIdentifier(role)} PASSWORD '…' (with the new password)`);
    // If paws-top cannot log in, it cannot tell a missing role from a wrong password.
    const mayBeMissing = facts.can_login === undefined && role !== 'postgres';
    const otherwise = mayBeMissing
      ? '\nIf that role does not exist, POSTGRES_USER has changed too: restore its former value.'
      : '';
    return { step: 'login', text: `${member} rejects the password of ${role}${oldVolume}`, fix: fix + otherwise };
  }

  const serverVariable = isOwnRole ? nameServerPassword(server, ownLogin?.password ?? null) : null;
  const source = serverVariable || `the password of ${role}`;
  // PostgreSQL gives a client the same error for a missing role as for a wrong password (src/backend/libpq/auth.c).
  if (link.hasClientExited && facts.isPasswordRight == null) {
    const text = `its login as ${role} was rejected when it last ran; whether its password works now could not be checked`;
    const fix = `If the role was created or changed since, start the client again. Otherwise:\n${adviseSetting(settings, 'password', source)}.`;
    return { step: 'login', text, fix };
  }

  const text =
    settings.password === null
      ? `it does not send the right password for ${role}`
      : `${setting} is wrong for the role ${role}`;
  return { step: 'login', text, fix: `${adviseSetting(settings, 'password', source)}.` };
}

function checkDatabase(link: ExaminedLink): LinkProblem | null {
  const { role, database, member, settings, facts, error } = link;
  if (database === '') return null;

  const name = quoteIdentifier(database);
  // The column is undefined if the catalogs could not be read, and null if they have no such database.
  const isMissing =
    facts.allows_connections === undefined ? error?.kind === 'database' : facts.allows_connections === null;
  if (isMissing) {
    const { databases = [] } = facts;
    const oldVolume = explainOldVolume(link, 'POSTGRES_DB', database);
    const existing = closestMatch(database, databases) ?? (databases.length === 1 ? databases[0] : undefined);
    const create = adviseSql(link, `CREATE DATABASE ${name}${role && ` OWNER ${quoteIdentifier(role)}`}`);
    const fix =
      existing === undefined ? create : `${adviseSetting(settings, 'database', existing)}, or create it. ${create}`;
    return { step: 'database', text: `the database ${database} does not exist on ${member}${oldVolume}`, fix };
  }
  if (facts.allows_connections === false) {
    const fix = adviseSql(link, `ALTER DATABASE ${name} ALLOW_CONNECTIONS true`);
    return { step: 'privileges', text: `the database ${database} allows no connections`, fix };
  }
  if (facts.may_connect !== false) return null;

  const fix = adviseSql(link, `GRANT CONNECT ON DATABASE ${name} TO ${quoteIdentifier(role)}`);
  return { step: 'privileges', text: `the role ${role} lacks the CONNECT privilege on the database ${database}`, fix };
}
