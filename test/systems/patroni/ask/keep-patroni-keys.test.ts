import { expect, onTestFinished, test } from 'vitest';
import type { PushNotification } from '../../../../source/base/push.ts';
import type { Access } from '../../../../source/engine/types.ts';
import { maintainPatroniKeyWatches } from '../../../../source/systems/patroni/ask/keep-patroni-keys.ts';
import { createEtcdStore, startEtcd, startHttp } from '../../../drills/fake-etcd.ts';
import { collectSignals, threeMembersOf } from '../../../drills/signals.ts';
import { accessTo, closedPort } from '../../fake-server.ts';

const patroni = async (): Promise<readonly Access[]> => {
  const { port } = await startHttp(() => ({ body: { patroni: { scope: 'paws' } } }));
  return threeMembersOf('patroni').map((member) => ({ ...accessTo(port, 'patroni'), member }));
};
const etcd = (port: number, n: number): Access => {
  const access = accessTo(port, 'etcd');
  return { ...access, member: { ...access.member, name: `etcd${n}` } };
};

/** Starts two members of the same etcd cluster. */
async function twoMembers() {
  const one = await startEtcd();
  return [one, await startEtcd({ store: one.store })] as const;
}

/** Watches Patroni's keys on these etcd members and collects the emitted events. */
async function startWatching(...access: readonly Access[]) {
  const collector = collectSignals();
  const pushes: PushNotification[] = [];
  let troubles = 0;
  const members = await patroni();
  const emit = (push: PushNotification) => {
    pushes.push(push);
    collector.tell(push);
  };
  const keeper = maintainPatroniKeyWatches(emit, () => {
    troubles += 1;
  });
  onTestFinished(keeper.close);
  const follow = (...found: readonly Access[]) => keeper.follow([...members, ...found]);
  follow(...access);
  return { ...collector, pushes, follow, troubles: () => troubles };
}
const again = /watched again/;

test('watches all keys except those that change with every write', async () => {
  const one = await startEtcd();
  await startWatching(etcd(one.port, 1));
  await expect.poll(one.streams).toBe(2);
  const asked = one.asked.filter(({ path }) => path === '/v3/watch').map(({ body }) => rangeOf(body));
  expect(asked).toEqual([
    ['/service/paws/config', '/service/paws/members/'],
    ['/service/paws/sync', ''],
  ]);
});

test('turns key changes into events, attributed to the etcd member that reported them first', async () => {
  const one = await startEtcd();
  const { pushes, next } = await startWatching(etcd(one.port, 1));
  await expect.poll(one.streams).toBe(2);
  one.say('failover', '{"leader":"patroni1","member":"patroni3"}', 101);
  one.say('leader', null, 102);
  one.say('leader', 'patroni3', 103);
  one.say('config', '{"pause":true,"ttl":20}', 104);
  one.say('config', '{"ttl":30}', 105);
  one.say('history', '[[1,42,"no recovery target specified","2026-11-24T04:25:34.160000+00:00","patroni3"]]', 106);
  await next(/timeline 1/);
  expect(pushes.map(({ event }) => event)).toMatchObject([
    { text: 'asked for a new leader: patroni3 instead of patroni1', by: null, mark: 'cause' },
    {
      text: 'leader key gone: patroni1 no longer leads',
      by: 'etcd1',
      mark: 'detected',
      implies: [{ topic: 'patroni.leader', value: null }],
    },
    { text: 'patroni3 holds the leader key', mark: 'elected', fact: { topic: 'patroni.leader', value: 'patroni3' } },
    { text: 'paused: no automatic failover', fact: { topic: 'patroni.paused', value: 'yes' } },
    { text: 'resumed', fact: { topic: 'patroni.paused', value: 'no' } },
    { text: 'configuration changed: ttl' },
    {
      text: 'timeline 1 → 2',
      subject: 'patroni3',
      at: Date.parse('2026-11-24T04:25:34.160Z'),
      fact: { topic: 'patroni.timeline', value: '2' },
    },
  ]);
});

test('reports once that nothing was missed when one of two watches breaks and recovers', async () => {
  const [one, two] = await twoMembers();
  const { lines, next, troubles } = await startWatching(etcd(one.port, 1), etcd(two.port, 2));
  await expect.poll(() => one.streams() + two.streams()).toBe(4);
  one.drop();
  two.say('leader', null, 101);
  two.say('leader', 'patroni2', 102);
  await next(again);
  expect(lines()).toEqual([
    'detected etcd leader key gone: patroni1 no longer leads',
    'elected etcd patroni2 holds the leader key',
    "note etcd etcd1: Patroni's keys are watched again; nothing was missed",
  ]);
  expect(troubles()).toBeGreaterThan(0);
  expect(one.watches.slice(2).toSorted()).toEqual(['101', '103']);
});

