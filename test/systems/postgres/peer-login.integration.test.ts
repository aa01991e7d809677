/** The relay that runs in an operator's pod, here as a local process in front of a real server. */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import type { MemberAccess } from '../../../source/model/access.ts';
import { socketRelayCommand } from '../../../source/platform/kubernetes/socket-relay.ts';
import { openPostgresClient } from '../../../source/systems/postgres/client.ts';
import { openServerProbe } from '../../../source/systems/postgres/probes/server.ts';
import { withMonitoringClient, withPostgresClient } from '../../../source/systems/postgres/query-once.ts';
import { connectPostgres } from '../../helpers/postgres-client.ts';
import { type PostgresServer, startPostgres } from '../../helpers/postgres-server.ts';
import { ensureDebianPackages } from '../../helpers/programs.ts';

const host = '127.0.0.1';
const timeoutMs = 30_000;
const longPoll = { timeout: 60_000 };

let server: PostgresServer;
beforeAll(async () => {
  await ensureDebianPackages('python3', 'perl-base');
  server = await startPostgres();
  await server.query("create role app login password 'w'; create table orders (); grant all on orders to app");
  writeFileSync(join(server.folder, 'data/pg_hba.conf'), 'local all postgres trust\nhost all all all scram-sha-256\n');
  await server.control('restart');
}, 300_000);
afterAll(() => server?.stop());

/** Returns an access whose peer endpoint runs the relay in an image that has only this program. */
async function accessWith(program: 'perl' | 'python3' | 'true'): Promise<MemberAccess> {
  const PATH = join(server.folder, `bin-${program}-${performance.now()}`);
  mkdirSync(PATH);
  symlinkSync(execFileSync('realpath', [`/usr/bin/${program}`], { encoding: 'utf8' }).trim(), join(PATH, program));
  const env = { PATH, PGHOST: server.folder, PGPORT: String(server.port) };
  const listener = createServer((socket) => {
    const relay = spawn('/bin/sh', socketRelayCommand.slice(1), { env, stdio: ['pipe', 'pipe', 'ignore'] });
    for (const stream of [socket, relay.stdin]) stream.on('error', () => {});
    socket.pipe(relay.stdin);
    relay.stdout.pipe(socket);
  });
  await once(listener.listen(0, host), 'listening');
  onTestFinished(() => void listener.close());

  const endpoint = { via: 'port-forward', host, port: server.port } as const;
  const credentials = { username: 'app', password: 'w' };
  const { port } = listener.address() as AddressInfo;
  return {
    member: { name: 'db-1', system: 'postgres', container: 'db-1', aliases: [] },
    endpoint,
    credentials,
    postgres: { endpoint, credentials, database: 'postgres' },
    peerEndpoint: { via: 'exec', host, port, ssl: { mode: 'disable', hostNames: [] } },
    tls: false,
  };
}

const readUser = (connect: typeof withPostgresClient, access: MemberAccess) =>
  connect(access, timeoutMs, ({ query }) => query('select current_user as name'));
const listOurSessions = () => server.query("select from pg_stat_activity where application_name = 'paws-top'");

test.each(['perl', 'python3'] as const)(
  'with %s, monitoring logs in as postgres and leaves no session',
  async (name) => {
    const access = await accessWith(name);
    expect(await readUser(withMonitoringClient, access)).toEqual([{ name: 'postgres' }]);

    const text = 'x'.repeat(500_000);
    const rows = await withMonitoringClient(access, timeoutMs, ({ query }) => query('select $1::text as text', [text]));
    expect(rows).toEqual([{ text }]);
    await expect.poll(listOurSessions, longPoll).toEqual([]);
  },
);

test("a client's connection keeps the published login", async () => {
  expect(await readUser(withPostgresClient, await accessWith('perl'))).toEqual([{ name: 'app' }]);
});

test('an image without a relay is polled with the published login, and says what that hides', async () => {
  const probe = openServerProbe(await accessWith('true'), timeoutMs, []);
  onTestFinished(probe.close);
  expect(await probe.query()).toMatchObject({ lacksMonitorRole: true, login: 'app' });
});

test("another role's commit that waits for a standby is seen", async () => {
  const probe = openServerProbe(await accessWith('perl'), timeoutMs, []);
  onTestFinished(probe.close);
  await server.query("alter system set synchronous_standby_names = 'ANY 3 (a, b, c)'");
  await server.control('restart');
  const shop = await connectPostgres({ host, port: server.port, user: 'app', password: 'w', database: 'postgres' });
  const commit = shop.query('insert into orders default values');

  await expect.poll(async () => (await probe.query()).waitingForSync, longPoll).toBe(1);
  await server.query('alter system reset synchronous_standby_names');
  await server.control('reload');
  await commit;
  await shop.end();
});

test('a smart shutdown ends the sessions on every route: the socket, the port and a Service', async () => {
  const access = await accessWith('perl');
  const { endpoint, credentials } = access;
  if (endpoint === null) throw new Error('no endpoint');
  const login = { credentials, database: 'postgres' };
  const direct = openPostgresClient(endpoint, login);
  const throughService = openPostgresClient({ ...endpoint, host: 'localhost' }, { ...login, server: endpoint });
  const probe = openServerProbe(access, timeoutMs, []);
  for (const { close } of [direct, throughService, probe]) onTestFinished(close);
  await Promise.all([direct.ready(), throughService.ready(), probe.query()]);

  let hasStopped = false;
  const stopping = server.control('stop', '-m', 'smart').then(() => {
    hasStopped = true;
  });
  async function pollAndCheck(): Promise<boolean> {
    await probe.query().catch(() => null); // it fails once the server refuses it
    return hasStopped;
  }
  await expect.poll(pollAndCheck, longPoll).toBe(true);
  await stopping;
});
