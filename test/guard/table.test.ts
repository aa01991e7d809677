/** Every drill and every action against every kind of storage. The expected results are written out, not derived. */

import { describe, expect, test } from 'vitest';
import { loadActionCatalogue } from '../../source/actions/catalogue.ts';
import { applicableDrills } from '../../source/drills/plan/choose.ts';
import { planDrill } from '../../source/drills/plan/plan.ts';
import type { Snapshot } from '../../source/model/snapshot.ts';
import type { ContainerDetails } from '../../source/platform/container.ts';
import { selectFaultOffer } from '../../source/platform/kubernetes/faults/kinds.ts';
import type { Action, ActionTarget } from '../../source/systems/contract/actions/types.ts';
import { clusterTarget, fakeActionDependencies } from '../actions/fake-dependencies.ts';
import { facts, stackStateOf } from '../drills/stack-state.ts';
import { parseComposeFile } from '../helpers/compose-file.ts';
import { healthySnapshot } from '../helpers/snapshots.ts';
import { containerWith } from '../platform/containers.ts';
import { primary, snapshotOf, standby } from '../systems/postgres/servers.ts';
import { dataDirectory, type EngineLayout, type PodLayout, stackStorageOf, storageOf } from './stacks.ts';

const full = healthySnapshot();
const minimal = healthySnapshot({ profile: 'minimal' });
const single = snapshotOf(primary('a'));
const replicated = snapshotOf(primary('a'), standby('b', 'a'));

/** The layouts by the mildest change that loses their data. */
const lasting: readonly EngineLayout[] = [
  'a named volume',
  'a named volume above the directory',
  'a bind mount',
  'a volume, and a tmpfs elsewhere',
];
const lostOnRemoval: readonly EngineLayout[] = ['an anonymous volume', 'an anonymous volume that hides a named one'];
const lostOnRecreation: readonly EngineLayout[] = ['a volume at the wrong path', 'no mount'];
const inMemory: readonly EngineLayout[] = [
  '--tmpfs',
  '--mount type=tmpfs',
  'a tmpfs inside a volume',
  'a volume that is a tmpfs',
];
const autoRemoved: readonly EngineLayout[] = ['--rm', '--rm with a named volume'];
const outlivingPod: readonly PodLayout[] = ['a claim', 'an inline nfs volume'];
const lostWithPod: readonly PodLayout[] = [
  // The next pod may run on another node.
  'a hostPath',
  'an emptyDir',
  'an emptyDir, and a hostPath for /etc/localtime',
  'an emptyDir, and a claim for backups',
  'a generic ephemeral volume',
];

const onKubernetes = (snapshot: Snapshot): Snapshot => ({
  ...snapshot,
  engine: { ...snapshot.engine, faults: selectFaultOffer(false) },
  containers: snapshot.containers.map((row) => ({ ...row, host: `node${/\d/.exec(row.name)?.[0] ?? 1}` })),
});

