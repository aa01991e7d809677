/** A change of roles loses no acknowledged write. The servers are plain processes. */
import { mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { StackError } from '../../../../source/base/errors.ts';
import { toContainerConfiguration } from '../../../../source/platform/docker/configuration.ts';
import type { StartContext } from '../../../../source/systems/contract/actions/start-order.ts';
import { readReplicationStatus } from '../../../../source/systems/redis/actions/nodes.ts';
import { openRedisWriteTest } from '../../../../source/systems/redis/heartbeat.ts';
import { readOwnSuccesses } from '../../../../source/systems/redis/probes/own-commands.ts';
import { openRedisSession } from '../../../../source/systems/redis/probes/session.ts';
import { hasSavedConflict } from '../../../../source/systems/redis/start-order/conflicts.ts';
import type { StoredState } from '../../../../source/systems/redis/start-order/foreign-writes.ts';
import { handOver } from '../../../../source/systems/redis/start-order/hand-over.ts';
import { releaseReturnedMaster } from '../../../../source/systems/redis/start-order/returned-master.ts';
import { RoleKeeper } from '../../../../source/systems/redis/start-order/roles.ts';
import { startRedis } from '../../../drills/measure/servers.ts';
import { accessTo } from '../../fake-server.ts';

function createFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'paws-top-writes-'));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  return folder;
}

