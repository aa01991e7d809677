import { expect, onTestFinished, test, vi } from 'vitest';
import { sendAppRequest } from '../../source/application/app.ts';
import { createAppWriter } from '../../source/application/app-writes.ts';
import { endAppChecks, measureAppDowntime, startAppProbe, waitForAppRecovery } from '../../source/application/probe.ts';
import { proveAppWork } from '../../source/application/proof.ts';
import { chooseRedirectStep } from '../../source/application/redirects.ts';
import { addRemediesToReport } from '../../source/application/remedies.ts';
import { findAppRuntime } from '../../source/application/runtime.ts';
import { parseLimits } from '../../source/commands/drill/drill-limits.ts';
import { findInapplicableReason } from '../../source/drills/plan/applicability.ts';
import { findDrill } from '../../source/drills/plan/choose.ts';
import { summarizeEntryPoints } from '../../source/drills/report/summary-view.ts';
import { holdFaultForApps } from '../../source/drills/run/hold-for-apps.ts';
import type { WritingSession } from '../../source/drills/run/session.ts';
import { stackStateWith } from '../drills/stack-state.ts';
import { patroniLeaderKill } from '../helpers/drill-reports.ts';
import { rejudge } from '../helpers/judge.ts';
import { serveHttp } from '../helpers/listen.ts';

const { signal } = new AbortController();
const refused = { code: 'app.wrong-status', text: 'HTTP 500' };

/** Holds a fault for an application that gets ten requests a second, undoes it, and judges. */
async function drill(fails: (request: number, isUndone: boolean) => boolean) {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const injectedAt = performance.now();
  let requests = 0;
  let isUndone = false;
  const probe = startAppProbe({ url: 'http://app/' }, async () => (fails(requests++, isUndone) ? refused : null));

  async function run(): Promise<void> {
    await proveAppWork([probe], { limitMs: 20_000, signal });
    isUndone = true;
    await waitForAppRecovery([probe], signal);
    await endAppChecks([probe], signal);
  }
  await Promise.all([run(), vi.advanceTimersByTimeAsync(100_000)]);
  return rejudge(patroniLeaderKill, { apps: [measureAppDowntime(probe, { injectedAt, writableAt: injectedAt })] });
}

test.each<readonly [string, Parameters<typeof drill>[0], string, object]>([
  ['recovers late', (request) => request < 150, 'passed', { backMs: 15_000 }],
  ['fails one more request', (request) => request < 10 || request === 45, 'passed', { outageMs: 1_000 }],
  ['still fails four requests of five', (request) => request % 5 > 0, 'failed', { backMs: null }],
  ['needs the old server back', (_, isUndone) => !isUndone, 'failed', { neededUndo: true }],
  ['fails on and off after the undo', (request, isUndone) => isUndone && request % 5 > 0, 'failed', {}],
])('an application that %s', async (_, fails, verdict, app) => {
  expect(await drill(fails)).toMatchObject({ verdict, apps: [app] });
});

test.each<readonly [number, string, (ms: number) => boolean, string | undefined]>([
  [550, 'never fails', () => false, 'unaffected'],
  [550, 'fails once', (ms) => ms === 1_100, undefined],
  [30, 'never fails', () => false, 'unaffected'],
  [30, 'fails just afterwards', (ms) => ms === 1_100, undefined],
])('in an outage of %i ms, a check that %s', async (outageMs, _, fails, unproven) => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const injectedAt = performance.now();
  const probe = startAppProbe({ url: 'http://app/' }, async () =>
    fails(performance.now() - injectedAt) ? refused : null,
  );
  await vi.advanceTimersByTimeAsync(5_000);
  await Promise.all([endAppChecks([probe], signal), vi.advanceTimersByTimeAsync(10_000)]);

  const outage = { start: injectedAt + 1_050, end: injectedAt + 1_050 + outageMs };
  const result = measureAppDowntime(probe, { injectedAt, writableAt: outage.end, databaseOutages: [outage] });
  expect(result.unproven).toBe(unproven);
});

test('an application that fails on and off after the outage is blamed for all of that time', () => {
  const samples = Array.from({ length: 400 }, (_, index) => {
    const isFailing = index >= 10 && (index < 110 || (index < 260 && index % 10 > 0));
    return { at: index * 100, endedAt: index * 100 + 5, failure: isFailing ? refused : null };
  });
  const times = { injectedAt: 950, writableAt: 10_900, databaseOutages: [{ start: 1_000, end: 10_900 }] };
  expect(measureAppDowntime({ name: 'app', samples: () => samples }, times)).toMatchObject({
    outageMs: 25_100,
    ownMs: 15_105,
  });
});

test.each([
  [700, 'unaffected'],
  [1_900, undefined],
])('a check that usually takes 700 ms, and %i ms in an outage of 2 s', (duringMs, unproven) => {
  const samples = Array.from({ length: 12 }, (_, index) => {
    const at = index * 2_000;
    return { at, endedAt: at + (index === 4 ? duringMs : 700), failure: null };
  });
  const times = { injectedAt: 7_900, writableAt: 9_900, databaseOutages: [{ start: 7_900, end: 9_900 }] };
  expect(measureAppDowntime({ name: 'app', samples: () => samples }, times).unproven).toBe(unproven);
});

