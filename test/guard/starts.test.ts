/** What the guard reads about a server that is going to start. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { afterEach, expect, onTestFinished, test, vi } from 'vitest';
import { StackError } from '../../source/base/errors.ts';
import { readCrashLosses } from '../../source/guard/crash-losses.ts';
import { checkReads } from '../../source/guard/failed-reads.ts';
import { checkContainerForIgnoredData, checkForIgnoredData, describeStarts } from '../../source/guard/ignored-data.ts';
import { readLastRun, rememberLastRuns } from '../../source/guard/last-run.ts';
import { createRestartReader, readBoundFile } from '../../source/guard/next-start.ts';
import { describeRemoval, describeTakeDown } from '../../source/guard/removal.ts';
import { describeStoredMember, orderStart } from '../../source/guard/start-order.ts';
import type { MemberAccess } from '../../source/model/access.ts';
import type { ContainerDetails } from '../../source/platform/container.ts';
import type { Platform } from '../../source/platform/platform.ts';
import {
  anyOrder,
  type OrderStart,
  refuseStart,
  type StoredMember,
} from '../../source/systems/contract/actions/start-order.ts';
import type { IgnoredData } from '../../source/systems/contract/data-rules.ts';
import { postgresDataRules } from '../../source/systems/postgres/data.ts';
import { redisDataRules } from '../../source/systems/redis/data.ts';
import { createTestFolder } from '../helpers/temporary-folder.ts';
import { containerWith } from '../platform/containers.ts';

afterEach(() => void vi.restoreAllMocks());

const timeout = new StackError('timeout', 'no answer');
const bug = new TypeError('a bug');
const toPlatform = (parts: object): Platform => ({ machine: {}, ...parts }) as unknown as Platform;
const accessOf = (system: string, name: string) => ({ member: { system, name, container: name } }) as MemberAccess;

function redis(
  container: Partial<ContainerDetails['container']> = {},
  more: Partial<ContainerDetails> = {},
): ContainerDetails {
  return {
    ...containerWith({ argv: ['redis-server', '--dir', '/data'], container: { name: 'cache', ...container } }),
    ...more,
  };
}

/** The lines are a second apart, and the first is at 1 s. */
function toLog(lines: readonly string[]) {
  const chunks = lines.map((line, index) => Buffer.from(`${new Date(1_000 * (index + 1)).toISOString()} ${line}\n`));
  return { stream: Readable.from(chunks), framed: false };
}

test('a removal moves the leader first, and only the removal of everything is a take-down', () => {
  const removal = { containers: [{ container: 'cache', disruption: 'remove' }], switchesOverFirst: true };
  expect(describeRemoval([redis()])).toEqual(removal);
  expect(describeTakeDown([redis()])).toEqual({ ...removal, isTakeDown: true });
});

test('a member is listed if a crash discards data, or if it does not tell', async () => {
  vi.spyOn(postgresDataRules, 'describeCrashLoss').mockImplementation(async ({ member }) => {
    if (member.name === 'silent') throw timeout;
    return member.name === 'db' ? 'empties 2 tables' : null;
  });
  const servers = ['db', 'safe', 'silent'].map((name) => accessOf('postgres', name));
  const losses = await readCrashLosses([...servers, accessOf('redis', 'cache'), accessOf('haproxy', 'proxy')]);
  expect(losses).toMatchObject([{ container: 'db', text: 'empties 2 tables' }, { container: 'silent' }]);
});

test.each(['listFolder', 'isFolderEmpty'] as const)('%s is sent twice, but only once after a failure', async (name) => {
  const read = vi.fn(() => Promise.reject(timeout));
  const reads = checkReads(toPlatform({ [name]: read }));
  await expect(reads.platform[name]?.('id', '/')).rejects.toBe(timeout);
  await expect(reads.platform[name]?.('id', '/')).rejects.toBe(timeout);
  expect([read.mock.calls.length, reads.failure()]).toEqual([3, timeout.message]);
});

