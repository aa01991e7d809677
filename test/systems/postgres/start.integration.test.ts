import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import type { Report } from '../../../source/model/report.ts';
import type { Diagnosis } from '../../../source/systems/contract/diagnosis/check.ts';
import { runCli } from '../../helpers/cli.ts';
import { completeDiagnosis } from '../../helpers/diagnosis.ts';
import { type PostgresServer, postgresPassword, startPostgres } from '../../helpers/postgres-server.ts';

let primary: PostgresServer;
let standby: PostgresServer;
beforeAll(async () => {
  primary = await startPostgres();
  await primary.query("create role watcher login password 'w' in role pg_monitor; create role app login password 'w'");
  standby = await startPostgres({ standbyOf: primary });
  // A standby accepts connections before it has connected to its primary.
  const streams = () => standby.query("select from pg_stat_wal_receiver where status = 'streaming'");
  await vi.waitUntil(async () => (await streams()).length === 1, 30_000);
});
afterAll(async () => {
  await Promise.all([primary, standby].map((server) => server?.stop()));
});

async function paws<T>(user: string, ...args: string[]): Promise<T> {
  const env = {
    PGPASSWORD: user === 'postgres' ? postgresPassword : 'w',
    XDG_STATE_HOME: join(primary.folder, 'state'),
  };
  const { stdout, stderr } = await runCli([...args, '--json', `postgres://${user}@127.0.0.1:${standby.port}`], { env });
  expect(stdout + stderr).not.toContain(postgresPassword); // it is in primary_conninfo
  expect(stdout, stderr).not.toBe('');
  return JSON.parse(stdout);
}

test.each(['postgres', 'watcher'])('as %s, a standby leads to its primary, and no query fails', async (user) => {
  const { verdict, postgres } = await paws<Report>(user, 'status', '--wait');
  expect(verdict).toEqual({ level: 'ok', reasons: [] });
  expect(postgres).toMatchObject({ leader: `127.0.0.1:${primary.port}`, writable: true });
  expect(postgres?.members.map(({ state }) => state).sort()).toEqual(['running', 'streaming']);
  const { findings } = await completeDiagnosis(() => paws<Diagnosis>(user, 'doctor'));
  expect(findings.filter(({ area }) => area === 'postgres')).toEqual([]);
  for (const server of [primary, standby]) expect(await server.log()).not.toMatch(/ERROR|FATAL/);
});

test('without pg_monitor, the verdict names the checks that are skipped', async () => {
  const { verdict, postgres } = await paws<Report>('app', 'status', '--wait');
  expect(postgres?.members).toMatchObject([{ state: 'streaming' }]);
  expect(verdict.reasons).toContainEqual(
    expect.objectContaining({ code: 'postgres.not-checked', text: expect.stringContaining('pg_monitor') }),
  );
});

test('a stopped primary is down, and a promoted standby beside it is a split brain', async () => {
  await primary.control('stop', '-m', 'immediate');
  const down = await paws<Report>('watcher', 'status');
  expect(down.verdict.reasons.map(({ code }) => code)).toEqual(['postgres.no-primary', 'postgres.member-refusing']);
  await standby.control('promote');
  await primary.control('start');
  const both = `postgres://watcher@127.0.0.1:${primary.port},127.0.0.1:${standby.port}`;
  const { stdout } = await runCli(['status', '--json', both], { env: { PGPASSWORD: 'w' } });
  expect(JSON.parse(stdout).verdict).toMatchObject({ level: 'down', reasons: [{ code: 'postgres.split-brain' }] });
});
