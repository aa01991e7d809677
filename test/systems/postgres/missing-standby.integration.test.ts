import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import type { Report } from '../../../source/model/report.ts';
import type { Diagnosis } from '../../../source/systems/contract/diagnosis/check.ts';
import { runCli } from '../../helpers/cli.ts';
import { completeDiagnosis } from '../../helpers/diagnosis.ts';
import { type PostgresServer, startPostgres } from '../../helpers/postgres-server.ts';

let primary: PostgresServer;
let standby: PostgresServer;
beforeAll(async () => {
  primary = await startPostgres();
  await primary.query(
    `create role watcher login password 'w' in role pg_monitor; create role "App" login password 'w'`,
  );
  await primary.query("select pg_create_physical_replication_slot('second')");
  // The standby connects from 127.0.0.1, which is not the address that it listens on.
  const settings = ["listen_addresses='127.0.0.2'", "primary_slot_name='second'", "cluster_name='pg_standby'"];
  standby = await startPostgres({ standbyOf: primary, settings });
  // A standby counts as streaming once it has received something.
  await primary.query('create table orders ()');
  const streams = () => primary.query('select from pg_stat_replication where replay_lsn is not null');
  await vi.waitUntil(async () => (await streams()).length === 1, 10_000);
});
afterAll(() => Promise.all([primary, standby].map((server) => server?.stop())));

async function paws<T>(command: string, user: string, hosts = `127.0.0.1:${primary.port}`) {
  const env = { PGPASSWORD: 'w', XDG_STATE_HOME: `${primary.folder}/state` };
  const { code, stdout, stderr } = await runCli([command, '--json', `postgres://${user}@${hosts}/postgres`], { env });
  return { code, stderr, json: JSON.parse(stdout) as T };
}

test('a standby named pg_… that cannot be reached is named in a warning', async () => {
  expect((await paws<Report>('status', 'watcher')).stderr).toContain('the standby at 127.0.0.1');
});

test('a monitored standby that connects from another address causes no warning', async () => {
  const { stderr, json } = await paws<Report>(
    'status',
    'watcher',
    `127.0.0.1:${primary.port},127.0.0.2:${standby.port}`,
  );
  expect(stderr).toBe('');
  expect(json.verdict).toEqual({ level: 'ok', reasons: [] });
  expect(json.postgres?.members).toHaveLength(2);
});

test('a role that may not see the standby is told so, with the GRANT', async () => {
  const { verdict, postgres } = (await paws<Report>('status', 'App')).json;
  const note = verdict.reasons.find(({ code }) => code === 'postgres.standbys-hidden');
  expect(note?.text).toMatch(/pg_standby.*GRANT pg_monitor TO "App"/);
  expect(postgres).toMatchObject({ verdict: 'ok', hasAutomaticFailover: null });
  expect(await primary.log()).not.toContain('ERROR');
});

test("a stopped standby's slot is named by status and by the doctor, until it is dropped", async () => {
  await standby.control('stop');
  await expect.poll(() => primary.query('select from pg_replication_slots where active')).toEqual([]);
  for (const user of ['watcher', 'App']) {
    const { code, json } = await paws<Report>('status', user);
    expect(code).toBe(1);
    expect(json.verdict.reasons[0]).toMatchObject({
      code: 'postgres.slot-inactive',
      text: expect.stringContaining('second'),
    });
  }
  const { findings } = await completeDiagnosis(async () => (await paws<Diagnosis>('doctor', 'watcher')).json);
  expect(findings).toMatchObject([{ area: 'postgres', mend: expect.stringContaining("'second'") }]);

  await primary.query("select pg_drop_replication_slot('second')");
  expect((await paws<Report>('status', 'watcher')).code).toBe(0);
});