test('an answer to the second attempt is no failure, even if it is an error', async () => {
  const absent = new StackError('rejected', 'absent', { cause: { statusCode: 404 } });
  const reads = checkReads(toPlatform({ readFile: vi.fn().mockRejectedValueOnce(timeout).mockRejectedValue(absent) }));
  await expect(reads.platform.readFile?.('id', '/')).rejects.toBe(absent);
  expect(reads.failure()).toBeNull();
});

test.each<[string, IgnoredData | Error | null, boolean, number, number]>([
  ['nothing', null, true, 0, 0],
  ['a loss', { loss: 'ignores dump.rdb' }, true, 1, 0],
  ['a loss by uncertain settings', { loss: 'ignores dump.rdb' }, false, 0, 1],
  ['a doubt', { doubt: 'the file is too long' }, true, 0, 1],
  ['unreadable files', timeout, true, 0, 1],
])('a check of a start finds %s', async (_, found, isCertain, dangerCount, doubtCount) => {
  vi.spyOn(redisDataRules, 'readSetup').mockResolvedValue({ directory: '/data', source: null, isCertain });
  vi.spyOn(redisDataRules, 'findIgnoredData').mockImplementation(async () =>
    found instanceof Error ? Promise.reject(found) : found,
  );
  expect(await checkContainerForIgnoredData(toPlatform({}), redis())).toMatchObject({
    dangers: Array(dangerCount).fill({ harm: 'data-loss', hasFix: true }),
    doubts: Array(doubtCount).fill({ name: 'cache' }),
  });
});

test.each([
  ['/data', {}, '/data/dump.rdb'],
  [null, { workingDirectory: '/srv' }, '/srv/dump.rdb'],
  [null, {}, '/dump.rdb'],
])('with the directory %s and %j, a start reads %s', async (directory, more, path) => {
  vi.spyOn(redisDataRules, 'readSetup').mockResolvedValue({ directory, source: null, isCertain: true });
  vi.spyOn(redisDataRules, 'findIgnoredData').mockImplementation((_, read) =>
    read(['dump.rdb']).then(() => Promise.reject(bug)),
  );
  const readData = vi.fn(async () => []);
  const start = {
    name: 'cache',
    startup: redis({}, more),
    readSettings: async () => null,
    readData,
    readLastRun: async () => null,
  };
  await expect(checkForIgnoredData(start)).rejects.toBe(bug);
  expect(readData.mock.calls).toEqual([[[path]]]);
});

test('only a server that may ignore its data is checked', async () => {
  const others = [containerWith({ argv: ['postgres'] }), containerWith({ argv: ['app'] })];
  const shipped = redis({}, { origin: { ...redis().origin, isShipped: true } });
  for (const details of [...others, shipped])
    expect(await checkContainerForIgnoredData(toPlatform({}), details)).toEqual({ dangers: [], doubts: [] });
});

test.each<[string, object, object]>([
  ['finds no file', { openFiles: async () => ({ readEntry: async () => null }) }, { dangers: [], doubts: [] }],
  ['cannot read files', {}, { dangers: [], doubts: [{ name: 'cache' }] }],
  [
    'fails',
    { openFiles: async () => ({ readEntry: () => Promise.reject(timeout) }) },
    { dangers: [{ harm: 'data-loss', hasFix: true }] },
  ],
])('the start of an existing container, if the platform %s', async (_, parts, expected) => {
  const argv = ['redis-server', '--appendonly', 'yes'];
  const containers = async () => [redis({}, { argv }), redis({ name: 'other' }, { argv })];
  const changes = await describeStarts({ platform: toPlatform(parts), containers }, ['cache']);
  expect(changes).toMatchObject([{ containers: [], ...expected }]);
});

const shutdown = ['User requested shutdown', 'Calling fsync() on the AOF file', 'Redis is now ready to exit'];

function useEmptyState(): void {
  const { XDG_STATE_HOME } = process.env;
  process.env.XDG_STATE_HOME = createTestFolder();
  onTestFinished(() => {
    if (XDG_STATE_HOME === undefined) delete process.env.XDG_STATE_HOME;
    else process.env.XDG_STATE_HOME = XDG_STATE_HOME;
  });
}

