/** A change of roles loses no acknowledged write. The servers are plain processes. */
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { StackError } from '../../../../source/base/errors.ts';
import type { TaskContext } from '../../../../source/systems/contract/actions/start-order.ts';
import { readReplicationStatus } from '../../../../source/systems/redis/actions/nodes.ts';
import { openRedisWriteTest } from '../../../../source/systems/redis/heartbeat.ts';
import { readOwnSuccesses } from '../../../../source/systems/redis/probes/own-commands.ts';
import { openRedisSession } from '../../../../source/systems/redis/probes/session.ts';
import { findConflictTime } from '../../../../source/systems/redis/start-order/conflicts.ts';
import { handOver } from '../../../../source/systems/redis/start-order/hand-over.ts';
import type { NodeFacts, SentinelFacts } from '../../../../source/systems/redis/start-order/read.ts';
import { releaseReturnedMaster } from '../../../../source/systems/redis/start-order/returned-master.ts';
import { RoleKeeper } from '../../../../source/systems/redis/start-order/roles.ts';
import { startRedis } from '../../../drills/measure/servers.ts';
import { createTestFolder } from '../../../helpers/temporary-folder.ts';
import { accessTo } from '../../fake-server.ts';

beforeEach(() => {
  vi.stubEnv('XDG_STATE_HOME', createTestFolder());
  return () => vi.unstubAllEnvs();
});

async function startNode(name: string, lines: readonly string[] = []) {
  const server = await startRedis(lines);
  const given = accessTo(server.port);
  const member = { ...given.member, system: 'redis' as const, name, container: `${name}-${server.port}` };
  const access = { ...given, member, credentials: { username: null, password: null } };
  const session = openRedisSession(access, 10_000);
  onTestFinished(() => {
    session.close();
    return server.kill();
  });
  const readInfo = async () => String(await server.call('info'));
  return { ...server, member, access, session, readInfo };
}
type Node = Awaited<ReturnType<typeof startNode>>;

