import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { connectEngines } from '../../../source/platform/docker/connect.ts';
import { hasNetem, nettoolsImage } from '../../../source/platform/docker/faults/network.ts';
import { undoEngineFault } from '../../../source/platform/docker/faults/undo.ts';
import type { EngineUndo } from '../../../source/platform/faults/undo-steps.ts';
import type { ContainerPlatform } from '../../../source/platform/platform.ts';
import type { DrillTarget, Fault } from '../../../source/systems/contract/drills/types.ts';
import { docker, eventually } from '../../helpers/stack.ts';
import { expectWithinMs } from '../../helpers/time-limits.ts';
import {
  addressOf,
  type names,
  network,
  openTestConnection,
  queryTestContainer,
  removeFaultContainers,
  startFaultContainers,
  subnet,
} from '../fault-containers.ts';
import { prepareTestFault, type TestFaultContext } from './prepare.ts';

const project = network;
/** How long to wait for a reply that must not come. */
const silenceMs = 1_000;

let engine: ContainerPlatform;
let ids: Awaited<ReturnType<typeof startFaultContainers>>;
let context: TestFaultContext;
const released = new AbortController();

beforeAll(async () => {
  engine = await connectEngines({ host: null, env: process.env });
  ids = await startFaultContainers();
  const access = (['victim', 'peer'] as const).map((name) => ({
    member: { name, system: 'redis' as const, container: `${network}-${name}`, aliases: [] },
  }));
  context = { platform: engine, project, access, signal: released.signal };
});

afterAll(async () => {
  released.abort();
  await removeFaultContainers();
  engine.close();
});

function target(name: keyof typeof ids): DrillTarget {
  return { name, system: 'redis', container: `${network}-${name}`, containerId: ids[name] };
}

/** Injects a fault, after checking that an early undo does nothing. `heal` undoes it and checks that a second undo does nothing. */
async function injectFault(fault: Fault, name: keyof typeof ids = 'victim') {
  const { undo, inject } = await prepareTestFault(fault, target(name), context);
  const undoAll = async () => {
    const messages: (string | null)[] = [];
    for (const step of undo) messages.push(await undoEngineFault(step as EngineUndo, { platform: engine, project }));
    return messages;
  };
  const nothing = undo.map(() => null);
  expect(undo.length).toBeGreaterThan(0);
  expect(await undoAll()).toEqual(nothing);
  onTestFinished(async () => {
    await undoAll();
  });
  const before = Date.now();
  const { at } = await inject();
  expect(at).toBeGreaterThanOrEqual(before);
  expect(at).toBeLessThanOrEqual(Date.now());
  return {
    heal: async () => {
      const messages = await undoAll();
      expect(await undoAll()).toEqual(nothing);
      return messages;
    },
  };
}

const startedAt = async (name: keyof typeof ids) => (await engine.inspect(ids[name]))?.container.startedAt ?? null;
const state = async (name: keyof typeof ids) => (await engine.inspect(ids[name]))?.container.state;
const waitForPong = async (name: (typeof names)[number], via?: string) =>
  eventually(async () => ((await queryTestContainer(name, 'ping', via, silenceMs)) === 'pong' ? true : null), 30_000);

test.each(['kill', 'stop'] as const)('%s refuses connections until it is undone', async (kind) => {
  const { heal } = await injectFault({ kind });
  expect(await state('victim')).toBe('exited');
  expect(await queryTestContainer('victim', 'ping')).toBe('ECONNREFUSED');
  expect(await heal()).toEqual(['victim started']);
  await waitForPong('victim');
});

test('restart starts a new process and leaves nothing to undo', async () => {
  const before = await startedAt('victim');
  const { heal } = await injectFault({ kind: 'restart' });
  expect(await startedAt('victim')).toBeGreaterThan(before ?? Number.POSITIVE_INFINITY);
  expect(await heal()).toEqual([null]);
  await waitForPong('victim');
});

test('pause accepts connections but answers no requests', async () => {
  const { heal } = await injectFault({ kind: 'pause' });
  expect(await queryTestContainer('victim', 'ping', undefined, silenceMs)).toBe('no answer');
  expect(await heal()).toEqual(['victim unpaused']);
  await waitForPong('victim');
});