test("only the lines since a container's last start tell how it has ended", async () => {
  const logs = vi.fn(async () => toLog(shutdown));
  const read = (details: ContainerDetails) => readLastRun(toPlatform({ logs }), details.container, details);
  expect(await read(redis({}, { lastStartAt: 1_000 }))).toEqual({
    startedAt: 1_000,
    endedAt: 3_000,
    wasAppendOnly: true,
  });
  expect(await read(redis({}, { lastStartAt: 1_001 }))).toBeNull();
  expect(await read(redis({}, { lastStartAt: 1_000, argv: ['postgres'] }))).toBeNull();
  expect(await read(redis({}, { lastStartAt: 1_000, argv: ['app'] }))).toBeNull();
  expect(logs).toHaveBeenCalledWith('c0ffee', { tail: 30 }, expect.anything());
});

test.each([
  [27, true],
  [28, false],
])('whether a shutdown before %i more lines is remembered after the removal', async (count, isKnown) => {
  useEmptyState();
  const logs = vi.fn(async () => toLog([...shutdown, ...Array(count).fill('bye')]));
  const platform = toPlatform({ logs });
  const server = redis({}, { lastStartAt: 1_000 });
  const shipped = { ...server, origin: { ...server.origin, isShipped: true } };
  const others = [shipped, containerWith({ argv: ['postgres'] }), containerWith({ argv: ['app'] })];
  expect(await rememberLastRuns(platform, [server, ...others], async () => 'removed')).toBe('removed');
  expect(logs.mock.calls).toEqual([['c0ffee', { tail: 30, follow: true }, expect.anything()]]);

  const expected = isKnown ? { startedAt: 1_000, endedAt: 3_000, wasAppendOnly: true } : null;
  expect(await readLastRun(platform, server.container, undefined)).toEqual(expected);
  expect(await readLastRun(platform, server.container, redis())).toEqual(expected);
});

test('a failed removal stops following the logs at once', async () => {
  useEmptyState();
  let logSignal: AbortSignal | undefined;
  async function logs(_id: string, _range: object, signal: AbortSignal) {
    logSignal = signal;
    return toLog([]);
  }
  await expect(rememberLastRuns(toPlatform({ logs }), [redis()], () => Promise.reject(timeout))).rejects.toBe(timeout);
  expect(logSignal?.aborted).toBe(true);
});

test("a mounted file is read on the host, if that is the engine's and the file is small", async () => {
  const folder = createTestFolder();
  writeFileSync(join(folder, 'small'), Buffer.alloc(2 ** 20, 'a'));
  writeFileSync(join(folder, 'large'), Buffer.alloc(2 ** 20 + 1, 'a'));
  async function read(name: string, parts: object, type = 'bind') {
    const mounts = [{ type, name: 'conf', source: folder, destination: '/conf' }];
    const platform = toPlatform({ readFile: async (_: string, path: string) => `inside ${path}`, ...parts });
    const text = await createRestartReader(platform, redis({}, { mounts, workingDirectory: '/conf' }))(name);
    return text?.slice(0, 18);
  }
  expect(await read('small', { local: true })).toMatch(/^a+$/);
  expect(await read('small', { machine: { forwardsPorts: true } })).toMatch(/^a+$/);
  expect(await read('small', {})).toBe('inside /conf/small');
  expect(await read('small', { local: true }, 'volume')).toBe('inside /conf/small');
  expect(await read('large', { local: true })).toBe('inside /conf/large');
  expect(await read('absent', { local: true })).toBe('inside /conf/absen');
  expect(await readBoundFile(toPlatform({ local: true }), null)).toBeNull();
  expect(await createRestartReader(toPlatform({}), redis())('a')).toBeNull();
  expect(
    await createRestartReader(toPlatform({ readFile: async (_: string, path: string) => path }), redis())('a'),
  ).toBe('/a');
});

function describeMember(details: ContainerDetails, parts: object = {}, isStarted = true): StoredMember {
  const access = async () => [accessOf('redis', 'other'), accessOf('redis', 'cache')];
  const member = describeStoredMember({ platform: toPlatform(parts), access }, details, isStarted);
  if (member === null) throw new Error('the container runs no member');
  return member;
}