beforeEach(() => {
  vi.stubEnv('XDG_STATE_HOME', createFolder());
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
  type Run = { Start: string; Output: string };
  const StartedAt = '2026-05-01T10:00:00.123456789Z';
  const printed = (Output: string): Run => ({ Start: '2026-05-01T10:00:01.5Z', Output });
  type Options = Partial<StoredState & { isChosen: boolean; isAccepted: boolean; check: string; runs: Run[] }>;

  function release(node: Node, options: Options = {}) {
    const { isChosen = false, isAccepted = false, isEmpty = false, logBytes = null, check, runs = [] } = options;
    const stop = vi.fn();
    const log = vi.fn();
    const Healthcheck = check === undefined ? null : { Test: ['CMD-SHELL', check] };
    const State = { StartedAt, Health: { Log: runs } };
    const configuration = async () => toContainerConfiguration({ Config: { Healthcheck }, State });
    const platform = { control: { stop }, configuration };
    const context = { dependencies: { platform }, log, isAccepted: () => isAccepted };
    const baseline = { isEmpty, logBytes, ownCommands: new Map() };
    const request = { node, project: 'shop', leader: 'r2', baseline, isChosen };
    return { stop, log, result: releaseReturnedMaster(context as unknown as StartContext, request) };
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

    const { result, stop, log } = release(node);
    await result;
    expect([...stop.mock.calls, ...log.mock.calls]).toEqual([]);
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
    await expect(result).rejects.toThrow(/\(SET\); r1 was stopped again.*--leader r2.*--leader r1/);
    expect(stop).toHaveBeenCalledWith(node.member.container);
    expect(await node.call('get', 'key')).toBe('kept');
    expect(await node.readInfo()).toMatch(/^rdb_changes_since_last_save:0/m);
  });

  async function pollQueues(node: Node): Promise<void> {
    await node.call('brpop', 'jobs', 0.01);
    await node.call('blmove', 'jobs', 'active', 'left', 'left', 0.01);
  }

  test('may copy the leader after the polls of an idle worker, beside our test write', async () => {
    const node = await startNode('r1');
    await node.session.send(['set', 'paws-top:proof', '1'], ['del', 'paws-top:proof']);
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
      const folder = createFolder();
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
      await expect(release(node, { logBytes }).result).rejects.toThrow('(BRPOP)');
    });
  });

  const check = 'redis-cli --raw incr ping';

  test('may copy the leader after its own health check, beside an idle worker', async () => {
    const node = await startNode('r1');
    await node.call('incr', 'ping');
    await pollQueues(node);
    await expect(release(node, { check, runs: [printed('1\n')] }).result).resolves.toBeUndefined();
  });

  describe("with an old key of its health check's", () => {
    async function startWithOldKey(): Promise<Node> {
      const node = await startNode('r1');
      await node.call('set', 'ping', 500);
      await node.call('config', 'resetstat');
      return node;
    }

    test('may copy the leader, even if the last run is not reported yet', async () => {
      const node = await startWithOldKey();
      await node.call('incr', 'ping');
      await node.call('incr', 'ping');
      const runs = [printed('LOADING Redis is loading the dataset in memory\n'), printed('501\n')];
      await expect(release(node, { check, runs }).result).resolves.toBeUndefined();
    });

    test.each([
      ['has not run', []],
      ['has run only before the start', [{ Start: '2026-05-01T09:59:59Z', Output: '400\n' }]],
      ['was rejected', [printed('NOAUTH Authentication required.\n')]],
    ])("is stopped after a client's INCR, if the check %s", async (_, runs) => {
      const node = await startWithOldKey();
      await node.call('incr', 'visits');
      await expect(release(node, { check, runs }).result).rejects.toThrow('(INCR)');
    });

    test("is stopped after a client's INCR beside the check's", async () => {
      const node = await startWithOldKey();
      await node.call('incr', 'ping');
      await node.call('incr', 'visits');
      await expect(release(node, { check, runs: [printed('501\n')] }).result).rejects.toThrow('(INCR)');
    });
  });

  test.each([
    ['its health check runs none', 'ping', { check: 'redis-cli ping' }],
    ['of another key', 'visits', { check, isEmpty: true, runs: [printed('1\n')] }],
    ['its health check hides its output', 'ping', { check: `${check} >/dev/null`, runs: [printed('')] }],
  ])('is stopped after an INCR: %s', async (_, key, options) => {
    const node = await startNode('r1');
    await node.call('incr', 'ping');
    await node.call('incr', key);
    await expect(release(node, options).result).rejects.toThrow('(INCR)');
  });

  test("may copy the leader if it started empty, and has only another paws-top's heartbeat", async () => {
    const node = await startNode('r1');
    await node.call('hset', 'paws-top:heartbeat', 'other', 1);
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
    await expect(release(node).result).rejects.toThrow(/may have accepted writes.*was stopped again/);
  });

  test('is not stopped if that would lose its data', async () => {
    const node = await startNode('r1', ['rename-command SAVE ""']);
    await node.call('set', 'key', 'kept');
    const { result, stop } = release(node);
    await expect(result).rejects.toThrow('r1 is read-only now');
    expect(stop).not.toHaveBeenCalled();
  });

  test.each(['isChosen', 'isAccepted'])('gives up its writes with a warning if %s', async (consent) => {
    const node = await startNode('r1');
    await node.call('set', 'key', 'lost');
    const { result, stop, log } = release(node, { [consent]: true });
    await result;
    expect(stop).not.toHaveBeenCalled();
    expect(log).toHaveBeenCalledWith(expect.stringContaining('accepted writes'));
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
    const roles = new RoleKeeper({
      project: 'shop',
      nodes: nodes.map(({ member }) => member.container),
      sentinels: ['s1'],
      stored: new Map(),
      source: leader.member,
      successors: [],
      declaredMaster: null,
      isRoutine: false,
      isChosen,
      findsOwnRoles: false,
      canSentinelsDecide: false,
    });
    return { roles, context: { dependencies, log: vi.fn() } as unknown as StartContext };
  }
  const refusal = { code: 'precondition.conflicting-writes' };

  test("our writes to an earlier run do not hide a client's", async () => {
    const returned = await startNode('r1');
    await returned.session.send(['set', 'paws-top:proof', '1'], ['config', 'resetstat']);
    const { roles, context } = createStart([returned, await startNode('r2')]);
    await returned.call('set', 'key', 'kept');
    await expect(roles.demote([returned.member.container]).run(context)).rejects.toMatchObject(refusal);
  });

  test.each(['r2', 's1'])('a poll that %s misses does not end the watch', async (missed) => {
    const returned = await startNode('r1');
    const { roles, context } = createStart([returned, await startNode('r2')], { missed });
    await returned.call('set', 'key', 'kept');
    await expect(roles.demote([returned.member.container]).run(context)).rejects.toMatchObject(refusal);
  });

  test('a refusal leaves no replica behind, and is remembered until the choice is carried out', async () => {
    const returned = await startNode('r1');
    const leader = await startNode('r2');
    const replica = await startNode('r3', [`replicaof 127.0.0.1 ${returned.port}`]);
    const nodes = [returned, leader, replica];
    const containers = [returned.member.container, replica.member.container];
    const key = { project: 'shop', name: returned.member.container };
    await returned.call('set', 'key', 'kept');

    const refused = createStart(nodes);
    await expect(refused.roles.join(containers).run(refused.context)).rejects.toThrow('docker compose up');
    expect(await replica.readInfo()).toContain(`master_port:${leader.port}`);
    expect(hasSavedConflict(key)).toBe(true);

    const chosen = createStart(nodes, { isChosen: true });
    await chosen.roles.join(containers).run(chosen.context);
    expect(hasSavedConflict(key)).toBe(false);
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
