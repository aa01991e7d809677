/**
 * Decides before a backup whether it would be whole. pg_dumpall and pg_dump fail on a table that the role cannot read,
 * but they skip some other things and exit with 0.
 */
import { type ErrorCode, StackError } from '../../../base/errors.ts';
import { formatList, sanitizeLine } from '../../../base/format.ts';
import { shell } from '../../../base/quoting.ts';
import { temporaryRestoreNamePattern } from './restore-names.ts';

type DatabaseFacts = {
  readonly name: string;
  readonly allowsConnections: boolean;
  /** The role may connect and can probably read it: it is the current one, is the role's own, or the role reads all data. */
  readonly isReadable: boolean;
  readonly hasSubscriptions: boolean;
};

/** What the role that makes the backup can read. */
export type DumpScope = {
  readonly role: string;
  readonly isSuperuser: boolean;
  readonly readsPasswords: boolean;
  /** The database that the query ran in, and whether it has any tables. */
  readonly current: string;
  readonly hasTables: boolean;
  /** The current one comes first. */
  readonly databases: readonly DatabaseFacts[];
};

/** Selects a `DumpScope` as JSON. A connection limit of -2 marks what an interrupted DROP DATABASE has left (pg_database.h). */
export const dumpScopeSql = `json_build_object(
  'role', current_user,
  'isSuperuser', current_setting('is_superuser')::bool,
  'readsPasswords', has_table_privilege('pg_catalog.pg_authid', 'select'),
  'current', current_database(),
  'hasTables', exists (select from pg_catalog.pg_stat_user_tables),
  'databases', (select json_agg(json_build_object(
      'name', datname,
      'allowsConnections', datallowconn,
      'isReadable', has_database_privilege(db.oid, 'connect') and (
        datname in (current_database(), current_user) or pg_has_role(datdba, 'usage')
        or exists (select from pg_catalog.pg_roles where rolname = 'pg_read_all_data' and pg_has_role(oid, 'usage'))),
      'hasSubscriptions', exists (select from pg_catalog.pg_subscription where subdbid = db.oid)
    ) order by datname <> current_database(), datname)
    from pg_catalog.pg_database as db
    where datname <> 'template0' and datconnlimit <> -2 and datname !~ '${temporaryRestoreNamePattern()}'))`;

/** Only a superuser's pg_dump writes subscriptions; otherwise it only warns (pg_dump.c, getSubscriptions). */
const losesSubscriptions = ({ isSuperuser }: DumpScope, { hasSubscriptions }: DatabaseFacts): boolean =>
  hasSubscriptions && !isSuperuser;

/** Lists the databases that the role can back up one by one, except the server's own unless they are in use. */
export function listDumpableDatabases(scope: DumpScope): readonly string[] {
  const isUnused = (name: string): boolean =>
    ['postgres', 'template1'].includes(name) && !(name === scope.current && scope.hasTables);
  return scope.databases
    .filter((database) => database.allowsConnections && database.isReadable && !losesSubscriptions(scope, database))
    .map(({ name }) => name)
    .filter((name) => !isUnused(name));
}

const formatNames = (databases: readonly DatabaseFacts[]): string =>
  `${databases.length === 1 ? 'database' : 'databases'} ${formatList(databases.map(({ name }) => name))}`;

/** Says why a backup of all databases and roles would not be whole; null if it would. */
export function describeGaps(scope: DumpScope): string | null {
  // pg_dumpall skips a database that allows no connections, without a word (pg_dumpall.c, dumpDatabases).
  const closed = scope.databases.filter(({ allowsConnections }) => !allowsConnections);
  const open = scope.databases.filter(({ allowsConnections }) => allowsConnections);
  const unreadable = open.filter(({ name, isReadable }) => !isReadable && name !== 'template1');
  const subscribed = open.filter((database) => database.isReadable && losesSubscriptions(scope, database));
  const denied = [
    unreadable.length > 0 && `the ${formatNames(unreadable)}`,
    subscribed.length > 0 && `the subscriptions of the ${formatNames(subscribed)}`,
    !scope.readsPasswords && 'the passwords of roles',
  ].filter((part) => part !== false);
  const gaps = [
    denied.length > 0 && `the role ${scope.role} cannot read ${denied.join(', nor ')}`,
    closed.length > 0 && `ALLOW_CONNECTIONS is false for the ${formatNames(closed)}`,
  ].filter((gap) => gap !== false);
  return gaps.length === 0 ? null : sanitizeLine(gaps.join(', and '));
}

function adviseOnGaps(scope: DumpScope): string {
  const [first, ...others] = listDumpableDatabases(scope);
  const alternatives = others.length === 0 ? '' : `, and likewise for ${formatList(others)}`;
  const single = `for a whole backup of one database, run backup with ${first === undefined ? '--database NAME' : shell`--database ${first}`}${alternatives}`;
  return `${single}; for all, ${scope.isSuperuser ? 'allow those connections' : 'connect as a superuser'}`;
}

const createRefusal = (code: ErrorCode, reason: string): StackError =>
  new StackError(code, sanitizeLine(`no backup was saved, because it would be incomplete: ${reason}`));

/** Refuses a backup of the server, or of `onlyDatabase`, that would lack something. @throws StackError `precondition` */
export function assertWholeDump(scope: DumpScope, onlyDatabase: string | undefined): void {
  if (onlyDatabase !== undefined) {
    const database = scope.databases.find(({ name }) => name === onlyDatabase);
    if (database === undefined || !losesSubscriptions(scope, database)) return;
    const problem = `the role ${scope.role} cannot read the subscriptions of ${onlyDatabase}`;
    const hint = 'connect as a superuser, or leave them out with `pg_dump --create --no-subscriptions`';
    throw createRefusal('precondition.partial-backup', `${problem}; ${hint}`);
  }

  const gaps = describeGaps(scope);
  if (gaps === null) return;
  const isEmpty = listDumpableDatabases(scope).length === 0;
  throw createRefusal(
    isEmpty ? 'precondition.empty-backup' : 'precondition.partial-backup',
    `${gaps}; ${adviseOnGaps(scope)}`,
  );
}
