import { globSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeEach, expect, test, vi } from 'vitest';
import type { StoredMember } from '../../../../source/systems/contract/actions/start-order.ts';
import { hasSavedConflict, saveConflict } from '../../../../source/systems/redis/start-order/conflicts.ts';
import { orderRedisStart } from '../../../../source/systems/redis/start-order/order.ts';
import { readGroup, readNodeSetup } from '../../../../source/systems/redis/start-order/read.ts';

const key = { project: 'shop', name: 'r1' };

beforeEach(async () => {
  const folder = mkdtempSync(join(tmpdir(), 'paws-top-conflicts-'));
  vi.stubEnv('XDG_STATE_HOME', folder);
  await saveConflict(key, 'r2');
  return () => {
    vi.unstubAllEnvs();
    rmSync(folder, { recursive: true });
  };
});

/** A node without a container, whose volume has a snapshot with keys. r1 is the declared master. */
function createMember(name: string, more: Partial<StoredMember> = {}): StoredMember {
  const role = name === 'r1' ? [] : ['--replicaof', 'r1', '6379'];
  const snapshot = { kind: 'file', head: Buffer.from('REDIS0012'), isWhole: false, modifiedAt: 1_000 };
  return {
    name,
    container: name,
    project: 'shop',
    system: 'redis',
    aliases: [name],
    state: 'stopped',
    isStarted: true,
    startup: { argv: ['redis-server', ...role], env: {}, workingDirectory: '/data', origin: {} },
    run: null,
    missingVolume: null,
    readSettings: async () => null,
    readFiles: async (paths) => paths.map(() => snapshot as never),
    isEmpty: async () => false,
    readLog: async () => [],
    findAccess: async () => null,
    ...more,
  };
}

test('a recorded conflict stops a start without containers', async () => {
  const { candidates } = await orderRedisStart([createMember('r1'), createMember('r2')], null);
  expect(candidates).toEqual(['r2', 'r1']);
  expect(hasSavedConflict(key)).toBe(true);
});

test('a record that cannot be looked up is not taken for absent', async () => {
  const [path = ''] = globSync(`${process.env.XDG_STATE_HOME}/**/conflicts/r1.json`);
  rmSync(path);
  // Unlike a missing permission, a loop of links also stops root.
  symlinkSync(path, path);
  const order = orderRedisStart([createMember('r1'), createMember('r2')], null);
  await expect(order).rejects.toMatchObject({ code: 'precondition.state-dir-unwritable' });
});

const copied: Partial<StoredMember> = {
  run: { startedAt: 0, endedAt: 2_000, isCleanExit: true },
  readLog: async () => [{ at: 1, text: '1:S 03 Jan 2027 * MASTER <-> REPLICA sync: Finished with success' }],
};

test.each([
  ['the node has lost its volume', { missingVolume: 'data' }, {}],
  ['the other node has copied it', {}, copied],
])('the record ends once %s', async (_, first, second) => {
  const { dangers } = await orderRedisStart([createMember('r1', first), createMember('r2', second)], null);
  expect(dangers).toEqual([]);
  expect(hasSavedConflict(key)).toBe(false);
});

test('the record stays beside a running master that has not saved its data yet', async () => {
  const master = createMember('r2', {
    state: 'running',
    isStarted: false,
    run: { startedAt: 0, endedAt: null, isCleanExit: true },
    readLog: async () => [{ at: 1, text: '1:M 03 Jan 2027 * MASTER MODE enabled' }],
    readFiles: async (paths) => paths.map(() => null),
  });
  const { candidates } = await orderRedisStart([createMember('r1'), master], null);
  expect(candidates).toEqual(['r2', 'r1']);
  expect(hasSavedConflict(key)).toBe(true);
});

const startWith = (args: readonly string[], env = {}): Partial<StoredMember> => ({
  startup: { argv: ['redis-server', ...args], env, workingDirectory: '/data', origin: {} },
});
const replicaVariables = { REDIS_REPLICATION_MODE: 'slave', REDIS_MASTER_HOST: 'r1' };

test.each([
  ["Bitnami's variables in its image", startWith([], { ...replicaVariables, BITNAMI_APP_NAME: 'redis' }), 'r1'],
  ["Bitnami's variables in another image", startWith([], replicaVariables), null],
  ['REPLICAOF NO ONE', startWith(['--replicaof', 'no', 'one']), null],
  ['the same in one argument', startWith(['--slaveof NO ONE']), null],
  ['a host that begins like it', startWith(['--replicaof', 'no-1', '6379']), 'no-1'],
])('the declared master with %s', async (_, more, expected) => {
  const { master } = await readNodeSetup(createMember('r2', more));
  expect(master).toBe(expected);
});

