// @module-tag serial
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { readProcessIdentity } from '../../../source/base/process/identity.ts';
import { formatMetrics } from '../../../source/metrics/exposition.ts';
import { withHostileName } from '../../alerts/scenario.ts';
import { runCli } from '../../helpers/cli.ts';
import { openTerminal } from '../../helpers/pty.ts';
import {
  containerOf,
  docker,
  eventually,
  injectFaultForTest,
  okReport,
  project,
  projectArgs,
  subnetPrefix,
} from '../../helpers/stack.ts';
import { metricFamiliesAfter } from '../families.ts';
import { queries, queriesWithoutData, query } from './prometheus.ts';

// The tests share one stack and run in order. The metrics process listens on that stack's own gateway address.

let upOutput = '';

async function upObserved(profile: string): Promise<void> {
  // This name is invalid, so the pull fails without a request to any registry.
  const env = { PAWS_GRAFANA_IMAGE: 'Invalid' };
  const { code, stderr } = await runCli(['up', profile, '--observe', '--install', '--yes', ...projectArgs], {
    env,
    timeoutMs: 590_000,
  });
  expect(code, stderr).toBe(0);
  upOutput = stderr;
}

async function down(): Promise<void> {
  const { code, stderr } = await runCli(['down', '--volumes', '--yes', ...projectArgs], { timeoutMs: 110_000 });
  expect(code, stderr).toBe(0);
}

const observeContainers = () => docker.listContainers({ all: true, filters: { name: [`${project}-observe-`] } });
const metricsPid = (): number => Number(/process (\d+)/.exec(upOutput)?.[1]);
const longPoll = { timeout: 90_000, interval: 1_000 };
const alerts = async (expr: string): Promise<string[]> =>
  (await query(expr)).map(({ metric: { alertname, system = '' } }) => `${alertname} ${system}`.trim()).sort();

beforeAll(() => upObserved('proxy'));
afterAll(down);

test('the stack is unchanged, and the output reports memory use and that Grafana is unavailable', async () => {
  const { profile, containers } = await okReport();
  expect([profile, containers.length]).toEqual(['proxy', 15]);
  expect(upOutput).toMatch(/cannot pull.*skipping Grafana.*observe is up: 4 containers \D+\d\d+ MiB/s);
});

test('promtool finds no problems in the configuration, rules and metrics', async () => {
  const watcher = `http://${subnetPrefix}.0.1:9465/metrics`;
  const served = await eventually(() => fetch(watcher).then((answer) => (answer.ok ? answer.text() : null)), 30_000);
  for (const [args, input] of [
    ['check config prometheus.yml', ''],
    ['check rules --lint-fatal rules.yml', ''],
    ['test rules /dev/stdin', readFileSync(new URL('rules.test.yml', import.meta.url), 'utf8')],
    ['check metrics', served],
    ['check metrics', formatMetrics(metricFamiliesAfter([1, withHostileName('redis3')]), 'prometheus')],
  ]) {
    const argv = ['exec', '-i', `${project}-observe-prometheus-1`, 'sh', '-c', `cat | promtool ${args}`];
    const { status, stdout, stderr } = spawnSync('docker', argv, { input, encoding: 'utf8' });
    expect(status, `${args}: ${stdout}${stderr}`).toBe(0);
  }
});

test('a verdict reason on the screen links to its graph', async () => {
  const screen = openTerminal({ args: projectArgs });
  onTestFinished(screen.close);
  await screen.waitFor(/● OK/, 30_000);
  await injectFaultForTest('kill', 'sentinel3');
  const link = await eventually(
    () => /\x1b\]8;;(http[^\x07]+)\x07 ?sentinel3/.exec(screen.sent())?.[1] ?? null,
    30_000,
  );
  expect((await fetch(link)).status).toBe(200);

  // Prometheus has only just started, and may not have scraped yet.
  const expr = new URL(link).searchParams.get('g0.expr') ?? '';
  await expect.poll(() => queriesWithoutData([expr]), longPoll).toEqual([]);
});

