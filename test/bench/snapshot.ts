/**
 * Snapshots beside `cp -a`, and beside `backup` with `restore`: `npm run bench -- snapshot [--megabytes 500]`. Run it as
 * root on the engine's machine. Each step begins with nothing left to flush, and with the files in the page cache.
 */
import { loadavg } from 'node:os';
import { parseArgs } from 'node:util';
import { execa } from 'execa';
import pg from 'pg';
import { createProject, type OwnProject, server } from '../changes/compose/own-project.ts';
import { database, sql } from '../changes/compose/shop.ts';
import { createOrdersSql } from './orders.ts';

const { values } = parseArgs({ options: { megabytes: { type: 'string', default: '500' } } });
const goals = { firstSave: 1.3, saveAndRestore: 0.25 };

async function time(work: () => Promise<unknown>): Promise<number> {
  await execa('sync');
  const startedAt = performance.now();
  await work();
  return (performance.now() - startedAt) / 1_000;
}

async function paws(project: OwnProject, line: string): Promise<void> {
  const { code, stderr } = await project.paws(line);
  if (code !== 0) throw new Error(`paws-top ${line} failed:\n${stderr}`);
}

/** Like a team's own script, it copies in a container. Neither time includes the start of a program that does nothing. */
async function compareFirstSave(project: OwnProject, image: string) {
  const copy = `${project.name}-copy`;
  const mounts = ['-v', `${project.name}_data:/from`, '-v', `${copy}:/to`];
  const run = (...argv: string[]) =>
    execa('docker', ['run', '--rm', '--user', '0', ...mounts, '--entrypoint', '', image, ...argv]);
  const cp = (await time(() => run('cp', '-a', '/from/.', '/to'))) - (await time(() => run('true')));
  await execa('docker', ['volume', 'rm', copy]);
  const total = await time(() => paws(project, 'snapshot save first'));
  const startUp = await time(() => paws(project, 'snapshot save --dry-run'));
  return { cp, total, startUp, ratio: (total - startUp) / cp };
}

async function timeChange(project: OwnProject, migrate: () => Promise<unknown>) {
  await migrate();
  const save = await time(() => paws(project, 'snapshot save'));
  return { save, restore: await time(() => paws(project, 'snapshot restore first --yes')) };
}

/** Returns the longest time that a client waits for an insert while a snapshot is saved. */
async function measureWait(project: OwnProject): Promise<number> {
  const port = Number((await project.compose('port db 5432')).stdout.split(':').at(-1));
  const client = new pg.Client({ host: '127.0.0.1', port, user: 'postgres', password: 'example' });
  await client.connect();
  await client.query('create table clicks (at timestamptz)');
  let isSaving = true;
  const saving = paws(project, 'snapshot save').finally(() => {
    isSaving = false;
  });
  let longestMs = 0;
  while (isSaving) {
    const startedAt = performance.now();
    await client.query('insert into clicks values (now()); select pg_sleep(0.01)');
    longestMs = Math.max(longestMs, performance.now() - startedAt);
  }
  await Promise.all([saving, client.end()]);
  return longestMs / 1_000;
}

async function withProject<T>(services: object, measure: (project: OwnProject) => Promise<T>): Promise<T> {
  const project = createProject({ 'compose.yaml': { services, volumes: { data: null } } });
  try {
    await project.compose('up --detach --wait');
    return await measure(project);
  } finally {
    await project.remove();
  }
}

function print(title: string, ...groups: readonly Record<string, number>[]): void {
  const figures = groups.flatMap(Object.entries).map(([name, value]) => `${name} ${value.toFixed(2)}`);
  process.stdout.write(`${title}: ${figures.join(', ')}; load ${loadavg()[0]?.toFixed(1)}\n`);
}

async function measureDatabase(megabytes: number) {
  const db = { ...(await database()), ports: ['127.0.0.1::5432'] };
  return withProject({ db }, async (project) => {
    // A table with its indexes takes about twice the size of its dump.
    await sql(
      project,
      `${createOrdersSql(megabytes / 2)}; create table plans as select generate_series(1, 1000) as id`,
    );
    await sql(project, 'vacuum analyze');
    await sql(project, 'checkpoint');
    const size = Number(await sql(project, "select pg_database_size('postgres')")) / 1e6;
    const first = await compareFirstSave(project, db.image);
    const change = await timeChange(project, () =>
      sql(project, 'alter table plans add name text; update plans set name = id'),
    );
    const clientWait = await measureWait(project);
    const dump = await time(() =>
      paws(project, 'backup dump.sql.gz').then(() => paws(project, 'restore dump.sql.gz --yes')),
    );
    print(`PostgreSQL with ${size.toFixed()} MB`, first, change, { backupAndRestore: dump, clientWait });
    return { firstSave: first.ratio, saveAndRestore: (change.save + change.restore) / dump };
  });
}

const measureFiles = () =>
  withProject({ web: { ...server, volumes: ['data:/data'] } }, async (project) => {
    const create = 'for d in $(seq 500); do mkdir /data/$d; head -c 400k /dev/urandom | split -b 4k - /data/$d/; done';
    await project.exec('web', 'sh', '-c', create);
    const first = await compareFirstSave(project, server.image);
    print(
      '50,000 new files of 4 kB',
      first,
      await timeChange(project, () => project.exec('web', 'rm', '-r', '/data/7')),
    );
  });

const ratios = await measureDatabase(Number(values.megabytes));
await measureDatabase(Number(values.megabytes) / 10);
await measureFiles();
for (const name of ['firstSave', 'saveAndRestore'] as const) {
  const isMet = ratios[name] <= goals[name];
  process.stdout.write(`${isMet ? 'ok    ' : 'MISSED'}  ${name}: ${ratios[name].toFixed(2)} (goal ${goals[name]})\n`);
  if (!isMet) process.exitCode = 1;
}