test('crash kills postgres but not its container', async () => {
  const postmaster = () =>
    eventually(async () => {
      const { exitCode, output } = await engine.control.command(ids.postgres, [
        'head',
        '-n',
        '1',
        '/tmp/data/postmaster.pid',
      ]);
      const ready = await engine.control.command(ids.postgres, ['psql', '-h', '/tmp', '-Atc', 'SELECT 1', 'postgres']);
      return exitCode === 0 && ready.output === '1\n' ? Number(output) : null;
    }, 30_000);
  const [before, since] = [await postmaster(), await startedAt('postgres')];
  const { heal } = await injectFault({ kind: 'crash' }, 'postgres');
  const after = await eventually(async () => {
    const now = await postmaster();
    return now === before ? null : now;
  }, 30_000);
  expect(after).not.toBe(before);
  expect(await startedAt('postgres')).toBe(since);
  expect(await heal()).toEqual([null]);
});

test('crash fails with an explanation in a container without postgres', async () => {
  const { inject } = await prepareTestFault({ kind: 'crash' }, target('victim'), context);
  await expect(inject()).rejects.toMatchObject({
    code: 'rejected.kill-failed',
    message: expect.stringMatching(/victim.*not found/),
  });
});

test('partition blocks member traffic in both directions, including open connections, but not the host or other containers', async () => {
  const [openConnection, other] = [
    await openTestConnection('peer', addressOf('victim')),
    await openTestConnection('bystander', addressOf('victim')),
  ];
  if (typeof openConnection === 'string' || typeof other === 'string') return expect.fail(`${openConnection} ${other}`);
  onTestFinished(() => {
    openConnection.close();
    other.close();
  });
  expect([await openConnection.request('ping'), await other.request('ping')]).toEqual(['pong', 'pong']);
  const { heal } = await injectFault({ kind: 'partition', from: 'all' });
  expect(
    await Promise.all([
      openConnection.request('ping', silenceMs),
      queryTestContainer('peer', 'ping', 'victim', silenceMs),
      queryTestContainer('victim', 'ping', 'peer', silenceMs),
      other.request('ping'),
      queryTestContainer('bystander', 'ping', 'victim'),
      queryTestContainer('victim', 'ping'),
      queryTestContainer('peer', 'ping', 'bystander'),
    ]),
  ).toEqual(['no answer', 'no answer', 'no answer', 'pong', 'pong', 'pong', 'pong']);
  expect(await heal()).toEqual(['victim: network rules removed']);
  expect([
    await queryTestContainer('peer', 'ping', 'victim'),
    await queryTestContainer('victim', 'ping', 'peer'),
  ]).toEqual(['pong', 'pong']);
});

test('isolate disconnects the network, and the undo restores the address, aliases and published port', async () => {
  const before = await engine.control.networksOf(ids.victim);
  expect(before).toMatchObject([{ ipv4: addressOf('victim'), aliases: ['victim-one', 'victim-two'] }]);
  const { heal } = await injectFault({ kind: 'isolate' });
  expect(await engine.control.networksOf(ids.victim)).toEqual([]);
  expect(await queryTestContainer('victim', 'ping')).toBe('ECONNREFUSED');
  expect(await queryTestContainer('peer', 'ping', 'victim', silenceMs)).not.toBe('pong');
  expect(await heal()).toEqual([`victim reconnected to network ${network} with ${addressOf('victim')}`]);
  expect(await engine.control.networksOf(ids.victim)).toEqual(before);
  await waitForPong('victim');
  for (const via of [addressOf('victim'), 'victim-one', 'victim-two']) await waitForPong('peer', via);
});

test('the undo corrects a container that was reconnected with another address and no aliases', async () => {
  const { heal } = await injectFault({ kind: 'isolate' });
  const wrong = { network, ipv4: `${subnet}.99`, ipv6: null, aliases: [], links: [] };
  await engine.control.connect(ids.victim, wrong);
  expect(await heal()).toEqual([`victim reconnected to network ${network} with ${addressOf('victim')}`]);
  await waitForPong('peer', 'victim-two');
});

test('the undo reconnects a container that has exited meanwhile, but does not start it', async () => {
  const { heal } = await injectFault({ kind: 'isolate' });
  await engine.control.kill(ids.victim);
  expect(await heal()).toEqual([`victim reconnected to network ${network} with ${addressOf('victim')}`]);
  expect(await state('victim')).toBe('exited');
  await engine.control.start(ids.victim);
  await waitForPong('peer', 'victim-one');
});

