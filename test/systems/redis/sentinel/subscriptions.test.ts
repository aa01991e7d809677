import { expect, onTestFinished, test } from 'vitest';
import type { Access } from '../../../../source/engine/types.ts';
import { subscribeToSentinels } from '../../../../source/systems/redis/sentinel/subscriptions.ts';
import { collectSignals, threeMembersOf } from '../../../drills/signals.ts';
import { type Reply, startRedis } from '../../fake-redis.ts';
import { accessTo } from '../../fake-server.ts';

const redis: readonly Access[] = threeMembersOf('redis').map((member) => ({ ...accessTo(1), member }));
const sentinel = (port: number, n: number): Access => ({
  ...accessTo(port, 'sentinel'),
  member: { name: `sentinel${n}`, system: 'sentinel', container: `sentinel${n}`, aliases: [] },
});

/** Starts a fake Sentinel that reports the given master and epoch, and publishes messages to its subscribers on demand. */
async function startSentinel(holds = { master: 1, epoch: 4 }) {
  const listeners = new Map<number, (reply: Reply) => void>();
  let view = holds;
  let asked = 0;
  const server = await startRedis(([name, first], nth, push) => {
    if (name === 'info') return 'sentinel_masters:1\r\nsentinel_tilt:0\r\n';
    if (name === 'sentinel' && first === 'myid') return 'abc';
    if (name === 'sentinel') {
      asked += 1;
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
    asked: () => asked,
    holds(now: typeof holds): void {
      view = now;
    },
    say(channel: string, message: string): void {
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

async function subscribeTo(...connections: readonly Access[]) {
  const heard = collectSignals();
  const keeper = subscribeToSentinels(heard.tell);
  onTestFinished(keeper.close);
  const follow = (...found: readonly Access[]) => keeper.follow([...redis, ...found]);
  follow(...connections);
  return { ...heard, follow };
}

test('three Sentinels reporting the same failover produce one event per step', async () => {
  const sentinels = [await startSentinel(), await startSentinel(), await startSentinel()];
  const { signals, next } = await subscribeTo(...sentinels.map(({ port }, index) => sentinel(port, index + 1)));
  await expect.poll(() => sentinels.map(({ asked }) => asked())).toEqual([1, 1, 1]);
  for (const one of sentinels) one.say('+sdown', 'master paws 10.0.0.1 6379');
  await next(/s_down/);
  for (const one of sentinels) one.say('+switch-master', 'paws 10.0.0.1 6379 10.0.0.2 6379');
  await next(/is master/);
  for (const one of sentinels) one.say('+sdown', 'master paws 10.0.0.2 6379');
  await next(/s_down redis2/);
  expect(signals.map(({ text }) => text.replace(/ · sentinel\d/, ''))).toEqual([
    '+s_down redis1',
    'redis2 is master (was redis1)',
    '+s_down redis2',
  ]);
});

test('a closed subscription is reopened, and nothing is missed while another Sentinel stays subscribed', async () => {
  const [one, two] = [await startSentinel(), await startSentinel()];
  const { signals, next } = await subscribeTo(sentinel(one.port, 1), sentinel(two.port, 2));
  await expect.poll(() => one.asked() + two.asked()).toBe(2);
  one.drop();
  one.holds({ master: 2, epoch: 5 });
  two.say('+switch-master', 'paws 10.0.0.1 6379 10.0.0.2 6379');
  await next(/listened to again/);
  expect(signals.map(({ text }) => text)).toEqual([
    'redis2 is master (was redis1)',
    'sentinel1 is listened to again; nothing was missed',
  ]);
});

test('a master change that happened while no Sentinel was subscribed is reported after reconnecting', async () => {
  const one = await startSentinel();
  const { signals, next } = await subscribeTo(sentinel(one.port, 1));
  await expect.poll(one.asked).toBe(1);
  one.holds({ master: 3, epoch: 6 });
  one.drop();
  await next(/listened to again/);
  expect(signals.map(({ text }) => text)).toEqual([
    'redis3 is master (was redis1)',
    'sentinel1 is listened to again; meanwhile redis3 became master',
  ]);
});

test('a Sentinel that moves is subscribed to at its new address, and a removed one is dropped', async () => {
  const [one, two] = [await startSentinel(), await startSentinel()];
  const { follow, next } = await subscribeTo(sentinel(one.port, 1));
  await expect.poll(one.asked).toBe(1);
  follow(sentinel(two.port, 1));
  await next(/sentinel1 is listened to again; nothing was missed/);
  two.say('+tilt', '#tilt mode entered');
  await next(/sentinel1 is in TILT/);
  follow();
  one.say('+tilt', '#tilt mode entered');
  expect(two.asked()).toBe(1);
});
