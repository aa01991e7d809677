import { expect, onTestFinished, test } from 'vitest';
import type { PushNotification } from '../../../../../source/base/events.ts';
import type { MemberAccess } from '../../../../../source/model/access.ts';
import { maintainPatroniKeyWatches } from '../../../../../source/systems/patroni/dcs/etcd/maintain-key-watches.ts';
import { createEtcdStore, startEtcd, startHttp } from '../../../../drills/fake-etcd.ts';
import { threeMembersOf } from '../../../../drills/signals.ts';
import { accessTo, closedPort } from '../../../fake-server.ts';

const patroni = async (): Promise<readonly MemberAccess[]> => {
  const { port } = await startHttp(() => ({ body: { patroni: { scope: 'paws' } } }));
  return threeMembersOf('patroni').map((member) => ({ ...accessTo(port, 'patroni'), member }));
};
const etcd = (port: number, n: number): MemberAccess => {
  const access = accessTo(port, 'etcd');
  return { ...access, member: { ...access.member, name: `etcd${n}` } };
};

/** Starts two members of the same etcd cluster. */
async function twoMembers() {
  const first = await startEtcd();
  return [first, await startEtcd({ store: first.store })] as const;
}

/** Watches Patroni's keys on these etcd members and collects the emitted events. */
async function startWatching(...access: readonly MemberAccess[]) {
  const pushes: PushNotification[] = [];
  let endedWatches = 0;
  const members = await patroni();
  const emit = (push: PushNotification) => void pushes.push(push);
  /** Returns each event as its code and subject, oldest first. */
  const events = () => pushes.map(({ event }) => `${event?.code} ${event?.subject ?? ''}`.trim());
  const next = (event: string) => expect.poll(events, { timeout: 5_000, interval: 10 }).toContain(event);
  const keeper = maintainPatroniKeyWatches(emit, () => {
    endedWatches += 1;
  });
  onTestFinished(keeper.close);
  const follow = (...found: readonly MemberAccess[]) => keeper.follow([...members, ...found]);
  follow(...access);
  return { events, next, pushes, follow, endedWatches: () => endedWatches };
}

test('watches all keys except those that change with every write', async () => {
  const first = await startEtcd();
  await startWatching(etcd(first.port, 1));
  await expect.poll(first.streams).toBe(2);
  const ranges = first.requests.filter(({ path }) => path === '/v3/watch').map(({ body }) => rangeOf(body));
  expect(ranges).toEqual([
    ['/service/paws/config', '/service/paws/members/'],
    ['/service/paws/sync', ''],
  ]);
});

test('turns key changes into events, attributed to the etcd member that reported them first', async () => {
  const first = await startEtcd();
  const { pushes, next } = await startWatching(etcd(first.port, 1));
  await expect.poll(first.streams).toBe(2);
  first.emit('failover', '{"leader":"patroni1","member":"patroni3"}', 101);
  first.emit('leader', null, 102);
  first.emit('leader', 'patroni3', 103);
  first.emit('config', '{"pause":true,"ttl":20}', 104);
  first.emit('config', '{"ttl":30}', 105);
  first.emit('history', '[[1,42,"no recovery target specified","2026-11-24T04:25:34.160000+00:00","patroni3"]]', 106);
  await next('patroni.timeline-changed patroni3');
  expect(pushes.map(({ event }) => event)).toMatchObject([
    {
      code: 'patroni.switchover-requested',
      text: expect.stringMatching(/patroni1 to patroni3/),
      by: null,
      mark: 'cause',
    },
    {
      code: 'patroni.leader-lost',
      subject: 'patroni1',
      by: 'etcd1',
      mark: 'detected',
      implies: [{ topic: 'patroni.leader', value: null }],
    },
    { code: 'patroni.leader-changed', mark: 'elected', fact: { topic: 'patroni.leader', value: 'patroni3' } },
    { code: 'patroni.maintenance-on', fact: { topic: 'patroni.paused', value: 'yes' } },
    { code: 'patroni.maintenance-off', fact: { topic: 'patroni.paused', value: 'no' } },
    { code: 'patroni.config-changed', text: expect.stringMatching(/: ttl$/) },
    {
      code: 'patroni.timeline-changed',
      subject: 'patroni3',
      at: Date.parse('2026-11-24T04:25:34.160Z'),
      fact: { topic: 'patroni.timeline', value: '2' },
    },
  ]);
});

test('reports once that nothing was missed when one of two watches breaks and recovers', async () => {
  const [first, second] = await twoMembers();
  const { pushes, events, next, endedWatches } = await startWatching(etcd(first.port, 1), etcd(second.port, 2));
  await expect.poll(() => first.streams() + second.streams()).toBe(4);
  first.drop();
  second.emit('leader', null, 101);
  second.emit('leader', 'patroni2', 102);
  await next('patroni.watch-restored etcd1');
  expect(events()).toEqual([
    'patroni.leader-lost patroni1',
    'patroni.leader-changed patroni2',
    'patroni.watch-restored etcd1',
  ]);
  expect(pushes).toMatchObject([{ kind: 'detected' }, { kind: 'elected' }, { kind: 'note', event: { level: 'info' } }]);
  expect(endedWatches()).toBeGreaterThan(0);
  expect(first.watches.slice(2).toSorted()).toEqual(['101', '103']);
});