test('after all watches were down, reports one recovery and marks the missed changes as late', async () => {
  const [one, two] = await twoMembers();
  const { pushes, lines, next } = await startWatching(etcd(one.port, 1), etcd(two.port, 2));
  await expect.poll(() => one.streams() + two.streams()).toBe(4);
  const before = performance.now();
  one.drop();
  two.drop();
  one.onWatch({ revision: 103, events: [['leader', 'patroni2', 102]] });
  two.onWatch({ revision: 103, events: [['leader', 'patroni2', 102]] });
  await next(again);
  expect(lines()).toEqual([
    'elected etcd patroni2 holds the leader key',
    expect.stringMatching(/^note etcd Patroni's keys are watched again, after \d\.\d s; nothing was missed$/),
  ]);
  const since = pushes[0]?.lateSince ?? 0;
  expect(since).toBeGreaterThanOrEqual(before);
  expect(since).toBeLessThan(pushes[0]?.at ?? 0);
});

test('marks a change from an unwatched period as late, whichever member delivers it', async () => {
  const [one, two] = await twoMembers();
  const { pushes, next, follow } = await startWatching(etcd(one.port, 1));
  await expect.poll(one.streams).toBe(2);
  one.onWatch({ revision: 102 });
  two.onWatch({ events: [['leader', 'patroni2', 102]] });
  one.drop();
  await expect.poll(() => one.watches.length).toBe(4);
  await expect.poll(one.streams).toBe(2);
  follow(etcd(one.port, 1), etcd(two.port, 2));
  await next(/patroni2 holds/);
  expect(pushes[0]?.lateSince).toBeLessThan(pushes[0]?.at ?? 0);
});

test('reports compacted revisions and reads the current values instead', async () => {
  const one = await startEtcd();
  const { lines, next } = await startWatching(etcd(one.port, 1));
  await expect.poll(one.streams).toBe(2);
  one.onWatch({ revision: 300, compacted: 201 });
  one.stands({ leader: 'patroni3', revision: 150 });
  one.drop();
  await next(again);
  expect(lines()).toEqual([
    'elected etcd patroni3 holds the leader key',
    expect.stringMatching(
      /watched again, after .* s; what changed in revisions 101 to 200 may be missing: etcd has compacted them$/,
    ),
  ]);
});

test("resumes from the last revision when a member's address changes", async () => {
  const [one, two] = await twoMembers();
  const { lines, next, follow } = await startWatching(etcd(one.port, 1));
  await expect.poll(one.streams).toBe(2);
  one.say('leader', null, 105);
  await next(/gone/);
  follow(etcd(two.port, 1));
  await expect.poll(one.streams).toBe(0);
  await expect.poll(two.streams).toBe(2);
  expect(two.watches.toSorted()).toEqual(['101', '106']);
  two.say('leader', 'patroni2', 106);
  await next(/patroni2 holds/);
  follow();
  await expect.poll(two.streams).toBe(0);
  expect(lines()).toHaveLength(2);
});

test('starts watching an initially unreachable etcd once it is reachable', async () => {
  const one = await startEtcd();
  const { next, follow } = await startWatching(etcd(await closedPort(), 1));
  follow(etcd(one.port, 1));
  await expect.poll(one.streams, { timeout: 8_000 }).toBe(2);
  one.say('leader', 'patroni2', 101);
  await next(/patroni2 holds/);
}, 15_000);

test('watches a recreated etcd cluster with the same members from its own revision', async () => {
  const one = await startEtcd();
  const { lines, next } = await startWatching(etcd(one.port, 1));
  await expect.poll(one.streams).toBe(2);
  one.say('leader', 'patroni2', 5_000);
  await next(/patroni2 holds/);
  Object.assign(one.store, createEtcdStore('/service/paws/', { revision: 40 }));
  one.drop();
  await next(/another etcd holds the keys now/);
  await expect.poll(() => one.watches.slice(-2)).toEqual(['41', '41']);
  one.say('leader', 'patroni3', 41);
  await next(/patroni3 holds/);
  expect(lines()).toHaveLength(3);
});

test('stops watching an unrelated etcd cluster that does not hold the keys', async () => {
  const [one, other] = [
    await startEtcd(),
    await startEtcd({ at: '/x/', store: createEtcdStore('/x/', { revision: 7, cluster: '2' }) }),
  ];
  const { lines, next } = await startWatching(etcd(other.port, 1), etcd(one.port, 2));
  await expect.poll(() => [one.streams(), other.watches.length > 0 && other.streams()]).toEqual([2, 0]);
  one.say('leader', 'patroni2', 101);
  await next(/patroni2 holds/);
  expect(lines()).toHaveLength(1);
});

function rangeOf(body: unknown): readonly string[] {
  const { key, range_end: end = '' } = (body as { create_request: { key: string; range_end?: string } }).create_request;
  return [key, end].map((text) => Buffer.from(text, 'base64').toString());
}
