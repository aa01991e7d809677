/**
 * The SQL that runs before and after a dump is loaded. Each database is loaded under a temporary `staged` name. One
 * transaction, the swap, then gives the old database a `replaced` name and the new one the real name. The SQL is built
 * as latin1, like the dump's lines, and returned as bytes.
 */

import { quoteIdentifier } from '../../kit/sql-identifier.ts';
import { parseGlobalStatementNames, quoteSqlLiteral } from './dump-statements.ts';
import type { DumpDatabase, DumpSummary } from './dump-summary.ts';
import { incompleteRestoreSetting, isTemporaryRestoreName, temporaryRestoreNames } from './restore-names.ts';
import { utf8BytesAsLatin1 } from './restore-rewrite.ts';
import type { RestoreServerInfo } from './restore-server.ts';

export type RestorePlan = {
  readonly runId: string;
  readonly dump: Pick<DumpSummary, 'databases' | 'globals'>;
  readonly server: Pick<RestoreServerInfo, 'createOptions' | 'catalogGrants' | 'roles' | 'ownRoles' | 'tablespaces'>;
  /** Whether to swap in empty databases first and load them afterwards. */
  readonly inPlace: boolean;
};

const toScript = (lines: readonly string[]): Buffer => Buffer.from(lines.join('\n'), 'latin1');
const encodeName = (text: string): string => utf8BytesAsLatin1(quoteIdentifier(text));
const quoteLiteral = (text: string): string => utf8BytesAsLatin1(quoteSqlLiteral(text));

/** The first line of a dump may start with a UTF-8 byte order mark. */
const commentLine = /^(\xef\xbb\xbf)?--/;
const passwordClause = / PASSWORD '(?:[^']|'')*'/;

/**
 * Splits the role and tablespace statements. New objects are created `early`, because the data depends on them. Changes
 * to existing ones run `late`, in the swap. Existing roles keep their passwords and replication roles stay entirely
 * unchanged, because the members log in with the credentials in their configuration.
 */
function splitGlobals(plan: RestorePlan): { early: string[]; late: string[] } {
  const existing = new Set([...plan.server.roles, ...plan.server.ownRoles]);
  const scheduled = plan.dump.globals.map((text) => scheduleGlobal(text, plan, existing));
  return {
    early: scheduled.map(({ early }) => early).filter((text) => text !== undefined),
    late: scheduled.map(({ late }) => late).filter((text) => text !== undefined),
  };
}

/** Returns what to run for one statement, and when; an empty object skips it. `existing` holds the server's roles. */
function scheduleGlobal(
  text: string,
  { runId, server }: RestorePlan,
  existing: ReadonlySet<string>,
): { early?: string; late?: string } {
  const [created] = parseGlobalStatementNames('createRole', text);
  const [altered] = parseGlobalStatementNames('alterRole', text);
  const [tablespace] = parseGlobalStatementNames('createTablespace', text);
  const definedRole = created ?? altered;
  const roles = definedRole === undefined ? parseGlobalStatementNames('grantRole', text) : [definedRole];

  const isPsqlCommand = text.startsWith('\\');
  if (commentLine.test(text) || isPsqlCommand || roles.some(isTemporaryRestoreName)) return {};
  if (text.startsWith('SET ')) return { early: text, late: text };
  if (tablespace !== undefined) return server.tablespaces.includes(tablespace) ? {} : { early: text };
  if (roles.some((role) => !existing.has(role))) {
    // A new role joins the restore's temporary role, `run`, so that the cleanup can find it if the restore fails.
    const { run } = temporaryRestoreNames(runId);
    return { early: created === undefined ? text : `CREATE ROLE ${encodeName(created)} IN ROLE ${run};` };
  }
  // From here on, every role that the statement names exists already.
  if (altered !== undefined) return server.ownRoles.includes(altered) ? {} : { late: text.replace(passwordClause, '') };
  return created === undefined ? { late: text } : {};
}

/** Builds SQL that creates the new roles and, for each database in the dump, an empty one open only to superusers. */
export function restoreSetupSql(plan: RestorePlan): Buffer {
  const { staged } = temporaryRestoreNames(plan.runId);

  const create = (database: DumpDatabase, index: number): string => {
    // A dump has no CREATE DATABASE for `postgres` and `template1`, so they get the options that they have now.
    const options =
      database.createOptions ??
      utf8BytesAsLatin1(` TEMPLATE template0 ${plan.server.createOptions[database.name] ?? ''};`);
    return `CREATE DATABASE ${staged(index)} WITH CONNECTION LIMIT = 0${options.replace(/^ WITH /, ' ')}`;
  };

  const postgresIndex = plan.dump.databases.findIndex((database) => database.name === 'postgres');
  const grants =
    postgresIndex < 0
      ? []
      : [`\\connect ${staged(postgresIndex)}`, ...plan.server.catalogGrants.map(utf8BytesAsLatin1)];
  const { early, late } = splitGlobals(plan);
  // Dry-run the late statements, so that an error in them shows up before the load.
  return toScript([...early, 'BEGIN;', ...late, 'ROLLBACK;', ...plan.dump.databases.map(create), ...grants]);
}

/**
 * Builds one transaction that gives every new database its real name and changes the existing roles. ALTER DATABASE …
 * RENAME is transactional. It blocks new connections, then waits 5 s for existing ones to end (dbcommands.c,
 * RenameDatabase); `terminateSessionsSql` terminates them.
 */
