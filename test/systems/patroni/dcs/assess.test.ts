import { describe, expect, test } from 'vitest';
import type { StateStore } from '../../../../source/base/topology.ts';
import { mergeDiscovery } from '../../../../source/monitor/merge-discovery.ts';
import { discoverListedMembers } from '../../../../source/systems/find/listed-members.ts';
import { patroniDiscovery } from '../../../../source/systems/patroni/discovery.ts';
import { systems } from '../../../../source/systems/systems.ts';
import { planOf, stackStateWith, withPatroniSettings } from '../../../drills/stack-state.ts';
import * as h from '../../../helpers/snapshots.ts';

const members = ['patroni1', 'patroni2', 'patroni3'];
const withStore =
  (kind: string, servers: StateStore['servers']): h.Modifier =>
  (snapshot) => ({
    ...snapshot,
    patroni: snapshot.patroni?.map((row) => ({ ...row, store: { kind, servers } })) ?? null,
  });
const on = (...names: string[]) =>
  names.map((name) => ({ address: `${name}:5010`, container: `paws-${name}-1`, member: name }));
const outside = { address: 'elsewhere:5010', container: null };
const stopped = { address: 'witness:5010', container: 'witness', isStopped: true } as const;
const asynchronous = withPatroniSettings({ synchronousMode: 'off' });

const unread = ['tolerance-unknown'];

/** `canLose` is what the members allow, if the DCS works. */
function judge(...modifiers: h.Modifier[]) {
  const { verdict, patroni } = stackStateWith(...asynchronous, ...modifiers).report;
  const codes = verdict.reasons
    .filter(({ system }) => system === 'patroni')
    .map(({ code }) => code.slice('patroni.'.length));
  return { canLose: patroni?.canLoseAtBest ?? patroni?.canLose, codes };
}

test.each([
  ['three voters on the members', 'raft', on(...members), 1, []],
  ['two voters on the members', 'raft', on('patroni1', 'patroni2'), 0, ['failover-obstacle']],
  ['two voters on the members and a witness', 'raft', [...on('patroni1', 'patroni2'), outside], 1, unread],
  [
    'two voters on the members and a stopped witness',
    'raft',
    [...on('patroni1', 'patroni2'), stopped],
    0,
    ['failover-obstacle'],
  ],
  ['one voter on a member and two elsewhere', 'raft', [...on('patroni1'), outside, outside], 2, unread],
  ['three voters on the members', 'zookeeper', on(...members), 1, []],
  ['one server elsewhere', 'zookeeper', [outside], 2, unread],
  ['one agent on a member', 'consul', on('patroni1'), 2, unread],
])('three asynchronous members with %s of %s', (_layout, kind, servers, canLose, codes) => {
  expect(judge(withStore(kind, servers))).toEqual({ canLose, codes });
});

test('a leader that has stepped down for lack of Raft’s quorum is not reported as being promoted', () => {
  const lost = [withStore('raft', on(...members)), h.stopped('patroni1'), h.stopped('patroni3')];
  expect(judge(...lost).codes).toContain('dcs-no-quorum');
  const { reasons } = stackStateWith(...lost, h.postgres('patroni2', { inRecovery: true })).report.verdict;
  expect(reasons.map(({ code }) => code)).toContain('patroni.dcs-no-quorum');
  expect(reasons.find(({ code }) => code === 'patroni.in-recovery')?.text).toMatch(/stepped down/);
});

test('a voter whose container was removed stays down', () => {
  const discovered = (servers: StateStore['servers']) => {
    const member = {
      name: 'a',
      system: 'patroni',
      container: 'a',
      aliases: [],
      store: { kind: 'raft', servers },
    } as const;
    return { topology: { stack: 'shop', profile: null, containers: [], members: [member] }, access: [] };
  };
  const before = discovered([{ address: 'witness:5010', container: 'witness' }, outside]);
  const { topology } = mergeDiscovery(before, discovered([{ address: 'witness:5010', container: null }, outside]));
  expect(topology.members[0]?.store?.servers).toEqual([stopped, outside]);
});

test('Raft’s voters are matched with members that are known by address', async () => {
  const listed = ['192.0.2.1', '192.0.2.2'].map((host, index) => ({
    name: `pg${index}`,
    host,
    port: null,
    tls: false,
  }));
  const store = { kind: 'raft', addresses: ['192.0.2.2:5010', '192.0.2.9:5010'] };
  const { topology } = await discoverListedMembers({
    stack: 'shop',
    systems: { patroni: { members: listed, settings: {}, store } },
  });
  expect(topology.members[0]?.store?.servers.map(({ member }) => member)).toEqual(['pg1', undefined]);
});

