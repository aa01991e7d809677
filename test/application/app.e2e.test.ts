// @module-tag serial
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import type { DrillReport } from '../../source/model/drills/report.ts';
import { expectSameDowntime } from '../drills/independent-client.ts';
import { expectPlannedFailover } from '../drills/planned-failover.ts';
import { execInService, runDrillWithReport, startDrill } from '../helpers/drill.ts';
import { freePort } from '../helpers/programs.ts';
import { readRecordingSoFar, startRecording } from '../helpers/recorded.ts';
import { containerOf, ensureStack, eventually, okReport } from '../helpers/stack.ts';
import { createTestFolder } from '../helpers/temporary-folder.ts';

beforeAll(ensureStack);

async function portOf(service: string): Promise<string | undefined> {
  const { NetworkSettings } = await (await containerOf(service)).inspect();
  return Object.values(NetworkSettings.Ports).flatMap((bindings) => bindings?.[0]?.HostPort ?? [])[0];
}

const healthyMarker = '"status":"ok"';

const kinds = ['patroni-switchover', 'redis-master-kill', 'patroni-leader-kill'];
const drills = Array.from({ length: Number(process.env.PAWS_DRILLS ?? 2) }, (_, run) => kinds[run % kinds.length]);

/** Requests the URL every 50 ms and returns the growing list of the times of healthy responses. No request delays the next. */
function startProber(url: string): readonly number[] {
  const times: number[] = [];
  const probe = async (): Promise<void> => {
    const response = await fetch(url, { signal: AbortSignal.timeout(1_000) });
    if ((await response.text()).includes(healthyMarker)) times.push(Date.now());
  };
  const timer = setInterval(() => probe().catch(() => {}), 50); // failures show as gaps
  onTestFinished(() => clearInterval(timer));
  return times;
}

/** Starts a client that knows only this Redis server and keeps writing to it. Returns its name in reports. */
async function startPinnedClient(member: string): Promise<string> {
  const url = `redis://:${await execInService(member, 'echo $REDIS_PASSWORD')}@127.0.0.1:${await portOf(member)}`;
  const script = `const redis = new (require('ioredis'))(process.env.URL, { retryStrategy: () => 100 }).on('error', String);
    setInterval(() => redis.set('stranded', 1, 'EX', 5).catch(String), 200)`;
  const client = spawn(process.execPath, ['-e', script], { cwd: import.meta.dirname, env: { URL: url } });
  onTestFinished(() => void client.kill());
  return `node (pid ${client.pid})`;
}

test(
  'an application’s downtime matches that of an independent prober, and only a client pinned to the former Redis master is stranded',
  async () => {
    const url = `http://127.0.0.1:${await portOf('backend')}/ready`;
    const folder = createTestFolder();
    const file = join(folder, 'survive.yaml');
    const steps = drills.map((drill) => `  - { drill: ${drill}, expect: { app: { outage: 30s, failed: 80% } } }\n`);
    writeFileSync(file, `app: { url: "${url}", text: '${healthyMarker}' }\nsteps:\n${steps.join('')}`);

    const master = (await okReport()).redis?.master ?? '';
    const client = await startPinnedClient(master);
    const times = startProber(url);
    const { code, stdout } = await startDrill(['--file', file, '--yes', '--json'], drills.length * 75_000).finished;
    const { runs } = JSON.parse(stdout) as { readonly runs: readonly DrillReport[] };
    expect(code, runs.map(({ why }) => why).join('\n')).toBe(0);
    expect(runs.map(({ drill }) => drill)).toEqual(drills);
    for (const { apps, startedAt, endedAt, injectedAt } of runs) {
      expect(apps).toMatchObject([{ app: url, backMs: expect.any(Number) }]);
      const from = Math.max(Date.parse(startedAt), Date.parse(injectedAt ?? '') - 1_000);
      const during = times.filter((at) => at >= from && at <= Date.parse(endedAt));
      expectSameDowntime(apps?.[0]?.outageMs ?? null, during, 200);
    }
    expect(runs.find(({ drill }) => drill === 'redis-master-kill')?.stranded).toMatchObject([
      { client, system: 'redis', member: master, connections: 1, writes: true },
    ]);
  },
  drills.length * 80_000,
);

test('a check that answers without its database proves nothing, and meets no limit', async () => {
  const origin = `http://127.0.0.1:${await portOf('backend')}`;
  // /health would not do: it waits for a dead Redis, and so may miss the check's timeout.
  const checks = ['--app', `${origin}/metrics`, '--app', `${origin}/ready`];
  const { code, report } = await runDrillWithReport('redis-master-kill', ...checks, '--max-downtime', '25s');
  expect({ code, codes: report.codes }, report.why).toEqual({ code: 3, codes: ['drill.app-unproven'] });
  expect(report.apps?.map(({ unproven }) => unproven)).toEqual(['unaffected', undefined]);
  expect(report.apps?.[1]?.outageMs).toBeGreaterThan(1_000);
});

test('a drill is not run if the application is already unhealthy', async () => {
  const url = `http://127.0.0.1:${await freePort()}/`;
  const { code, report } = await startDrill(['etcd-move-leader', '--app', url, '--yes', '--json']).finished;
  expect(code).toBe(2);
  expect(report?.codes).toEqual(['precondition.app-unhealthy']);
  expect(report?.why).toMatch(new RegExp(`${url}.*ECONNREFUSED`));
});

test('a drill waits for an application that fails briefly just before the fault', async () => {
  // The drill first checks its test writes for 2 s, and then waits as long for the application.
  let healthyAt: number | undefined;
  const server = createServer((_, response) => {
    healthyAt ??= performance.now() + 2_800;
    response.writeHead(performance.now() < healthyAt ? 503 : 200).end();
  });
  onTestFinished(() => void server.close());
  const port = await freePort();
  await once(server.listen(port, '127.0.0.1'), 'listening');
  const { report } = await runDrillWithReport('etcd-move-leader', '--app', `http://127.0.0.1:${port}/`);
  expect(report, report.why).toMatchObject({ verdict: 'passed', apps: [{ why: 'HTTP 503' }] });
});

test('a stopped leader hands over at once, and an application is checked as the flags specify and recorded', async () => {
  const { file } = await startRecording();
  const url = `http://127.0.0.1:${await portOf('backend')}/students`;
  const { code, report } = await runDrillWithReport(
    'patroni-leader-stop',
    ...['--app', url, '--app-method', 'POST', '--app-header', 'Content-Type: application/json'],
    ...['--app-body', '{"name":"drilled"}', '--app-status', '201', '--app-text', 'drilled'],
  );
  expectPlannedFailover(report);
  expect(code).toBe(0);
  const outcome = () =>
    readRecordingSoFar(file).events.find(({ code, text }) => code === 'drill.passed' && text.includes(url)) ?? null;
  expect((await eventually(outcome, 20_000)).text).toMatch(/patroni-leader-stop.*\/students .* [\d.]+ s$/);
  expect(await eventually(() => readRecordingSoFar(file).drills.at(-1) ?? null, 20_000)).toMatchObject({
    apps: report.apps,
  });
});
