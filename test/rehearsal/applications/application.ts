/** What the unmodified applications in this folder have in common. */
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import type { DrillReport } from '../../../source/model/drills/report.ts';
import { runCli } from '../../helpers/cli.ts';
import type { PostgresServer } from '../../helpers/postgres-server.ts';
import { freePort } from '../../helpers/programs.ts';
import { cli } from '../../helpers/pty.ts';

export const password = 'quince-4711';
export const rehearsalTimeoutMs = 1_200_000;

export type Application = {
  /** The database's address, and the flags that all of its writes need. */
  readonly args: readonly string[];
  readonly command: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
};

/** Creates an application's database, ordinary role, folder and port. Stopping the server removes them. */
export async function createSite(postgres: PostgresServer, name: string) {
  await postgres.query(`create role ${name} login password '${password}'`);
  await postgres.query(`create database ${name} owner ${name}`);
  const folder = join(postgres.folder, name);
  await mkdir(folder);
  return {
    folder,
    port: await freePort(),
    databaseUrl: `postgres://${name}:${password}@127.0.0.1:${postgres.port}/${name}?sslmode=disable`,
  };
}

/** `launcher` is the command that starts paws-top. */
export async function rehearseApplication(
  { args, command, env = {} }: Application,
  flags: readonly string[],
  launcher: readonly [string, ...string[]] = [process.execPath, cli],
) {
  const [program, ...programArgs] = launcher;
  const allArgs = [...programArgs, 'rehearse', '--json', ...args, ...flags, '--', ...command];
  const { stdout, stderr, code, ms } = await runCli(allArgs, { command: program, env, timeoutMs: rehearsalTimeoutMs });
  if (stdout === '') throw new Error(`no report: ${stderr}`);
  const report: DrillReport = JSON.parse(stdout);
  return { code, ms, why: `${report.why}\n${stderr}`, trials: report.rehearsal?.trials ?? [] };
}
