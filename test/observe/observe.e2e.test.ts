import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { readProcessIdentity } from '../../source/drills/journal/process-identity.ts';
import { formatMetrics } from '../../source/metrics/exposition.ts';
import { withHostileName } from '../alerts/scenario.ts';
import { runCli } from '../helpers/cli.ts';
import { openTerminal } from '../helpers/pty.ts';
import {
  docker,
  eventually,
  injectFaultForTest,
  project,
  projectArgs,
  status,
  waitUntilHealthy,
} from '../helpers/stack.ts';
import { metricFamiliesAfter } from '../metrics/families.ts';
import { queries, queriesWithoutData } from './prometheus.ts';

process.env.PAWS_PROMETHEUS_PORT ??= '22290';
let upOutput = '';

async function upObserved(): Promise<void> {
  // No registry listens at this address, so pulling the Grafana image fails.
  const env = { PAWS_GRAFANA_IMAGE: `127.0.0.1:${process.env.PAWS_PROMETHEUS_PORT}/grafana` };
  const { code, stderr } = await runCli(['up', 'full', '--observe', '--install', ...projectArgs], {
    env,
    timeoutMs: 590_000,
  });
  expect(code, stderr).toBe(0);
  upOutput = stderr;
}
beforeAll(upObserved);
afterAll(() => runCli(['down', ...projectArgs]));

test('the stack is unchanged, and the output reports memory use and that Grafana is unavailable', async () => {
  await waitUntilHealthy();
  const { profile, containers } = (await status()).report;
  expect([profile, containers.length]).toEqual(['full', 13]);
  expect(upOutput).toMatch(/cannot pull.*skipping Grafana.*observe is up: 4 containers \D+\d\d+ MiB/s);
});

test('promtool finds no problems in the configuration, rules and metrics', async () => {
  const watcher = `http://${process.env.PAWS_SUBNET_PREFIX ?? '172.28'}.0.1:9465/metrics`;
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

test('every query has data, except the proxy and drill queries, which observe-proxy.e2e.test.ts covers', async () => {
  const own = queries.filter((expr) => !/haproxy|pgbouncer|drill_last/.test(expr));
  await expect.poll(() => queriesWithoutData(own), { timeout: 90_000, interval: 2_000 }).toEqual([]);
});

test('a verdict reason on the screen links to its graph', async () => {
  const screen = openTerminal({ args: projectArgs });
  onTestFinished(screen.close);
  await screen.waitFor(/watching/, 30_000);
  await injectFaultForTest('kill', 'sentinel3');
  const link = await eventually(
    () => /\x1b\]8;;(http[^\x07]+)\x07 ?sentinel3/.exec(screen.sent())?.[1] ?? null,
    30_000,
  );
  expect((await fetch(link)).status).toBe(200);
  expect(await queriesWithoutData([new URL(link).searchParams.get('g0.expr') ?? ''])).toEqual([]);
});

test('down removes the observe containers and stops the metrics process', async () => {
  const pid = Number(/process (\d+)/.exec(upOutput)?.[1]);
  expect(await readProcessIdentity(pid)).not.toBeNull();
  expect(await runCli(['down', ...projectArgs], { timeoutMs: 110_000 })).toMatchObject({ code: 0 });
  expect(await docker.listContainers({ all: true, filters: { name: [`${project}-observe-`] } })).toEqual([]);
  expect(await readProcessIdentity(pid)).toBeNull();
});

test('the Take down action in the UI also stops the observe stack, so that the network is removed', async () => {
  await upObserved();
  const screen = openTerminal({ args: projectArgs });
  onTestFinished(screen.close);
  await screen.waitFor(/watching/, 30_000);
  screen.press(':');
  await screen.waitFor(/Enter confirm/);
  screen.press('take down');
  await screen.waitFor(/: take down/);
  screen.press('Enter');
  await screen.waitFor(/"paws-top observe"/, 30_000);
  screen.press(project);
  await screen.waitFor(new RegExp(`> ${project}`));
  screen.press('Enter');
  await screen.waitFor(/containers removed/, 90_000);
  expect(await docker.listContainers({ all: true, filters: { name: [`${project}-observe-`] } })).toEqual([]);
  expect((await docker.listNetworks()).map(({ Name }) => Name)).not.toContain(project);
});