test('a stored member has its names, its last run and its access', async () => {
  const networks = [
    { name: 'shop', address: '192.0.2.1', aliases: ['Redis'] },
  ] as unknown as ContainerDetails['networks'];
  const member = describeMember(
    redis({ state: 'exited', exitCode: 0, finishedAt: 9 }, { hostname: 'Host', networks, lastStartAt: 5 }),
  );
  expect(member).toMatchObject({
    system: 'redis',
    state: 'stopped',
    aliases: ['cache', 'host', '192.0.2.1', 'redis'],
    run: { startedAt: 5, endedAt: 9, isCleanExit: true },
  });
  expect(await member.findAccess()).toEqual(accessOf('redis', 'cache'));
  expect(await describeMember(redis({ name: 'unseen' })).findAccess()).toBeNull();
  expect(describeMember(redis({ exitCode: 1 }, { lastStartAt: 5 })).run).toEqual({
    startedAt: 5,
    endedAt: null,
    isCleanExit: false,
  });
  expect(describeMember(redis()).run).toBeNull();
  expect(
    describeStoredMember({ platform: toPlatform({}), access: async () => [] }, containerWith({}), true),
  ).toBeNull();
});

test.each<[Partial<ContainerDetails['container']>, string]>([
  [{}, 'running'],
  [{ state: 'paused' }, 'suspended'],
  [{ network: 'shop' }, 'suspended'],
  [{ state: 'exited' }, 'stopped'],
])('a member with %j is %s', (container, state) => {
  expect(describeMember(redis(container)).state).toBe(state);
});

test("a platform that cannot read a member's files does not report them as missing", async () => {
  await expect(describeMember(redis()).readFiles(['/data'])).rejects.toMatchObject({
    code: 'precondition.unsupported',
  });
});

test('enough of a data file is read to judge it', async () => {
  const readEntry = vi.fn(async (_id: string, _path: string, _maxBytes: number) => null);
  const parts = { openFiles: async () => ({ readEntry }) };
  await describeMember(redis(), parts).readFiles(['/sentinel.conf']);
  await checkContainerForIgnoredData(toPlatform(parts), redis({}, { argv: ['redis-server', '--appendonly', 'yes'] }));
  const limits = readEntry.mock.calls.map(([, , maxBytes]) => maxBytes);
  expect(new Set(limits)).toEqual(new Set([256 * 2 ** 10, 8 * 2 ** 20]));
});

function mockOrder(order: OrderStart): void {
  vi.spyOn(redisDataRules, 'loadStartOrder').mockResolvedValue(order);
}

test.each<[Partial<StoredMember>, string | null, number]>([
  [{}, null, 0],
  [{}, 'cache', 1],
  [{ isStarted: true }, null, 1],
  [{ isAwaited: true }, null, 1],
  [{ isStarted: true, system: 'postgres' }, null, 0],
])(
  'the order of a system is asked for if a member has %j, and the leader is %s: %i',
  async (changes, leader, count) => {
    mockOrder(async () => refuseStart('stale'));
    const idle = describeMember(redis(), {}, false);
    const members = [{ ...idle, system: 'postgres' } as const, { ...idle, ...changes }];
    const { dangers } = await orderStart(toPlatform({}), () => members, leader);
    expect(dangers).toEqual(Array(count).fill({ harm: 'data-loss', text: 'stale', hasFix: true }));
  },
);

test('a failed read makes a start a danger, even if the system goes on without it', async () => {
  const platform = toPlatform({ readFile: () => Promise.reject(timeout) });
  mockOrder(async ([member]) => member?.readSettings('/redis.conf').then(() => anyOrder) ?? anyOrder);
  const { dangers } = await orderStart(platform, (reader) => [describeMember(redis(), reader)]);
  expect(dangers).toMatchObject([{ harm: 'data-loss' }]);
});

test("a bug in a system's order is not taken for a failed read", async () => {
  mockOrder(() => Promise.reject(bug));
  await expect(orderStart(toPlatform({}), () => [describeMember(redis())])).rejects.toBe(bug);
});
