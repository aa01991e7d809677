import { expect, onTestFinished, test } from 'vitest';
import { deleteTestWrites, openLedger } from '../../../../source/ledger/ledgers.ts';
import { tallyWrites } from '../../../../source/ledger/tally.ts';
import type { Ledger } from '../../../../source/model/drills/ledger.ts';
import { type Reply, startRedis } from '../../fake-redis.ts';
import { accessTo, closedPort, type FakeServer, startServer } from '../../fake-server.ts';

const master: Reply = ['master', 100, []];
const slave: Reply = ['slave', '10.0.0.1', 6379, 'connected', 100];

/** A fake Redis with one set, which supports only the commands that a ledger sends. */
function redisWith({ role = () => master, sadd }: { role?: () => Reply; sadd?: (id: string) => Reply | null } = {}) {
  const stored = new Set<string>();
  const commands: string[][] = [];
  const answer = (command: readonly string[]): Reply => {
    commands.push([...command]);
    const [name = '', second = '', third = ''] = command;
    if (name === 'role') return role();
    if (name === 'config') return [third, { 'maxmemory-policy': 'noeviction', appendonly: 'yes' }[third] ?? '0'];
    if (name === 'smembers') return [...stored];
    if (name === 'unlink') return stored.clear() ?? 1;
    if (name === 'exists') return Math.min(stored.size, 1);
    if (name !== 'sadd') return 1;
    const refusal = third === 'began' ? null : (sadd?.(third) ?? null);
    if (refusal === null) stored.add(third);
    return refusal ?? (second === '' ? 0 : 1);
  };
  return { stored, commands, start: () => startRedis(answer) };
}

async function ledgerOf(port: number, timeoutMs = 300, maxAttempts = 3): Promise<Ledger> {
  const ledger = await openLedger('redis', {
    access: [accessTo(port)],
    run: 'r1',
    perSecond: 50,
    timeoutMs,
    maxAttempts: maxAttempts,
  });
  onTestFinished(() => ledger.close());
  return ledger;
}

/** Writes until `count` attempts have finished. `count` must be the ledger's maximum. */
async function writeAll(ledger: Ledger, count: number): Promise<void> {
  ledger.start();
  const ended = () => ledger.attempts().filter(({ outcome }) => outcome !== null).length;
  await expect.poll(ended, { interval: 10, timeout: 3000 }).toBe(count);
  await ledger.stop();
}

const outcomes = (ledger: Ledger) => ledger.attempts().map(({ outcome }) => outcome);

test('writes that a master stores are acknowledged, read back and cleaned up', async () => {
  const redis = redisWith();
  const ledger = await ledgerOf((await redis.start()).port);
  await ledger.open();
  expect(redis.commands).toContainEqual(['expire', 'paws-top:ledger:r1', '86400']);
  await writeAll(ledger, 3);
  expect(outcomes(ledger)).toEqual(['acked', 'acked', 'acked']);
  expect(await ledger.read('redis1')).toEqual(new Set(['r1-1', 'r1-2', 'r1-3']));
  await ledger.clean();
  expect(redis.stored.size).toBe(0);
});

test('reports each acknowledged write that was not stored as lost', async () => {
  const redis = redisWith({ sadd: (id) => (['r1-2', 'r1-3'].includes(id) ? 1 : null) });
  const ledger = await ledgerOf((await redis.start()).port, 300, 5);
  await ledger.open();
  const from = performance.now();
  await writeAll(ledger, 5);
  const read = await ledger.read('redis1');
  const result = tallyWrites({ attempts: ledger.attempts(), read, injectedAt: null, from, to: performance.now() });
  expect(result.writes).toMatchObject({ acked: 5, lost: 2, unexpected: 0 });
  expect(result.lost.map(({ id, member }) => [id, member])).toEqual([
    ['r1-2', 'redis1'],
    ['r1-3', 'redis1'],
  ]);
});

test.each([
  ["READONLY You can't write against a read only replica.", 'failed'],
  ['NOREPLICAS Not enough good replicas to write.', 'failed'],
  ['LOADING Redis is loading the dataset in memory', 'failed'],
  ['MASTERDOWN Link with MASTER is down', 'failed'],
  ['MISCONF Errors writing to the AOF file: No space left on device', 'failed'],
  ["OOM command not allowed when used memory > 'maxmemory'.", 'failed'],
  ['UNBLOCKED force unblock from blocking operation', 'indeterminate'],
  ['ERR something else', 'indeterminate'],
] as const)('%s: %s', async (message, outcome) => {
  const redis = redisWith({ sadd: () => new Error(message) });
  const ledger = await ledgerOf((await redis.start()).port, 300, 1);
  ledger.start();
  await expect.poll(() => ledger.attempts()[0]?.outcome).toBe(outcome);
  expect(ledger.attempts()[0]?.why).toBe(message);
});

