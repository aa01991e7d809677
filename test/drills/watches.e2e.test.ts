import { setTimeout as sleep } from 'node:timers/promises';
import type Docker from 'dockerode';
import { beforeAll, expect, test } from 'vitest';
import { openFailoverWatches } from '../../source/drills/observe/failover-watches.ts';
import { epochToMonotonicMs } from '../../source/drills/observe/recorder.ts';
import type { MemberAccess } from '../../source/model/access.ts';
import { connectPlatform } from '../../source/platform/connect.ts';
import { watchInjectionEvents } from '../../source/platform/docker/faults/injection-time.ts';
import { openEtcdGateway } from '../../source/systems/clients/etcd-api/gateway.ts';
import { discoverTopology } from '../../source/systems/find/discovery.ts';
import {
  fetchPatroniScope,
  readLeaderKey,
  readLeaderLeaseLeftMs,
} from '../../source/systems/patroni/dcs/etcd/leader-key.ts';
import { containerOf, docker, ensureStack, project, status } from '../helpers/stack.ts';
import { checkSpeedGoal } from '../helpers/time-limits.ts';
import { collectSignals } from './signals.ts';

let memberAccess: readonly MemberAccess[];

beforeAll(async () => {
  await ensureStack();
  const engine = await connectPlatform({ host: null, env: process.env });
  memberAccess = (await discoverTopology(engine, await engine.list(), { project })).access;
  engine.close();
});

test.concurrent('watches on a healthy stack open, stay open, and report no failure', async ({ onTestFinished }) => {
  // Warm up, so that module loading is not timed.
  (
    await openFailoverWatches({ access: memberAccess, systems: ['patroni', 'redis', 'etcd'], onSignal: () => {} })
  ).close();
  const { signals, emit } = collectSignals();
  const startedAt = performance.now();
  const watches = await openFailoverWatches({
    access: memberAccess,
    systems: ['patroni', 'redis', 'etcd'],
    onSignal: emit,
  });
  onTestFinished(watches.close);
  checkSpeedGoal('opening the failover watches', performance.now() - startedAt, 1_000);
  await sleep(4_000); // longer than a Patroni loop and a Sentinel hello interval
  expect(signals.filter(({ kind }) => kind !== 'note')).toEqual([]);
});

test.concurrent("Patroni's leader key names the leader that the members report, and its lease does not exceed the ttl", async ({
  onTestFinished,
}) => {
  const etcd = memberAccess.find(({ member }) => member.system === 'etcd');
  if (etcd === undefined) throw new Error('no etcd member');
  const gateway = openEtcdGateway(etcd);
  onTestFinished(gateway.close);
  const key = await readLeaderKey(gateway, await fetchPatroniScope(memberAccess, 5_000), 5_000);
  const { report } = await status();
  expect(key).toMatchObject({ prefix: '/service/paws/', leader: report.patroni?.leader });
  const startedAt = performance.now();
  const left = await readLeaderLeaseLeftMs(memberAccess);
  checkSpeedGoal("reading the leader's lease", performance.now() - startedAt, 600);
  // The 20 s ttl is renewed every loop_wait (2 s); the value is truncated to whole seconds.
  expect(left).toBeGreaterThanOrEqual(15_000);
  expect(left).toBeLessThanOrEqual(20_000);
});

test.concurrent('the time of an engine event is converted to the local monotonic clock', async ({ onTestFinished }) => {
  const engine = await connectPlatform({ host: null, env: process.env });
  const closing = new AbortController();
  const watching = watchInjectionEvents(engine, closing.signal);
  onTestFinished(() => {
    closing.abort();
    engine.close();
  });
  await watching.ready;
  const sleeper = await startSleeper();
  onTestFinished(() => sleeper.remove({ force: true, v: true }));
  const [since, before] = [Date.now(), performance.now()];
  await sleeper.pause();
  const after = performance.now();
  const eventTime = await watching.timeOf(sleeper.id, ['paused'], since, 3_000);
  expect(eventTime).not.toBeNull();
  const at = epochToMonotonicMs((eventTime ?? 0) - watching.skewMs());
  expect(at).toBeGreaterThan(before - 3);
  expect(at).toBeLessThan(after + 3);
});

/** Starts a separate container, so that the test does not affect the stack. */
async function startSleeper(): Promise<Docker.Container> {
  const { Image } = await (await containerOf('redis1')).inspect();
  const sleeper = await docker.createContainer({
    Image,
    Cmd: ['sleep', '60'],
    Entrypoint: [],
    HostConfig: { NetworkMode: 'none' },
  });
  await sleeper.start();
  return sleeper;
}