test('with 50 % packet loss in each direction, about a quarter of the requests are answered', async () => {
  const share = async () =>
    Number(await queryTestContainer('peer', `datagrams ${addressOf('victim')} 1000`, undefined, 30_000)) / 1000;
  const waitForNoLoss = () => eventually(async () => ((await share()) === 1 ? true : null), 20_000);
  await waitForNoLoss();
  const { heal } = await injectFault({ kind: 'loss', percent: 50 });
  const left = await share();
  expect(left).toBeGreaterThan(0.18); // five standard deviations
  expect(left).toBeLessThan(0.32);
  expect(await heal()).toEqual(['victim: network rules removed']);
  await waitForNoLoss();
});

test('at a rate of 256 kbit/s, 64 KiB take about two seconds', async () => {
  const took = async () => {
    const begun = performance.now();
    expect(await queryTestContainer('victim', 'bulk')).toHaveLength(65_536);
    return performance.now() - begun;
  };
  const quick = () => eventually(async () => ((await took()) < 500 ? true : null), 20_000);
  await quick();
  const { heal } = await injectFault({ kind: 'rate', kbit: 256 });
  const slow = await took();
  expect(slow).toBeGreaterThan(1_700);
  expectWithinMs(slow, 6_000);
  expect(await heal()).toEqual(['victim: network rules removed']);
  await quick();
});

test('rate and loss at once are both undone', async () => {
  const { heal } = await injectFault({ kind: 'rate', kbit: 100_000 });
  const { inject } = await prepareTestFault({ kind: 'loss', percent: 100 }, target('victim'), context);
  await inject();
  expect(await queryTestContainer('peer', 'ping', 'victim', silenceMs)).toBe('no answer');
  expect(await heal()).toEqual(['victim: network rules removed']);
  expect(await queryTestContainer('peer', 'ping', 'victim')).toBe('pong');
});

test('delay adds latency if the kernel has netem, and is otherwise rejected with an explanation', async () => {
  const can = await hasNetem(engine.control, ids.victim, project);
  const fault: Fault = { kind: 'delay', ms: 200, jitterMs: 10 };
  if (!can) {
    await expect(injectFault(fault)).rejects.toMatchObject({ code: 'precondition.no-netem' });
  } else {
    const { heal } = await injectFault(fault);
    const begun = performance.now();
    expect(await queryTestContainer('peer', 'ping', 'victim')).toBe('pong');
    expect(performance.now() - begun).toBeGreaterThan(180);
    expect(await heal()).toEqual(['victim: network rules removed']);
  }
  const links = await engine.control.command(ids.victim, ['ls', '/sys/class/net']);
  expect(links.output.split('\n').filter((name) => /^(eth|lo|paws)/.test(name))).toEqual(['eth0', 'lo']);
});

test('network rules disappear when the container restarts, leaving nothing to undo', async () => {
  const { heal } = await injectFault({ kind: 'partition', from: ['redis'] });
  await engine.control.restart(ids.victim);
  await waitForPong('peer', 'victim');
  expect(await heal()).toEqual([null]);
});

test('network faults are refused for a container on the host’s network', async () => {
  for (const fault of [
    { kind: 'loss', percent: 1 },
    { kind: 'partition', from: 'all' },
    { kind: 'isolate' },
  ] as const) {
    await expect(prepareTestFault(fault, target('onHost'), context)).rejects.toMatchObject({
      code: 'precondition.no-own-network',
    });
  }
  expect(await hasNetem({ ...engine.control, runSidecar: () => expect.fail('unused') }, ids.onHost, project)).toBe(
    false,
  );
});

test('a helper container returns its output and exit code, and is removed afterwards', async () => {
  const argv = ['sh', '-c', 'echo out; echo err >&2; exit 7'];
  const image = nettoolsImage;
  const { exitCode, output } = await engine.control.runSidecar(ids.victim, { image, argv, project });
  expect({ exitCode, lines: output.trim().split('\n').toSorted() }).toEqual({ exitCode: 7, lines: ['err', 'out'] });
  await expect(
    engine.control.runSidecar(ids.victim, { image, argv: ['no-such-program'], project }),
  ).rejects.toMatchObject({
    kind: 'rejected',
  });
  const filters = { label: [`paws-top.helper=${project}`] };
  // A helper's removal may still be in progress.
  await eventually(async () => expect(await docker.listContainers({ all: true, filters })).toEqual([]), 20_000);
});
