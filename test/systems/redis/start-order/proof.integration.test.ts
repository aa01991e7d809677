/** Which node starts first, given what real servers have stored or report. The servers are plain processes. */
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, utimesSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import type { FileEntry } from '../../../../source/platform/files.ts';
import { stackStateDir } from '../../../../source/platform/state-dir.ts';
import type { StoredMember } from '../../../../source/systems/contract/actions/start-order.ts';
import { orderRedisStart } from '../../../../source/systems/redis/start-order/order.ts';
import { startRedis } from '../../../drills/measure/servers.ts';
import { createTestFolder } from '../../../helpers/temporary-folder.ts';
import { accessTo } from '../../fake-server.ts';

beforeEach(() => {
  vi.stubEnv('XDG_STATE_HOME', createTestFolder());
  return () => vi.unstubAllEnvs();
});

function readEntry(path: string, maxBytes: number): FileEntry | null {
  if (!existsSync(path)) return null;
  const { size, mtimeMs } = statSync(path);
  const head = readFileSync(path).subarray(0, maxBytes);
  const modifiedAt = Math.floor(mtimeMs / 1_000) * 1_000;
  return { kind: 'file', head, size, isEmpty: size === 0, isWhole: size < maxBytes, modifiedAt } as FileEntry;
}

/** A member as after `down`, with `folder` as its volume. */
const describeMember = (name: string, argv: readonly string[], folder: string): StoredMember => ({
  name,
  container: name,
  project: 'shop',
  system: 'redis',
  aliases: [name],
  state: 'stopped',
  isStarted: true,
  startup: { argv, env: {}, workingDirectory: '/data', origin: {} },
  run: null,
  missingVolume: null,
  readSettings: async () => null,
  readFiles: async (paths, maxBytes = 2 ** 18) =>
    paths.map((path) => readEntry(path.replace('/data', folder), Number(maxBytes))),
  findAccess: async () => null,
});

function describeSentinel(master: string, epoch: number): StoredMember {
  const folder = createTestFolder();
  writeFileSync(join(folder, 's.conf'), `sentinel monitor m ${master} 6379 2\nsentinel config-epoch m ${epoch}\n`);
  return { ...describeMember('s1', ['redis-server', '/data/s.conf', '--sentinel'], folder), system: 'sentinel' };
}

type Node = Awaited<ReturnType<typeof startNode>>;

async function startNode(name: string, appendOnly: string, masterName: string | null, folder = createTestFolder()) {
  const lines = [
    `dir ${folder}`,
    `appendonly ${appendOnly}`,
    'appendfsync always',
    'save 3600 1',
    'shutdown-timeout 0',
  ];
  const server = await startRedis(lines);
  onTestFinished(server.kill);
  const role = masterName === null ? [] : ['--replicaof', masterName, '6379'];
  const stopped = describeMember(name, ['redis-server', '--appendonly', appendOnly, ...role], folder);
  const access = { ...accessTo(server.port), credentials: { username: null, password: null } };
  const readInfo = async () => String(await server.call('info'));
  return {
    ...server,
    folder,
    stopped,
    running: { ...stopped, state: 'running', isStarted: false, findAccess: async () => access } as StoredMember,
    async stop(): Promise<void> {
      await server.call('shutdown').catch(() => {});
      await server.kill();
    },
    async follow(master: { readonly port: number }): Promise<void> {
      await server.call('replicaof', '127.0.0.1', master.port);
      await expect.poll(readInfo, { timeout: 20_000 }).toMatch(/aof_rewrite_in_progress:0.*master_link_status:up/s);
    },
  };
}

/** Writes keys, and waits until these replicas have them. */
async function write(master: Node, prefix: string, replicas: readonly Node[]): Promise<void> {
  await master.call('eval', `for i = 0, 9 do redis.call('set', '${prefix}' .. i, i) end`, 0);
  await master.call('set', prefix, 'last');
  for (const replica of replicas)
    await expect.poll(() => replica.call('get', prefix), { timeout: 10_000 }).toBe('last');
}

/** Waits until the clock shows this many more seconds, because files and snapshots have no finer times. */
async function passSeconds(count: number): Promise<void> {
  const laterAt = (Math.floor(Date.now() / 1_000) + count) * 1_000 + 100;
  await expect.poll(Date.now, { timeout: 5_000 }).toBeGreaterThan(laterAt);
}

