/** Compares the verdict with a model of a client on the stack's network, once the stack has settled after several faults. */

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Snapshot } from '../../source/model/snapshot.ts';
import { assessSnapshot } from '../../source/stack/assess.ts';
import { isWritable } from '../../source/stack/components.ts';
import { discountCutOffMembers } from '../../source/stack/cut-off-members.ts';
import * as h from '../helpers/snapshots.ts';

const faults = { stopped: h.stopped, paused: h.paused, missing: h.missing, disconnected: h.disconnected };
const membersOf = (system: string): string[] => [1, 2, 3].map((number) => `${system}${number}`);
const systems = ['etcd', 'patroni', 'redis', 'sentinel'] as const;

type World = { readonly out: readonly string[]; readonly hasFailsafe: boolean };
type Roles = { readonly leader: string | null; readonly standby: string | null; readonly master: string };

const healthyRoles: Roles = { leader: 'patroni2', standby: 'patroni1', master: 'redis1' };
const listUp = (system: string, { out }: World): string[] => membersOf(system).filter((name) => !out.includes(name));

/** Only the sync standby succeeds the leader. In failsafe mode, a leader needs no etcd while it reaches all members. */
function electLeader({ leader, standby }: Roles, world: World): string | null {
  const up = listUp('patroni', world);
  if (listUp('etcd', world).length < 2) return world.hasFailsafe && up.length === 3 ? leader : null;
  return [leader, standby].find((name) => name !== null && up.includes(name)) ?? null;
}

function settle(before: Roles, world: World): Roles {
  const leader = electLeader(before, world);
  const standby = listUp('patroni', world).find((name) => name !== leader) ?? null;
  const isReplaced = world.out.includes(before.master) && listUp('sentinel', world).length >= 2;
  const successor = isReplaced ? listUp('redis', world)[0] : undefined;
  return { leader, standby, master: successor ?? before.master };
}

const canWriteToRedis = ({ master }: Roles, world: World): boolean =>
  !world.out.includes(master) && listUp('sentinel', world).length > 0;

/** The members that are out keep their view from before the faults, as one behind a tunnel does. */
function observe({ leader, standby, master }: Roles, world: World): Snapshot {
  const hasQuorum = listUp('etcd', world).length >= 2;
  const shape = {
    etcdLeader: listUp('etcd', world)[0] ?? 'etcd2',
    patroniLeader: leader ?? 'patroni2',
    syncStandbys: standby === null ? [] : [standby],
    redisMaster: master,
  };
  const changes: h.Modifier[] = [];
  if (!hasQuorum) changes.push(h.leaderless(...membersOf('etcd')));
  if (leader === null) changes.push(h.noLeader);
  for (const name of hasQuorum ? [] : membersOf('patroni')) {
    const view = { cluster: null, clusterUnlocked: true, failsafe: leader !== null };
    changes.push(h.withMemberStatus('patroni', name, () => view));
  }
  for (const name of world.out.includes(master) ? membersOf('redis') : [])
    changes.push(h.withMemberStatus('redis', name, () => ({ link: 'down' })));

  const before = h.healthySnapshot();
  const after = h.withChanges(h.healthySnapshot({}, shape), ...changes);
  const entries = systems.map((system) => [
    system,
    after[system]?.map((member, index) => (world.out.includes(member.name) ? before[system]?.[index] : member)),
  ]);
  return { ...after, ...Object.fromEntries(entries) };
}

function listSubsets(names: readonly string[], size: number): string[][] {
  if (size === 0) return [[]];
  return names.flatMap((name, index) => listSubsets(names.slice(index + 1), size - 1).map((rest) => [name, ...rest]));
}

const sequences = fc.uniqueArray(
  fc.tuple(fc.constantFrom(...systems.flatMap(membersOf)), fc.constantFrom(...Object.values(faults))),
  { minLength: 2, maxLength: 6, selector: ([name]) => name },
);

test('after several faults, the verdict and the tolerances agree with what a client can do', async () => {
  const property = fc.property(sequences, fc.boolean(), (sequence, hasFailsafe) => {
    const world = { out: sequence.map(([name]) => name), hasFailsafe };
    const roles = settle(healthyRoles, world);
    const snapshot = h.withChanges(observe(roles, world), ...sequence.map(([name, fault]) => fault(name)));
    const { verdict, etcd, patroni, redis, sentinel } = assessSnapshot(discountCutOffMembers(snapshot));
    if (!etcd || !patroni || !redis || !sentinel) throw new Error('the report lacks a system');

    const hasQuorum = listUp('etcd', world).length >= 2;
    const canWrite = roles.leader !== null && canWriteToRedis(roles, world);
    expect(verdict.level).toBe(canWrite && hasQuorum ? 'degraded' : 'down');
    expect(isWritable('patroni', patroni)).toBe(roles.leader !== null);
    expect(isWritable('redis', redis)).toBe(!world.out.includes(roles.master));

    const listLosses = (system: string, canLose: number): World[] => {
      expect(canLose).toBeLessThan(Math.max(1, listUp(system, world).length));
      const subsets = canLose === 0 ? [] : listSubsets(listUp(system, world), canLose);
      return subsets.map((lost) => ({ ...world, out: [...world.out, ...lost] }));
    };
    for (const next of listLosses('patroni', patroni.canLose)) expect(settle(roles, next).leader).not.toBeNull();
    for (const next of listLosses('redis', redis.canLose))
      expect(canWriteToRedis(settle(roles, next), next)).toBe(true);
    for (const next of listLosses('etcd', etcd.quorum.canLose)) expect(listUp('etcd', next)).toHaveLength(2);
    for (const next of listLosses('sentinel', sentinel.quorum.canLose))
      expect(listUp('sentinel', next)).toHaveLength(2);

    const disconnected = sequence.filter(([, fault]) => fault === h.disconnected).map(([name]) => name);
    const named = verdict.reasons.filter(({ code, cause }) => code.endsWith('.network-lost') && cause === undefined);
    expect(named.map(({ member }) => member).sort()).toEqual(disconnected.sort());
  });
  await fc.assert(property, { numRuns: Number(process.env.PAWS_TEST_RUNS ?? 300) });
});

const assess = (...changes: readonly h.Modifier[]) =>
  assessSnapshot(discountCutOffMembers(h.withChanges(h.healthySnapshot(), ...changes)));

test('without any Sentinel the stack is down, although the master runs', () => {
  const { verdict, redis } = assess(h.stopped('sentinel1'), h.paused('sentinel2'), h.disconnected('sentinel3'));
  expect(verdict.reasons[0]).toMatchObject({ code: 'sentinel.no-quorum', level: 'down' });
  expect(redis).toMatchObject({ master: 'redis1', canLose: 0 });
});

test('a master is of no use while the Sentinels send clients to a stopped one', () => {
  const { verdict, redis } = assess(h.stopped('redis1'), h.twoMasters('redis2'));
  expect(verdict.reasons[0]).toMatchObject({ code: 'redis.leader-disagreement', level: 'down' });
  expect(redis?.canLose).toBe(0);
});

test('the replicas that min-replicas-to-write needs cannot be lost', () => {
  const needsOne = h.withMemberStatus('redis', 'redis1', () => ({ minReplicas: 1 }));
  expect(assess(needsOne).redis?.canLose).toBe(1);
  expect(assess(needsOne, h.paused('redis3')).redis?.canLose).toBe(0);
});