test('every query has data on a healthy stack, except those about drills', async () => {
  const withoutDrills = queries.filter((expr) => !expr.includes('drill_last'));
  await expect.poll(() => queriesWithoutData(withoutDrills), { ...longPoll, interval: 2_000 }).toEqual([]);
});

test('the exporters give no password to a server that the caller names', async () => {
  let received = '';
  const server = createServer((socket) => {
    socket.on('error', () => {});
    // The answer is PostgreSQL's request for a password in plain text.
    socket.once('data', () => socket.write(Buffer.of(0x52, 0, 0, 0, 8, 0, 0, 0, 3)));
    socket.on('data', (bytes) => {
      received += bytes.toString('latin1');
      if (bytes[0] === 0x70) socket.end();
    });
  });
  await once(server.listen(0, `${subnetPrefix}.0.1`), 'listening');
  onTestFinished(() => void server.close());
  const target = `${subnetPrefix}.0.1:${(server.address() as AddressInfo).port}`;

  expect((await fetch(`http://${subnetPrefix}.6.3:9121/scrape?target=${target}`)).status).toBe(401);
  expect(received).toBe('');
  await (await fetch(`http://${subnetPrefix}.6.2:9187/probe?target=${target}`)).text();
  // A password message of five bytes has an empty password.
  expect(received.match(/p\0\0\0./gs)).toContain('p\0\0\0\x05');
  expect(received).not.toMatch(/[0-9a-f]{32}/);
});

test('killing the leader fires exactly the expected alerts, and every panel and rule query then has data', async () => {
  await expect.poll(() => queriesWithoutData(['min(up) == 1', 'absent(ALERTS)']), longPoll).toEqual([]);
  const from = Date.now();
  const { signal, stdout, stderr } = await runCli(['drill', 'patroni-leader-kill', '--yes', '--json', ...projectArgs], {
    timeoutMs: 200_000,
  });
  expect(signal, stderr).toBeNull();
  await expect.poll(() => alerts('ALERTS'), longPoll).toEqual([]);
  expect(await alerts(`ALERTS{alertstate="firing"}[${Date.now() - from}ms]`)).toEqual([
    'ApplicationFailing',
    'CannotLoseOneMore patroni',
    'NoWritableLeader patroni',
  ]);
  const { outageMs } = JSON.parse(stdout).systems[0];
  const drilled = [
    `paws_top_drill_last_outage_seconds{system="patroni"} == ${outageMs / 1_000}`,
    'paws_top_incidents_total{system="patroni",cause="drill"} >= 1',
  ];
  await expect.poll(() => queriesWithoutData([...queries, ...drilled]), longPoll).toEqual([]);
}, 300_000);

test('killing two of three etcd members fires the NoQuorum alert', async () => {
  // The next test removes the stack, so it need not recover.
  for (const service of ['etcd1', 'etcd2']) await (await containerOf(service)).kill();
  await expect.poll(() => alerts('ALERTS{alertstate="firing"}'), longPoll).toContain('NoQuorum');
});

test('down removes the observe containers and stops the metrics process', async () => {
  expect(await readProcessIdentity(metricsPid())).not.toBeNull();
  // Without a quorum, Patroni would use its whole grace period.
  for (const service of ['patroni1', 'patroni2', 'patroni3']) await (await containerOf(service)).kill();
  await down();
  expect(await observeContainers()).toEqual([]);
  expect(await readProcessIdentity(metricsPid())).toBeNull();
});

test('the Take down action in the UI also stops the observe stack, so that the network is removed', async () => {
  // The smallest profile starts fastest on empty volumes. It also shows that the exporters start without a pooler.
  await upObserved('minimal');
  const screen = openTerminal({ args: projectArgs });
  onTestFinished(screen.close);
  await screen.waitFor(/● OK/, 30_000);
  screen.press(':');
  await screen.waitFor(/Enter confirm/);
  screen.press('take down');
  await screen.waitFor(/: take down/);
  screen.press('Enter');
  await screen.waitFor(/--observe/, 30_000);
  screen.press('Enter');
  await screen.waitFor(/Done after .*removed \d+ containers/, 90_000);
  expect(await observeContainers()).toEqual([]);
  expect((await docker.listNetworks()).map(({ Name }) => Name)).not.toContain(project);
});