export function swapDatabasesSql(plan: RestorePlan): Buffer {
  const { run, staged, replaced } = temporaryRestoreNames(plan.runId);

  const swap = (database: DumpDatabase, index: number): readonly string[] => {
    const lines = [
      // Check again, because the database may have been created or dropped during the load.
      `SELECT EXISTS (SELECT FROM pg_database WHERE datname = ${quoteLiteral(database.name)}) AS found \\gset`,
      '\\if :found',
      `ALTER DATABASE ${encodeName(database.name)} RENAME TO ${replaced(index)};`,
      '\\endif',
      `ALTER DATABASE ${staged(index)} RENAME TO ${encodeName(database.name)};`,
    ];

    const isBuiltIn = database.createOptions === null;
    if (isBuiltIn || !plan.inPlace) lines.push(...openToClientsSql(database));
    if (isBuiltIn) lines.push(copyProperties(replaced(index), database.name));
    if (plan.inPlace)
      lines.push(`ALTER DATABASE ${encodeName(database.name)} SET ${incompleteRestoreSetting} = '${plan.runId}';`);
    return lines;
  };

  const swaps = plan.dump.databases.map((database, index) => ({ database, lines: swap(database, index) }));
  return toScript([
    'BEGIN;',
    // Patroni cannot connect while the locks are held, so this commit must not wait for a standby. The next one will.
    "SET LOCAL synchronous_commit = local; SET LOCAL lock_timeout = '3s';",
    // Once the temporary role is gone, other sessions know that the swap has committed.
    `DROP ROLE ${run};`,
    ...splitGlobals(plan).late,
    // Lock `postgres` last, because Patroni connects to it.
    ...swaps.filter(({ database }) => database.name !== 'postgres').flatMap(({ lines }) => lines),
    ...swaps.filter(({ database }) => database.name === 'postgres').flatMap(({ lines }) => lines),
    'COMMIT;',
  ]);
}

/**
 * Builds SQL that runs alongside the swap and terminates the sessions in each database that the swap has locked. It
 * loops until the swap has dropped the temporary role, or for at most two minutes.
 */
export function terminateSessionsSql({ runId }: RestorePlan): string {
  return `SET default_transaction_isolation = 'read committed';
DO $$ BEGIN
  WHILE EXISTS (SELECT FROM pg_roles WHERE rolname = '${temporaryRestoreNames(runId).run}') AND clock_timestamp() < now() + '2 min' LOOP
    PERFORM pg_stat_clear_snapshot();
    PERFORM pg_terminate_backend(client.pid) FROM pg_locks AS lock
      JOIN pg_stat_activity AS swap ON swap.pid = lock.pid AND swap.datname = current_database()
      JOIN pg_stat_activity AS client ON client.datid = lock.objid
      WHERE lock.classid = 'pg_database'::regclass AND lock.mode = 'AccessExclusiveLock' AND lock.granted;
    PERFORM pg_sleep(0.02);
  END LOOP;
END $$;`;
}

/** Builds SQL that lets clients connect to the databases again after an in-place restore. */
export const finishInPlaceRestoreSql = ({ dump }: RestorePlan): Buffer =>
  toScript([
    'BEGIN;',
    ...dump.databases.flatMap((database) => [
      ...(database.createOptions === null ? [] : openToClientsSql(database)),
      `ALTER DATABASE ${encodeName(database.name)} RESET ${incompleteRestoreSetting};`,
    ]),
    'COMMIT;',
  ]);

const openToClientsSql = (database: DumpDatabase): readonly string[] =>
  [' CONNECTION LIMIT = -1;', ...database.openStatements].map(
    (rest) => `ALTER DATABASE ${encodeName(database.name)}${rest}`,
  );

/**
 * A dump omits the properties of `postgres` and `template1`, so their owner, privileges, limit, comment and settings
 * are taken from the old databases. Settings are moved in the catalog, because SET would require each one's type.
 */
const copyProperties = (from: string, to: string): string => `DO $$
DECLARE old pg_database; new pg_database; item record;
BEGIN
  SELECT * INTO new FROM pg_database WHERE datname = '${to}';
  SELECT * INTO old FROM pg_database WHERE datname = '${from}';
  IF NOT FOUND THEN RETURN; END IF;
  EXECUTE format('ALTER DATABASE ${to} OWNER TO %s', old.datdba::regrole);
  EXECUTE format('ALTER DATABASE ${to} CONNECTION LIMIT %s IS_TEMPLATE %L', old.datconnlimit, old.datistemplate::text);
  EXECUTE format('COMMENT ON DATABASE ${to} IS %L', shobj_description(old.oid, 'pg_database'));
  IF old.datacl IS NOT NULL THEN
    EXECUTE format('REVOKE ALL ON DATABASE ${to} FROM PUBLIC, %s', old.datdba::regrole);
    FOR item IN SELECT * FROM aclexplode(old.datacl) LOOP
      EXECUTE format('GRANT %s ON DATABASE ${to} TO %s %s', item.privilege_type,
        CASE item.grantee WHEN 0 THEN 'PUBLIC' ELSE item.grantee::regrole::text END,
        CASE WHEN item.is_grantable THEN 'WITH GRANT OPTION' END);
    END LOOP;
  END IF;
  DELETE FROM pg_db_role_setting WHERE setdatabase = new.oid;
  UPDATE pg_db_role_setting SET setdatabase = new.oid WHERE setdatabase = old.oid;
  ALTER DATABASE ${to} RESET ${incompleteRestoreSetting};
END $$;`;
