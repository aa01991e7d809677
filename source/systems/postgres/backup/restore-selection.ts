/** Decides what of a dump is restored on a server, and under which names. Pure. */
import { formatList, sanitizeLine } from '../../../base/format.ts';
import { encodeName, quoteSqlLiteral, utf8BytesAsLatin1 } from './dump-statements.ts';
import { builtInDatabases, type DumpDatabase, type DumpSummary } from './dump-summary.ts';
import { isTemporaryRestoreName } from './restore-names.ts';
import type { RestoreServerInfo } from './restore-server.ts';

export type SelectedDatabase = DumpDatabase & {
  readonly createOptions: string;
  /** What the database keeps from the one that it replaces. `access` means the owner, the privileges and the comment. */
  readonly keeps: 'nothing' | 'access' | 'access-and-settings';
};

export type RestoreSelection = Pick<DumpSummary, 'format' | 'globals' | 'roles'> & {
  readonly databases: readonly SelectedDatabase[];
  /** Only the restore of a whole cluster changes roles that exist. */
  readonly isWholeCluster: boolean;
  /** Set only for a pg_dump file. `role` becomes the owner of objects that have none, or whose owner is in `missingOwners`. */
  readonly heir: { readonly role: string; readonly missingOwners: readonly string[] } | null;
};

type Server = Pick<RestoreServerInfo, 'properties' | 'roles' | 'login'>;

/** PostgreSQL shortens a longer name, which could then be another database's. */
const maxNameBytes = 63;

export function isRestorableName(database: string): boolean {
  const isReserved = database === 'template0' || isTemporaryRestoreName(database);
  const isPrintable = database !== '' && database === sanitizeLine(database);
  return !isReserved && isPrintable && Buffer.byteLength(database) <= maxNameBytes;
}

/** Returns why `requested` cannot be restored from the dump, worded to follow the file name in a sentence, or null. */
export function findSelectionProblem(dump: DumpSummary, requested: string | undefined): string | null {
  const database = requested ?? dump.backedUpDatabase ?? undefined;
  if (database === undefined)
    return dump.format === 'cluster'
      ? null
      : 'is a dump of one database; name the one to replace or create: paws-top restore FILE --database NAME';

  const shown = sanitizeLine(database);
  if (!isRestorableName(database))
    return `cannot be restored as "${shown}"; choose another name, of 1 to ${maxNameBytes} bytes`;

  const names = dump.databases.map(({ name }) => name);
  if (dump.format !== 'cluster' || names.includes(database)) return null;
  return `has no database "${shown}"; it has ${formatList(names.map(sanitizeLine)) || 'only roles'}`;
}

/** Returns why the server cannot create the extensions of the selected databases, or null. */
export function findExtensionProblem({ databases }: RestoreSelection, server: RestoreServerInfo): string | null {
  const needed = new Set(databases.flatMap(({ contents }) => [...contents.extensions.keys()]));
  const missing = [...needed].filter((name) => !server.availableExtensions.includes(name)).map((name) => `"${name}"`);
  if (missing.length > 0)
    return `the file needs extensions that the server lacks: ${formatList(missing)}; use an image of PostgreSQL that has them`;

  const misplaced = databases.find(
    ({ name, contents }) => contents.extensions.has('pg_cron') && name !== server.cronDatabase,
  );
  if (misplaced === undefined) return null;

  const name = sanitizeLine(misplaced.name);
  const preload = server.cronDatabase === null ? 'add pg_cron to shared_preload_libraries, ' : '';
  return `the file needs pg_cron, which the server does not run in ${name}; ${preload}set cron.database_name to ${name}, and restart the server`;
}

const findProperties = ({ properties }: Server, name: string) => properties.find((database) => database.name === name);

/** Returns the options of the server's database of that name, or else those that CREATE DATABASE would use. */
function formatLocalOptions(server: Server, name: string, owner = server.login): string {
  const { options = '' } = findProperties(server, name) ?? findProperties(server, 'template1') ?? {};
  return utf8BytesAsLatin1(` TEMPLATE template0 ${options} OWNER ${quoteSqlLiteral(owner)};`);
}

/**
 * Selects the `requested` database, or else the one that `paws-top backup --database` saved (`backedUpDatabase`), or
 * else the whole cluster. In a dump of one database, `requested` is the name under which it is restored.
 */
export function selectFromDump(dump: DumpSummary, requested: string | undefined, server: Server): RestoreSelection {
  const name = requested ?? dump.backedUpDatabase ?? undefined;
  const [first] = dump.databases;
  if (dump.format !== 'cluster' && first && name) return selectSingleDatabase(dump, { ...first, name }, server);

  const databases = dump.databases
    .filter((database) => name === undefined || database.name === name)
    .map((database): SelectedDatabase => {
      const { createOptions } = database;
      if (createOptions !== null) return { ...database, createOptions, keeps: 'nothing' };

      // pg_dumpall does not create `postgres` and `template1`, and omits their properties. Only a paws-top backup, which
      // names its project, adds the settings of `postgres`.
      const hasSettings = database.name === 'postgres' && dump.project !== null;
      const keeps = hasSettings ? 'access' : 'access-and-settings';
      return { ...database, createOptions: formatLocalOptions(server, database.name), keeps };
    });
  const { format, globals, roles } = dump;
  return { format, globals, roles, databases, isWholeCluster: name === undefined, heir: null };
}

/**
 * Selects the database of a pg_dump file. The file may come from a server with other roles and locales, so missing
 * roles are added or replaced, and this server's locale is used unless the file is a paws-top backup.
 */
function selectSingleDatabase(dump: DumpSummary, database: DumpDatabase, server: Server): RestoreSelection {
  const { format } = dump;
  const backedUpOptions = dump.backedUpDatabase === null ? null : database.createOptions;
  const { name, contents } = database;
  const existing = findProperties(server, name);
  const owner = existing?.owner ?? server.login;
  // Use the file's database properties only if the user asked for them with --create. An archive always has them, so it
  // shows no such intent.
  const bringsProperties = format === 'plain' && database.createOptions !== null && !builtInDatabases.includes(name);
  const keepsProperties = existing !== undefined && !bringsProperties && backedUpOptions === null;

  const isMissing = (role: string): boolean => !server.roles.includes(role);
  // A missing role that only has privileges is created. A missing owner is not, and the heir gets its objects.
  const roles = contents.roles.filter((role) => isMissing(role) && !contents.owners.includes(role));
  const selected: SelectedDatabase = {
    ...database,
    createOptions: backedUpOptions ?? formatLocalOptions(server, name, owner),
    openStatements: keepsProperties ? [` CONNECTION LIMIT = ${existing.connectionLimit};`] : database.openStatements,
    keeps: keepsProperties ? 'access-and-settings' : 'nothing',
  };
  return {
    format,
    databases: [selected],
    roles,
    globals: roles.map((role) => `CREATE ROLE ${encodeName(role)};`),
    isWholeCluster: false,
    heir: { role: owner, missingOwners: contents.owners.filter(isMissing) },
  };
}
