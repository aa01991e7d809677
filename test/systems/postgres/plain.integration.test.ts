// @module-tag slow

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { DrillReport } from '../../../source/model/drills/report.ts';
import { runCli } from '../../helpers/cli.ts';
import { completeDiagnosis } from '../../helpers/diagnosis.ts';
import { foreignStackForFile } from '../../helpers/foreign-stack.ts';

// A primary, a standby whose environment has no password, an unrelated database with a standby, and a job that has ended.
const project = 'plainpg';
const server = (start: string) => `
    image: paws-top/patroni
    init: true
    stop_signal: SIGINT
    entrypoint: [sh, -c, "${start}; exec postgres -D data -c listen_addresses=* -c max_wal_size=32MB -c min_wal_size=32MB"]
    working_dir: /var/lib/postgresql`;
const initdb =
  '[ -d data ] || { echo $$POSTGRES_PASSWORD > pw; initdb -N -U $$POSTGRES_USER --pwfile pw -A md5 data; echo host all all all md5 >> data/pg_hba.conf; echo host replication all all trust >> data/pg_hba.conf; }';
const stack = foreignStackForFile(project, {
  'compose.yaml': `
services:
  main:${server(initdb)}
    environment: { POSTGRES_USER: shop, POSTGRES_PASSWORD: hidden1 }
  replica:${server('until [ -e data/standby.signal ]; do pg_basebackup -N -h main -U shop -D data -R -c fast || sleep 1; done')}
  users:${server(`cd /pgdata; ${initdb}`)}
    environment: { POSTGRES_USER: keys, POSTGRES_PASSWORD: hidden2 }
    tmpfs: [/pgdata]
  users2:${server('until [ -e data/standby.signal ]; do pg_basebackup -N -h users -U keys -D data -R -c fast || sleep 1; done')}
    environment: { POSTGRESQL_MASTER_HOST: users, POSTGRESQL_PASSWORD: hidden2 }
  migrate: { image: paws-top/patroni, entrypoint: [psql, --version] }
`,
});

const sql = (...statements: string[]) =>
  stack.compose(
    'exec',
    '-T',
    '-e',
    'PGPASSWORD=hidden1',
    'main',
    'psql',
    '-U',
    'shop',
    'postgres',
    '-At',
    ...statements.flatMap((text) => ['-c', text]),
  );
const paws = (...args: string[]) => runCli([...args, '--project', project], { timeoutMs: 170_000 });
const healthy = () =>
  stack.waitForReport(
    ({ verdict, postgres, clusters }) =>
      verdict.level === 'ok' && postgres?.members.length === 2 && clusters?.length === 2,
  );

test('the servers are found with their logins, and grouped by their data', async () => {
  const { verdict, postgres, clusters, containers, patroni } = await healthy();
  expect(verdict.reasons).toEqual([]);
  expect(postgres).toMatchObject({
    leader: 'main',
    writable: true,
    canLose: 0,
    manager: null,
    hasAutomaticFailover: false,
  });
  expect(postgres?.members[1]).toMatchObject({
    role: 'standby',
    state: 'streaming',
    upstream: 'main',
    lagBytes: expect.any(Number),
  });
  expect(clusters?.map(({ name }) => name)).toEqual(['main', 'users']);
  expect([patroni, containers.find(({ service }) => service === 'migrate')?.role]).toEqual([null, null]);
});

test('a backup is restored', async () => {
  const file = join(await stack.folder(), 'backup.sql');
  await sql('create table orders as select 1 as id');
  expect(await paws('backup', file, '--cluster', 'main')).toMatchObject({ code: 0 });
  expect(readFileSync(file, 'utf8')).toContain('CREATE TABLE public.orders');
  await sql('drop table orders');
  expect(await paws('restore', file, '--yes', '--cluster', 'main')).toMatchObject({ code: 0 });
  expect(await sql('select id from orders')).toBe('1\n');
});

test('a database on a tmpfs is not killed', async () => {
  await healthy();
  const { stdout } = await paws('drill', 'postgres-primary-kill', '--cluster', 'users', '--yes', '--json');
  expect(JSON.parse(stdout)).toMatchObject({
    verdict: 'not-run',
    injectedAt: null,
    why: expect.stringContaining('tmpfs'),
  });
});

// The job has left a lower address free, so the primary may come back with another one.
test('the restart of a killed primary is measured, and loses no write', async () => {
  await healthy();
  const { stdout } = await paws('drill', 'postgres-primary-kill', '--cluster', 'main', '--yes', '--json');
  const report: DrillReport = JSON.parse(stdout);
  expect(report, report.why).toMatchObject({ verdict: 'passed', healed: true });
  expect(report.systems).toMatchObject([{ system: 'postgres', leaderAfter: 'main', writes: { lost: 0 } }]);
  expect(report.systems[0]?.outageMs).toBeGreaterThan(3_000);
});

test('a standby whose WAL is gone is degraded, and the doctor names the cause', async () => {
  await stack.compose('stop', 'replica');
  await sql(...[1, 2, 3, 4, 5, 6].flatMap((n) => [`create table t${n} ()`, 'select pg_switch_wal()', 'checkpoint']));
  await stack.compose('start', 'replica');
  const { verdict } = await stack.waitForReport((report) => report.postgres?.members[1]?.state === 'not streaming');
  expect(verdict).toMatchObject({
    level: 'degraded',
    reasons: [
      { code: 'postgres.not-streaming', member: 'replica' },
      { code: 'postgres.crash-recovery', level: 'ok', member: 'main' },
    ],
  });
  const { findings } = await completeDiagnosis(() => paws('doctor', '--json'));
  expect(findings).toContainEqual(expect.objectContaining({ check: 'postgres.stream', subject: 'replica' }));
});
