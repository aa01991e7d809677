import { createServer } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import type { MemberAccess } from '../../../source/model/access.ts';
import { openRedisClient } from '../../../source/systems/redis/probes/client.ts';
import { captureDebugLog } from '../../helpers/debug-log.ts';
import { listenOnLoopback } from '../../helpers/listen.ts';

/** Opens a client to a server that gives these replies to AUTH and CLIENT SETNAME, and OK to a SET. */
async function connectTo(handshakeReplies: string) {
  const server = createServer((socket) => {
    socket.on('error', () => {});
    socket.on('data', (request) => {
      if (request.includes('paws-top\r\n')) socket.write(handshakeReplies);
      if (request.includes('private-value\r\n')) socket.write('+OK\r\n');
    });
  });
  const port = await listenOnLoopback(server);
  const endpoint = { via: 'address', host: '127.0.0.1', port } as const;
  const access: MemberAccess = {
    member: { name: 'cache', system: 'redis', container: '', aliases: [] },
    endpoint,
    credentials: { username: null, password: 'hunter2' },
    postgres: null,
    tls: false,
  };
  const client = openRedisClient(endpoint, access, 60_000);
  onTestFinished(() => {
    client.close();
    server.close();
  });
  return client;
}

test('the log names the commands without their arguments', { timeout: 60_000 }, async () => {
  const { lines } = captureDebugLog();
  const client = await connectTo('+OK\r\n+OK\r\n');
  await client.send([['set', 'private-key', 'private-value']]);
  expect(lines.map((line) => line.replace(/:\d+/, ''))).toEqual([
    'redis 127.0.0.1 connect without TLS, for the user "default": ok',
    'redis 127.0.0.1 AUTH, CLIENT SETNAME: ok',
    'redis 127.0.0.1 SET: ok',
  ]);
});

test('the error of a server whose AUTH is renamed does not quote the password', { timeout: 60_000 }, async () => {
  const client = await connectTo("-ERR unknown command 'auth', with args beginning with: 'hunter2' \r\n+OK\r\n");
  await expect(client.send([['ping']])).rejects.toThrow(/^ERR unknown command 'auth'$/);
});
