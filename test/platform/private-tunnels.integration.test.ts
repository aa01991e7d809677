import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { buffer, text } from 'node:stream/consumers';
import { Redis } from 'ioredis';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { ContainerDetails } from '../../source/platform/container.ts';
import { connectEngines } from '../../source/platform/docker/connect.ts';
import { resolveContainerEndpoint } from '../../source/platform/endpoints.ts';
import { isSameUserConnection } from '../../source/platform/listeners/same-user.ts';
import type { ContainerPlatform } from '../../source/platform/platform.ts';
import { getSshConnection } from '../../source/platform/ssh/connection.ts';
import { ensureExecTunnel } from '../../source/platform/tunnel.ts';
import { findDashboardServer } from '../../source/systems/find/dashboards.ts';
import { runCli } from '../helpers/cli.ts';
import { foreignStackForFile } from '../helpers/foreign-stack.ts';
import { listenForTest } from '../helpers/listen.ts';
import { ensureDebianPackages } from '../helpers/programs.ts';
import { eventually } from '../helpers/stack.ts';
import { startSshd } from './remote/sshd.ts';

const project = 'private-tunnels';
const stack = foreignStackForFile(project, {
  'compose.yaml': `
services:
  redis:
    image: paws-top/redis
    command: redis-server --protected-mode no --save ""`,
});
const otherUser = 65_534;
const ownUser = process.getuid?.() ?? 0;
let sshd: Awaited<ReturnType<typeof startSshd>>;
let local: ContainerPlatform;
let remote: ContainerPlatform;
let redis: ContainerDetails;

beforeAll(async () => {
  sshd = await startSshd();
  local = await connectEngines({ host: null, env: process.env });
  remote = await connectEngines({ host: sshd.address, env: sshd.env });
  const id = (await stack.compose('ps', '--quiet', 'redis')).trim();
  await eventually(() => stack.compose('exec', 'redis', 'redis-cli', 'ping'), 30_000);
  redis = (await local.list()).find(({ container }) => container.id === id) as ContainerDetails;
});
afterAll(async () => {
  local?.close();
  remote?.close();
  (await getSshConnection(sshd.address, sshd.env).open()).master.keepAlivePipe?.destroy();
  sshd.stop();
});

/** Sends one line from another process that runs as `uid`, and returns the first line of the reply. */
const sendAs = (uid: number, port: number, line: string): Promise<string> =>
  new Promise((resolve) => {
    const script = `exec 3<>/dev/tcp/127.0.0.1/${port} && echo connected && echo '${line}' >&3 && head -n 1 <&3`;
    execFile('/bin/bash', ['-c', script], { uid, gid: uid, cwd: '/', env: {}, timeout: 20_000 }, (_, output) =>
      resolve(output.replace(/\s+/g, ' ').trim()),
    );
  });

async function sendFromThisProcess(port: number, command: string, ...args: string[]): Promise<unknown> {
  const client = new Redis({ host: '127.0.0.1', port, retryStrategy: null });
  return client.call(command, ...args).finally(() => client.disconnect());
}

const listen = (onConnection: (socket: Socket) => void): Promise<number> => listenForTest(createServer(onConnection));

const forwardedPort = async (): Promise<number> => (await resolveContainerEndpoint(remote, redis, 6379))?.port ?? 0;

test.each([
  ['an exec tunnel', () => ensureExecTunnel(local, redis.container.id, 6379)],
  ['an ssh forward', forwardedPort],
])('%s accepts connections from this process, but not from another user or process', async (_, open) => {
  const port = await open();
  // Connect concurrently, to check that no foreign connection is mistaken for one from this process.
  const uids = [otherUser, ownUser, otherUser, otherUser];
  const [others, own] = await Promise.all([
    Promise.all(uids.map((uid) => sendAs(uid, port, `SET reached ${uid}`))),
    Promise.all(uids.map(() => sendFromThisProcess(port, 'PING'))),
  ]);
  expect(others).toEqual(uids.map(() => 'connected'));
  expect(own).toEqual(uids.map(() => 'PONG'));
  expect(await sendFromThisProcess(port, 'GET', 'reached')).toBeNull();
});

test("another user cannot enter the directory of ssh's sockets", async () => {
  const { master } = await getSshConnection(sshd.address, sshd.env).open();
  const [code] = await once(
    execFile('/usr/bin/test', ['-x', master.folder], { uid: otherUser, gid: otherUser }),
    'exit',
  );
  expect(code).toBe(1);
});

test('status reaches a member over ssh', async () => {
  const { stdout } = await runCli(['status', '--wait', '--json', '--project', project, '--host', sshd.address], {
    env: { PATH: sshd.env.PATH },
  });
  expect(JSON.parse(stdout).redis.members).toMatchObject([{ via: 'ssh', role: 'master' }]);
});

test('a forward keeps its port while ssh is down, and works after the next login', async () => {
  const line = getSshConnection(sshd.address, sshd.env);
  const port = await forwardedPort();
  const openConnection = connect(port, '127.0.0.1').resume();
  openConnection.write('PING\r\n');
  await once(openConnection, 'data');
  (await line.open()).master.keepAlivePipe?.destroy();
  await once(openConnection, 'close');
  expect(await text(connect(port, '127.0.0.1')).catch(({ code }) => code)).toMatch(/^(ECONNRESET)?$/);
  await eventually(() => line.open(), 30_000);
  expect([await sendFromThisProcess(port, 'PING'), await forwardedPort()]).toEqual(['PONG', port]);
});

test('a large reply arrives intact even if the server closes immediately after it', async () => {
  const size = 16 * 2 ** 20;
  const target = await listen((socket) => socket.end(Buffer.alloc(size)));
  const port = await getSshConnection(sshd.address, sshd.env).forward('127.0.0.1', target);
  expect((await buffer(connect(port, '127.0.0.1'))).length).toBe(size);
});

test("forwarded graphs are open to the user's browser, but not to another user", async () => {
  const hostPort = await listen((socket) => socket.once('data', () => socket.end('page\n')));
  const grafana = {
    ...redis,
    container: { ...redis.container, project: `${project}-observe`, service: 'grafana' },
    ports: [{ port: 3000, hostIp: '127.0.0.1', hostPort }],
  };
  const port = (await findDashboardServer(remote, [grafana], project)).graphs?.port ?? 0;
  expect(await sendAs(ownUser, port, 'GET /')).toBe('connected page');
  expect(await sendAs(otherUser, port, 'GET /')).toBe('connected');
});

test('without /proc, lsof identifies the user', async () => {
  await ensureDebianPackages('lsof');
  const port = await listen(async (socket) => socket.resume().end(`${await isSameUserConnection(socket, 'darwin')}\n`));
  expect([await sendAs(ownUser, port, ''), await sendAs(otherUser, port, '')]).toEqual([
    'connected true',
    'connected false',
  ]);
});
