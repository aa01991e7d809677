import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { type LiveStatusOptions, printLiveStatus } from '../../../source/commands/status/status.ts';
import type { Finding } from '../../../source/model/finding.ts';
import { createReason } from '../../../source/model/member-reasons.ts';
import { createMonitor } from '../../../source/monitor/monitor.ts';
import { fakeEngine } from '../../helpers/fake-engine.ts';
import { healthySnapshot, silent, stopped, withChanges } from '../../helpers/snapshots.ts';
import { viewOf } from '../../ui/screens/screen.ts';

const options = { json: true, color: false, width: 80, ascii: false, waitMs: null };

function monitorWith(connect: Parameters<typeof createMonitor>[0]['connect']): LiveStatusOptions['monitor'] {
  return createMonitor({
    connect,
    discover: async () => {
      throw new Error('these tests discover no members');
    },
    openProbe: () => Promise.reject(new Error('these tests probe no members')),
    intervalMs: 20,
    timeoutMs: 20,
    now: Date.now,
  });
}

test('an engine that accepts the connection but never responds gives unknown after the timeout', async () => {
  let text = '';
  const write = async (part: string) => {
    text += part;
  };
  const monitor = monitorWith(() => new Promise(() => {}));
  expect(await printLiveStatus({ ...options, monitor, waitMs: 20, write })).toBe(3);
  expect(JSON.parse(text)).toMatchObject({
    schema: 1,
    verdict: { level: 'unknown', reasons: [{ code: 'engine.unavailable', text: expect.stringContaining('0.02 s') }] },
    engine: { state: 'reconnecting' },
  });
});

test('status returns its exit code only after the report has been written', async () => {
  let out = false;
  const write = async () => {
    await sleep(20);
    out = true;
  };
  await printLiveStatus({ ...options, monitor: monitorWith(fakeEngine([]).connect), write });
  expect(out).toBe(true);
});

test('status --wait does not accept an ok verdict that the complete poll contradicts', async () => {
  let view = viewOf(healthySnapshot());
  const monitor = {
    ...monitorWith(fakeEngine([]).connect),
    store: { get: () => view, subscribe: () => () => {} },
    start() {},
    async refresh() {
      view = viewOf(withChanges(healthySnapshot(), stopped('redis3')));
    },
  };
  expect(await printLiveStatus({ ...options, monitor, waitMs: 20, write: async () => {} })).toBe(1);
});

test('status --wait keeps waiting after a verdict that was ok only for an instant', async () => {
  const [healthy, degraded] = [viewOf(healthySnapshot()), viewOf(withChanges(healthySnapshot(), stopped('redis3')))];
  let view = degraded;
  const subscribe = (listener: () => void) => {
    queueMicrotask(() => {
      view = healthy;
      listener();
      view = degraded;
    });
    return () => {};
  };
  const monitor = {
    ...monitorWith(fakeEngine([]).connect),
    store: { get: () => view, subscribe },
    start() {},
    async refresh() {
      view = healthy;
    },
  };
  expect(await printLiveStatus({ ...options, monitor, waitMs: 10_000, write: async () => {} })).toBe(0);
});

test('--wait does not wait for a project file that is refused', async () => {
  const view = viewOf({ ...healthySnapshot(), untrustedFiles: ['/shop/.paws-top.yaml'] });
  const subscribe = (listener: () => void) => {
    setImmediate(listener);
    return () => {};
  };
  const monitor = { ...monitorWith(fakeEngine([]).connect), store: { get: () => view, subscribe }, start() {} };
  expect(await printLiveStatus({ ...options, monitor, waitMs: 3_600_000, write: async () => {} })).toBe(3);
});

test('status does not report ok before it has inspected a member that missed the first poll', async () => {
  const [healthy, degraded] = [viewOf(healthySnapshot()), viewOf(withChanges(healthySnapshot(), stopped('redis3')))];
  let polls = 0;
  const get = () => (polls > 1 ? healthy : degraded);
  const inspectedLevels: string[] = [];
  const monitor = {
    ...monitorWith(fakeEngine([]).connect),
    store: { get, subscribe: () => () => {} },
    refresh: async () => void polls++,
    inspect: async () => void inspectedLevels.push(get().report.verdict.level),
  };
  expect(await printLiveStatus({ ...options, monitor, write: async () => {} })).toBe(0);
  expect(inspectedLevels).toEqual(['degraded', 'ok']);
});

test('status measures the usage of the containers after its own checks', async () => {
  const steps: string[] = [];
  const monitor = {
    ...monitorWith(fakeEngine([]).connect),
    store: { get: () => viewOf(healthySnapshot()), subscribe: () => () => {} },
    refresh: async () => void steps.push('poll'),
    inspect: async () => void steps.push(await Promise.resolve('inspected')),
    restartUsageRates: () => void steps.push('baseline'),
  };
  await printLiveStatus({ ...options, monitor, write: async () => {} });
  expect(steps).toEqual(['poll', 'inspected', 'baseline', 'poll']);
});

test.each([
  { latePolls: 1, code: 0 },
  { latePolls: Number.POSITIVE_INFINITY, code: 3 },
])('status exits with $code if $latePolls polls of every member time out', async ({ latePolls, code }) => {
  const healthy = healthySnapshot({ etcd: null, patroni: null, sentinel: null });
  const late = withChanges(healthy, ...(healthy.redis ?? []).map(({ name }) => silent(name)));
  let polls = 0;
  const monitor = {
    ...monitorWith(fakeEngine([]).connect),
    store: { get: () => viewOf(polls > latePolls ? healthy : late), subscribe: () => () => {} },
    refresh: async () => void polls++,
  };
  expect(await printLiveStatus({ ...options, monitor, write: async () => {} })).toBe(code);
});

test.for([
  { ageMs: 1_000, code: 1 },
  { ageMs: 60_000, code: 0 },
])('status --wait gives $code if a doubtful client that is $ageMs ms old fails later', async ({ ageMs, code }) => {
  const snapshot = healthySnapshot();
  const containers = snapshot.containers.map((container) => ({ ...container, startedAt: Date.now() - ageMs }));
  const healthy = viewOf({ ...snapshot, containers });
  const withReason = (reason: Finding) => ({
    ...healthy,
    report: { ...healthy.report, verdict: { level: reason.level, reasons: [reason] } },
  });
  const doubtful = withReason(createReason('containers.link-doubtful', 'ok', 'backend', 'wrong host'));
  const failing = withReason(createReason('containers.link-failed', 'degraded', 'backend', 'wrong host'));
  let inspections = 0;
  const subscribe = (listener: () => void) => {
    queueMicrotask(listener);
    return () => {};
  };
  const monitor = {
    ...monitorWith(fakeEngine([]).connect),
    store: { get: () => (inspections < 2 ? doubtful : failing), subscribe },
    start() {},
    async refresh() {},
    async sendTestWrites() {},
    async inspect() {
      inspections++;
    },
  };
  expect(await printLiveStatus({ ...options, monitor, waitMs: 1_500, write: async () => {} })).toBe(code);
});
