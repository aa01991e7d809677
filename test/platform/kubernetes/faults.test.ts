import { setImmediate } from 'node:timers/promises';
import { describe, expect, test } from 'vitest';
import { StackError } from '../../../source/base/errors.ts';
import { parseJournalEntry } from '../../../source/journal/journal-entry.ts';
import type { FaultInjector } from '../../../source/platform/faults/injector.ts';
import type { PlatformFault } from '../../../source/platform/faults/kinds.ts';
import type { PlatformUndo } from '../../../source/platform/faults/undo-steps.ts';
import { waitForBudgets } from '../../../source/platform/kubernetes/faults/removal.ts';
import type { Pod } from '../../../source/platform/kubernetes/objects.ts';
import { entryWith } from '../../journal/journal-entries.ts';
import { cannotPull, helperCreatedAt, running, startFakeCluster } from './fake-cluster.ts';
import { container, pod } from './objects.ts';

const member = pod('db-0');
const pause = { kind: 'pause' } as const;
const partition = { kind: 'partition', from: 'all' } as const;
const drain = { kind: 'drain', host: 'node1' } as const;

async function setUp(
  fault: PlatformFault,
  { isServerFirstProcess = false, others = [] as readonly Pod[], hasData = true } = {},
) {
  const cluster = await startFakeCluster([member, ...others]);
  cluster.world.isServerFirstProcess = isServerFirstProcess;
  const injector = (await cluster.platform.faults?.open()) as FaultInjector;
  const containerId = `${member.metadata.uid}.postgres`;
  let undo: readonly PlatformUndo[] = [];

  async function prepare() {
    const prepared = await injector.prepare({
      fault,
      target: { name: 'db-0', system: 'postgres', containerId },
      project: 'default',
      hostTargets: [containerId],
      dataTargets: hasData ? [containerId] : [],
      maxMs: 60_000,
      findPeers: async () => [{ address: '10.0.0.2', mac: null }],
      listMembers: () => [],
      signal: new AbortController().signal,
    });
    // The undo must work from what the journal has stored.
    const stored = parseJournalEntry(JSON.stringify(entryWith({ id: 'x', undo: prepared.undo })));
    if (typeof stored === 'string') throw new Error(stored);
    undo = stored.undo as readonly PlatformUndo[];
    return prepared;
  }
  return {
    ...cluster,
    prepare,
    inject: async () => (await (await prepare()).inject()).confirmed,
    heal: async () => (await Promise.all(undo.map((step) => injector.undo(step, 'default')))).filter(Boolean),
    isBroken: () => cluster.world.isFrozen || cluster.world.hasRules || cluster.helpers().length > 0,
  };
}

const scenarios: readonly [string, PlatformFault, boolean][] = [
  ['a pause', pause, false],
  ['a pause through a helper', pause, true],
  ['a kill through a helper', { kind: 'kill' }, true],
  ['a partition', partition, false],
  ['a drain', drain, false],
];

describe.each(scenarios)('%s', (_, fault, isServerFirstProcess) => {
  test('is prepared without a change, injected, undone and verified', async () => {
    const { world, prepare, heal, isBroken } = await setUp(fault, { isServerFirstProcess });
    const { inject } = await prepare();
    expect(world.steps.filter((step) => !/^(dry-run|GET|exec check)/.test(step))).toEqual([]);

    const before = Date.now();
    const { at, confirmed } = await inject();
    await confirmed;
    expect(at).toBeGreaterThanOrEqual(before);
    expect(isBroken()).toBe(true);

    expect(await heal()).toHaveLength(1);
    expect(isBroken()).toBe(false);
    expect(await heal()).toEqual([]);
  });

  test('needs no undo if it was never injected', async () => {
    const { prepare, heal, isBroken } = await setUp(fault, { isServerFirstProcess });
    await prepare();
    expect(await heal()).toEqual([]);
    expect(isBroken()).toBe(false);
  });

  /** Fails the request at each position in turn, until a run has no request at that position. */
  test('is healed whichever request fails, and no heal succeeds while it remains', async () => {
    for (let position = 0; ; position++) {
      const { world, inject, heal, isBroken } = await setUp(fault, { isServerFirstProcess });
      world.fail = () => (world.steps.length === position + 1 ? 500 : undefined);
      const expected = (error: unknown) => {
        expect(error).toBeInstanceOf(StackError);
        return false;
      };
      await inject().catch(expected);
      const isHealed = await heal().then(() => true, expected);
      const failed = world.steps[position];
      if (isHealed) expect({ failed, isBroken: isBroken() }).toEqual({ failed, isBroken: false });

      world.fail = () => undefined;
      await heal();
      expect({ failed, isBroken: isBroken() }).toEqual({ failed, isBroken: false });
      if (failed === undefined) return expect(position).toBeGreaterThan(2);
    }
  }, 60_000);
});

