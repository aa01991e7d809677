import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from 'vitest';
import type { SystemName } from '../../../source/base/topology.ts';
import type { ContainerDetails } from '../../../source/platform/container.ts';
import type { ContainerControl } from '../../../source/platform/platform.ts';
import type { DrillTarget, Fault } from '../../../source/systems/contract/drills/types.ts';
import { fakeControl } from '../../helpers/fake-control.ts';
import { details, fakeEngine } from '../../helpers/fake-engine.ts';
import { runOnSimulatedClock } from '../../helpers/simulated-clock.ts';
import { untilTestEnds } from './fault-context.ts';
import { prepareTestFault, type TestFaultContext } from './prepare.ts';

const on = (id: string, address: string | null, ipv6?: string): ContainerDetails => ({
  ...details(id),
  networks: [{ name: 'paws', address, aliases: [], ...(ipv6 === undefined ? {} : { ipv6 }) }],
});
const stack = [
  on('etcd1', '172.28.1.1'),
  on('patroni1', '172.28.2.1'),
  on('patroni2', '172.28.2.2', 'fd00::22'),
  { ...details('etcd2', 'exited'), networks: [] },
  on('backend', '172.28.4.1'),
];
const member = (name: string, system: SystemName) => ({
  member: { name, system, container: `paws-${name}-1`, aliases: [] },
});
const error = (code: string, values: RegExp) => ({ code, message: expect.stringMatching(values) });
const target: DrillTarget = {
  name: 'patroni1',
  system: 'patroni',
  container: 'paws-patroni1-1',
  containerId: 'patroni1',
};

async function prepared(
  fault: Fault,
  given: {
    all?: readonly ContainerDetails[];
    parts?: Partial<ContainerControl>;
    context?: Partial<TestFaultContext>;
  } = {},
) {
  const { control, calls } = fakeControl(given.parts);
  const engines = fakeEngine(given.all ?? stack, control);
  const engine = await engines.connect();
  const context: TestFaultContext = {
    platform: engine,
    project: 'paws',
    access: [
      member('etcd1', 'etcd'),
      member('etcd2', 'etcd'),
      member('patroni1', 'patroni'),
      member('patroni2', 'patroni'),
    ],
    signal: untilTestEnds(),
    ...given.context,
  };
  return { ...(await prepareTestFault(fault, target, context)), calls, engines };
}

/** Returns the script that a network fault would run. */
async function scriptOf(fault: Fault, all = stack, context: Partial<TestFaultContext> = {}): Promise<string> {
  const scripts: string[] = [];
  const runSidecar: ContainerControl['runSidecar'] = async (id, { argv, project }) => {
    scripts.push(`${id} ${project} ${argv.slice(0, 2).join(' ')}`, argv[2] ?? '');
    return { exitCode: 0, output: 'at 1795458470.750693136\n' };
  };
  const { inject } = await prepared(fault, { all, parts: { runSidecar }, context });
  expect(scripts).toEqual([]);
  expect((await inject()).at).toBeCloseTo(1_795_458_470_750.693, 2);
  expect(scripts[0]).toBe('patroni1 paws sh -c');
  return scripts[1] ?? '';
}

test.each([
  ['kill', 'kill patroni1', 'start', 'signalled'],
  ['stop', 'stop patroni1', 'start', 'signalled'],
  ['restart', 'restart patroni1', 'start', 'signalled'],
  ['pause', 'pause patroni1', 'unpause', 'paused'],
] as const)("%s changes nothing when prepared, and is timed by the engine's event", async (kind, call, op, type) => {
  const { undo, inject, calls, engines } = await prepared({ kind });
  expect(undo).toEqual([{ op, container: 'patroni1', name: 'patroni1' }]);
  expect(calls).toEqual([]);
  const injected = inject();
  const at = Date.now() + 7;
  engines.emit({ containerId: 'patroni1', type, at });
  expect(await injected).toEqual({ at });
  expect(calls).toEqual([call]);
});

test('a fault that the engine accepts, but that has no effect, is an error', async () => {
  const { inject } = await prepared({ kind: 'pause' });
  await expect(runOnSimulatedClock(inject)).rejects.toMatchObject({ code: 'rejected.fault-ineffective' });
});

test('isolate saves the settings of every network before disconnecting', async () => {
  const networks = ['front', 'back'].map((network) => ({
    network,
    ipv4: '10.0.0.2',
    ipv6: null,
    aliases: ['a'],
    links: [],
  }));
  const { undo, inject, calls, engines } = await prepared(
    { kind: 'isolate' },
    { parts: { networksOf: async () => networks } },
  );
  expect(undo).toEqual([{ op: 'connect', container: 'patroni1', name: 'patroni1', networks }]);
  const injected = inject();
  engines.emit({ containerId: 'patroni1', type: 'network-disconnected', at: Date.now() });
  await injected;
  expect(calls).toEqual(['disconnect patroni1 front', 'disconnect patroni1 back']);
});

test('a partition blocks every address of the other members, and no other container', async () => {
  const script = await scriptOf({ kind: 'partition', from: 'all' });
  const dropped = [...script.matchAll(/-([sd]) (\S+) -j DROP/g)].map(([, side, address]) => `${side} ${address}`);
  expect(dropped.toSorted()).toEqual(
    ['172.28.1.1', '172.28.2.2', 'fd00::22'].flatMap((address) => [`d ${address}`, `s ${address}`]).toSorted(),
  );
  const some = await scriptOf({ kind: 'partition', from: ['etcd'] });
  expect([some.includes('172.28.1.1'), some.includes('172.28.2.2')]).toEqual([true, false]);
});