describe('a node that has returned as a master', () => {
  type Options = Partial<{ isChosen: boolean; isAccepted: boolean; isEmpty: boolean; logBytes: number }>;

  function release(node: Node, { isChosen = false, isAccepted = false, isEmpty = false, logBytes = 0 }: Options = {}) {
    const stop = vi.fn();
    const saveData = vi.fn();
    const context = { dependencies: { platform: { control: { stop } } }, saveData, isAccepted: () => isAccepted };
    const facts = { project: 'shop', files: { kind: isEmpty ? 'empty' : 'sound', bytes: logBytes } } as NodeFacts;
    const request = { node, facts, leader: 'r2', isChosen };
    return { stop, saveData, result: releaseReturnedMaster(context as unknown as TaskContext, request) };
  }

  test('may copy the leader after our test writes, expiries, hello messages, reads and a replayed log', async () => {
    const node = await startNode('r1', ['appendonly yes', 'enable-debug-command yes']);
    await node.call('eval', "redis.call('set', 'a', 1) redis.call('set', 'b', 1, 'px', 500)", 0);
    await node.call('config', 'resetstat');
    await node.call('debug', 'loadaof');
    await expect.poll(node.readInfo).toMatch(/^db0:keys=1,/m);
    await node.call('publish', '__sentinel__:hello', 'hello');
    await node.call('get', 'a');
    await expect(node.call('lpush', 'a', 1)).rejects.toThrow('WRONGTYPE');
    const writeTest = openRedisWriteTest(node.access);
    onTestFinished(() => writeTest.close());
    expect(await writeTest.write()).toEqual({ outcome: 'acked' });

    const { result, stop, saveData } = release(node);
    await result;
    expect([...stop.mock.calls, ...saveData.mock.calls]).toEqual([]);
    await expect(node.call('set', 'a', 2)).rejects.toThrow('READONLY');
  });

  test.each([
    ['a command', ['set', 'key', 'kept']],
    ['a script', ['eval', "redis.call('set', 'key', 'kept')", '0']],
  ] as const)('is saved and stopped after a write by %s', async (_, [name, ...args]) => {
    const node = await startNode('r1');
    await node.session.send(['set', 'paws-top:proof', '1']);
    expect(readOwnSuccesses(node.member.container).get('set')).toBe(1);
    await node.call(name, ...args);

    const { result, stop } = release(node);
    await expect(result).rejects.toThrow(/r1 was stopped again.*--leader r2.*--leader r1/);
    expect(stop).toHaveBeenCalledWith(node.member.container);
    expect(await node.call('get', 'key')).toBe('kept');
    expect(await node.readInfo()).toMatch(/^rdb_changes_since_last_save:0/m);
  });

  async function pollQueues(node: Node): Promise<void> {
    await node.call('brpop', 'jobs', 0.01);
    await node.call('blmove', 'jobs', 'active', 'left', 'left', 0.01);
  }

  test('may copy the leader after the polls of an idle worker', async () => {
    const node = await startNode('r1');
    await pollQueues(node);
    await expect(release(node).result).resolves.toBeUndefined();
  });

  test.each([
    ['a save', 'save'],
    ['FLUSHALL', 'flushall'],
  ])('is stopped if %s has reset its count of changes', async (_, command) => {
    const node = await startNode('r1', ['save 3600 1']);
    await node.call('set', 'key', 'kept');
    await node.call(command);
    await expect(release(node).result).rejects.toMatchObject({ code: 'precondition.conflicting-writes' });
  });

  describe('with a replayed log', () => {
    async function restart() {
      const folder = createTestFolder();
      const lines = ['appendonly yes', 'appendfsync always', `dir ${folder}`];
      const former = await startNode('r1', lines);
      await former.call('xgroup', 'create', 'events', 'workers', '$', 'mkstream');
      await former.call('xgroup', 'createconsumer', 'events', 'workers', 'w1');
      await former.call('rpush', 'mail', 'a');
      await former.kill();
      const names = readdirSync(join(folder, 'appendonlydir')).filter((name) => !name.endsWith('.manifest'));
      const logBytes = names.reduce((sum, name) => sum + statSync(join(folder, 'appendonlydir', name)).size, 0);
      return { node: await startNode('r1', lines), logBytes };
    }

    test('may copy the leader after the polls of an idle worker', async () => {
      const { node, logBytes } = await restart();
      await pollQueues(node);
      await node.call('xreadgroup', 'group', 'workers', 'w1', 'block', 10, 'streams', 'events', '>');
      await expect(release(node, { logBytes }).result).resolves.toBeUndefined();
    });

    test('is stopped if a worker has taken a job', async () => {
      const { node, logBytes } = await restart();
      await node.call('brpop', 'mail', 1);
      await expect(release(node, { logBytes }).result).rejects.toThrow('was stopped again');
    });
  });

  test('may copy the leader if it started empty, and still is', async () => {
    const node = await startNode('r1');
    await node.call('eval', "redis.call('set', 'a', 1) redis.call('del', 'a')", 0);
    await expect(release(node, { isEmpty: true }).result).resolves.toBeUndefined();
  });

  test('is stopped if it started empty, and has a key in another database', async () => {
    const node = await startNode('r1');
    await node.call('hset', 'paws-top:heartbeat', 'other', 1);
    await node.call('move', 'paws-top:heartbeat', 1);
    await expect(release(node, { isEmpty: true }).result).rejects.toThrow('was stopped again');
  });

  test('is stopped if its writes cannot be checked', async () => {
    const node = await startNode('r1', ['rename-command COMMAND ""']);
    await node.call('set', 'key', 'kept');
    await expect(release(node).result).rejects.toThrow(/may have accepted writes.*was stopped again/);
  });

  test('is not stopped if that would lose its data', async () => {
    const node = await startNode('r1', ['rename-command SAVE ""']);
    await node.call('set', 'key', 'kept');
    const { result, stop } = release(node);
    await expect(result).rejects.toThrow('r1 is read-only now');
    expect(stop).not.toHaveBeenCalled();
  });

  test.each(['isChosen', 'isAccepted'])('gives up its writes after a snapshot if %s', async (consent) => {
    const node = await startNode('r1');
    await node.call('set', 'key', 'lost');
    const { result, stop, saveData } = release(node, { [consent]: true });
    await result;
    expect(stop).not.toHaveBeenCalled();
    expect(saveData).toHaveBeenCalledWith([node.member.container]);
  });
});