async function startGroup(appendOnly = 'yes', syncDelaySeconds = 0) {
  const nodes = await Promise.all([
    startNode('r1', appendOnly, null),
    startNode('r2', appendOnly, 'r1'),
    startNode('r3', appendOnly, 'r1'),
  ]);
  const [r1, r2, r3] = nodes;
  await write(r1, 'early', []);
  await passSeconds(syncDelaySeconds);
  await Promise.all([r2.follow(r1), r3.follow(r1)]);
  await write(r1, 'late', [r2, r3]);
  async function end(how: 'stop' | 'kill'): Promise<void> {
    for (const node of [r2, r3, r1]) await node[how]();
  }
  return { r1, r2, r3, end, stopped: nodes.map(({ stopped }) => stopped) };
}

/** `first` is the member of the first stage. It is `any` without stages, and `asks` or `refuses` for a danger. */
async function order(members: readonly StoredMember[], leader: string | null = null) {
  const { stages, dangers, candidates, overwritten } = await orderRedisStart(members, leader);
  if (dangers.length > 0) return { first: candidates.length > 0 ? 'asks' : 'refuses' };
  return { first: stages[0]?.containers.join() ?? 'any', overwritten };
}
const starts = (first: unknown, ...overwritten: string[]) => ({ first, overwritten });
const asks = { first: 'asks' };

/** Changes a file, and keeps its time or moves it on by some seconds. */
function editFile({ folder }: Node, pattern: RegExp, edit: (content: Buffer) => Buffer, laterSeconds = 0): void {
  const name = readdirSync(folder, { recursive: true, encoding: 'utf8' }).find((file) => pattern.test(file));
  const path = join(folder, name ?? 'missing');
  const { atime, mtimeMs } = statSync(path);
  writeFileSync(path, edit(readFileSync(path)));
  utimesSync(path, atime, mtimeMs / 1_000 + laterSeconds);
}

function wipe({ folder }: Node): void {
  for (const name of readdirSync(folder)) rmSync(join(folder, name), { recursive: true });
}

describe.each(['yes', 'no'])('with appendonly %s', (appendOnly) => {
  test('a clean stop needs no question, whichever node has lost its data', async () => {
    const { r1, r2, r3, end, stopped } = await startGroup(appendOnly);
    await r3.stop();
    await write(r1, 'last', [r2]);
    await end('stop');
    expect(await order(stopped)).toEqual(starts('any'));
    expect(await order([...stopped, describeSentinel('r1', 0)])).toEqual(starts('r1'));
    wipe(r1);
    expect(await order(stopped)).toEqual(starts('r2'));
  });

  test('a killed replica simply starts beside its running master', async () => {
    const { r1, r2, r3 } = await startGroup(appendOnly);
    await r3.kill();
    await write(r1, 'last', [r2]);
    expect(await order([r1.running, r2.running, r3.stopped])).toEqual(starts('any'));
  });

  test('a master that has started empty does not overwrite its replicas', async () => {
    const { r1, r2, r3, end } = await startGroup(appendOnly);
    await end('stop');
    wipe(r1);
    const empty = await startNode('r1', appendOnly, null, r1.folder);
    expect(await order([empty.running, r2.stopped, r3.stopped])).toEqual({ first: 'refuses' });
    await write(empty, 'other', []);
    const members = [empty.running, r2.stopped, r3.stopped];
    expect(await order(members)).toEqual(asks);
    expect(await order([...members, describeSentinel('r1', 1)])).toEqual(asks);
    expect(await order(members, 'r1')).toEqual(starts('', 'r2', 'r3'));
  });

  test('two masters with writes of their own are left to the user', async () => {
    const { r1, r2, end, stopped } = await startGroup(appendOnly);
    await r2.call('replicaof', 'no', 'one');
    await write(r2, 'here', []);
    await write(r1, 'there', []);
    await end('stop');
    expect(await order(stopped)).toEqual(asks);
    expect(await order([...stopped, describeSentinel('r1', 0)])).toEqual(asks);
    expect((await order(stopped, 'r2')).overwritten).toContain('r1');
  });

  test("the Sentinels' failover decides, and the former master's other data is saved", async () => {
    const { r1, r2, r3, end, stopped } = await startGroup(appendOnly, 1);
    await r2.call('replicaof', 'no', 'one');
    await r3.follow(r2);
    await r1.call('set', 'x', 'unreplicated');
    await r1.stop();
    await passSeconds(2);
    await write(r2, 'last', [r3]);
    await end('stop');
    expect(await order([...stopped, describeSentinel('r2', 1)])).toEqual(starts('r2', 'r1'));
  });
});

