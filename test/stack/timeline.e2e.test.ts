// @module-tag serial
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import type { StackEvent } from '../../source/base/events.ts';
import { openMonitor } from '../../source/commands/open-monitor.ts';
import type { MemberAccess } from '../../source/model/access.ts';
import type { Monitor } from '../../source/monitor/types.ts';
import { connectPlatform } from '../../source/platform/connect.ts';
import { discoverTopology } from '../../source/systems/find/discovery.ts';
import { requirePatroniAccess, sendPatroniChange } from '../../source/systems/patroni/actions/rest.ts';
import { openRedisSession } from '../../source/systems/redis/probes/session.ts';
import {
  isLeaderKeyDeleted,
  keyChanges,
  leadersOf,
  revisionAt,
  sentinelLines,
  switchesOf,
} from '../bench/timeline-truth.ts';
import {
  containerOf,
  docker,
  ensureStack,
  eventually,
  injectFaultForTest,
  project,
  waitUntilHealthy,
} from '../helpers/stack.ts';

beforeAll(ensureStack);

/** Starts a monitor configured like the UI's, whose timeline includes all events that the systems push. */
async function startMonitor(): Promise<{ monitor: Monitor; events: () => readonly StackEvent[] }> {
  const flags = { host: undefined, cluster: undefined, project, readOnly: false, heartbeat: false, interval: 1_000 };
  const monitor = openMonitor({ flags, env: process.env, isContinuous: true });
  onTestFinished(() => monitor.stop());
  monitor.start();
  await eventually(() => (monitor.store.get()?.report.verdict.level === 'ok' ? true : null), 20_000);
  return { monitor, events: () => monitor.store.get()?.events ?? [] };
}

async function countStartedWatches({ endpoint }: MemberAccess): Promise<number> {
  const metrics = await (await fetch(`http://${endpoint?.host}:${endpoint?.port}/metrics`)).text();
  return Number(/^grpc_server_started_total\{grpc_method="Watch".*\} (\S+)$/m.exec(metrics)?.[1] ?? 0);
}

test('when a watched etcd member and Sentinel die during leader changes, each change is logged once and no gap is reported', async () => {
  const engine = await connectPlatform({ host: null, env: process.env });
  onTestFinished(() => engine.close());
  const { access } = await discoverTopology(engine, await engine.list(), { project });
  const etcdMembers = access.filter(({ member }) => member.system === 'etcd');
  const watchesBefore = await Promise.all(etcdMembers.map(countStartedWatches));
  const { monitor, events } = await startMonitor();
  // The watches open after the first report, and only one that was open can be restored.
  await eventually(async () => {
    const watches = await Promise.all(etcdMembers.map(countStartedWatches));
    return watches.every((count, index) => count > (watchesBefore[index] ?? 0)) || null;
  }, 20_000);
  const { etcd, patroni, redis } = monitor.store.get()?.report ?? {};
  const leader = patroni?.leader ?? '';
  const candidate = patroni?.members.find(({ role }) => role === 'sync_standby')?.name ?? '';
  const follower = etcd?.members.find(({ name }) => name !== etcd.leader)?.name ?? '';
  const etcdEndpoint = access.find(({ member }) => member.name === etcd?.leader)?.endpoint;
  const url = `http://${etcdEndpoint?.host}:${etcdEndpoint?.port}`;
  const [since, from] = [Date.now(), await revisionAt(url)];
  const waitForEvent = (isWanted: (event: StackEvent) => boolean) =>
    eventually(() => events().find((event) => event.at >= since && isWanted(event)) ?? null, 40_000);

  const sentinels = access.filter(({ member }) => member.name === 'sentinel1' || member.name === 'sentinel2');
  const sessions = sentinels.map((sentinel) => openRedisSession(sentinel, 2_000));
  onTestFinished(() => sessions.forEach((session) => void session.close()));
  const masterName = redis?.masterName ?? '';
  // A Sentinel that still sees a replica as master from the last failover would demote it right after its promotion.
  await eventually(async () => {
    const sentinelOutput = await Promise.all(
      sessions.map((session) => session.send(['sentinel', 'replicas', masterName])),
    );
    return /role-reported\W+master/.test(JSON.stringify(sentinelOutput)) ? null : true;
  }, 15_000);

  const undos = [await injectFaultForTest('kill', follower), await injectFaultForTest('kill', 'sentinel3')];
  const switchover = { method: 'POST', path: '/switchover', body: { leader, candidate } } as const;
  await sendPatroniChange(requirePatroniAccess(access, leader), switchover, 30_000);
  await sessions[0]?.send(['sentinel', 'failover', masterName]);
  await waitForEvent(({ code }) => code === 'redis.leader-changed');
  await waitForEvent(({ code, subject }) => code === 'patroni.leader-changed' && subject === candidate);
  for (const undo of undos) await undo();
  // These events are warnings if something was missed.
  const isRestoredWithoutGap =
    (name: string) =>
    ({ code, subject, level }: StackEvent) =>
      ['patroni.watch-restored', 'sentinel.reconnected'].includes(code) && subject === name && level === 'info';
  await waitForEvent(isRestoredWithoutGap(follower));
  await waitForEvent(isRestoredWithoutGap('sentinel3'));
  await waitUntilHealthy();
  await monitor.refresh();

  const logged = events().filter(({ seenAt }) => seenAt >= since);
  const leaders = logged.flatMap(({ code, fact }) => {
    if (isLeaderKeyDeleted({ code, fact })) return ['gone'];
    return fact?.topic === 'patroni.leader' && fact.value !== null ? [fact.value] : [];
  });
  const changes = await keyChanges(url, from, await revisionAt(url));
  const lines = logged.map(({ at, seenAt, source, text }) => `${at - since} ${seenAt - since} ${source}: ${text}`);
  expect(leaders, lines.join('\n')).toEqual(leadersOf(changes, leader));
  expect(leaders).toContain(candidate);

  const names = new Map<string, string>();
  for (const { name } of redis?.members ?? []) {
    const { NetworkSettings } = await (await containerOf(name)).inspect();
    for (const { IPAddress } of Object.values(NetworkSettings.Networks)) names.set(IPAddress, name);
  }
  const logs = ['sentinel1', 'sentinel2', 'sentinel3'].map(async (name) => ({
    name,
    id: (await containerOf(name)).id,
  }));
  const sentinelLog = await sentinelLines(docker, await Promise.all(logs), since, (ip) => names.get(ip) ?? ip);
  const switched = logged.flatMap(({ fact }) => (fact?.topic === 'redis.master' ? [fact.value] : []));
  expect(switched).toEqual(switchesOf(sentinelLog));
  expect(switched).toHaveLength(1);
  for (const name of [follower, 'sentinel3']) {
    expect(logged.filter(isRestoredWithoutGap(name))).toHaveLength(1);
  }
});
