import { expect, test } from 'vitest';
import { sendTestWrite } from '../../source/heartbeat/test-write.ts';
import type { MemberAccess } from '../../source/model/access.ts';
import { accessTo, closedPort, startServer } from '../systems/fake-server.ts';

const accessWith = (system: string, endpoint: object | null): MemberAccess =>
  ({
    member: { system, name: 'one' },
    endpoint,
    postgres: system === 'patroni' ? { endpoint, credentials: {}, database: 'postgres' } : null,
    credentials: {},
    tls: false,
  }) as unknown as MemberAccess;

test.each(['patroni', 'redis', 'sentinel'])(
  '%s: the result is null if the test write cannot be sent',
  async (system) => {
    expect(await sendTestWrite(accessWith(system, null))).toBeNull();
    expect(
      await sendTestWrite(accessWith(system, { via: 'published', host: '127.0.0.1', port: await closedPort() })),
    ).toBeNull();
  },
);

test.each([
  ['NOPERM', true],
  ['MOVED', true],
  ["ERR unknown command 'set'", true],
  ['NOREPLICAS', undefined],
])('a test write that Redis answers with %s is forbidden: %s', async (error, isForbidden) => {
  const { port } = await startServer((socket) =>
    socket.on('data', (data) => {
      for (const [, command] of String(data).matchAll(/\*\d+\r\n\$\d+\r\n(\w+)/g))
        socket.write(command === 'set' ? `-${error} refused\r\n` : '+OK\r\n');
    }),
  );
  const why = `${error} refused`;
  expect(await sendTestWrite(accessTo(port))).toEqual({
    member: 'redis1',
    since: expect.any(Number),
    why,
    isForbidden,
  });
});