test('after all watches were down, reports one recovery and marks the missed changes as late', async () => {
  const [first, second] = await twoMembers();
  const { pushes, events, next } = await startWatching(etcd(first.port, 1), etcd(second.port, 2));
  await expect.poll(() => first.streams() + second.streams()).toBe(4);
  const before = performance.now();
  first.drop();
  second.drop();
  first.onWatch({ revision: 103, events: [['leader', 'patroni2', 102]] });
  second.onWatch({ revision: 103, events: [['leader', 'patroni2', 102]] });
  await next('patroni.watch-restored');
  expect(events()).toEqual(['patroni.leader-changed patroni2', 'patroni.watch-restored']);
  expect(pushes[1]?.event).toMatchObject({ level: 'info', text: expect.stringMatching(/\d\.\d s/) });
  const since = pushes[0]?.lateSince ?? 0;
  expect(since).toBeGreaterThanOrEqual(before);
  expect(since).toBeLessThan(pushes[0]?.at ?? 0);
});

test('marks a change from an unwatched period as late, whichever member delivers it', async () => {
  const [first, second] = await twoMembers();
  const { pushes, next, follow } = await startWatching(etcd(first.port, 1));
  await expect.poll(first.streams).toBe(2);
  first.onWatch({ revision: 102 });
  second.onWatch({ events: [['leader', 'patroni2', 102]] });
  first.drop();
  await expect.poll(() => first.watches.length).toBe(4);
  await expect.poll(first.streams).toBe(2);
  follow(etcd(first.port, 1), etcd(second.port, 2));
  await next('patroni.leader-changed patroni2');
  expect(pushes[0]?.lateSince).toBeLessThan(pushes[0]?.at ?? 0);
});

test('reports compacted revisions and reads the current values instead', async () => {
  const first = await startEtcd();
  const { pushes, events, next } = await startWatching(etcd(first.port, 1));
  await expect.poll(first.streams).toBe(2);
  first.onWatch({ revision: 300, compacted: 201 });
  first.setLeader({ leader: 'patroni3', revision: 150 });
  first.drop();
  await next('patroni.watch-restored');
  expect(events()).toEqual(['patroni.leader-changed patroni3', 'patroni.watch-restored']);
  expect(pushes[1]?.event).toMatchObject({ level: 'warning', text: expect.stringContaining('101 to 200') });
});

test('reports compacted revisions even if the watch of another member becomes stable first', async () => {
  const [first, second] = await twoMembers();
  const { pushes, follow } = await startWatching(etcd(first.port, 1));
  await expect.poll(first.streams).toBe(2);
  first.onWatch({ revision: 300, compacted: 201 });
  first.drop();
  await expect.poll(() => first.watches.length, { timeout: 5_000, interval: 10 }).toBeGreaterThanOrEqual(4);
  follow(etcd(first.port, 1), etcd(second.port, 2));
  await expect.poll(() => pushes[0]?.event?.code, { timeout: 5_000 }).toBe('patroni.watch-restored');
  expect(pushes[0]?.event).toMatchObject({ level: 'warning', text: expect.stringContaining('101 to 200') });
});

test("resumes from the last revision when a member's address changes", async () => {
  const [first, second] = await twoMembers();
  const { events, next, follow } = await startWatching(etcd(first.port, 1));
  await expect.poll(first.streams).toBe(2);
  first.emit('leader', null, 105);
  await next('patroni.leader-lost patroni1');
  follow(etcd(second.port, 1));
  await expect.poll(first.streams).toBe(0);
  await expect.poll(second.streams).toBe(2);
  expect(second.watches.toSorted()).toEqual(['101', '106']);
  second.emit('leader', 'patroni2', 106);
  await next('patroni.leader-changed patroni2');
  follow();
  await expect.poll(second.streams).toBe(0);
  expect(events()).toHaveLength(2);
});

test('starts watching an initially unreachable etcd once it is reachable', async () => {
  const first = await startEtcd();
  const { next, follow } = await startWatching(etcd(await closedPort(), 1));
  follow(etcd(first.port, 1));
  await expect.poll(first.streams, { timeout: 8_000 }).toBe(2);
  first.emit('leader', 'patroni2', 101);
  await next('patroni.leader-changed patroni2');
}, 15_000);

test('watches a recreated etcd cluster with the same members from its own revision', async () => {
  const first = await startEtcd();
  const { events, next } = await startWatching(etcd(first.port, 1));
  await expect.poll(first.streams).toBe(2);
  first.emit('leader', 'patroni2', 5_000);
  await next('patroni.leader-changed patroni2');
  Object.assign(first.store, createEtcdStore('/service/paws/', { revision: 40 }));
  first.drop();
  await next('patroni.etcd-replaced');
  await expect.poll(() => first.watches.slice(-2)).toEqual(['41', '41']);
  first.emit('leader', 'patroni3', 41);
  await next('patroni.leader-changed patroni3');
  expect(events()).toHaveLength(3);
});

test('stops watching an unrelated etcd cluster that does not hold the keys', async () => {
  const [first, other] = [
    await startEtcd(),
    await startEtcd({ at: '/x/', store: createEtcdStore('/x/', { revision: 7, cluster: '2' }) }),
  ];
  const { events, next } = await startWatching(etcd(other.port, 1), etcd(first.port, 2));
  await expect.poll(() => [first.streams(), other.watches.length > 0 && other.streams()]).toEqual([2, 0]);
  first.emit('leader', 'patroni2', 101);
  await next('patroni.leader-changed patroni2');
  expect(events()).toHaveLength(1);
});

function rangeOf(body: unknown): readonly string[] {
  const { key, range_end: end = '' } = (body as { create_request: { key: string; range_end?: string } }).create_request;
  return [key, end].map((text) => Buffer.from(text, 'base64').toString());
}