test.each<[PlatformFault, string]>([
  [pause, 'dry-run POST pods'],
  [partition, 'dry-run PATCH db-0 ephemeralcontainers'],
  [drain, 'dry-run POST pods'],
  [drain, 'dry-run POST db-0 eviction'],
  [{ kind: 'delete' }, 'dry-run DELETE db-0'],
])('%j is refused in advance if the cluster rejects "%s"', async (fault, step) => {
  const { world, prepare, pods } = await setUp(fault, { isServerFirstProcess: true });
  world.fail = (requested) => (requested === step ? 403 : undefined);
  await expect(prepare()).rejects.toMatchObject({ code: 'precondition.refused' });
  expect([...pods.values()]).toEqual([member]);
});

test.each<[PlatformFault]>([[pause], [partition], [drain]])(
  '%j whose helper cannot start leaves nothing behind',
  async (fault) => {
    const { world, inject, heal, isBroken, pods } = await setUp(fault, { isServerFirstProcess: true });
    world.helperState = cannotPull;
    await expect(inject()).rejects.toMatchObject({ code: 'rejected.helper-image' });
    await heal();
    expect(isBroken()).toBe(false);
    expect(pods.has('db-0')).toBe(true);
  },
);

test.each<[PlatformFault, 'stop-processes' | 'kill-processes' | 'install-rules']>([
  [{ kind: 'kill-processes' }, 'kill-processes'],
  [pause, 'stop-processes'],
  [partition, 'install-rules'],
])('%j that does not take effect is an error', async (fault, command) => {
  const { world, inject } = await setUp(fault);
  world.results[command] = { exitCode: 1, output: 'it did not work\n' };
  await expect(inject()).rejects.toMatchObject({ code: 'rejected.fault-ineffective' });
});

test("where Pod Security refuses a kill, the advice fits the operator, and the server's processes can be killed", async () => {
  const labels = { 'cnpg.io/cluster': 'db', 'cnpg.io/podRole': 'instance' };
  const options = { isServerFirstProcess: true, others: [pod('db-0', { labels })] };
  const kill = await setUp({ kind: 'kill' }, options);
  const crash = await setUp({ kind: 'kill-processes' }, options);
  for (const { world } of [kill, crash]) {
    world.refusal = 'violates PodSecurity "restricted:latest": host namespaces (hostPID=true)';
    world.fail = (step) => (step.endsWith('POST pods') ? 403 : undefined);
  }

  await expect(kill.prepare()).rejects.toMatchObject({
    code: 'precondition.pod-security',
    message: expect.stringContaining('cnpg.io/podPatch'),
  });
  await crash.inject();
  expect(crash.world.steps).toEqual(['exec kill-processes']);
  expect(await crash.heal()).toEqual([]);
});

test('an error of the API in a dry run is not taken for a refusal by policy', async () => {
  const { world, prepare } = await setUp({ kind: 'kill' }, { isServerFirstProcess: true });
  world.fail = (step) => (step.endsWith('POST pods') ? 500 : undefined);
  await expect(prepare()).rejects.toMatchObject({ code: expect.not.stringMatching(/^precondition/) });
});

test('a frozen server is not reported as healed while the replacement of its dead helper cannot start', async () => {
  const { world, inject, heal, helpers, pods, put, isBroken } = await setUp(pause, { isServerFirstProcess: true });
  await inject();
  put({ ...(pods.get(helpers()[0] ?? '') as Pod), status: { phase: 'Failed' } });
  world.helperState = cannotPull;
  await expect(heal()).rejects.toMatchObject({ code: 'rejected.helper-image' });
  await expect(heal()).rejects.toMatchObject({ code: 'rejected.helper-image' });
  expect(world.isFrozen).toBe(true);

  world.helperState = running;
  expect(await heal()).toHaveLength(1);
  expect(isBroken()).toBe(false);
});

test('a container that has restarted is not signalled', async () => {
  const { world, prepare, put } = await setUp(pause);
  const { inject } = await prepare();
  put(pod('db-0', { container: { containerID: 'containerd://2' } }));
  await expect(inject()).rejects.toMatchObject({ code: 'precondition.stack-changed' });
  expect(world.isFrozen).toBe(false);
});

