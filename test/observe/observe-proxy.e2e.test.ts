import { beforeAll, expect, test, vi } from 'vitest';
import { runCli } from '../helpers/cli.ts';
import { injectFaultForTest, projectArgs } from '../helpers/stack.ts';
import { queries, queriesWithoutData, query } from './prometheus.ts';

vi.setConfig({ testTimeout: 300_000 });
beforeAll(async () => {
  const { code, stderr } = await runCli(['up', 'proxy', '--observe'], {
    env: { PAWS_GRAFANA_IMAGE: 'none' },
    timeoutMs: 590_000,
  });
  expect(code, stderr).toBe(0);
});

const longPoll = { timeout: 90_000, interval: 2_000 };
const alerts = async (expr: string): Promise<string[]> =>
  (await query(expr)).map(({ metric: { alertname, system = '' } }) => `${alertname} ${system}`.trim()).sort();

test('killing the leader fires exactly the expected alerts, and every panel and rule query then has data', async () => {
  await expect.poll(() => queriesWithoutData(['min(up) == 1', 'absent(ALERTS)']), longPoll).toEqual([]);
  const from = Date.now();
  const { stdout } = await runCli(['drill', 'patroni-leader-kill', '--yes', '--json', ...projectArgs], {
    timeoutMs: 200_000,
  });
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
  process.stdout.write(`${queries.length} queries have data\n`);
});

test('killing two of three etcd members fires the NoQuorum alert', async () => {
  await injectFaultForTest('kill', 'etcd1');
  await injectFaultForTest('kill', 'etcd2');
  await expect.poll(() => alerts('ALERTS{alertstate="firing"}'), longPoll).toContain('NoQuorum');
});