test('a DCS is unreachable once every member has been cut off from it for a few seconds', () => {
  const cutOff = (ms: number, names = members) =>
    names.map((name) =>
      h.withMemberStatus('patroni', name, () => ({ clusterUnlocked: true, cluster: null, dcsLastSeen: h.now - ms })),
    );
  const consul = withStore('consul', [outside]);
  expect(judge(consul, ...cutOff(6_000)).codes).toContain('dcs-unreachable');
  expect(judge(consul, ...cutOff(2_000)).codes).not.toContain('dcs-unreachable');
  expect(judge(consul, ...cutOff(60_000, ['patroni1'])).codes).not.toContain('dcs-unreachable');
});

test('no tolerance is claimed for a DCS that is not read, but a drill may test it', () => {
  const state = stackStateWith(withStore('consul', [outside]));
  const { patroni } = state.report;
  expect(patroni).toMatchObject({ verdict: 'ok', canLose: 0, unread: 'Consul' });
  expect(patroni && systems.patroni.canLose?.(patroni)).toBeNull();
  expect(planOf('patroni-leader-kill', state).missing).toEqual([]);
});

test('an etcd that is not the DCS affects neither Patroni’s verdict nor its drills', () => {
  const consul = withStore('consul', [outside]);
  const lost = [h.stopped('etcd1'), h.stopped('etcd2')];
  expect(judge(...lost)).toEqual({ canLose: 0, codes: ['etcd-no-quorum'] });
  expect(judge(consul, ...lost)).toEqual({ canLose: 2, codes: unread });
  const { drill, predictions } = planOf('etcd-quorum-loss', stackStateWith(consul));
  expect([drill.expects.patroni?.outage, predictions.patroni?.maxMs]).toEqual(['none', 0]);
});

test('losing a replica is predicted to stop writes if Raft needs its vote', () => {
  const predict = (...names: string[]) =>
    planOf('patroni-replica-kill', stackStateWith(withStore('raft', on(...names)))).predictions.patroni;
  expect(predict('patroni2', 'patroni3')?.untilHealed).toBe(true);
  expect(predict(...members)?.maxMs).toBe(0);
});

describe('a standby leader', () => {
  const standby = [
    h.withMemberStatus('patroni', 'patroni2', () => ({ role: 'standby_leader' })),
    h.postgres('patroni2', { inRecovery: true, lacksWalReceiver: true }),
  ];
  const from = (standbySource: string | null) => withPatroniSettings({ synchronousMode: 'off', standbySource });

  test('is degraded without a stream from its source, and can be replaced all the same', () => {
    expect(judge(...standby, ...from('source:5432'))).toEqual({ canLose: 2, codes: ['source-not-streaming'] });
  });

  test('needs no stream if it is meant to restore archived WAL', () => {
    expect(judge(...standby, ...from(null))).toEqual({ canLose: 2, codes: [] });
  });
});

test.each([
  [{}, { consul: { url: 'https://user:secret@consul:8501/' } }, 'consul', ['consul:8501']],
  [{}, { zookeeper: { hosts: ['a:2181', 'b:2181/chroot'] } }, 'zookeeper', ['a:2181', 'b:2181']],
  [{}, { raft: { self_addr: 'a:1', partner_addrs: ['a:1', 'b:1'] } }, 'raft', ['a:1', 'b:1']],
  [{}, { etcd3: { hosts: '[::1]:2379,[fd00::2]:2379' } }, 'etcd', ['[::1]:2379', '[fd00::2]:2379']],
  [{}, { raft: { self_addr: 'a:1' }, etcd: { host: 'e' } }, 'etcd', ['e']],
  [{}, { kubernetes: {} }, 'kubernetes', []],
  [{ PATRONI_ZOOKEEPER_HOSTS: `['a:1', "b:1"]` }, { zookeeper: { hosts: 'c:1' } }, 'zookeeper', ['a:1', 'b:1']],
  [{ SCOPE: 'spilo', CONSUL_HOST: 'c:8500' }, null, 'consul', ['c:8500']],
  [{ CONSUL_HOST: 'c:8500' }, { etcd3: { host: 'e' } }, 'etcd', ['e']],
  [{ CONSUL_HOST: 'c:8500' }, null, undefined, undefined],
])('the DCS is read from the environment %j and the file %j', (env, file, kind, addresses) => {
  const { store } = patroniDiscovery.cluster?.({ args: [], env, file }) ?? {};
  expect([store?.kind, store?.addresses]).toEqual([kind, addresses]);
});
