import { isIPv4 } from 'node:net';
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { createStrandedClientTracker } from '../../source/monitor/stranded.ts';
import { assessSnapshot } from '../../source/stack/assess.ts';
import { discoverTopology } from '../../source/systems/find/discovery.ts';
import { systems } from '../../source/systems/systems.ts';
import { details, fakeEngine } from '../helpers/fake-engine.ts';
import { healthySnapshot } from '../helpers/snapshots.ts';
import { accessTo } from '../systems/fake-server.ts';

const snapshot = healthySnapshot();

function findAddress(name: string): string {
  const member = snapshot.patroni?.find((candidate) => candidate.name === name);
  return `${member?.aliases.find(isIPv4)}:5432`;
}

const former = findAddress('patroni2');
const leader = findAddress('patroni3');

/** Longer than the 2.1 s that a client gets to find the new leader. */
const pastGraceMs = 4_000;
/** The tracker samples 1.1 s after a leader change, and then every second. */
const sampleIntervalMs = 1_200;
/** Once it suspects a client of connecting briefly, it samples every 10 to 30 ms. */
const rapidIntervalMs = 40;
/** The tracker checks for writes at most every 2 s. */
const nextWriteCheckMs = 3_000;
const maxAbsenceMs = 30_000;

beforeEach(() => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] });
  onTestFinished(() => void vi.useRealTimers());
});

/** Watches the backend after patroni3 has taken over from patroni2. */
async function watchBackend(beforeSample = () => {}) {
  const backend = details('backend');
  const id = snapshot.containers.find(({ role }) => role === 'backend')?.id ?? '';
  const access = (snapshot.patroni ?? []).map((member) => ({
    ...accessTo(1, 'patroni'),
    member: { ...member, system: 'patroni' as const },
  }));
  let peers: readonly string[] = [];
  const readPeers = () => {
    beforeSample();
    return Promise.resolve(peers);
  };
  const platform = { ...(await fakeEngine([]).connect()), local: true, peers: readPeers };
  const { topology } = await discoverTopology(platform, [], { project: snapshot.stack });
  const codes: string[] = [];
  const stranded = createStrandedClientTracker(
    () => ({
      platform,
      details: [{ ...backend, pid: 7, container: { ...backend.container, id } }],
      view: { state: 'connected', version: null, since: 0, problem: null },
      snapshot,
      discovered: { access, topology },
    }),
    ({ code }) => codes.push(code),
  );
  onTestFinished(stranded.stop);
  const before = assessSnapshot(snapshot);
  stranded.follow(before, snapshot);
  stranded.follow({ ...before, patroni: before.patroni && { ...before.patroni, leader: 'patroni3' } }, snapshot);

  /** Takes one sample for each address, at which the backend is then connected. null means that it has no connection. */
  async function sampleEvery(intervalMs: number, addresses: readonly (string | null)[]): Promise<void> {
    for (const address of addresses) {
      peers = address === null ? [] : [address];
      vi.advanceTimersByTime(intervalMs);
      await stranded.waitForSample();
    }
  }

  return {
    codes,
    isStranded: () => stranded.read().stranded !== undefined,
    sampleEvery,
    // These take only two samples, because each also reads this machine's sockets, which is slow under load.
    stayConnected: (address: string, ms: number) => sampleEvery(ms / 2, [address, address]),
    stayDisconnected: (ms: number) => sampleEvery(ms / 2, [null, null]),
  };
}

test('a client that drops its connection after each error is reported once, until it is seen at the leader', async () => {
  const backend = await watchBackend();
  for (let round = 0; round < 3; round += 1) {
    await backend.stayConnected(former, pastGraceMs);
    await backend.stayDisconnected(maxAbsenceMs / 4);
    expect(backend.isStranded()).toBe(true);
  }
  expect(backend.codes).toEqual(['client.stranded']);
  await backend.stayConnected(leader, 2 * sampleIntervalMs);
  expect(backend.isStranded()).toBe(false);
  expect(backend.codes).toEqual(['client.stranded', 'client.recovered']);
});

test('a client that stays disconnected for 30 s is no longer stranded', async () => {
  const marginMs = 2_000;
  const backend = await watchBackend();
  await backend.stayConnected(former, pastGraceMs);
  await backend.stayDisconnected(maxAbsenceMs - marginMs);
  expect(backend.isStranded()).toBe(true);
  await backend.stayDisconnected(2 * marginMs);
  expect(backend.isStranded()).toBe(false);
});

/** Eight sightings confirm a client that is never in two consecutive samples. */
const briefly = Array.from({ length: 8 }, () => [former, null]).flat();

test('a client with connections too short for two consecutive samples is found by sampling faster', async () => {
  const backend = await watchBackend();
  await backend.sampleEvery(sampleIntervalMs, [null, former, null]);
  await backend.sampleEvery(rapidIntervalMs, briefly);
  expect(backend.isStranded()).toBe(true);
});

test('a client that tries each member in turn is not stranded', async () => {
  const backend = await watchBackend();
  await backend.sampleEvery(sampleIntervalMs, [null, leader, former, null]);
  await backend.sampleEvery(sampleIntervalMs, briefly);
  expect(backend.codes).toEqual([]);
});

test('a check for writes that fails is repeated', async () => {
  const sessions = vi.fn(() => {
    throw new Error('broken');
  });
  const clients = (await systems.patroni.clients?.()) ?? expect.fail('no client rules');
  const spy = vi.spyOn(systems.patroni, 'clients').mockResolvedValue({ ...clients, sessions });
  onTestFinished(() => spy.mockRestore());

  const backend = await watchBackend();
  await backend.stayConnected(former, pastGraceMs);
  await new Promise((resolve) => setImmediate(resolve));
  expect(backend.codes).toEqual(['client.stranded', 'client.check-failed']);

  await backend.sampleEvery(nextWriteCheckMs, [former]);
  await new Promise((resolve) => setImmediate(resolve));
  expect(sessions).toHaveBeenCalledTimes(2);
});

test('sampling continues after failed samples, which are reported once', async () => {
  let isBroken = true;
  const backend = await watchBackend(() => {
    if (isBroken) throw new Error('broken');
  });
  await backend.stayConnected(former, pastGraceMs);
  expect(backend.codes).toEqual(['client.check-failed']);

  isBroken = false;
  await backend.stayConnected(former, pastGraceMs);
  expect(backend.isStranded()).toBe(true);
});