/** Starts a server that answers ROLE as a master and calls `then` when it receives a write. */
const afterRole = (then: (socket: Parameters<Parameters<typeof startServer>[0]>[0]) => void): Promise<FakeServer> =>
  startServer((socket) => {
    socket.on('data', (chunk) => {
      if (/sadd/i.test(chunk.toString())) return then(socket);
      const replies = chunk.toString().match(/\$\d+\r\n(client|role)\r\n/gi) ?? [];
      socket.write(
        replies.map((command) => (/role/i.test(command) ? '*2\r\n$6\r\nmaster\r\n:1\r\n' : '+OK\r\n')).join(''),
      );
    });
  });

test('a write that hangs is indeterminate, and its connection is closed when the ledger stops', async () => {
  const server = await afterRole(() => undefined);
  const ledger = await ledgerOf(server.port, 200, 1);
  ledger.start();
  await expect
    .poll(() => ledger.attempts()[0])
    .toMatchObject({ outcome: 'indeterminate', why: 'no answer within 200 ms' });
  await ledger.stop();
  await expect.poll(server.open).toBe(0);
});

test('a write whose connection closes midway is indeterminate and is not sent again', async () => {
  let received = 0;
  const server = await afterRole((socket) => {
    received += 1;
    socket.destroy();
  });
  const ledger = await ledgerOf(server.port, 300, 1);
  ledger.start();
  await expect.poll(() => ledger.attempts()[0]?.outcome).toBe('indeterminate');
  await ledger.stop();
  expect(received).toBe(1);
});

test('a write fails as not sent if the master refuses the connection', async () => {
  const redis = redisWith();
  const server = await redis.start();
  const ledger = await ledgerOf(server.port, 300, 100);
  ledger.start();
  await expect.poll(() => ledger.counts().acked).toBeGreaterThan(1);
  await server.close();
  await expect.poll(() => ledger.attempts().at(-1)?.why).toMatch(/^not sent: .*ECONNREFUSED/);
  expect(ledger.attempts().at(-1)?.outcome).toBe('failed');
});

test('polls a replica but does not write to it until it becomes a master', async () => {
  let role: Reply = slave;
  const redis = redisWith({ role: () => role });
  const ledger = await ledgerOf((await redis.start()).port);
  ledger.start();
  await expect.poll(() => redis.commands.length).toBeGreaterThan(5);
  expect(ledger.attempts()).toEqual([]);
  await expect(ledger.read('redis1')).rejects.toMatchObject({ kind: 'rejected' });
  role = master;
  await expect.poll(() => ledger.counts().acked).toBe(3);
});

test('cleans up both masters if there are two', async () => {
  const [old, promoted] = [redisWith(), redisWith()];
  for (const { stored } of [old, promoted]) stored.add('r1-1');
  await deleteTestWrites('redis', 'r1', [accessTo((await old.start()).port), accessTo((await promoted.start()).port)]);
  expect([old.stored.size, promoted.stored.size]).toEqual([0, 0]);
});

test('cleans up a replica that is being promoted once it is a master', async () => {
  let roleQueries = 0;
  const old = redisWith();
  const next = redisWith({ role: () => (++roleQueries > 2 ? master : slave) });
  next.stored.add('r1-1');
  await deleteTestWrites('redis', 'r1', [accessTo((await old.start()).port), accessTo((await next.start()).port)]);
  expect(next.stored.size).toBe(0);
});

test('cleanup fails while a replica is not connected to its master', async () => {
  const disconnected: Reply = ['slave', '10.0.0.1', 6379, 'connecting', -1];
  const connections = [redisWith(), redisWith({ role: () => disconnected })].map(async ({ start }) =>
    accessTo((await start()).port),
  );
  await expect(deleteTestWrites('redis', 'r1', await Promise.all(connections))).rejects.toMatchObject({
    code: 'precondition.ledger-not-deleted',
  });
});

test('opening and cleaning up fail with connection refused on a closed port', async () => {
  const port = await closedPort();
  await expect((await ledgerOf(port)).open()).rejects.toMatchObject({ kind: 'refused' });
  await expect(deleteTestWrites('redis', 'r1', [accessTo(port)])).rejects.toMatchObject({ kind: 'refused' });
});

test.each(['', 'a b', 'x"; drop schema public', 'a'.repeat(49)])('rejects the run name %j', async (run) => {
  await expect(deleteTestWrites('redis', run, [accessTo(await closedPort())])).rejects.toThrow('invalid run id');
});
