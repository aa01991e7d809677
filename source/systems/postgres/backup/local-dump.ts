/** pg_dumpall or pg_dump on this machine, for a primary without a container (PostgreSQL manual, "pg_dumpall"). */

import { PassThrough } from 'node:stream';
import { StackError } from '../../../base/errors.ts';
import { formatList, sanitizeLine } from '../../../base/format.ts';
import { hasExited, keepLastOutput, signalProcessGroup, startProcess } from '../../../base/process/supervise.ts';
import type { MemberAccess } from '../../../model/access.ts';
import { readProgramVersion } from '../../clients/local-client.ts';
import { quoteIdentifier } from '../../clients/sql-identifier.ts';
import { withPostgresClient } from '../query-once.ts';
import { maxStderrLength, type PostgresExecProcess, selectDumpProgram } from './exec.ts';

export type LocalDumpPlan = {
  readonly args: readonly string[];
  /** What the role cannot dump, such as `the passwords of roles`. */
  readonly omissions: readonly string[];
};

type ServerFacts = {
  readonly major: number;
  readonly database: string;
  readonly reads_passwords: boolean;
  /** The databases to leave out of the dump. `databases` lists all but the templates. */
  readonly excluded: readonly string[];
  readonly databases: readonly string[];
  /** Whether `database`, the one that the query ran in, has any tables. */
  readonly has_tables: boolean;
};

/**
 * Reads the `ServerFacts`. One unreadable table fails the whole dump, so a database is excluded unless the role may
 * connect to it (a managed service forbids that for some) and can probably read it: it is the one in the address, has
 * the role's name or is owned by the role, or the role has pg_read_all_data.
 */
const factsQuery = `select current_setting('server_version_num')::int / 10000 as major, current_database() as database,
  has_table_privilege('pg_catalog.pg_authid', 'select') as reads_passwords,
  exists (select from pg_stat_user_tables) as has_tables, array(select datname::text from pg_database where not datistemplate) as databases,
  array(select datname::text from pg_database where datallowconn and not (has_database_privilege(oid, 'connect') and (
    datname in (current_database(), current_user) or pg_has_role(datdba, 'usage')
    or exists (select from pg_roles where rolname = 'pg_read_all_data' and pg_has_role(oid, 'usage'))
  )) order by 1) as excluded`;

const queryTimeoutMs = 5_000;

/** Checks the program against the server. Unless `onlyDatabase` is given, selects what the role can dump. @throws StackError */
export async function planLocalDump(
  access: MemberAccess,
  env: NodeJS.ProcessEnv,
  onlyDatabase?: string,
): Promise<LocalDumpPlan> {
  const { name } = access.member;
  const [facts] = await withPostgresClient(access, queryTimeoutMs, async (client) => {
    if (!(await client.isPooled())) return client.query<ServerFacts>(factsQuery);
    // pg_dump empties search_path for its session, which a pooler would then hand to an application.
    const message = `cannot back up through the pooler at ${name}; give the address of PostgreSQL itself`;
    throw new StackError('precondition.pooled-backup', message);
  });
  if (facts === undefined) throw new StackError('garbage', `${name} did not describe its databases`);
  const program = selectDumpProgram(onlyDatabase);
  await checkVersion(program, facts.major, name, { ...env, PGHOST: access.postgres?.endpoint?.host });
  if (onlyDatabase !== undefined) return { args: [], omissions: [] };

  const args = [`--database=${facts.database}`];
  const omissions: string[] = [];
  // The option takes a pattern, in which double quotes make every character literal.
  for (const database of facts.excluded) args.push(`--exclude-database=${quoteIdentifier(database)}`);

  const omitted = facts.excluded.filter((database) => database !== 'template1').map(sanitizeLine);
  const dumped = facts.databases.filter((database) => !facts.excluded.includes(database));
  // Refuse a backup that would hold only an empty `postgres` database while the others are left out.
  const hasNoData = dumped.join() === 'postgres' && !facts.has_tables;
  if (omitted.length > 0 && hasNoData) {
    const message = `the backup would have no data, because this role does not own ${formatList(omitted)}; name the database in the address`;
    throw new StackError('precondition.empty-backup', message);
  }

  if (omitted.length > 0) {
    const noun = omitted.length === 1 ? 'database' : 'databases';
    omissions.push(`the ${noun} ${formatList(omitted)}`);
  }
  if (!facts.reads_passwords) {
    args.push('--no-role-passwords');
    omissions.push('the passwords of roles');
  }
  return { args, omissions };
}

/** Both programs refuse a server of a newer major version. */
async function checkVersion(
  program: string,
  serverMajor: number,
  member: string,
  env: NodeJS.ProcessEnv,
): Promise<void> {
  const hint = `install the client programs of PostgreSQL ${serverMajor} or newer, and put them first in PATH`;
  const version = await readProgramVersion(program, env);
  if (version === null) throw new StackError('precondition.no-client', `${program} was not found in PATH; ${hint}`);

  const major = Number(/\d+/.exec(version)?.[0]);
  if (major < serverMajor)
    throw new StackError('precondition.old-client', `${program} ${major} is too old for ${member}; ${hint}`);
}

/** Starts a program. Its output ends once the exit code is known, and destroying the output ends the program. */
export function spawnLocalDump(argv: readonly string[], env: NodeJS.ProcessEnv): PostgresExecProcess {
  // In a process group of its own, because pg_dumpall leaves its pg_dump running when it is killed.
  const child = startProcess(argv, { env, stdio: ['ignore', 'pipe', 'pipe'], detached: true });
  const stdio = new PassThrough();
  const readStderr = keepLastOutput([child.stderr], maxStderrLength);
  let startError: string | null = null;
  child.stdout?.pipe(stdio, { end: false });
  child.once('error', (error) => {
    startError = error.message;
  });
  child.once('close', () => stdio.end());
  stdio.once('close', () => {
    child.stdout?.destroy();
    if (!hasExited(child)) signalProcessGroup(child.pid, 'SIGTERM');
  });
  return { stdio, stderrTail: () => startError ?? readStderr(), exitCode: () => child.exitCode };
}
