import { spawn } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { execInService, runDrillWithReport, startDrill } from '../../helpers/drill.ts';
import { readRecordingSoFar, startRecording } from '../../helpers/recorded.ts';
import { containerOf, ensureStack, eventually, okReport } from '../../helpers/stack.ts';
import { expectWithinMs } from '../../helpers/time-limits.ts';

beforeAll(ensureStack);

async function portOf(service: string): Promise<string | undefined> {
  const { NetworkSettings } = await (await containerOf(service)).inspect();
  return Object.values(NetworkSettings.Ports).flatMap((bindings) => bindings?.[0]?.HostPort ?? [])[0];
}

const healthyMarker = '"status":"ok"';

const kinds = ['patroni-leader-kill', 'patroni-switchover', 'redis-master-kill'];
const drills = Array.from({ length: Number(process.env.PAWS_DRILLS ?? 3) }, (_, run) => kinds[run % kinds.length]);

/** Runs curl in a loop and prints the time of each healthy response. A hanging request does not delay the next. */
const prober = `while sleep 0.05; do { [[ $(curl -s --noproxy '*' -m 1 "$0") == *"$1"* ]] && date +%s%3N; } & done`;

test(
  'an application’s measured downtime matches that of an independent prober',
  async () => {
    const url = `http://127.0.0.1:${await portOf('backend')}/health`;
    const folder = mkdtempSync(join(tmpdir(), 'paws-top-app-'));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const file = join(folder, 'survive.yaml');
    const steps = drills.map((drill) => `  - { drill: ${drill}, expect: { app: { outage: 30s, failed: 80% } } }\n`);
    writeFileSync(file, `app: { url: "${url}", text: '${healthyMarker}' }\nsteps:\n${steps.join('')}`);

    const other = spawn('bash', ['-c', prober, url, healthyMarker], {
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    onTestFinished(() => void other.kill());
    let output = '';
    other.stdout.setEncoding('utf8').on('data', (text: string) => {
      output += text;
    });
    const { code, stdout } = await startDrill(['--file', file, '--yes', '--json'], drills.length * 75_000).finished;
    expect(code).toBe(0);
    const times = output
      .trim()
      .split('\n')
      .map(Number)
      .sort((a, b) => a - b);
    let maxDifferenceMs = 0;
    for (const { drill, apps, startedAt, endedAt } of JSON.parse(stdout).runs) {
      const during = times.filter((at) => at >= Date.parse(startedAt) && at <= Date.parse(endedAt));
      const gap = Math.max(...during.map((at, index) => at - (during[index - 1] ?? at)));
      const [app] = apps;
      process.stdout.write(
        `${drill}: downtime ${app.outageMs} ms (curl: ${gap} ms), ${app.ownMs} ms after the database\n`,
      );
      expect(app).toMatchObject({ app: url, backMs: expect.any(Number) });
      maxDifferenceMs = Math.max(maxDifferenceMs, Math.abs(app.outageMs - gap));
    }
    expectWithinMs(maxDifferenceMs, 200);
  },
  drills.length * 80_000,
);

test('a drill is not run if the application is already unhealthy', async () => {
  const { code, report } = await startDrill(['etcd-move-leader', '--app', 'http://127.0.0.1:1/', '--yes', '--json'])
    .finished;
  expect(code).toBe(2);
  expect(report?.codes).toEqual(['precondition.app-unhealthy']);
  expect(report?.why).toMatch(/127\.0\.0\.1:1\/.*ECONNREFUSED/);
});

test('an application is checked as the flags specify, and the recording includes its result', async () => {
  const { file } = await startRecording();
  const url = `http://127.0.0.1:${await portOf('backend')}/students`;
  const { report } = await runDrillWithReport(
    'patroni-switchover',
    ...['--app', url, '--app-method', 'POST', '--app-header', 'Content-Type: application/json'],
    ...['--app-body', '{"name":"drilled"}', '--app-status', '201', '--app-text', 'drilled'],
  );
  expect(report.verdict, report.why).toBe('passed');
  const outcome = () =>
    readRecordingSoFar(file).events.find(({ code, text }) => code === 'drill.passed' && text.includes(url)) ?? null;
  expect((await eventually(outcome, 20_000)).text).toMatch(/patroni-switchover.*\/students .* [\d.]+ s$/);
  expect(await eventually(() => readRecordingSoFar(file).drills.at(-1) ?? null, 20_000)).toMatchObject({
    apps: report.apps,
  });
});

test('a client that keeps writing to the former Redis master is reported, but not the backend, which follows the failover', async () => {
  const master = (await okReport()).redis?.master ?? '';
  const url = `redis://:${await execInService(master, 'echo $REDIS_PASSWORD')}@127.0.0.1:${await portOf(master)}`;
  const script = `const redis = new (require('ioredis'))(process.env.URL, { retryStrategy: () => 100 }).on('error', String);
    setInterval(() => redis.set('stranded', 1, 'EX', 5).catch(String), 200)`;
  const client = spawn(process.execPath, ['-e', script], { cwd: import.meta.dirname, env: { URL: url } });
  onTestFinished(() => void client.kill());
  const { report } = await runDrillWithReport('redis-master-kill');
  expect(report.stranded).toMatchObject([
    { client: `node (pid ${client.pid})`, system: 'redis', member: master, connections: 1, writes: true },
  ]);
});
