/** pg_dumpall or pg_dump on this machine, for a primary without a container (PostgreSQL manual, "pg_dumpall"). */

import { PassThrough } from 'node:stream';
import { StackError } from '../../../base/errors.ts';
import { hasExited, keepLastOutput, signalProcessGroup, startProcess } from '../../../base/process/supervise.ts';
import type { MemberAccess } from '../../../model/access.ts';
import { readProgramVersion } from '../../clients/local-client.ts';
import { withPostgresClient } from '../query-once.ts';
import { type DumpScope, dumpScopeSql } from './dump-scope.ts';
import { maxStderrLength, type PostgresExecProcess, selectDumpProgram } from './exec.ts';

const factsQuery = `select current_setting('server_version_num')::int / 10000 as major, ${dumpScopeSql}::text as scope`;
const queryTimeoutMs = 5_000;

/** Checks the program against the server, and returns what the role can dump. @throws StackError */
export async function readLocalDumpScope(
  access: MemberAccess,
  env: NodeJS.ProcessEnv,
  onlyDatabase?: string,
): Promise<DumpScope> {
  const { name } = access.member;
  const [facts] = await withPostgresClient(access, queryTimeoutMs, async (client) => {
    if (!(await client.isPooled())) return client.query<{ major: number; scope: string }>(factsQuery);
    // pg_dump empties search_path for its session, which a pooler would then hand to an application.
    const message = `cannot back up through the pooler at ${name}; give the address of PostgreSQL itself`;
    throw new StackError('precondition.pooled-backup', message);
  });
  if (facts === undefined) throw new StackError('garbage', `${name} did not describe its databases`);
  const program = selectDumpProgram(onlyDatabase);
  await checkVersion(program, facts.major, name, { ...env, PGHOST: access.postgres?.endpoint?.host });
  return JSON.parse(facts.scope) as DumpScope;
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