test('a power cut needs no question, whatever the commands', async () => {
  const { r1, r2, r3, end, stopped } = await startGroup();
  const commands = `set a 1 ex 100, expire late 100, incrbyfloat f 1.5, sadd s a b, spop s, setex b 100 1, getex b ex 50,
    xadd x * a 1, xgroup create x g 0, xreadgroup group g c streams x >, xautoclaim x g d 0 0, xadd x maxlen ~ 1 * a 2,
    rpush l a b c, blpop l 1, blmove l m left left 1, zadd z 1 a, bzpopmin z 1, getdel a, hincrbyfloat h a 1, move f 1`;
  for (const [name = '', ...args] of commands.split(',').map((line) => line.trim().split(' ')))
    await r1.call(name, ...args);
  await write(r1, 'last', [r2, r3]);
  await end('kill');
  expect(await order([...stopped, describeSentinel('r1', 0)])).toEqual(starts('r1'));
});

describe.each(['stop', 'kill'] as const)('after a %s', (how) => {
  test.each<[string, RegExp, (content: Buffer) => Buffer]>([
    ['is cut within a command', /incr\.aof$/, (content) => content.subarray(0, -3)],
    ['has zeros in the middle', /incr\.aof$/, (content) => content.fill(0, 100, 300)],
    ['has a truncated base', /base\.rdb$/, (content) => content.subarray(0, 60)],
    ['has zeros in its base', /base\.rdb$/, (content) => content.fill(0, 40, 60)],
    ['has an empty manifest', /manifest$/, () => Buffer.alloc(0)],
  ])('a master whose append-only file %s is a doubt', async (_, pattern, edit) => {
    const { r1, end, stopped } = await startGroup();
    await end(how);
    editFile(r1, pattern, edit);
    expect(await order(stopped)).toEqual(asks);
    expect(await order(stopped, 'r2')).toEqual(starts('r2', 'r1'));
  });

  test('a master whose file ends early, as after redis-check-aof --fix, copies a replica', async () => {
    const { r1, end, stopped } = await startGroup();
    await end(how);
    editFile(r1, /incr\.aof$/, (content) => content.subarray(0, content.lastIndexOf('*3\r\n')));
    expect((await order([...stopped, describeSentinel('r1', 1)])).first).toMatch(/^r[23]$/);
  });
});

test('keys that only the base of a replica has are not overwritten', async () => {
  const [r1, r2] = await Promise.all([startNode('r1', 'yes', null), startNode('r2', 'yes', 'r1')]);
  await write(r1, 'key', []);
  await r2.follow(r1);
  await Promise.all([r1.kill(), r2.kill()]);
  expect((await order([r1.stopped, r2.stopped])).first).toBe('any');
  editFile(r1, /incr\.aof$/, (content) => content.subarray(0, content.lastIndexOf('*3\r\n')));
  expect(await order([r1.stopped, r2.stopped])).toEqual(asks);
});

test.each<[string, string, RegExp, (content: Buffer) => Buffer]>([
  ['truncated snapshot', 'no', /dump\.rdb$/, (content) => content.subarray(0, -20)],
  ['snapshot with zeros', 'no', /dump\.rdb$/, (content) => content.fill(0, 500_000, 500_200)],
  ['append-only file with zeros', 'yes', /incr\.aof$/, (content) => content.fill(0, 500_000, 500_200)],
])('a large %s is a doubt', async (_, appendOnly, pattern, edit) => {
  const { r1, r2, r3, end, stopped } = await startGroup(appendOnly);
  await r1.call('eval', "for i = 1, 50000 do redis.call('set', 'key' .. i, 'value' .. i) end", 0);
  await write(r1, 'last', [r2, r3]);
  await end('stop');
  expect(await order(stopped)).toEqual(starts('any'));
  editFile(r1, pattern, edit);
  expect(await order(stopped)).toEqual(asks);
});

