import { describe, expect, test } from 'vitest';
import { drillCatalogue } from '../../../source/drills/plan/catalogue.ts';
import { applicableDrills, findDrill } from '../../../source/drills/plan/choose.ts';
import { isImitation } from '../../../source/systems/contract/drills/fault-kinds.ts';
import * as h from '../../helpers/snapshots.ts';
import { stackStateOf, stackStateWith } from '../stack-state.ts';

const ids = (drills: readonly { readonly id: string }[]) => drills.map((drill) => drill.id);

test('the catalogue contains each planned drill exactly once', () => {
  expect(ids(drillCatalogue)).toEqual([...new Set(ids(drillCatalogue))]);
  expect(ids(drillCatalogue)).toEqual(
    expect.arrayContaining([
      ...['kill', 'stop', 'pause', 'partition', 'isolate'].map((fault) => `patroni-leader-${fault}`),
      ...['postgres-crash', 'switchover', 'failover', 'replica-kill'].map((what) => `patroni-${what}`),
      ...['master-kill', 'master-pause', 'master-partition', 'failover', 'switchover'].map((what) => `redis-${what}`),
      ...['leader-kill', 'follower-kill', 'move-leader', 'quorum-loss'].map((what) => `etcd-${what}`),
      ...['sentinel-kill', 'slow-network', 'network-loss', 'network-rate', 'cascade'],
    ]),
  );
});

const withoutPlainPostgres = drillCatalogue.filter((drill) => !drill.id.startsWith('postgres-') && !isImitation(drill));

test('only the quorum loss drill exceeds the tolerance of a highly available system', () => {
  expect(ids(withoutPlainPostgres.filter((drill) => drill.beyondTolerance))).toEqual(['etcd-quorum-loss']);
});

test.each(drillCatalogue.map((drill) => [drill.id, drill] as const))(
  '%s has a short label, a full-sentence description and a system to measure',
  (_, drill) => {
    expect(drill.label.split(' ').length).toBeLessThanOrEqual(4);
    expect(drill.does).toMatch(/^[A-Z].*\.$/);
    expect(Object.keys(drill.expects).length).toBeGreaterThan(0);
  },
);

test('only drills with an unplanned Redis failover allow data loss', () => {
  const promised = drillCatalogue.map((drill) => [
    drill.id,
    Object.values(drill.expects).every(({ loss }) => loss === 'none'),
  ]);
  const allowingLoss = promised.filter(([, all]) => all === false).map(([id]) => id);
  expect(allowingLoss).toEqual([
    'redis-master-kill',
    'redis-master-pause',
    'redis-master-partition',
    'redis-failover',
    'cascade',
  ]);
});

describe('the drills offered for a stack', () => {
  test('the full stack gets all drills', () => {
    expect(applicableDrills(stackStateWith())).toEqual(withoutPlainPostgres);
  });

  test('a stack without Sentinels gets no drill that uses or kills one', () => {
    const offered = ids(applicableDrills(stackStateOf(h.healthySnapshot({ sentinel: null }))));
    expect(ids(withoutPlainPostgres).filter((id) => !offered.includes(id))).toEqual([
      'redis-failover',
      'redis-switchover',
      'sentinel-kill',
    ]);
  });

  test('an etcd-only stack gets only the etcd drills', () => {
    const offered = applicableDrills(stackStateOf(h.healthySnapshot({ patroni: null, redis: null, sentinel: null })));
    expect(ids(offered)).toEqual(['etcd-leader-kill', 'etcd-follower-kill', 'etcd-move-leader', 'etcd-quorum-loss']);
  });
});

describe('finding a drill by name', () => {
  test('returns the catalogue entry', () => {
    expect(findDrill('cascade', stackStateWith())).toBe(drillCatalogue.find((drill) => drill.id === 'cascade'));
  });

  test('a network drill targeted at a member measures that member’s system', () => {
    expect(findDrill('slow-network:redis2', stackStateWith())).toMatchObject({
      id: 'slow-network:redis2',
      breaks: [{ fault: { kind: 'delay' }, target: { member: 'redis2' } }],
      expects: { redis: { outage: 'none', targetMs: 30_000 } },
    });
    expect(Object.keys(findDrill('network-loss:sentinel1', stackStateWith()).expects)).toEqual(['redis']);
  });

  test.each([
    ['patroni-leader-klil', 'usage.unknown-drill', /"patroni-leader-klil".* patroni-leader-kill, /],
    ['slow-network:redis9', 'usage.unknown-member', /"redis9".* etcd1, /],
    ['cascade:redis1', 'usage.fixed-target', /"cascade".* slow-network, network-loss, /],
  ])('%s is rejected with the list of valid names', (name, code, message) => {
    const find = () => findDrill(name, stackStateWith());
    expect(find).toThrow(expect.objectContaining({ code }));
    expect(find).toThrow(message);
  });
});