describe('drills', () => {
  /** Returns the drills that the guard refuses, after checking that the named option lifts each refusal. */
  async function refusedDrills(snapshot: Snapshot, layout: EngineLayout | PodLayout): Promise<readonly string[]> {
    const state = stackStateOf(snapshot);
    const storage = await stackStorageOf(snapshot, () => layout);
    const refusedWith = (allowed: readonly ('data-loss' | 'split-brain')[]) =>
      applicableDrills(state)
        .filter((drill) =>
          planDrill(drill, state, { ...facts, storage, allowed }).missingCodes?.includes('precondition.volatile-data'),
        )
        .map(({ id }) => id);
    expect(refusedWith(['data-loss'])).toEqual([]);
    expect(refusedWith(['split-brain'])).toEqual(refusedWith([]));
    return refusedWith([]);
  }

  const etcdKills = ['etcd-leader-kill', 'etcd-follower-kill', 'etcd-quorum-loss'];
  const primaryDrills = ['postgres-primary-kill', 'postgres-primary-stop'];

  test.each([...lasting, ...lostOnRemoval, ...lostOnRecreation])('all run with %s', async (layout) => {
    for (const snapshot of [full, minimal, single, replicated])
      expect(await refusedDrills(snapshot, layout)).toEqual([]);
  });

  test.each(inMemory)('with %s, only members that copy their data again are stopped', async (layout) => {
    expect(await refusedDrills(full, layout)).toEqual(['redis-master-kill', ...etcdKills, 'cascade']);
    expect(await refusedDrills(minimal, layout)).toEqual([
      ...['patroni-leader-kill', 'patroni-leader-stop', 'redis-master-kill'],
      ...[...etcdKills, 'cascade'],
    ]);
    expect(await refusedDrills(single, layout)).toEqual(primaryDrills);
    // Whether a plain standby copies its data again is up to its entry point.
    expect(await refusedDrills(replicated, layout)).toEqual([...primaryDrills, 'postgres-standby-kill']);
  });

  test.each(autoRemoved)('with %s, no container is stopped', async (layout) => {
    expect(await refusedDrills(full, layout)).toEqual([
      ...['patroni-leader-kill', 'patroni-leader-stop', 'patroni-replica-kill', 'patroni-standby-kill'],
      ...['redis-master-kill', 'sentinel-kill', ...etcdKills, 'cascade'],
    ]);
    expect(await refusedDrills(replicated, layout)).toEqual([...primaryDrills, 'postgres-standby-kill']);
  });

  test.each(outlivingPod)('on Kubernetes, all run with %s', async (layout) => {
    for (const snapshot of [full, single]) expect(await refusedDrills(onKubernetes(snapshot), layout)).toEqual([]);
  });

  const removals = (leader: string) => [`${leader}-delete`, `${leader}-evict`];
  const drains = ['node-drain:node1', 'node-drain:node2', 'node-drain:node3'];

  test.each(lostWithPod)('on Kubernetes with %s, a pod is killed but not removed', async (layout) => {
    expect(await refusedDrills(onKubernetes(full), layout)).toEqual([
      ...removals('etcd-leader'),
      ...removals('redis-master'),
      ...drains,
    ]);
    expect(await refusedDrills(onKubernetes(single), layout)).toEqual([
      ...removals('postgres-primary'),
      'node-drain:node1',
    ]);
  });

  test('a drill that empties unlogged tables needs the option, whether by a crash or by a failover', async () => {
    const state = stackStateOf(full);
    const leader = state.report.patroni?.members.find(({ name }) => name === state.report.patroni?.leader);
    const { name = '', container = '' } = leader ?? {};
    const crashLosses = [{ container, system: 'patroni', name, text: 'empties its unlogged tables' }] as const;
    const storage = await stackStorageOf(full, () => 'a named volume');
    const refusedWith = (allowed: readonly 'data-loss'[]) =>
      applicableDrills(state)
        .filter((drill) =>
          planDrill(drill, state, { ...facts, storage, crashLosses, allowed })
            .missing.join()
            .includes('unlogged'),
        )
        .map(({ id }) => id);
    expect(refusedWith([])).toEqual(
      expect.arrayContaining(['patroni-leader-kill', 'patroni-leader-stop', 'patroni-switchover']),
    );
    expect(refusedWith([]).filter((id) => /^(redis|sentinel)|replica|standby/.test(id))).toEqual([]);
    expect(refusedWith(['data-loss'])).toEqual([]);
  });

  test('on Kubernetes without a volume, a pod is not even killed', async () => {
    expect(await refusedDrills(onKubernetes(single), 'no volume')).toEqual([
      'postgres-primary-kill',
      'postgres-primary-crash',
      ...removals('postgres-primary'),
      'node-drain:node1',
    ]);
  });
});