describe('the tasks of a start', () => {
  /** r2 leads. `missed` names the members that miss the first poll. */
  function createStart(nodes: readonly Node[], { isChosen = false, missed = '' } = {}) {
    const addressOf = ({ port }: Node): string => `127.0.0.1:${port}`;
    const leader = nodes.find(({ member }) => member.name === 'r2') as Node;
    let polls = 0;
    let snapshot: object = {};
    const toReading = (name: string, value: object) =>
      polls === 1 && name === missed ? { status: 'error', problem: { kind: 'timeout' } } : { status: 'ok', value };
    async function poll(node: Node) {
      const status = await readReplicationStatus(node);
      // The nodes share an address, so their ports stand for their names.
      const masterAddress = status.masterAddress?.endsWith(`:${leader.port}`) ? addressOf(leader) : null;
      const aliases = node === leader ? ['127.0.0.1'] : [];
      return { ...node.member, aliases, reading: toReading(node.member.name, { ...status, masterAddress }) };
    }
    async function refresh(): Promise<void> {
      polls++;
      const masters = [{ address: addressOf(leader), replicas: [], configEpoch: 1 }];
      const sentinel = [{ name: 's1', container: 's1', reading: toReading('s1', { masters }) }];
      const containers = [{ name: 's1', state: 'running' }];
      snapshot = { containers, sentinel, redis: await Promise.all(nodes.map(poll)) };
    }
    const dependencies = {
      platform: { control: { stop: vi.fn() } },
      access: async () => nodes.map(({ access }) => access),
      stackState: () => ({ snapshot }),
      refresh,
    };
    const files = { kind: 'sound', bytes: 0 };
    const facts = nodes.map(
      ({ member }) =>
        ({ ...member, project: 'shop', state: 'stopped', startup: { origin: {} }, files }) as unknown as NodeFacts,
    );
    const source = facts.find(({ name }) => name === 'r2') as NodeFacts;
    const sentinels = [{ name: 's1', container: 's1' } as SentinelFacts];
    const roles = new RoleKeeper({ nodes: facts, sentinels, strays: [] }, source, isChosen ? 'chosen' : 'proven');
    const context = { dependencies, log: vi.fn() } as unknown as TaskContext;
    return { lead: () => roles.lead(sentinels).run(context), join: () => roles.join(facts).run(context) };
  }
  const refusal = { code: 'precondition.conflicting-writes' };

  test("our writes to an earlier run do not hide a client's", async () => {
    const returned = await startNode('r1');
    await returned.session.send(['set', 'paws-top:proof', '1'], ['config', 'resetstat']);
    const start = createStart([returned, await startNode('r2')]);
    await start.lead();
    await returned.call('set', 'key', 'kept');
    await expect(start.join()).rejects.toMatchObject(refusal);
  });

  test.each(['r1', 'r2'])('a poll that %s misses does not end the watch', async (missed) => {
    const returned = await startNode('r1');
    const start = createStart([returned, await startNode('r2')], { missed });
    await returned.call('set', 'key', 'kept');
    await expect(start.join()).rejects.toMatchObject(refusal);
  });

  test('a refusal leaves no replica behind, and is remembered until the choice is carried out', async () => {
    const returned = await startNode('r1');
    const leader = await startNode('r2');
    const replica = await startNode('r3', [`replicaof 127.0.0.1 ${returned.port}`]);
    const nodes = [returned, leader, replica];
    const key = { project: 'shop', name: returned.member.container };
    await returned.call('set', 'key', 'kept');

    await expect(createStart(nodes).join()).rejects.toThrow('docker compose up');
    expect(await replica.readInfo()).toContain(`master_port:${leader.port}`);
    expect(findConflictTime(key)).not.toBeNull();

    await createStart(nodes, { isChosen: true }).join();
    expect(findConflictTime(key)).toBeNull();
  });
});

describe.each([
  ['allows', []],
  ['has renamed', ['rename-command CLIENT ""']],
  ['forbids', ['user default on nopass ~* &* +@all -client|pause']],
])('the hand-over from a master that %s CLIENT PAUSE', (_, lines) => {
  async function startPair() {
    const master = await startNode('r1', lines);
    const heir = await startNode('r2', [`replicaof 127.0.0.1 ${master.port}`]);
    await master.call('set', 'n', 0);
    await expect.poll(() => heir.call('get', 'n')).toBe('0');
    async function swap(): Promise<void> {
      await heir.call('replicaof', 'no', 'one');
      // A busy machine leaves the clients this much time.
      await sleep(100);
      await master.call('replicaof', '127.0.0.1', heir.port);
    }
    return { master, heir, command: ['replicaof', '127.0.0.1', String(heir.port)] as const, swap };
  }

  test('loses no write of a running client', async () => {
    const pair = await startPair();
    const client = new Redis({ host: '127.0.0.1', port: pair.master.port, protocol: 2, retryStrategy: null });
    client.on('error', () => {}); // each call rejects too
    onTestFinished(() => client.disconnect());
    let acknowledged = 0;
    async function writeUntilRejected(): Promise<void> {
      for (;;) acknowledged = await client.incr('n');
    }
    const writing = writeUntilRejected().catch(() => {});
    await expect.poll(() => acknowledged).toBeGreaterThan(100);

    await expect.poll(() => handOver(pair)).toBe(true);
    await writing;
    expect(await pair.heir.call('get', 'n')).toBe(String(acknowledged));
  });

  test('gives the master its role back if the heir rejects its promotion', async () => {
    const pair = await startPair();
    await pair.heir.call('acl', 'setuser', 'default', '-replicaof');
    const swap = async () => void (await pair.heir.session.send(['replicaof', 'no', 'one']));

    await expect(handOver({ ...pair, swap })).rejects.toThrow('r1 is the master again');
    expect(await pair.master.call('incr', 'n')).toBe(1);
    await expect.poll(() => pair.heir.call('get', 'n')).toBe('1');
  });

  test.each(['is a master', 'does not answer'])('stays read-only if the swap fails, and the heir %s', async (state) => {
    const pair = await startPair();
    async function swap(): Promise<void> {
      await pair.heir.call('replicaof', 'no', 'one');
      if (state === 'does not answer') await pair.heir.kill();
      throw new StackError('timeout.condition', 'no answer');
    }

    await expect(handOver({ ...pair, swap })).rejects.toThrow(`REPLICAOF 127.0.0.1 ${pair.heir.port} on r1`);
    await expect(pair.master.call('incr', 'n')).rejects.toThrow('READONLY');
  });

  test('leaves the master in place if the heir lacks a write', async () => {
    const pair = await startPair();
    await pair.heir.call('replicaof', '127.0.0.1', 0);
    await pair.master.call('incr', 'n');

    expect(await handOver(pair)).toBe(false);
    expect(await pair.master.call('incr', 'n')).toBe(2);
    expect(await pair.heir.readInfo()).toMatch(/^role:slave/m);
  });
});