test('a Python application that does not recover gets a lower bound, and advice for Python', async () => {
  const report = await drill(() => true);
  const runtime = await findAppRuntime({ url: 'http://app/' }, 'WSGIServer/0.2 CPython/3.12.1');
  const apps = (report.apps ?? []).map((app) => ({ ...app, runtime }));
  const { cures } = await addRemediesToReport({ ...report, apps, isImitation: true });

  expect(summarizeEntryPoints(report).at(-1)?.downtime).toMatch(/^over 20\.\d s/);
  expect(cures?.map(({ text }) => text.split(':')[0])).toEqual(['psycopg pool', 'SQLAlchemy', 'Django']);
});

test.each([
  ['POST', 301, '/orders/', { follow: 'http://me:pw@shop/orders/' }],
  ['POST', 307, 'http://shop/v2', { follow: 'http://me:pw@shop/v2' }],
  ['POST', 303, '/orders/7', 'accept'],
  ['POST', 301, '/home', 'refuse'],
  ['GET', 302, '/login', { follow: 'http://me:pw@shop/login' }],
  ['GET', 302, 'http://other/orders', 'refuse'],
  ['GET', 301, 'http://', 'refuse'],
])('%s with a redirect %i to %s', (method, status, location, step) => {
  expect(chooseRedirectStep('http://me:pw@shop/orders', method, status, location)).toEqual(step);
});

test('an endless redirect fails without its query, unless its status is expected', async () => {
  const url = await serveHttp((_, response) => response.writeHead(302, { location: '/?token=hush' }).end());
  const failure = { code: 'app.redirected', text: expect.not.stringContaining('hush') };

  expect(await sendAppRequest({ url }, 10_000)).toMatchObject({ failure });
  expect(await sendAppRequest({ url, status: 302 }, 10_000)).toMatchObject({ status: 302 });
});

test('a read that always lags is noticed before the fault, and the setting is named', async () => {
  const asked = new Set<string | undefined>();
  const origin = await serveHttp(({ method, url }, response) => {
    response.end(asked.has(url) ? '1' : '0');
    if (method === 'GET') asked.add(url);
  });
  const url = `${origin}/{id}`;
  const writer = createAppWriter({ write: { url, method: 'POST' }, read: { request: { url }, withinMs: 0 } }, 10_000);
  for (let count = 0; count < 5; count += 1) await writer.write();
  await writer.stop();

  const message = expect.stringContaining('--app-read-within');
  await expect(writer.proveRead(signal)).rejects.toMatchObject({ code: 'precondition.app-read', message });
});

test('a limit without a name covers the databases, the proxies and the application', () => {
  const measured = { systems: ['patroni', 'haproxy', 'pgbouncer'], hasApps: true, scope: 'this drill' };
  const parse = (maxDowntime: string) => parseLimits({ maxDowntime, maxLost: '0' }, measured);

  expect(parse('patroni=5s,9s')).toEqual({
    patroni: { outageMs: 5_000, lost: 0 },
    haproxy: { outageMs: 9_000, lost: 0 },
    pgbouncer: { outageMs: 9_000, lost: 0 },
    app: { outageMs: 9_000 },
  });
  expect(() => parse('etcd=5s')).toThrow(expect.objectContaining({ code: 'usage.invalid-value' }));
});

test('a stack with Patroni is not told that it lacks PostgreSQL', () => {
  const state = stackStateWith();
  expect(findInapplicableReason(findDrill('postgres-demote', state), state)?.text).toContain('Patroni');
});

test.each([
  [true, []],
  [false, [[{ unproven: 'undone-early' }]]],
])('at the end of a fault of fixed length, a queued write is readable: %s', async (isStored, findings) => {
  const probe = {
    samples: () => [{ endedAt: performance.now(), failure: null }],
    writer: { hasStoredSince: async () => isStored },
    record: vi.fn(),
  };
  const plan = { drill: { hold: { ms: 30_000 } }, breaks: [{ fault: { kind: 'pause' } }] };
  await holdFaultForApps({ plan, writers: [], probes: [probe], signal } as unknown as WritingSession, 0);
  expect(probe.record.mock.calls).toEqual(findings);
});

test.each([
  ['replaced', 'not-read-back'],
  ['per-request', undefined],
] as const)('unread writes with %s connections', async (fate, unproven) => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const times = { injectedAt: performance.now(), writableAt: null, isImitation: true };
  const request = { url: 'http://app/{id}' };
  const probe = { ...startAppProbe(request, async () => null), writer: createAppWriter({ write: request }, 1_000) };
  const proof = proveAppWork([probe], { limitMs: 6_000, describeConnections: () => fate, signal });
  await Promise.all([proof.finally(probe.stop), vi.advanceTimersByTimeAsync(10_000)]);
  expect(measureAppDowntime(probe, times).unproven).toBe(unproven);
});