describe('the rules of a partition whose container was killed', () => {
  async function killContainer() {
    const cluster = await setUp(partition);
    await cluster.inject();
    const name = cluster.pods.get('db-0')?.spec.ephemeralContainers?.[0]?.name ?? '';
    cluster.setEphemeralState('db-0', name, { terminated: { exitCode: 137 } });
    return cluster;
  }

  test('are removed by a second container', async () => {
    const { heal, world } = await killContainer();
    expect(await heal()).toHaveLength(1);
    expect(world.hasRules).toBe(false);
  });

  test('are not reported as removed if that one fails too', async () => {
    const { heal, world } = await killContainer();
    world.helperState = { terminated: { exitCode: 1 } };
    for (const _ of ['first', 'second']) await expect(heal()).rejects.toMatchObject({ code: 'rejected.network-undo' });
  });
});

test("a drain's undo replaces every pod that it kept from being scheduled, except those that nothing would replace", async () => {
  const message = "0/1 nodes are available: 1 node(s) didn't satisfy existing pods anti-affinity rules.";
  const pending = (name: string, owner: string | null, why = message): Pod => {
    const status = { phase: 'Pending', conditions: [{ type: 'PodScheduled', status: 'False', message: why }] };
    const { spec, ...rest } = pod(name, { owner, containers: [container('web', 'shop:1')], status });
    return { ...rest, spec: { containers: spec.containers } };
  };
  const others = [
    pending('web-1', 'ReplicaSet/web'),
    pending('migrate-1', 'Job/migrate'),
    pending('console', null),
    pending('large-1', 'ReplicaSet/large', '0/1 nodes are available: 1 Insufficient memory.'),
  ];
  const { inject, heal, pods } = await setUp(drain, { others });
  await inject();
  expect(await heal()).toEqual([expect.stringMatching(/migrate-1 and console/)]);
  expect([...pods.keys()]).toEqual(['migrate-1', 'console', 'large-1']);
});

describe("a drain's undo evicts a Deployment's pod that has moved beside another", () => {
  function replica(name: string, nodeName: string, creationTimestamp = '2026-01-01T00:00:00Z'): Pod {
    const { metadata, spec, ...rest } = pod(name, { owner: `ReplicaSet/${name.split('-')[0]}` });
    return { ...rest, metadata: { ...metadata, creationTimestamp }, spec: { ...spec, nodeName } };
  }

  test.each([
    ['if it stores no data', {}, ['POST db-new eviction']],
    ['but not if it stores data', { hasData: true }, []],
    ['but not if it has a node of its own', { node: 'node3' }, []],
    ['but not long after the drain', { phase: 'Succeeded' }, []],
  ])('%s', async (_, changes, evictions) => {
    const { hasData, node, phase } = { hasData: false, node: 'node2', phase: 'Running', ...changes };
    const unrelated = [replica('web-old', 'node2'), replica('web-new', 'node2', helperCreatedAt)];
    const others = [replica('db-0', 'node1'), replica('db-old', 'node2'), replica('db-new', node, helperCreatedAt)];
    const { inject, heal, world, pods, put, helpers } = await setUp(drain, {
      others: [...others, ...unrelated],
      hasData,
    });
    await inject();
    const helper = pods.get(helpers()[0] ?? '') as Pod;
    put({ ...helper, status: { phase } });

    world.steps.length = 0;
    await heal();
    await heal();
    expect(world.steps.filter((step) => step.endsWith('eviction'))).toEqual(evictions);
  });
});

test('an eviction waits for a budget whose pods are not ready yet, but not for one that never allows it', async () => {
  const budget = (currentHealthy: number, disruptionsAllowed: number) => ({
    spec: { selector: {} },
    status: { currentHealthy, disruptionsAllowed, expectedPods: 3 },
  });
  const items = new Map([['db', budget(3, 0)]]);
  const wait = () => waitForBudgets({ budgets: { items } } as never, [member], new AbortController().signal);
  await wait();

  items.set('db', budget(2, 0));
  const waiting = wait();
  expect(await Promise.race([waiting, setImmediate('waiting')])).toBe('waiting');
  items.set('db', budget(3, 1));
  await waiting;
});

test('an undo step of a newer version is refused, not skipped', async () => {
  const { platform } = await setUp(pause);
  const step = { op: 'orchestrator', name: 'db-0', data: { action: 'teleport' } } as unknown as PlatformUndo;
  const injector = (await platform.faults?.open()) as FaultInjector;
  await expect(injector.undo(step, 'default')).rejects.toMatchObject({ code: 'precondition.unknown-undo' });
});
