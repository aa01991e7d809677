import { expect, test } from 'vitest';
import { assessSnapshot } from '../../../source/stack/assess.ts';
import { groupByCause } from '../../../source/stack/causes/groups.ts';
import * as h from '../../helpers/snapshots.ts';

const members = ['etcd1', 'etcd2', 'etcd3'];
const inCluster = (clusterId: string, ...names: string[]): h.Modifier[] =>
  names.map((name) => h.withMemberStatus('etcd', name, () => ({ clusterId })));
const alone = (name: string): h.Modifier =>
  h.withMemberStatus('etcd', name, ({ memberId, roster }) => ({
    clusterId: memberId,
    leaderId: memberId,
    roster: roster?.filter((peer) => peer.memberId === memberId) ?? null,
  }));
/** Discovery knows from their configuration that the members belong together, and which of them Patroni uses. */
const configured =
  (stores: Readonly<Record<string, string>> = {}): h.Modifier =>
  (snapshot) => ({
    ...snapshot,
    etcd: snapshot.etcd?.map((member) => ({ ...member, declaredSet: members })) ?? null,
    patroni:
      snapshot.patroni?.map((member) => {
        const store = stores[member.name];
        return store === undefined ? member : { ...member, keptBy: [store] };
      }) ?? null,
  });
const assess = (...modifiers: h.Modifier[]) => assessSnapshot(h.withChanges(h.healthySnapshot(), ...modifiers));

test('members that each lead a cluster are shown as leaders, under one cause with one way out', () => {
  const { etcd, verdict } = assess(
    configured({ patroni1: 'etcd2', patroni2: 'etcd2', patroni3: 'etcd3' }),
    ...members.map(alone),
  );
  expect(etcd).toMatchObject({ verdict: 'down', leader: 'etcd2' });
  expect(etcd?.members.map(({ leader, lag }) => [leader, lag])).toEqual(members.map(() => [true, 0]));

  const [group, ...otherGroups] = groupByCause(verdict.reasons);
  expect(otherGroups).toEqual([]);
  expect(group?.roots).toMatchObject([{ code: 'etcd.clusters', risk: expect.stringContaining('keys') }]);
  expect(group?.roots[0]?.fix).toMatch(
    /--initial-cluster.* that of etcd2,.* patroni3 .*\ndocker stop paws-etcd3-1 paws-etcd1-1\n/,
  );
});

test('separate etcd clusters explain two Patroni leaders', () => {
  const { verdict } = assess(
    configured(),
    ...members.map(alone),
    h.withMemberStatus('patroni', 'patroni1', () => ({ role: 'primary', state: 'running' })),
    h.postgres('patroni1', { inRecovery: false }),
  );
  expect(verdict.reasons.find(({ code }) => code === 'patroni.split-brain')?.cause).toEqual({ code: 'etcd.clusters' });
});

test('a stray member without a leader only degrades the cluster', () => {
  const leaderless = h.withMemberStatus('etcd', 'etcd3', () => ({ leaderId: null }));
  const { verdict } = assess(...inCluster('a1', 'etcd1', 'etcd2'), ...inCluster('b2', 'etcd3'), leaderless);
  expect(verdict.level).toBe('degraded');
  expect(groupByCause(verdict.reasons).flatMap(({ roots }) => roots)).toMatchObject([
    { code: 'etcd.clusters', fix: expect.stringContaining('docker stop paws-etcd3-1\n') },
  ]);
});

test('no data is given up while no cluster has a leader', () => {
  const leaderless = members.map((name) =>
    h.withMemberStatus('etcd', name, () => ({ leaderId: null, clusterId: name })),
  );
  const { verdict } = assess(...leaderless);
  expect(verdict.reasons.find(({ code }) => code === 'etcd.no-leader')?.cause).toEqual({ code: 'etcd.clusters' });
  expect(verdict.reasons.filter(({ risk }) => risk !== undefined)).toEqual([]);
});

test('no data is given up while a member that may complete the other cluster is stopped', () => {
  const leaderless = h.withMemberStatus('etcd', 'etcd1', () => ({ leaderId: null }));
  const { verdict } = assess(configured(), ...inCluster('a1', 'etcd1'), alone('etcd3'), leaderless, h.stopped('etcd2'));
  expect(verdict.reasons.map(({ code }) => code)).toContain('etcd.clusters');
  expect(verdict.reasons.filter(({ risk }) => risk !== undefined)).toEqual([]);
});
