/** A change of roles loses no acknowledged write. The servers are plain processes. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { StackError } from '../../../../source/base/errors.ts';
import type { StartContext } from '../../../../source/systems/contract/actions/start-order.ts';
import { openRedisWriteTest } from '../../../../source/systems/redis/heartbeat.ts';
import { readOwnSuccesses } from '../../../../source/systems/redis/probes/own-commands.ts';
import { openRedisSession } from '../../../../source/systems/redis/probes/session.ts';
import { handOver } from '../../../../source/systems/redis/start-order/hand-over.ts';
import { releaseReturnedMaster } from '../../../../source/systems/redis/start-order/returned-master.ts';
import { startRedis } from '../../../drills/measure/servers.ts';
import { accessTo } from '../../fake-server.ts';

async function startNode(name: string, lines: readonly string[] = []) {
  const server = await startRedis(lines);
  const given = accessTo(server.port);
  const member = { ...given.member, name, container: `${name}-${server.port}` };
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
  function release(node: Node, { isChosen = false, isAccepted = false } = {}) {
    const stop = vi.fn();
    const log = vi.fn();
    const context = { dependencies: { platform: { control: { stop } } }, log, isAccepted: () => isAccepted };
    const request = { node, project: 'shop', leader: 'r2', ownAtStart: new Map(), isChosen };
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