test('a partition also blocks a DCS that is no member, and is refused if no rule can name that DCS', async () => {
  const partitionFrom = (address: string, container: string | null) => {
    const store = { kind: 'consul', servers: [{ address, container }] };
    const access = [{ member: { ...member('patroni1', 'patroni').member, store } }, member('patroni2', 'patroni')];
    return scriptOf({ kind: 'partition', from: 'all' }, [...stack, on('consul', '172.28.9.1')], { access });
  };
  expect(await partitionFrom('consul:8500', 'paws-consul-1')).toContain('-d 172.28.9.1 -j DROP');
  expect(await partitionFrom('192.0.2.7:8500', null)).toContain('-d 192.0.2.7 -j DROP');
  expect(await partitionFrom('127.0.0.1:8500', null)).not.toContain('127.0.0.1');
  await expect(partitionFrom('consul.invalid', null)).rejects.toMatchObject(error('precondition.no-peers', /consul/));
});

test.each([
  [{ kind: 'loss', percent: 12.5 }, '--probability 0.125 '],
  [{ kind: 'rate', kbit: 512 }, 'tbf rate 512kbit burst 3200 '],
  [{ kind: 'rate', kbit: 100_000 }, 'tbf rate 100000kbit burst 250000 '],
  [{ kind: 'delay', ms: 100, jitterMs: 0 }, 'netem delay 100ms limit'],
  [{ kind: 'delay', ms: 100, jitterMs: 20 }, 'netem delay 100ms 20ms limit'],
] as const)('the parameters of %o appear in the script', async (fault, fragment) => {
  expect(await scriptOf(fault)).toContain(fragment);
});

test.each([
  { kind: 'loss', percent: 101 },
  { kind: 'rate', kbit: 0 },
  { kind: 'delay', ms: -1, jitterMs: 0 },
] as const)('%o is refused', async (fault) => {
  await expect(prepared(fault)).rejects.toMatchObject({ code: 'usage.out-of-range' });
});

test('a fault that is impossible now is rejected during preparation', async () => {
  const stopped = stack.map((item) => (item.container.id === 'patroni1' ? details('patroni1', 'exited') : item));
  const notRunning = 'precondition.container-not-running';
  await expect(prepared({ kind: 'kill' }, { all: stopped })).rejects.toMatchObject(
    error(notRunning, /patroni1.*exited/),
  );
  await expect(prepared({ kind: 'kill' }, { all: [] })).rejects.toMatchObject(error(notRunning, /patroni1.*missing/));
  const onHost = [{ ...details('patroni1'), networks: [{ name: 'host', address: null, aliases: [] }] }];
  const alone = [on('patroni1', '172.28.2.1')];
  const noNetwork = error('precondition.no-own-network', /patroni1/);
  await expect(prepared({ kind: 'loss', percent: 5 }, { all: onHost })).rejects.toMatchObject(noNetwork);
  await expect(prepared({ kind: 'partition', from: 'all' }, { all: alone })).rejects.toMatchObject(
    error('precondition.no-peers', /patroni1/),
  );
  await expect(prepared({ kind: 'isolate' })).rejects.toMatchObject(noNetwork);
});

test('a helper failure is reported with its last line of output', async () => {
  const failing = async (output: string) => {
    const { inject } = await prepared(
      { kind: 'rate', kbit: 100 },
      { parts: { runSidecar: async () => ({ exitCode: 1, output }) } },
    );
    return inject();
  };
  await expect(failing('x\nError: Exclusivity flag on.\n')).rejects.toMatchObject(
    error('rejected.network-fault', /patroni1: Error: Exclusivity flag on\.$/),
  );
  await expect(failing('')).rejects.toThrow('exit code 1');
  await expect(failing('Error: Specified qdisc kind is unknown.\n')).rejects.toMatchObject({
    code: 'precondition.no-netem',
  });
});

test('a crash is attempted as the container’s user, then as root', async () => {
  const users: string[] = [];
  let killedAt = 0;
  const command: ContainerControl['command'] = async (_, __, options) => {
    users.push(options?.user === '0' ? 'root' : 'own');
    if (options?.user !== '0') return { exitCode: 1, output: 'not permitted\n' };
    await sleep(5);
    killedAt = Date.now() - 1;
    return { exitCode: 0, output: `at ${(killedAt / 1_000).toFixed(3)}\n` };
  };
  const { inject } = await prepared({ kind: 'crash' }, { parts: { command } });
  expect((await inject()).at).toBeCloseTo(killedAt, 0);
  expect(users).toEqual(['own', 'root']);
});

test.each(['1795458470.%N', '1000000000.5', '4000000000.5'])(
  'a crash "at %s" is dated to the request',
  async (time) => {
    const command: ContainerControl['command'] = async () => ({ exitCode: 0, output: `at ${time}\n` });
    const before = Date.now();
    const { inject } = await prepared({ kind: 'crash' }, { parts: { command } });
    const { at } = await inject();
    expect(at).toBeGreaterThanOrEqual(before);
    expect(at).toBeLessThanOrEqual(Date.now());
  },
);

test("a system's request has its undo step before it is sent", async () => {
  expect((await prepared({ kind: 'patroni-switchover' })).undo).toEqual([]);
  expect((await prepared({ kind: 'redis-switchover' })).undo).toMatchObject([{ op: 'redis-settle' }]);
});
