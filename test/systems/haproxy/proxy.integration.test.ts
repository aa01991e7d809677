import { mkdtemp, readdir, readFile, rm } from 'node:fs/promises';
import { createServer } from 'node:http';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { haproxyDiscovery } from '../../../source/systems/haproxy/haproxy.ts';
import { listenForTest } from '../../helpers/listen.ts';
import { freePort } from '../../helpers/programs.ts';
import { createProxyOperator } from '../../helpers/proxy-actions.ts';
import { startHaproxy } from '../../helpers/proxy-servers.ts';
import { accessTo } from '../fake-server.ts';

beforeAll(async () => {
  const state = await mkdtemp(join(tmpdir(), 'paws-top-state-'));
  vi.stubEnv('XDG_STATE_HOME', state);
  return () => rm(state, { recursive: true, force: true });
});

const list = (path: string) => readdir(path).catch(() => []);
/** Like the engine, returns the first file when asked to read a directory. */
const readFirst = async (path: string) => readFile(join(path, (await list(path))[0] ?? ''), 'utf8').catch(() => null);
const read = Object.assign(readFirst, { list });
const poll = <T>(getValue: () => T) => expect.poll(getValue, { timeout: 15_000 });

/** A stand-in for Patroni's REST API. */
async function member(isLeader: boolean) {
  const server = createServer((_request, response) => response.writeHead(role.isLeader ? 200 : 503).end());
  const port = await listenForTest(server);
  const role = { isLeader, port };
  return role;
}

/** Starts HAProxy with several config files, inherited defaults, statistics in a backend, server templates and use_backend. */
async function proxy({ admin = 'stats admin if TRUE', timing = 'inter 100 rise 1 fall 1' } = {}) {
  const [one, two] = [await member(true), await member(false)];
  const [statsPort, otherPort, writesPort] = [await freePort(), await freePort(), await freePort()];
  const files = {
    '10-defaults.cfg': `defaults base
  timeout client 5s
  timeout server 5s
  timeout connect 5s
  timeout check 5s
  default-server ${timing}
defaults databases from base
  option httpchk GET /primary
defaults web from base
  mode http
`,
    '20-proxies.cfg': `frontend sql from base
  bind 127.0.0.1:${otherPort},127.0.0.1:${writesPort}
  use_backend primary if { dst_port ${writesPort} }
backend primary from databases
  server-template patroni 1 127.0.0.1:${one.port} check
  server-template patroni 2-2 127.0.0.1:${two.port} check
  server spare 127.0.0.1:${two.port} disabled
backend page from web
  stats uri /page
  stats auth ops:secret
  ${admin}
frontend admin from web
  bind 127.0.0.1:${statsPort}
  default_backend page
`,
  };
  const server = await startHaproxy(files, statsPort);
  onTestFinished(() => server.stop());
  const listenConfigOf = async (args: readonly string[]) =>
    haproxyDiscovery.listenConfig({
      args,
      env: {},
      file: await haproxyDiscovery.readConfigFile({ args, env: {} }, read),
    });
  const listenConfig = await listenConfigOf(server.args);
  if (listenConfig?.port == null) throw new Error('no statistics page was found');
  const operator = createProxyOperator(accessTo(listenConfig.port, 'haproxy', { ...listenConfig, postgres: null }));
  const row = async () => (await operator.readState()).report.haproxy?.members[0];
  const receivers = async () => (await row())?.routes[0]?.to;
  await poll(receivers).toEqual(['patroni1']);
  return {
    ...operator,
    server,
    files,
    one,
    two,
    listenConfig,
    listenConfigOf,
    writesPort,
    row,
    receivers,
  };
}

test('reads a configuration from several files or from a directory', async () => {
  const { server, listenConfig, listenConfigOf, writesPort, row } = await proxy();
  expect(listenConfig).toMatchObject({
    port: server.port,
    path: '/page',
    configured: { primary: { port: writesPort } },
  });
  expect(await listenConfigOf(['-f', server.folder])).toEqual(listenConfig);
  expect(await listenConfigOf(['-C', server.folder, '--', '10-defaults.cfg', '20-proxies.cfg'])).toEqual(listenConfig);
  expect(await row()).toMatchObject({ routes: [{ name: 'primary', wants: 'writes' }] });
  expect((await row())?.withheld).toBeUndefined();
});

