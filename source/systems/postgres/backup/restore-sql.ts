/**
 * The SQL that runs before and after a dump is loaded. Each database is loaded under a temporary `staged` name. One
 * transaction, the swap, then gives the old database a `replaced` name and the new one the real name. The SQL is built
 * as latin1, like the dump's lines, and returned as bytes. `run` is the name of the restore's temporary role, and of an
 * empty database for its own sessions (see `temporaryRestoreNames`).
 */

import {
  encodeName,
  formatConnectCommand,
  parseGlobalStatementNames,
  quoteSqlLiteral,
  utf8BytesAsLatin1,
} from './dump-statements.ts';
import { builtInDatabases } from './dump-summary.ts';
import { unmarkTablespacesSql } from './restore-cleanup.ts';
import { incompleteRestoreSetting, isTemporaryRestoreName, temporaryRestoreNames } from './restore-names.ts';
import { removeLentPathsSql } from './restore-search-path.ts';
import type { RestoreSelection, SelectedDatabase } from './restore-selection.ts';
import type { RestoreServerInfo } from './restore-server.ts';

export type RestorePlan = {
  readonly runId: string;
  readonly selection: RestoreSelection;
  readonly server: Pick<RestoreServerInfo, 'version' | 'catalogGrants' | 'roles' | 'ownRoles' | 'tablespaces'>;
  /** Whether to swap in empty databases first and load them afterwards. */
  readonly inPlace: boolean;
};

const toScript = (lines: readonly string[]): Buffer => Buffer.from(lines.join('\n'), 'latin1');
const quoteLiteral = (text: string): string => utf8BytesAsLatin1(quoteSqlLiteral(text));

/** Returns the name that a database has while it is loaded. */
export const loadedName = ({ runId, selection, inPlace }: RestorePlan, database: SelectedDatabase): string =>
  inPlace ? database.name : temporaryRestoreNames(runId).staged(selection.databases.indexOf(database));

const passwordClause = / PASSWORD '(?:[^']|'')*'/;

/**
 * Splits the role and tablespace statements. New objects are created `early`, because the data depends on them. Changes
 * to existing ones run `late`, in the swap. Existing roles keep their passwords and replication roles stay entirely
 * unchanged, because the members log in with the credentials in their configuration.
 */
function splitGlobals(plan: RestorePlan): { early: string[]; late: string[] } {
  const existing = new Set([...plan.server.roles, ...plan.server.ownRoles]);
  const added = new Set(plan.selection.roles.filter((role) => !existing.has(role)));
  const scheduled = plan.selection.globals.map((text) => scheduleGlobal(text, plan, added));
  return {
    early: scheduled.map(({ early }) => early).filter((text) => text !== undefined),
    late: plan.selection.isWholeCluster ? scheduled.map(({ late }) => late).filter((text) => text !== undefined) : [],
  };
}

