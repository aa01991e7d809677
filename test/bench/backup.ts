/**
 * A gzipped backup beside a plain pg_dumpall, at a tenth of the size and in full:
 * `npm run bench -- backup [--megabytes 500] [--rounds 3] [--local]`. With `--local`, the server is a plain process.
 */
import { mkdtempSync, rmSync, statSync } from 'node:fs';
import { loadavg, tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { execa } from 'execa';
import { defineForeignStack } from '../helpers/foreign-stack.ts';
import { postgresPassword, startPostgres } from '../helpers/postgres-server.ts';
import { cli } from '../helpers/pty.ts';
import { resolveImage } from '../platform/images/stand-ins.ts';
import { createOrdersSql } from './orders.ts';
import { quantile } from './quantile.ts';

const { values } = parseArgs({
  options: {
    megabytes: { type: 'string', default: '500' },
    rounds: { type: 'string', default: '3' },
    local: { type: 'boolean', default: false },
  },
});
const goal = 1.3;
const project = 'bench-backup';
const folder = mkdtempSync(join(tmpdir(), `${project}-`));
const run = execa({ cwd: folder, env: { XDG_STATE_HOME: folder }, stdin: 'ignore' });

type Server = {
  /** The start of a shell command that runs one of PostgreSQL's programs. */
  readonly prefix: string;
  /** The arguments that make paws-top select the server. */
  readonly target: readonly string[];
  readonly stop: () => Promise<unknown>;
};

async function startProcess(): Promise<Server> {
  const { port, stop } = await startPostgres();
  const prefix = `PGHOST=127.0.0.1 PGPORT=${port} PGUSER=postgres PGPASSWORD=${postgresPassword}`;
  return { prefix, target: [`postgres://postgres:${postgresPassword}@127.0.0.1:${port}/postgres`], stop };
}

async function startContainer(): Promise<Server> {
  const db = {
    image: await resolveImage('postgres:17'),
    environment: { POSTGRES_PASSWORD: 'bench' },
    ports: ['127.0.0.1::5432'],
  };
  const stack = defineForeignStack(project, { 'compose.yaml': JSON.stringify({ services: { db } }) });
  await stack.start();
  return { prefix: `docker exec -u postgres ${project}-db-1`, target: ['--project', project], stop: () => stack.end() };
}

const server = values.local ? await startProcess() : await startContainer();
const exec = (command: string) => run('sh', ['-c', `${server.prefix} ${command}`]);
const paws = (...args: readonly string[]) => run(process.execPath, [cli, ...args, ...server.target]);
const formatSize = (file: string): string => `${(statSync(join(folder, file)).size / 1e6).toFixed()} MB`;

/** Returns the median seconds of each, from alternating runs. */
async function measure(megabytes: number): Promise<{ readonly ours: number; readonly theirs: number }> {
  await exec("psql -c 'drop database if exists shop' -c 'create database shop'");
  // The first reader of new rows would otherwise set their hint bits, and compete with a checkpoint.
  await exec(`psql shop -c "${createOrdersSql(megabytes)}" -c 'vacuum analyze' -c checkpoint`);

  const ours: number[] = [];
  const theirs: number[] = [];
  for (let round = 0; round < Number(values.rounds); round++) {
    theirs.push((await exec('pg_dumpall > peer.sql')).durationMs / 1_000);
    ours.push((await paws('backup', 'backup.sql.gz', '--yes')).durationMs / 1_000);
  }
  return { ours: quantile(ours, 0.5) ?? Number.NaN, theirs: quantile(theirs, 0.5) ?? Number.NaN };
}

try {
  await paws('status', '--wait');
  const empty = await measure(0);
  const startUp = empty.ours - empty.theirs;
  process.stdout.write(`start-up: ${startUp.toFixed(1)} s more than pg_dumpall, on an empty server\n`);

  for (const megabytes of [Number(values.megabytes) / 10, Number(values.megabytes)]) {
    const { ours, theirs } = await measure(megabytes);
    const ratio = (ours - startUp) / theirs;
    const sizes = `${formatSize('peer.sql')}, gzipped to ${formatSize('backup.sql.gz')}`;
    const times = `${ours.toFixed(1)} s, pg_dumpall ${theirs.toFixed(1)} s, load ${loadavg()[0]?.toFixed(1)}`;
    const result = `${ratio.toFixed(2)} without the start-up (goal ${goal})`;
    process.stdout.write(`${ratio <= goal ? 'ok    ' : 'MISSED'}  ${sizes}: ${times}; ${result}\n`);
    if (ratio > goal) process.exitCode = 1;
  }
} finally {
  await server.stop();
  rmSync(folder, { recursive: true });
}
