import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { PassThrough } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { expect, onTestFinished, test, vi } from 'vitest';
import { StackError } from '../../../source/base/errors.ts';
import { parseOpenSockets } from '../../../source/platform/attach/namespace.ts';
import { Entrance, type SocketPair } from '../../../source/rehearsal/attach/agent/entrance.ts';
import { maxWaitingStatements, Tracer } from '../../../source/rehearsal/attach/agent/tracer.ts';
import { type Channel, openChannel } from '../../../source/rehearsal/attach/channel.ts';
import { createTunnel, type Tunnel, type TunnelFunctions } from '../../../source/rehearsal/attach/tunnel.ts';
import { listenOnLoopback } from '../../helpers/listen.ts';

test('a channel carries results and error codes, and rejects its calls when it closes in the middle of a line', async () => {
  const there = new PassThrough();
  const back = new PassThrough();
  const functions = {
    echo: (text: string) => text,
    fail: () => Promise.reject(new StackError('rejected.test', 'no')),
    hang: () => new Promise(() => {}),
  };
  openChannel(there, back, functions);
  const { call } = openChannel<typeof functions>(back, there, {});
  expect(await call('echo', 'a\u2028\né')).toBe('a\u2028\né');
  await expect(call('fail')).rejects.toMatchObject({ code: 'rejected.test' });
  const hanging = call('hang');
  back.end('{"id":');
  await expect(hanging).rejects.toMatchObject({ code: 'closed.relay-ended' });
});

test('a tunnelled socket that is not read holds up only its own writer, and loses nothing when that closes', async () => {
  function openEnd(input: PassThrough, output: PassThrough): Tunnel {
    const tunnel: Tunnel = createTunnel(() => channel.call);
    const channel: Channel<TunnelFunctions> = openChannel(input, output, tunnel.functions);
    return tunnel;
  }
  const there = new PassThrough();
  const back = new PassThrough();
  const near = openEnd(back, there);
  const far = openEnd(there, back);
  const reader = far.open(1);
  const writer = near.open(1);
  const data = randomBytes(200_000);
  writer.write(data);
  writer.write(data);
  writer.destroySoon();

  const other = far.open(2);
  near.open(2).end('other');
  expect(String(await buffer(other))).toBe('other');
  expect(reader.readableLength).toBe(data.length);
  expect((await buffer(reader)).equals(Buffer.concat([data, data]))).toBe(true);
});

test('open sockets are read in each form of address', () => {
  const output = `0      0      172.18.0.4:41000 172.18.0.2:5432 cubic lastsnd:900 lastrcv:700 lastack:5
0      12     [::ffff:172.18.0.4]:41001 [::ffff:172.18.0.2]:5432 cubic lastrcv:700
0      0      [fd00::4]:41002 [fd00::2]:6379 cubic lastsnd:8 lastrcv:9\n`;
  expect(parseOpenSockets(output)).toEqual([
    { localAddress: '172.18.0.4', localPort: 41_000, address: '172.18.0.2', port: 5432, quietMs: 700 },
    { localAddress: '172.18.0.4', localPort: 41_001, address: '172.18.0.2', port: 5432, quietMs: 0 },
    { localAddress: 'fd00::4', localPort: 41_002, address: 'fd00::2', port: 6379, quietMs: 8 },
  ]);
});

async function openEntrance(system: string, serve: (socket: Socket) => void, onPair = (_: SocketPair): void => {}) {
  const server = createServer((socket) => serve(socket.on('error', () => {})));
  const port = await listenOnLoopback(server);
  const onFailure = vi.fn();
  const entrance = new Entrance({ system, member: 'db', address: '127.0.0.1', port }, { onPair, onFailure });
  const entrancePort = await entrance.listen();
  onTestFinished(() => {
    entrance.close();
    server.close();
  });
  async function send(bytes: Buffer | string): Promise<Socket> {
    const client = connect(entrancePort, '127.0.0.1').on('error', () => {});
    await once(client, 'connect');
    client.write(bytes);
    return client;
  }
  return { server, port, onFailure, send };
}

test('a client that falls back to a second connection without TLS still gets TLS to the server', async () => {
  const sslRequest = Buffer.from('0000000804d2162f', 'hex');
  const received = Promise.withResolvers<Buffer>();
  const { send, onFailure } = await openEntrance('postgres', (socket) => socket.once('data', received.resolve));
  const first = await send(sslRequest);
  expect(String(await once(first, 'data'))).toBe('N');
  // The second connection may overtake the end of the first.
  await send('\0\0\0\x12\0\x03\0\0user\0app\0\0');
  expect(await received.promise).toEqual(sslRequest);
  await once(first.end(), 'close');
  expect(onFailure).not.toHaveBeenCalled();
});

test('a TLS handshake is reported as a failure', async () => {
  const { send, onFailure } = await openEntrance('redis', () => {});
  await send(Buffer.from([22, 3, 1]));
  await expect.poll(() => onFailure.mock.lastCall).toMatchObject([{ code: 'precondition.attach-tls' }]);
});

test('connections are refused for as long as the server refuses them', async () => {
  const { send, server, port } = await openEntrance('redis', () => {});
  server.close();
  await vi.waitFor(() => expect(send('*')).rejects.toMatchObject({ code: 'ECONNREFUSED' }), 5_000);
  server.listen(port, '127.0.0.1');
  await vi.waitFor(() => send('*'), 5_000);
});

const encode = (...commands: string[]): string =>
  commands
    .map((command) => command.split(' '))
    .map((words) => `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join('')}`)
    .join('');

/** Its server answers every command with OK. */
async function openTracer() {
  const tracer = new Tracer({ redis: null });
  const serve = (socket: Socket) =>
    socket.on('data', (chunk) => socket.write('+OK\r\n'.repeat(String(chunk).split('*').length - 1)));
  const { send } = await openEntrance('redis', serve, (pair) => tracer.accept(pair));
  const run = async (...commands: string[]) => buffer((await send(encode(...commands))).end());
  return { tracer, run };
}

test('statements that are not fetched are still answered, and beyond the limit only counted', async () => {
  const { tracer, run } = await openTracer();
  const count = maxWaitingStatements + 500;
  for (let sent = 0; sent < count; sent += 500) expect(await run(...Array(500).fill('GET a'))).toHaveLength(2_500);
  expect(tracer.takeBatch().skipped).toBe(500);
});

test('a cut that must follow another statement spares other transactions', async () => {
  const { tracer, run } = await openTracer();
  tracer.armCut({ kind: 'cut-before', system: 'redis', shape: 'EXEC', after: 'INCR b' });
  await run('MULTI', 'INCR a', 'EXEC');
  expect(tracer.takeBatch().armed).not.toBeNull();
  await run('MULTI', 'INCR b', 'EXEC');
  const { statements, armed } = tracer.takeBatch();
  expect(statements.filter(({ cut }) => cut !== null)).toMatchObject([{ text: 'EXEC' }]);
  expect(armed).toBeNull();
});
