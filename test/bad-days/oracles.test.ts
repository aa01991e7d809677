import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { allMembers } from './members.ts';
import { type Claims, findReasonToStop, type History, judgeClaims, type Observation, parseClaims } from './oracles.ts';
import { createWriteRecord, listWritesToKeep, noteAcknowledgement } from './writes.ts';

/** The first member of each system leads, unless `leaders` adds another. */
function observe({ without = [] as string[], leaders = [] as string[], redis = true } = {}): Observation {
  const names = allMembers.filter((name) => !without.includes(name));
  const describe = (name: string) => ({
    isLeader: name.endsWith('1') || leaders.includes(name),
    isWorking: true,
    syncStandbys: name === 'patroni1' ? ['patroni2'] : [],
  });
  return {
    containers: Object.fromEntries(names.map((id) => [id, { id, state: 'running', isConnected: true }])),
    members: Object.fromEntries(names.map((name) => [name, describe(name)])),
    canWrite: { patroni: true, redis },
  };
}

const claim = (verdict: string, systems: Claims['systems'] = {}): Claims => ({ verdict, systems, firstReason: '' });

test('the claims are read from the header', () => {
  const screen = readFileSync(new URL('../ui/screens/troubled-120x40.txt', import.meta.url), 'utf8');
  expect(parseClaims(screen)).toMatchObject({
    verdict: 'DEGRADED',
    systems: { etcd: 0, patroni: 1, redis: 1, sentinel: 0 },
  });
  expect(parseClaims(' ✖ DOWN   etcd can lose 1  pg ✖  redis ?')).toEqual(claim('DOWN', { etcd: 1, patroni: 'down' }));
});

test.each([
  ['a healthy stack', claim('OK', { etcd: 1, patroni: 1, redis: 2, sentinel: 1 }), observe(), []],
  ['an outage that is shown', claim('DOWN'), observe({ redis: false }), []],
  ['an outage that is not shown', claim('DEGRADED'), observe({ redis: false }), ['missed-outage']],
  ['STOPPED beside running containers', claim('STOPPED'), observe({ redis: false }), ['missed-outage']],
  ['DOWN while writes succeed', claim('DOWN'), observe(), ['false-outage']],
  ['the wrong system shown as down', claim('DOWN', { patroni: 'down' }), observe({ redis: false }), ['false-outage']],
  ['a split brain that is shown', claim('DOWN', { redis: 'down' }), observe({ leaders: ['redis2'] }), []],
  ['a split brain that is called OK', claim('OK'), observe({ leaders: ['redis2'] }), ['two-leaders']],
])('%s', (_, claims, observation, codes) => {
  expect(judgeClaims(claims, observation).map(({ code }) => code)).toEqual(codes);
});

test.each([
  [{ etcd: 1 }, ['etcd3']],
  [{ sentinel: 1 }, ['sentinel2']],
  [{ patroni: 1 }, ['patroni2']],
  [{ patroni: 1 }, ['etcd2', 'etcd3']],
  [{ redis: 2 }, ['redis3']],
  [{ redis: 1 }, ['sentinel2', 'sentinel3']],
])('the tolerance %j is too high without %j', (systems, without) => {
  expect(judgeClaims(claim('DEGRADED', systems), observe({ without }))).toMatchObject([{ code: 'tolerance-too-high' }]);
});

/** The leaders have the writes 1 and 2. So has every other member, except the stale ones. */
function createHistory(deleted: readonly string[], stale: readonly string[] = []): History {
  const deletedVolumes = new Set(deleted);
  const writes = { patroni: createWriteRecord(deletedVolumes), redis: createWriteRecord(deletedVolumes) };
  for (const [store, record] of Object.entries(writes)) {
    noteAcknowledgement(record, 1, { member: `${store}1`, ids: [1] });
    noteAcknowledgement(record, 2, { member: `${store}1`, ids: [1, 2] });
    for (const member of [`${store}2`, `${store}3`])
      record.held.set(member, new Set(stale.includes(member) ? [1] : [1, 2]));
  }
  return { writes, deletedVolumes, syncStandbys: ['patroni2'], isInMaintenance: false };
}

test("the last leader's writes must be kept, as far as a volume has them", () => {
  const stale = ['redis2', 'redis3'];
  expect(listWritesToKeep(createHistory([], stale).writes.redis)).toEqual([1, 2]);
  expect(listWritesToKeep(createHistory(['redis1'], ['redis2']).writes.redis)).toEqual([1, 2]);
  expect(listWritesToKeep(createHistory(['redis1'], stale).writes.redis)).toEqual([1]);
});

test('a write that an earlier failover lost need not be kept', () => {
  const { redis } = createHistory([], ['redis2']).writes;
  noteAcknowledgement(redis, 3, { member: 'redis2', ids: [1, 3] });
  expect(listWritesToKeep(redis)).toEqual([1, 3]);
});

test.each([
  [[], [], false],
  [['etcd1'], [], false],
  [['etcd1', 'etcd2'], [], true],
  [['redis1'], ['redis2'], false],
  [['redis1'], ['redis2', 'redis3'], true],
  [['sentinel1', 'sentinel2', 'sentinel3'], [], false],
  [['patroni1'], [], false],
  [['patroni1', 'patroni2'], [], true],
])('without the volumes of %j, and with %j stale, the plan may stop: %s', (deleted, stale, mayStop) => {
  expect(findReasonToStop(createHistory(deleted, stale)) !== null).toBe(mayStop);
});