/** Returns what to run for one statement, and when; an empty object skips it. `added` holds the roles that are created. */
function scheduleGlobal(
  text: string,
  { runId, server }: RestorePlan,
  added: ReadonlySet<string>,
): { early?: string; late?: string } {
  const [createdRole] = parseGlobalStatementNames('createRole', text);
  const [alteredRole] = parseGlobalStatementNames('alterRole', text);
  const [tablespace] = parseGlobalStatementNames('createTablespace', text);
  const definedRole = createdRole ?? alteredRole;
  const roles = definedRole === undefined ? parseGlobalStatementNames('grantRole', text) : [definedRole];

  const { run } = temporaryRestoreNames(runId);
  // A dump that was taken during another restore may have that restore's temporary role.
  if (text.split(/[ ";]/).some(isTemporaryRestoreName)) return {};
  if (text.startsWith('SET ')) return { early: text, late: text };
  if (tablespace !== undefined) {
    // The privilege marks a new tablespace, so that the cleanup can find it if the restore fails.
    const mark = `GRANT CREATE ON TABLESPACE ${encodeName(tablespace)} TO ${run};`;
    return server.tablespaces.includes(tablespace) ? {} : { early: `${text}\n${mark}` };
  }
  const [configuredRole] = parseGlobalStatementNames('setRole', text);
  if (configuredRole !== undefined && added.has(configuredRole)) return { early: text };
  if (roles.some((role) => added.has(role))) {
    // A new role joins the restore's temporary role, `run`, so that the cleanup can find it if the restore fails.
    return { early: createdRole === undefined ? text : `CREATE ROLE ${encodeName(createdRole)} IN ROLE ${run};` };
  }
  // From here on, the statement names no new role.
  if (alteredRole !== undefined)
    return server.ownRoles.includes(alteredRole) ? {} : { late: text.replace(passwordClause, '') };
  return createdRole === undefined ? { late: text } : {};
}

/** Builds SQL that creates the new roles and, for each database in the dump, an empty one open only to superusers. */
export function restoreSetupSql(plan: RestorePlan): Buffer {
  const { run, staged } = temporaryRestoreNames(plan.runId);
  // The role groups the roles that the dump adds, so that a cleanup can find them. The swap connects to the empty
  // database, because a session cannot rename the one that it is connected to.
  const start = [
    `CREATE ROLE ${run};`,
    `CREATE DATABASE ${run} TEMPLATE template0 CONNECTION LIMIT 0;`,
    `\\connect ${run}`,
  ];
  const create = ({ createOptions }: SelectedDatabase, index: number): string =>
    `CREATE DATABASE ${staged(index)} WITH CONNECTION LIMIT = 0${createOptions.replace(/^ WITH /, ' ')}`;

  const postgresIndex = plan.selection.databases.findIndex((database) => database.name === 'postgres');
  // Patroni grants system functions in `postgres` only at bootstrap, so the new `postgres` needs those grants again.
  const grants =
    postgresIndex < 0
      ? []
      : [`\\connect ${staged(postgresIndex)}`, ...plan.server.catalogGrants.map(utf8BytesAsLatin1)];
  const { early, late } = splitGlobals(plan);
  // Dry-run the late statements, so that an error in them shows up before the load.
  return toScript([
    ...start,
    ...early,
    'BEGIN;',
    ...late,
    'ROLLBACK;',
    ...plan.selection.databases.map(create),
    ...grants,
  ]);
}

/**
 * Builds SQL that finishes each loaded database. It gives ownerless objects to the role `heir`, analyses tables, and
 * removes the search_path that functions were "lent" for the load (restore-search-path.ts).
 */
export function finishLoadSql(plan: RestorePlan): Buffer {
  const { databases, heir } = plan.selection;
  return toScript(
    databases.flatMap((database) => [
      formatConnectCommand(loadedName(plan, database)),
      'SET session_replication_role = replica; -- event triggers do not fire',
      heir !== null && database.contents.owners.length === 0 ? assignObjectsSql(heir.role) : '',
      resumeTimescaleSql(database),
      // The data is complete without the planner's statistics.
      '\\set ON_ERROR_STOP off',
      "SELECT 'ANALYZE ' || relid::regclass FROM pg_stat_user_tables WHERE pg_relation_size(relid) > 0 \\gexec",
      '\\set ON_ERROR_STOP on',
      removeLentPathsSql,
    ]),
  );
}

/**
 * Builds SQL that gives the loaded objects to `role`. REASSIGN OWNED is not used, because it would also transfer the
 * superuser's other databases. Objects that belong to an extension or to another object are skipped. Sequences come
 * last, because a column's sequence changes its owner only with its table.
 */
const assignObjectsSql = (role: string): string => `
SELECT format('ALTER %s %s OWNER TO %I', replace(type, 'aggregate', 'routine'), identity, ${quoteLiteral(role)})
FROM (SELECT tableoid, oid, relowner FROM pg_class WHERE relkind IN ('r', 'p', 'v', 'm', 'f', 'S')
  UNION ALL SELECT tableoid, oid, proowner FROM pg_proc UNION ALL SELECT tableoid, oid, typowner FROM pg_type
  UNION ALL SELECT tableoid, oid, nspowner FROM pg_namespace
  UNION ALL SELECT 'pg_largeobject'::regclass, oid, lomowner FROM pg_largeobject_metadata
) AS object (class, id, owner), pg_identify_object(class, id, 0)
WHERE id >= 16384 AND pg_get_userbyid(owner) = current_user AND current_user <> ${quoteLiteral(role)}
  AND NOT EXISTS (SELECT FROM pg_depend WHERE (classid, objid, objsubid) = (class, id, 0) AND deptype IN ('e', 'i'))
ORDER BY type = 'sequence' \\gexec`;

/** Ends TimescaleDB's restore mode, which checks its version and starts its scheduler (timescaledb, sql/restoring.sql). */
function resumeTimescaleSql({ contents }: SelectedDatabase): string {
  const schema = contents.extensions.get('timescaledb');
  return schema === undefined ? '' : `SELECT ${schema}.timescaledb_post_restore();`;
}

/** Restarts TimescaleDB's job schedulers, which the swap has ended. The script is empty if no database uses TimescaleDB. */
export const restartSchedulersSql = ({ selection }: RestorePlan): Buffer =>
  toScript(
    selection.databases
      .filter(({ contents }) => contents.extensions.has('timescaledb'))
      .flatMap((database) => [formatConnectCommand(database.name), resumeTimescaleSql(database)]),
  );

/**
 * Builds one transaction that gives every new database its real name and changes the existing roles. ALTER DATABASE …
 * RENAME is transactional. It blocks new connections, then waits 5 s for existing ones to end (dbcommands.c,
 * RenameDatabase); `terminateSessionsSql` terminates them.
 */
export function swapDatabasesSql(plan: RestorePlan): Buffer {
  const { run, staged, replaced } = temporaryRestoreNames(plan.runId);

  const swap = (database: SelectedDatabase, index: number): readonly string[] => {
    const lines = [
      // Check again, because the database may have been created or dropped during the load.
      `SELECT EXISTS (SELECT FROM pg_database WHERE datname = ${quoteLiteral(database.name)}) AS found \\gset`,
      '\\if :found',
      `ALTER DATABASE ${encodeName(database.name)} RENAME TO ${replaced(index)};`,
      '\\endif',
      `ALTER DATABASE ${staged(index)} RENAME TO ${encodeName(database.name)};`,
    ];

    if (isBuiltIn(database) || !plan.inPlace) lines.push(...openToClientsSql(database));
    if (database.keeps !== 'nothing') lines.push(copyProperties(replaced(index), database));
    if (plan.inPlace)
      lines.push(`ALTER DATABASE ${encodeName(database.name)} SET ${incompleteRestoreSetting} = '${plan.runId}';`);
    return lines;
  };

  const swaps = plan.selection.databases.map((database, index) => ({ database, lines: swap(database, index) }));
  return toScript([
    'BEGIN;',
    // Patroni cannot connect while the locks are held, so this commit must not wait for a standby.
    "SET LOCAL synchronous_commit = local; SET LOCAL lock_timeout = '3s';",
    unmarkTablespacesSql(run),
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
export const finishInPlaceRestoreSql = ({ selection }: RestorePlan): Buffer =>
  toScript([
    'BEGIN;',
    ...selection.databases.flatMap((database) => [
      ...(isBuiltIn(database) ? [] : openToClientsSql(database)),
      `ALTER DATABASE ${encodeName(database.name)} RESET ${incompleteRestoreSetting};`,
    ]),
    'COMMIT;',
  ]);

/** Whether this is `postgres` or `template1`, which stay open during an in-place restore for the cluster's own programs. */
const isBuiltIn = ({ name }: SelectedDatabase): boolean => builtInDatabases.includes(name);

const openToClientsSql = (database: SelectedDatabase): readonly string[] =>
  [' CONNECTION LIMIT = -1;', ...database.openStatements].map(
    (rest) => `ALTER DATABASE ${encodeName(database.name)}${rest}`,
  );

/** Copies the old database's properties. Settings are moved in the catalog, because SET would need each one's type. */
const copyProperties = (from: string, to: SelectedDatabase): string => `DO $paws_top$
DECLARE old pg_database; new pg_database; item record;
BEGIN
  SELECT * INTO new FROM pg_database WHERE datname = ${quoteLiteral(to.name)};
  SELECT * INTO old FROM pg_database WHERE datname = '${from}';
  IF NOT FOUND THEN RETURN; END IF;
  EXECUTE format('ALTER DATABASE %I OWNER TO %s', new.datname, old.datdba::regrole);
  EXECUTE format('ALTER DATABASE %I CONNECTION LIMIT %s IS_TEMPLATE %L', new.datname,
    ${isBuiltIn(to) ? 'old' : 'new'}.datconnlimit, old.datistemplate::text);
  EXECUTE format('COMMENT ON DATABASE %I IS %L', new.datname, shobj_description(old.oid, 'pg_database'));
  IF old.datacl IS NOT NULL THEN
    EXECUTE format('REVOKE ALL ON DATABASE %I FROM PUBLIC, %s', new.datname, old.datdba::regrole);
    FOR item IN SELECT * FROM aclexplode(old.datacl) LOOP
      EXECUTE format('GRANT %s ON DATABASE %I TO %s %s', item.privilege_type, new.datname,
        CASE item.grantee WHEN 0 THEN 'PUBLIC' ELSE item.grantee::regrole::text END,
        CASE WHEN item.is_grantable THEN 'WITH GRANT OPTION' END);
    END LOOP;
  END IF;
  IF ${to.keeps === 'access-and-settings'} THEN
    DELETE FROM pg_db_role_setting WHERE setdatabase = new.oid;
    UPDATE pg_db_role_setting SET setdatabase = new.oid WHERE setdatabase = old.oid;
    EXECUTE format('ALTER DATABASE %I RESET ${incompleteRestoreSetting}', new.datname);
  END IF;
END $paws_top$;`;