test('an elected master whose file was repaired later does not pass for the successor of its replicas', async () => {
  const { r1, end, stopped } = await startGroup();
  await end('kill');
  editFile(r1, /incr\.aof$/, (content) => content.subarray(0, content.indexOf('*3\r\n', 100)), 60);
  expect(await order([...stopped, describeSentinel('r1', 1)])).toEqual(asks);
});

test('a replica does not start ahead of its stopped master, if Sentinels could promote it', async () => {
  const { r1, r2, end } = await startGroup();
  await end('stop');
  const members = [{ ...r1.stopped, isStarted: false }, r2.stopped];
  expect(await order(members)).toEqual(starts('any'));
  expect(await order([...members, describeSentinel('r1', 0)])).toEqual({ first: 'refuses' });
});

test('a replica of an unknown host is a doubt, unless its replication id shows its master', async () => {
  const nodes = await Promise.all([
    startNode('r1', 'no', null),
    startNode('r2', 'no', 'link'),
    startNode('r3', 'no', 'link'),
  ]);
  const [r1, r2, r3] = nodes;
  await r2.follow(r1);
  await write(r1, 'key', [r2]);
  await write(r3, 'own', []);
  for (const node of [r3, r2, r1]) await node.stop();
  expect(await order([r1.stopped, r2.stopped])).toEqual(starts('any'));
  expect(await order([r1.stopped, r3.stopped])).toEqual(asks);
  expect(await order([r1.stopped, r3.stopped], 'r3')).toEqual(starts('r3'));
  expect(await order([r1.stopped, r3.stopped], 'r1')).toEqual(starts('r1', 'r3'));
});

test('nodes whose roles a script sets need no question, unless one of them may be an empty master', async () => {
  const { r1, end, stopped } = await startGroup('no');
  await end('stop');
  const scripted = stopped.map((member) => ({
    ...member,
    startup: { ...member.startup, argv: ['redis-server', '$OPTIONS'] },
  }));
  expect(await order(scripted)).toEqual(starts(expect.stringMatching(/^r/)));
  wipe(r1);
  expect(await order(scripted)).toEqual(asks);
});

test('first starts, unrelated servers, caches and replicas of another site need no question', async () => {
  const holder = await startNode('r1', 'no', null);
  await write(holder, 'key', []);
  await holder.stop();
  const define = (name: string, options: string, folder = holder.folder) =>
    describeMember(name, ['redis-server', ...options.split(' ')], folder);
  const cache = (name: string, ...options: string[]) =>
    describeMember(name, ['redis-server', '--save', '', ...options], holder.folder);
  for (const members of [
    [define('r1', '/unread.conf', createTestFolder()), define('r2', '--replicaof r1 6379', createTestFolder())],
    [holder.stopped, define('r2', '--port 6379')],
    [cache('r1'), cache('r2', '--replicaof', 'r1', '6379')],
    [
      { ...cache('r1'), state: 'running' },
      { ...cache('r2', '--replicaof', 'r1', '6379'), state: 'suspended' },
    ],
    [holder.stopped, define('r2', '--replicaof redis.example.com 6379')],
  ] satisfies StoredMember[][])
    expect(await order(members)).toEqual(starts('any'));
});

test('data that cannot be found is a doubt', async () => {
  const { r2, end } = await startGroup('no');
  await end('stop');
  const hidden = {
    ...describeMember('r1', ['redis-server', '/unread.conf'], createTestFolder()),
    hasMountedFiles: async () => true,
  };
  expect(await order([hidden, r2.stopped])).toEqual(asks);
});

test('a conflict that 1.5.0 has stored is left to the user', async () => {
  const { end, stopped } = await startGroup();
  await end('stop');
  const path = join(stackStateDir(process.env, 'shop'), 'conflicts', 'r1.json');
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, '{"version":1,"leader":"r2"}\n');
  expect(await order(stopped)).toEqual(asks);
  expect((await order(stopped, 'r2')).first).toBe('r2');
});
