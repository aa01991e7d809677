/** Lists the unlogged tables, which crash recovery empties and standbys do not copy (PostgreSQL manual, "CREATE TABLE"). */
import { fallbackOnStackError } from '../../base/errors.ts';
import { formatFullList, formatList, sanitizeLine } from '../../base/format.ts';
import type { MemberAccess } from '../../model/access.ts';
import { inDatabase, queryPostgresOnce, withMonitoringClient } from './query-once.ts';

/** Limits the search, which opens a connection to each database. A new tunnel through SSH can take seconds. */
const maxSearchMs = 10_000;
const maxNames = 20;

const databasesQuery = `select datname as name, has_database_privilege(oid, 'connect') as is_open from pg_database
  where datallowconn and not datistemplate and not pg_is_in_recovery() order by 1`;
const tablesQuery = `set local search_path to pg_catalog, pg_temp;
  select oid::regclass::text as name from pg_class where relpersistence = 'u' and relkind = 'r' order by 1`;

/** Implements `DataRules.describeCrashLoss`. */
export async function describeUnloggedTables(access: MemberAccess): Promise<string | null> {
  const databases = await queryPostgresOnce(access, databasesQuery, []);
  const deadline = performance.now() + maxSearchMs;
  const tables: string[] = [];
  const unread: string[] = [];
  for (const { name, is_open } of databases) {
    const database = String(name);
    const read = () =>
      withMonitoringClient(inDatabase(access, database), maxSearchMs, (client) =>
        client.query<{ name: string }>(tablesQuery, []),
      ).catch(fallbackOnStackError(null));
    const rows = is_open && performance.now() < deadline ? await read() : null;
    if (rows === null) unread.push(database);
    else tables.push(...rows.map((table) => `${table.name} in ${database}`));
  }

  const named = tables.slice(0, maxNames);
  if (tables.length > maxNames) named.push(`${tables.length - maxNames} more`);
  if (unread.length > 0) named.push(`any in ${formatList(unread)}, which could not be checked`);
  return named.length === 0 ? null : sanitizeLine(`empties its unlogged tables: ${formatFullList(named)}`);
}