const emptyPreamble = 'REDIS0009\xff01234567';
const commands = '*2\r\n$6\r\nSELECT\r\n$1\r\n0\r\n*2\r\n$4\r\nINCR\r\n$1\r\nk\r\n';

test.each([
  ['only commands', commands, true],
  ['commands after an empty snapshot', emptyPreamble + commands, true],
  ['commands after a timestamp', `#TS:1799000000\r\n${commands}`, true],
  ['only an empty snapshot', emptyPreamble, false],
])('an append-only file with %s', async (_, text, hasKeys) => {
  const file = { kind: 'file', head: Buffer.from(text, 'latin1'), isWhole: true, modifiedAt: 1_000 };
  const member = createMember('r2', {
    ...startWith(['--appendonly', 'yes']),
    readFiles: async (paths) => paths.map((path) => (path === '/data/appendonly.aof' ? (file as never) : null)),
  });
  const [node] = await readGroup([await readNodeSetup(member)]);
  expect(node?.data).toMatchObject({ hasKeys, loggedAt: hasKeys ? 1_000 : null });
});

/** A node whose 20 MB append-only file has a snapshot from `savedAt`. Times are in seconds. */
function withLargeLog(savedAt: number, modifiedAt: number, field = 'aof-preamble'): Partial<StoredMember> {
  const time = Buffer.alloc(4);
  time.writeInt32LE(savedAt);
  const text = `REDIS0009\xfa\x05ctime\xc2${time.toString('latin1')}\xfa${String.fromCharCode(field.length)}${field}\xc0\x01`;
  const head = Buffer.from(text, 'latin1');
  const file = { kind: 'file', head, isWhole: false, size: 20_000_000, modifiedAt: modifiedAt * 1_000 };
  return {
    readFiles: async (paths) => paths.map((path) => (path === '/data/appendonly.aof' ? (file as never) : null)),
  };
}

async function orderLogs(first: Partial<StoredMember>, second: Partial<StoredMember>) {
  const master = createMember('r1', { ...startWith(['--appendonly', 'yes']), project: 'blog', ...first });
  const replicaStartup = startWith(['--appendonly', 'yes', '--replicaof', 'r1', '6379']);
  const replica = createMember('r2', { ...replicaStartup, project: 'blog', ...second });
  const { candidates, doubts } = await orderRedisStart([master, replica], null);
  return { candidates, doubted: doubts.map(({ name }) => name) };
}

test.each([
  ['got the same writes', withLargeLog(50, 100), [], []],
  ['either copied its idle master later, or rewrote later writes', withLargeLog(500, 501), [], ['r2']],
  ['took long to write the base file of Redis 7', withLargeLog(500, 900, 'aof-base'), [], ['r2']],
  ['either took long to copy its master, or got later writes', withLargeLog(500, 510), [], ['r2']],
  ['got later writes', withLargeLog(50, 900), ['r1', 'r2'], []],
])('a replica with a large append-only file, which %s', async (_, replica, candidates, doubted) => {
  expect(await orderLogs(withLargeLog(10, 100), replica)).toEqual({ candidates, doubted });
});

test.each([
  ['before', withLargeLog(10, 199), [], []],
  ['after', withLargeLog(10, 300), ['r1', 'r2'], []],
  ['perhaps after', withLargeLog(290, 300), ['r1', 'r2'], []],
  ['and rewritten after', withLargeLog(300, 300), ['r1', 'r2'], []],
])('a former master with a large append-only file, written %s the failover', async (_, log, candidates, doubted) => {
  const run = { startedAt: 0, endedAt: 400_000, isCleanExit: true };
  const former = { run, readLog: async () => [{ at: 1, text: '1:M 03 Jan 2027 * Ready to accept connections' }] };
  const promoted = { run, readLog: async () => [{ at: 200_000, text: '1:M 03 Jan 2027 * MASTER MODE enabled' }] };
  const order = await orderLogs({ ...former, ...log }, { ...promoted, ...withLargeLog(10, 350) });
  expect(order).toEqual({ candidates, doubted });
});

test.each([
  ['before', 100, null],
  ['after', 300, 'unconfirmed'],
])('a master of the included stack whose file was rewritten %s it led unconfirmed', async (_, at, marker) => {
  const [log] = (await withLargeLog(at, at).readFiles?.(['/data/appendonly.aof'])) ?? [];
  const files: Record<string, unknown> = { '/data/appendonly.aof': log, '/data/unconfirmed': { modifiedAt: 200_000 } };
  const member = createMember('r2', {
    startup: { argv: [], env: {}, workingDirectory: '/data', origin: { isShipped: true } },
    readSettings: async () => 'appendonly yes',
    readFiles: async (paths) => paths.map((path) => (files[path] ?? null) as never),
  });
  const [node] = await readGroup([await readNodeSetup(member)]);
  expect(node?.marker).toBe(marker);
});