test('draining a server that is DOWN succeeds, is reported, and is undone by "Enable server"', async () => {
  const { act, readState, row, receivers, two, journal } = await proxy();
  const input = 'primary/patroni2';
  await act('haproxy.drain', { input });
  expect(journal.size).toBe(0);
  expect((await row())?.withheld).toEqual([{ backend: 'primary', server: 'patroni2', state: 'drain' }]);
  expect((await readState()).report.haproxy?.verdict).toBe('degraded');
  await act('haproxy.ready', { input });
  expect((await row())?.withheld).toBeUndefined();
  two.isLeader = true;
  await poll(receivers).toEqual(['patroni1', 'patroni2']);
});

test('a drain is still reported after the server goes DOWN, and no longer after HAProxy restarts', async () => {
  const { act, readState, row, one, server, files } = await proxy();
  await act('haproxy.drain', { input: 'primary/patroni1' });
  one.isLeader = false;
  const status = async () => (await readState()).snapshot.haproxy?.[0]?.reading.value?.routes[0]?.servers[0]?.status;
  await poll(status).toBe('DOWN');
  expect((await row())?.withheld).toMatchObject([{ server: 'patroni1', state: 'drain' }]);
  await server.stop();
  const restarted = await startHaproxy(files, server.port);
  onTestFinished(() => restarted.stop());
  await poll(status).toBe('DOWN');
  vi.setSystemTime(Date.now() + 60_000);
  onTestFinished(() => void vi.useRealTimers());
  expect((await row())?.withheld).toBeUndefined();
});

test('a replica that leaves maintenance gets no writes before its next check', async () => {
  const { act, row, receivers } = await proxy({ timing: 'inter 2s rise 2 fall 1' });
  const input = 'primary/patroni2';
  await act('haproxy.maintenance', { input });
  expect((await row())?.withheld).toMatchObject([{ server: 'patroni2', state: 'maint' }]);
  await act('haproxy.ready', { input });
  expect(await receivers()).toEqual(['patroni1']);
});

test('a drain that times out stays in the journal until it is healed', async () => {
  const { act, server, journal, heal, receivers } = await proxy();
  const onJournaled = () => void server.signal('SIGSTOP');
  await expect(act('haproxy.drain', { input: 'primary/patroni1', onJournaled })).rejects.toThrow('paws-top heal');
  expect(journal.size).toBe(1);
  server.signal('SIGCONT');
  await poll(receivers).toEqual([]);
  await heal();
  // A health check that was in flight during the freeze may have timed out.
  await poll(receivers).toEqual(['patroni1']);
});

test('a page without "stats admin" leaves nothing in the journal', async () => {
  const { act, journal, row } = await proxy({ admin: '' });
  await expect(act('haproxy.drain', { input: 'primary/patroni2' })).rejects.toMatchObject({
    code: 'rejected.stats-read-only',
    message: expect.stringContaining('not in effect'),
  });
  expect(journal.size).toBe(0);
  expect((await row())?.withheld).toBeUndefined();
});

test('the shipped configuration closes a client at once when the old primary refuses connections', async () => {
  const rest = await member(true);
  const [port, replicas, stats, refusing] = [await freePort(), await freePort(), await freePort(), await freePort()];
  const shipped = (await readFile(join(import.meta.dirname, '../../../compose/proxy/haproxy.cfg'), 'utf8'))
    .replace('port 8008', `port ${rest.port}`)
    .replace('bind :5000', `bind 127.0.0.1:${port}`)
    .replace('bind :5001', `bind 127.0.0.1:${replicas}`)
    .replace('bind :7000', `bind 127.0.0.1:${stats}`)
    .replace('notice', 'info')
    .replace('log global', 'log global\n  log-format "%ts retries=%rc"');
  const address = `127.0.0.1:${refusing}`;
  const env = { PATRONI_RESTAPI_PASSWORD: 'secret', POSTGRES1: address, POSTGRES2: address, POSTGRES3: address };
  const server = await startHaproxy({ 'haproxy.cfg': shipped }, stats, env);
  onTestFinished(() => server.stop());
  await new Promise((resolve) => connect(port, '127.0.0.1').on('error', resolve).on('close', resolve).resume());
  // HAProxy 3.0 never closes a client whose session is shut down between two retries.
  await poll(() => /^SC retries=\+?(\d+)/m.exec(server.log())?.[1]).toBe('0');
});
