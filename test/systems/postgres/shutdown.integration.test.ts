import { connect, createServer } from 'node:net';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { openPostgresClient } from '../../../source/systems/postgres/client.ts';
import { openServerProbe } from '../../../source/systems/postgres/probes/server.ts';
import { runCli } from '../../helpers/cli.ts';
import { listenForTest } from '../../helpers/listen.ts';
import { connectPostgres } from '../../helpers/postgres-client.ts';
import { type PostgresServer, startPostgres } from '../../helpers/postgres-server.ts';
import { openTerminal } from '../../helpers/pty.ts';
import { checkSpeedGoal } from '../../helpers/time-limits.ts';
import { accessTo } from '../fake-server.ts';

let server: PostgresServer;
beforeAll(async () => {
  server = await startPostgres({ settings: ['archive_mode=on', "archive_command='true'"] });
  await server.query("create role app login password 'w'; create role admin login superuser password 'w'");
});
afterAll(() => server?.stop());

const longPoll = { timeout: 60_000 };
const addressOf = (user: string) => `postgres://${user}@127.0.0.1:${server.port}/postgres`;
const environment = () => ({ PGPASSWORD: 'w', XDG_STATE_HOME: `${server.folder}/state` });
const countOurSessions = async () =>
  (await server.query("select from pg_stat_activity where application_name = 'paws-top'")).length;

async function openScreen(user: string) {
  const screen = openTerminal({ args: [addressOf(user), '--heartbeat'], env: environment(), columns: 200 });
  onTestFinished(screen.close);
  await screen.waitFor(/OK.*primary/s, 60_000);
  return screen;
}

test.each(['admin', 'app'])(
  'the screen, the heartbeat and the sessions view as %s let a smart shutdown end',
  async (user) => {
    const screen = await openScreen(user);
    screen.press('Q');
    await expect.poll(countOurSessions, longPoll).toBeGreaterThanOrEqual(3);

    const begun = performance.now();
    await server.control('stop', '-m', 'smart');
    checkSpeedGoal(`a smart shutdown, watched as ${user}`, performance.now() - begun, 2_000);
    await screen.waitFor(/DOWN/, 30_000);
    await server.control('start');
  },
);

test.each(['admin', 'app'])('as %s, the client that a smart shutdown waits for is named', async (user) => {
  const shop = await connectPostgres({ connectionString: addressOf('app:w'), application_name: 'shop' });
  const screen = await openScreen(user);

  const stopping = server.control('stop', '-m', 'smart');
  await screen.waitFor(/DOWN.*shutting down.*shop/s, 45_000);

  await shop.end();
  await stopping;
  await server.control('start');
});

test.each(['admin', 'app'])('as %s, a session through a TCP proxy is closed too', async (username) => {
  const proxy = createServer((socket) => {
    const upstream = connect(server.port, '127.0.0.1').on('error', () => socket.destroy());
    socket.on('error', () => upstream.destroy());
    socket.pipe(upstream).pipe(socket);
  });
  const proxyPort = await listenForTest(proxy);

  const endpoint = { via: 'published', host: '127.0.0.1', port: server.port } as const;
  const login = { endpoint, database: 'postgres', credentials: { username, password: 'w' } };
  const proxied = openPostgresClient({ ...endpoint, port: proxyPort }, login);
  onTestFinished(proxied.close);
  await proxied.ready();
  const probe = openServerProbe({ ...accessTo(server.port, 'patroni'), postgres: login }, 20_000, []);
  onTestFinished(() => probe.close());
  await probe.query();

  const stopping = server.control('stop', '-m', 'smart');
  const pollForError = () => probe.query({ wasSignalled: true }).catch((error: unknown) => error);
  await expect.poll(pollForError, longPoll).toMatchObject({ code: 'refused.shutting-down' });
  expect(proxied.isDead?.()).toBe(true);
  await stopping;
  await server.control('start');
});

test('a failing archive degrades the verdict, also for an ordinary role', async () => {
  await server.query("alter system set archive_command = 'false'");
  await server.control('restart');
  await server.query('create table orders (); select pg_switch_wal()');
  await expect
    .poll(() => server.query('select from pg_stat_archiver where failed_count > 0'), longPoll)
    .toHaveLength(1);

  const { code, stdout } = await runCli(['status', '--json', addressOf('app')], { env: environment() });
  expect([code, JSON.parse(stdout).verdict.reasons[0].code]).toEqual([1, 'postgres.archive-failing']);
});
