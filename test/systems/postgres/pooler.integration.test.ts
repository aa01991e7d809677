/** Everything that works by an address also works through a default PgBouncer, as a role without privileges. */

import { setTimeout as sleep } from 'node:timers/promises';
import type pg from 'pg';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import type { MemberAccess } from '../../../source/model/access.ts';
import type { Report } from '../../../source/model/report.ts';
import { postgresClientQueries } from '../../../source/systems/postgres/clients/queries.ts';
import { openMemberPostgresClient, openPostgresLedgerStore } from '../../../source/systems/postgres/drills/ledger.ts';
import { openPostgresHeartbeat } from '../../../source/systems/postgres/heartbeat.ts';
import { runCli } from '../../helpers/cli.ts';
import { completeDiagnosis } from '../../helpers/diagnosis.ts';
import { connectPostgres } from '../../helpers/postgres-client.ts';
import { type PostgresServer, postgresPassword, startPostgres } from '../../helpers/postgres-server.ts';
import { commandInRoot } from '../../helpers/programs.ts';
import { startPgbouncer } from '../../helpers/proxy-servers.ts';
import { checkSpeedGoal } from '../../helpers/time-limits.ts';
import { accessTo } from '../fake-server.ts';
import { debianRoot } from '../versions/servers.ts';

let server: PostgresServer;

beforeAll(async () => {
  server = await startPostgres();
  await server.query(`create role app login password '${postgresPassword}'`);
  await server.query('alter role app set client_min_messages = error');
  await server.query('create database shop owner app');
});
afterAll(() => server?.stop());

function accessAt(port: number): MemberAccess {
  const endpoint = { via: 'published', host: '127.0.0.1', port } as const;
  const credentials = { username: 'app', password: postgresPassword };
  return { ...accessTo(port, 'patroni'), postgres: { endpoint, database: 'shop', credentials } };
}

async function connectAsApplication(port: number): Promise<pg.Client> {
  const client = await connectPostgres({ port, user: 'app', password: postgresPassword, database: 'shop' });
  onTestFinished(() => client.end());
  return client;
}

test('statements are prepared on a direct connection', async () => {
  const client = openMemberPostgresClient(accessAt(server.port));
  onTestFinished(() => client.close());
  await client.query({ name: 'kept', text: 'select 1' });
  expect(await client.query('select name from pg_prepared_statements')).toEqual([{ name: 'kept' }]);
});

describe.for([
  ['1.18', 'bookworm'],
  ['1.24', 'trixie'],
] as const)('PgBouncer %s in transaction mode', ([version, release]) => {
  let pooler: Awaited<ReturnType<typeof startPgbouncer>>;
  let access: MemberAccess;

  beforeAll(async () => {
    // With one server connection, the next client gets whatever paws-top has left in the session.
    const ini = `[databases]\nshop = host=127.0.0.1 port=${server.port}\n[pgbouncer]
auth_type = scram-sha-256\npool_mode = transaction\ndefault_pool_size = 1`;
    const command = commandInRoot(await debianRoot(release), 'usr/sbin/pgbouncer');
    pooler = await startPgbouncer(ini, { 'userlist.txt': `"app" "${postgresPassword}"\n` }, command);
    access = accessAt(pooler.port);
  });
  afterAll(() => pooler?.stop());

  async function expectCleanSession(): Promise<void> {
    const client = await connectAsApplication(pooler.port);
    const { rows } = await client.query(`select name from pg_settings where setting is distinct from reset_val
      and source = 'session' union all select name from pg_prepared_statements`);
    expect(rows).toEqual([]);
    expect(await server.log()).not.toMatch(/ERROR: {2}(?!cannot insert multiple commands)/);
  }

  test('status is ok, and the doctor names the missing role', async () => {
    const address = `postgres://app@127.0.0.1:${pooler.port}/shop`;
    const env = { PGPASSWORD: postgresPassword, XDG_STATE_HOME: `${server.folder}/state` };
    const status = await runCli(['status', '--json', address], { env });
    expect(status).toMatchObject({ code: 0, stderr: '' });
    expect((JSON.parse(status.stdout) as Report).postgres).toMatchObject({ verdict: 'ok', writable: true });
    checkSpeedGoal(`status through PgBouncer ${version}`, status.ms, 2_000);

    const diagnosis = await completeDiagnosis(() => runCli(['doctor', '--json', address], { env }));
    expect(diagnosis.findings).toEqual([]);
    expect(JSON.stringify(diagnosis)).toContain('GRANT pg_monitor TO app');
    await expectCleanSession();
  });

  test('the ledger writes, reads and cleans, whatever PGOPTIONS says', async () => {
    vi.stubEnv('PGOPTIONS', '-c statement_timeout=1');
    onTestFinished(() => void vi.unstubAllEnvs());
    const ledger = openPostgresLedgerStore([access], 'pooled');
    await ledger.prepare();
    for (const id of ['1', '2']) {
      const connection = ledger.connect(access.member.name);
      onTestFinished(() => connection.close());
      expect(await connection.check()).toBe(true);
      expect(await connection.write(id)).toMatchObject({ outcome: 'acked' });
    }
    expect(await ledger.read(access.member.name)).toEqual(new Set(['1', '2']));

    await ledger.clean();
    vi.unstubAllEnvs();
    expect(await server.query('select from pg_largeobject_metadata', 'shop')).toEqual([]);
    await expectCleanSession();
  });

  test('a heartbeat that no standby confirmed is not acknowledged, although the role suppresses warnings', async () => {
    const heartbeat = openPostgresHeartbeat(access, 'pooled');
    onTestFinished(() => heartbeat.close());
    expect(await heartbeat.write(1)).toEqual({ outcome: 'acked', before: null });

    await requireStandby('absent');
    const cancel = "select pg_cancel_backend(pid) from pg_stat_activity where wait_event = 'SyncRep'";
    // Commits start to wait a moment after the reload, when the checkpointer has seen it.
    const outcomes = new Set<string>();
    await vi.waitUntil(async () => {
      const write = heartbeat.write(2).then(({ outcome }) => outcomes.add(outcome));
      // Cancel one at a time, so that no late request hits the next statement.
      while ((await Promise.race([write, sleep(100, 'waiting')])) === 'waiting') await server.query(cancel);
      return outcomes.has('indeterminate');
    }, 10_000);
    await requireStandby('');

    await heartbeat.remove();
    await expectCleanSession();
  });

  test('sessions are listed and explained, and an appended statement is not run', async () => {
    const { sessions, explain } = postgresClientQueries;
    await (await connectAsApplication(server.port)).query('select 41 + 1');
    const probe = sessions(access, 5_000);
    onTestFinished(() => probe.close());
    const [session] = (await probe.query()).filter(({ statement }) => statement?.text === 'select 41 + 1');
    if (session === undefined) throw new Error('the session is not listed');
    expect(await explain?.(access, session)).toContain('Result');
    await expectCleanSession();

    const appended = { ...session, statement: { text: 'select 1; commit', partial: false } };
    await expect(explain?.(access, appended)).rejects.toThrow('multiple commands');
  });
});

async function requireStandby(name: string): Promise<void> {
  await server.query(`alter system set synchronous_standby_names = '${name}'`);
  await server.query('select pg_reload_conf()');
}
