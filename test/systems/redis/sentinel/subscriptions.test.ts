import { expect, onTestFinished, test } from 'vitest';
import type { MemberAccess } from '../../../../source/model/access.ts';
import { subscribeToSentinels } from '../../../../source/systems/redis/sentinel/subscriptions.ts';
import { collectSignals, threeMembersOf } from '../../../drills/signals.ts';
import { eventOfSignal, matchingCode } from '../../../helpers/code-matchers.ts';
import { type Reply, startRedis } from '../../fake-redis.ts';
import { accessTo } from '../../fake-server.ts';

const redis: readonly MemberAccess[] = threeMembersOf('redis').map((member) => ({ ...accessTo(1), member }));
const sentinel = (port: number, n: number): MemberAccess => ({
  ...accessTo(port, 'sentinel'),
  member: { name: `sentinel${n}`, system: 'sentinel', container: `sentinel${n}`, aliases: [] },
});

/** Starts a fake Sentinel that reports the given master and epoch, and publishes messages to its subscribers on demand. */
async function startSentinel(initial = { master: 1, epoch: 4 }) {
  const listeners = new Map<number, (reply: Reply) => void>();
  let view = initial;
  let queries = 0;
  const server = await startRedis(([name, first], nth, push) => {
    if (name === 'info') return 'sentinel_masters:1\r\nsentinel_tilt:0\r\n';
    if (name === 'sentinel' && first === 'myid') return 'abc';
    if (name === 'sentinel') {
      queries += 1;
      return [masterOf(view)];
    }
    if (name === 'ping') return ['pong', ''];
    if (name !== 'psubscribe') return 'OK';
    listeners.set(nth, push);
    return ['psubscribe', '*', 1];
  });
  return {
    port: server.port,
    listeners: () => listeners.size,
    /** The number of state queries received, which is one per subscription. */
    queries: () => queries,
    setView(now: typeof initial): void {
      view = now;
    },
    publish(channel: string, message: string): void {
      for (const push of listeners.values()) push(['pmessage', '*', channel, message]);
    },
    drop(): void {
      listeners.clear();
      server.drop();
    },
  };
}

const masterOf = ({ master, epoch }: { master: number; epoch: number }): Reply => [
  ...['name', 'paws', 'ip', `10.0.0.${master}`, 'port', '6379', 'flags', 'master'],
  ...['quorum', '2', 'config-epoch', String(epoch)],
];

const nothingMissed = { code: 'sentinel.reconnected', subject: 'sentinel1', level: 'info' };

async function subscribeTo(...connections: readonly MemberAccess[]) {
  const collected = collectSignals();
  const subscriptions = subscribeToSentinels(collected.emit);
  onTestFinished(subscriptions.close);
  const follow = (...found: readonly MemberAccess[]) => subscriptions.follow([...redis, ...found]);
  follow(...connections);
  return { ...collected, follow };
}

test('three Sentinels reporting the same failover produce one event per step', async () => {
  const sentinels = [await startSentinel(), await startSentinel(), await startSentinel()];
  const { signals, next } = await subscribeTo(...sentinels.map(({ port }, index) => sentinel(port, index + 1)));
  await expect.poll(() => sentinels.map(({ queries }) => queries())).toEqual([1, 1, 1]);
  for (const server of sentinels) server.publish('+sdown', 'master paws 10.0.0.1 6379');
  await next(/s_down/);
  for (const server of sentinels) server.publish('+switch-master', 'paws 10.0.0.1 6379 10.0.0.2 6379');
  await next(/now master/);
  for (const server of sentinels) server.publish('+sdown', 'master paws 10.0.0.2 6379');
  await next(/redis2.*s_down/);
  expect(signals.map(eventOfSignal)).toEqual([
    matchingCode('sentinel.sdown', 'redis1'),
    matchingCode('redis.leader-changed', 'redis2', 'redis1'),
    matchingCode('sentinel.sdown', 'redis2'),
  ]);
});

test('a closed subscription is reopened, and nothing is missed while another Sentinel stays subscribed', async () => {
  const [one, two] = [await startSentinel(), await startSentinel()];
  const { signals, next } = await subscribeTo(sentinel(one.port, 1), sentinel(two.port, 2));
  await expect.poll(() => one.queries() + two.queries()).toBe(2);
  one.drop();
  one.setView({ master: 2, epoch: 5 });
  two.publish('+switch-master', 'paws 10.0.0.1 6379 10.0.0.2 6379');
  await next(/reconnected/);
  expect(signals.map(eventOfSignal)).toEqual([
    matchingCode('redis.leader-changed', 'redis2', 'redis1'),
    expect.objectContaining(nothingMissed),
  ]);
});

test('a master change that happened while no Sentinel was subscribed is reported after reconnecting', async () => {
  const server = await startSentinel();
  const { signals, next } = await subscribeTo(sentinel(server.port, 1));
  await expect.poll(server.queries).toBe(1);
  server.setView({ master: 3, epoch: 6 });
  server.drop();
  await next(/reconnected/);
  expect(signals.map(eventOfSignal)).toEqual([
    matchingCode('redis.leader-changed', 'redis3', 'redis1'),
    matchingCode('sentinel.reconnected', 'sentinel1', 'redis3'),
  ]);
});

test('a Sentinel that moves is subscribed to at its new address, and a removed one is dropped', async () => {
  const [one, two] = [await startSentinel(), await startSentinel()];
  const { follow, next } = await subscribeTo(sentinel(one.port, 1));
  await expect.poll(one.queries).toBe(1);
  follow(sentinel(two.port, 1));
  expect(eventOfSignal(await next(/reconnected/))).toMatchObject(nothingMissed);
  two.publish('+tilt', '#tilt mode entered');
  expect(eventOfSignal(await next(/TILT/))).toEqual(matchingCode('sentinel.tilt-entered', 'sentinel1'));
  follow();
  one.publish('+tilt', '#tilt mode entered');
  expect(two.queries()).toBe(1);
});

test('a Sentinel whose aliases change keeps its subscription, and causes no event', async () => {
  const server = await startSentinel();
  const access = sentinel(server.port, 1);
  const { follow, next, signals } = await subscribeTo(access);
  await expect.poll(server.queries).toBe(1);
  follow({ ...access, member: { ...access.member, aliases: ['other'] } });
  server.publish('+tilt', '#tilt mode entered');
  await next(/TILT/);
  expect(signals).toHaveLength(1);
  expect(server.listeners()).toBe(1);
});