describe('actions', async () => {
  const catalogue = await loadActionCatalogue();

  /** Each system is told its directory in the way that its official image allows. */
  const launches: Readonly<Record<string, Partial<ContainerDetails>>> = {
    etcd: { argv: ['etcd', '--data-dir', dataDirectory] },
    patroni: { argv: ['patroni'], env: { PATRONI_POSTGRESQL_DATA_DIR: dataDirectory } },
    postgres: { argv: ['postgres'], env: { PGDATA: dataDirectory } },
    redis: { argv: ['redis-server', '--dir', dataDirectory, '--appendonly', 'yes'] },
  };

  function targetsOf(action: Action, snapshot: Snapshot): readonly ActionTarget[] {
    if (action.scope === 'stack') return [{ name: 'stack', system: null, member: null, container: null }];
    if (action.scope === 'cluster')
      return action.system && snapshot[action.system] ? [clusterTarget(action.system)] : [];
    const members = snapshot.containers.filter(({ role }) => role !== null && role in launches);
    return members.map(({ name, service }) => ({ name: service ?? name, system: null, member: null, container: name }));
  }

  /** Returns the targets for which every choice needs the user's consent, after checking that nothing runs without it. */
  async function refusedTargets(id: string, snapshot: Snapshot, layout: EngineLayout | PodLayout): Promise<string> {
    const action = catalogue.find((known) => known.id === id) as Action;
    const containers = snapshot.containers.map(({ name, service, role }) =>
      containerWith({ ...launches[role ?? ''], container: { id: name, name, service } }),
    );
    const composeFile = parseComposeFile(
      `services: { ${snapshot.containers.map(({ service }) => `${service}: {}`).join(', ')} }`,
      {},
    );
    const fake = fakeActionDependencies(snapshot, { containers, composeFile });
    const storage = ({ container }: ContainerDetails) => storageOf(container.name, layout);
    const platform = { ...fake.dependencies.platform, storage };
    const dependencies = { ...fake.dependencies, platform, engine: { ...fake.dependencies.engine, platform } };

    const refused: string[] = [];
    for (const target of targetsOf(action, snapshot)) {
      const context = fake.runContext([target], { dependencies });
      const { choices } = await action.preview(context);
      const harmful = choices.filter(({ id: choice }) => choice.endsWith('+allow-data-loss'));
      for (const choice of harmful) {
        expect(choice.isDestructive).toBe(true);
        const run = action.run({ ...context, choice: choice.id.replace('+allow-data-loss', '') });
        await expect(run).rejects.toMatchObject({ code: 'precondition.action-refused' });
      }
      expect(harmful).not.toContain(choices[0]);
      if (choices.every((choice) => choice.id === 'leave' || harmful.includes(choice))) refused.push(target.name);
    }
    expect(fake.calls).toEqual([]);
    return refused.join(' ');
  }

  const rolling = ['etcd', 'patroni', 'postgres', 'redis'].map((system) => `${system}.rolling-restart`);

  /** What each action does to a stack whose data it loses: on the full stack, the minimal one, and a single server. */
  const whenLost: Readonly<Record<string, readonly [string, string, string]>> = {
    'container.stop': ['etcd1 etcd2 etcd3', 'etcd1 etcd2 etcd3 patroni1 redis1', 'a'],
    'container.restart': ['etcd1 etcd2 etcd3', 'etcd1 etcd2 etcd3 patroni1 redis1', 'a'],
    'container.recreate': ['etcd1 etcd2 etcd3', 'etcd1 etcd2 etcd3 patroni1 redis1', 'a'],
    'container.remove': ['', 'patroni1 redis1', 'a'],
    'container.pause': ['', '', ''],
    'etcd.rolling-restart': ['etcd', 'etcd', ''],
    'patroni.rolling-restart': ['', 'patroni', ''],
    'postgres.rolling-restart': ['', '', 'postgres'],
    'redis.rolling-restart': ['', 'redis', ''],
    'stack.down': ['stack', 'stack', 'stack'],
  };
  const removing = ['container.remove', 'stack.down'];
  const replacing = [...removing, 'container.recreate'];
  const restarting = [...replacing, 'container.restart', ...rolling];

  test.each<[EngineLayout | PodLayout, readonly string[]]>([
    ...[...lasting, ...outlivingPod].map((layout): [typeof layout, string[]] => [layout, []]),
    ...lostOnRemoval.map((layout): [EngineLayout, string[]] => [layout, removing]),
    ...lostOnRecreation.map((layout): [EngineLayout, string[]] => [layout, replacing]),
    ...lostWithPod.map((layout): [PodLayout, string[]] => [layout, restarting]),
    ...[...inMemory, 'no volume' as const].map((layout): [typeof layout, string[]] => [
      layout,
      [...restarting, 'container.stop'],
    ]),
  ])('with %s, these lose data: %j', async (layout, losing) => {
    for (const [id, expected] of Object.entries(whenLost)) {
      const results: string[] = [];
      for (const snapshot of [full, minimal, single]) results.push(await refusedTargets(id, snapshot, layout));
      expect({ id, results }).toEqual({ id, results: losing.includes(id) ? expected : ['', '', ''] });
    }
  });

  test.each(autoRemoved)('with %s, every stop needs consent, and no restart does', async (layout) => {
    expect((await refusedTargets('container.stop', full, layout)).split(' ')).toHaveLength(9);
    expect(await refusedTargets('container.restart', full, layout)).toBe('');
  });

  test("a system's own action that touches data declares that to the guard", () => {
    // Every other change is a plan, whose steps the guard reads (../changes/hazards.integration.test.ts).
    const guarded = catalogue.filter(({ changes }) => changes !== undefined).map(({ id }) => id);
    // The last touches no container, but empties unlogged tables.
    expect(guarded.sort()).toEqual(['etcd.rejoin', 'patroni.reinitialise', 'patroni.switchover']);

    // These replace or end what the user names, by their purpose.
    const destructive = catalogue.filter(({ danger, changes }) => danger === 'destroys' && changes === undefined);
    expect(destructive.map(({ id }) => id).sort()).toMatchInlineSnapshot(`
      [
        "patroni.restore",
        "postgres.restore",
      ]
    `);
  });
});
