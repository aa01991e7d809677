/** Finds where a PostgreSQL server keeps its data, so that the guard can tell whether a change would destroy it. */
import { posix } from 'node:path';
import { fallbackOnStackError } from '../../base/errors.ts';
import type { MemberAccess } from '../../model/access.ts';
import type { DataLocation, DataRules, DataSetup, LocatedMember, ServerSettings } from '../contract/data-rules.ts';
import { extractCommands } from '../find/command.ts';
import type { ReadContainerFile } from '../find/discovery-types.ts';
import { expandIncludes } from '../find/includes.ts';
import { mayOverrideDirectory } from '../find/start-script.ts';
import { queryPostgresOnce, withMonitoringClient } from './query-once.ts';
import type { PostgresReport } from './types.ts';
import { describeUnloggedTables } from './unlogged-tables.ts';

/** Selects the data and tablespace directories. It checks the privilege first, because a refusal would be logged. */
const directoriesQuery = `select array(select pg_tablespace_location(oid) from pg_tablespace) as tablespaces,
  case when pg_has_role('pg_read_all_settings', 'usage') then current_setting('data_directory') end as data`;

/** It checks the privilege first, because a refusal would be logged. */
export const checkpoint = (access: MemberAccess): Promise<void> =>
  withMonitoringClient(access, 60_000, async (client) => {
    const [row] = await client.query<{ is_superuser: string }>('show is_superuser', []);
    if (row?.is_superuser === 'on') await client.query('checkpoint', []);
  });

/**
 * Lists the directories with the server's data, because the WAL and the tables may each be a mount or a link of their own.
 * Falls back to `readConfigured` if the server does not report its data directory.
 */
export async function locatePostgresData(
  { access }: LocatedMember,
  readConfigured: () => Promise<string | null>,
): Promise<DataLocation> {
  const rows =
    access === null ? [] : await queryPostgresOnce(access, directoriesQuery, []).catch(fallbackOnStackError([]));
  const { data: reported, tablespaces } = rows[0] ?? {};
  const data = typeof reported === 'string' ? reported : await readConfigured();
  if (data === null) return { directories: null };

  const elsewhere = Array.isArray(tablespaces) ? tablespaces.map(String).filter(posix.isAbsolute) : [];
  const directories = [data, posix.join(data, 'pg_wal'), posix.join(data, 'base'), ...elsewhere];
  return { directories, isReported: data === reported };
}

/** Returns the data directory from the command line, or else from the variables of the official and Bitnami images. */
export function findConfiguredDataDirectory({ argv, env }: ServerSettings): string | null {
  const command = argv.join(' ');
  // Such as `-c data_directory=/data`, and `-D /data` or `--pgdata=/data`.
  const setting = /[ -]data[_-]directory=(\/[^\s'"]+)/.exec(command)?.[1];
  const option = / (?:-D ?|--pgdata[= ])(\/[^\s'"]+)/.exec(command)?.[1];
  const imageDefault = env.BITNAMI_APP_NAME?.startsWith('postgresql') ? '/bitnami/postgresql/data' : null;
  return setting ?? option ?? env.PGDATA ?? env.POSTGRESQL_DATA_DIR ?? env.POSTGRESQL_VOLUME_DIR ?? imageDefault;
}

const includeLine = /^\s*include(?:_if_exists)?[\s=]+'([^']+)'/i;
const dataDirectoryLine = /^[ \t]*data_directory[ \t=]+'([^']+)'/gim;

/**
 * Finds the directory that the server would use if it started now, from `data_directory` in postgresql.conf, which
 * overrides -D and PGDATA (manual, "File Locations"). Returns null if the command and the variables alone decide.
 */
async function readPostgresSetup({ argv, env }: ServerSettings, read: ReadContainerFile): Promise<DataSetup | null> {
  const commands = extractCommands(argv, env);
  const words = commands.flatMap(({ path, args }) => [path, ...args]);
  const declared = findConfiguredDataDirectory({ argv: words, env });
  const configFileOption = /config[_-]file=(\S+)/.exec(words.join(' '))?.[1];
  const source = configFileOption ?? (declared && posix.join(declared, 'postgresql.conf'));
  // `data_directory` on the command line overrides the file.
  if (!source || words.some((word) => /data[_-]directory=/.test(word))) return null;

  const mainText = await read(source);
  const text = await expandIncludes(mainText ?? '', includeLine, (name) =>
    read(posix.resolve('/', source, '..', name)),
  );
  const configured = [...text.matchAll(dataDirectoryLine)].at(-1)?.[1];
  if (configFileOption === undefined && configured === undefined) return null;
  if (mainText === null) return { directory: null, source, isCertain: false };

  const mayBeIncluded = configured === undefined && /^[ \t]*include/im.test(mainText);
  return {
    directory: configured ?? declared,
    source,
    isCertain: !mayBeIncluded && !(await mayOverrideDirectory('postgres', { argv, env }, read)),
  };
}

/** Describes where a server's data is and which members have a copy, for the checks that prevent accidental data loss. */
export const postgresDataRules: DataRules<PostgresReport> = {
  locate: (member) => locatePostgresData(member, async () => findConfiguredDataDirectory(member.details)),
  storedFiles: { markers: ['PG_VERSION'], folders: ['data', 'pgdata', 'userdata', 'main'] },
  findDeclaredDirectory: findConfiguredDataDirectory,
  readSetup: readPostgresSetup,
  describeCrashLoss: describeUnloggedTables,
  checkpoint,
  // Whether an empty server gets its data back is up to its entry point, which may clone the primary or run initdb.
  refills: () => 'unknown',
  // A server that has never answered may be listed in a cluster, and yet be an unrelated database.
  copies: ({ members }) => members.filter(({ role }) => role !== null).map(({ name }) => name),
  // After an automatic failover, the old primary returns as a second primary, unless the manager demotes it.
  leavesTwoLeaders({ hasAutomaticFailover, leader }, snapshot) {
    const manager = snapshot.postgres?.find(({ name }) => name === leader)?.reading.value?.manager;
    return manager?.demotesOldPrimary ? false : hasAutomaticFailover;
  },
};
