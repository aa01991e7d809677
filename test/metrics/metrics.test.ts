import { readFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { formatMetrics, type MetricFamily } from '../../source/metrics/exposition.ts';
import { serveMetrics } from '../../source/metrics/server.ts';
import { type AlertScenarioStep, sanitizedHostileName, withHostileName } from '../alerts/scenario.ts';
import { engineLost, healthySnapshot, noLeader, stopped } from '../helpers/snapshots.ts';
import { metricFamiliesAfter } from './families.ts';

const seriesAfter = (...scenes: readonly AlertScenarioStep[]): string[] =>
  formatMetrics(metricFamiliesAfter(...scenes), 'prometheus').match(/(?<=^paws_top_).*/gm) ?? [];
const killed: AlertScenarioStep = [22, stopped('patroni2'), noLeader];

test('metrics reflect a killed leader during and after the outage', () => {
  expect(seriesAfter(killed)).toEqual(
    expect.arrayContaining([
      'verdict{system="patroni"} 3',
      'writable{system="patroni"} 0',
      'writable{system="redis"} 1',
      'tolerance_members{system="etcd"} 1',
      'member_up{system="patroni",member="patroni2"} 0',
      'incident_open{system="patroni"} 1',
      'incidents_total{system="patroni",cause="killed"} 0',
    ]),
  );
  expect(seriesAfter(killed, [5], killed, [5])).toEqual(
    expect.arrayContaining([
      'stack_verdict 0',
      'unwritable_seconds_total{system="patroni"} 44',
      'incidents_total{system="patroni",cause="killed"} 2',
      'drills_total{result="passed"} 500',
    ]),
  );
});

test('a stranded client is counted under its system', () => {
  const stranded = [{ client: 'shop', system: 'patroni', connections: 3, member: 'patroni1', leader: 'patroni2' }];
  expect(seriesAfter([1, (snapshot) => ({ ...snapshot, stranded })])).toContain('stranded_clients{system="patroni"} 1');
});

test('an unknown value is omitted rather than reported as 0', () => {
  expect(seriesAfter([1, engineLost(60_000)]).filter((line) => /^(writable|tolerance)/.test(line))).toEqual([]);
});

test('names are sanitized and escaped in label values', () => {
  expect(seriesAfter([1, withHostileName('redis3')])).toContain(
    `member_up{system="redis",member=${JSON.stringify(sanitizedHostileName)}} 1`,
  );
});

test('100 members and 500 drills produce fewer than 2,000 series', () => {
  const series = seriesAfter([1, () => healthySnapshot({}, { etcd: 7, patroni: 45, redis: 45, sentinel: 3 })]);
  expect(series.filter((line) => line.startsWith('member_up'))).toHaveLength(100);
  expect(series.length).toBeLessThan(2_000);
});

test('the manual documents every metric', () => {
  const page = readFileSync(new URL('../../source/manual/scripting.md', import.meta.url), 'utf8');
  expect(metricFamiliesAfter().filter(({ name }) => !page.includes(`\`${name}`))).toEqual([]);
});

test('the server responds in the requested format, and rejects an invalid or occupied listen address', async () => {
  let families: readonly MetricFamily[] | null = null;
  const { url, close } = await serveMetrics('0', () => families);
  onTestFinished(close);
  expect([(await fetch(url)).status, (await fetch(`${url}x`)).status]).toEqual([503, 404]);
  families = metricFamiliesAfter();
  const text = async (accept: string) => (await fetch(url, { headers: { accept } })).text();
  expect(await text('*/*')).toContain('# TYPE paws_top_drills_total counter');
  expect(await text('application/openmetrics-text')).toMatch(/# TYPE paws_top_drills counter.*# EOF\n$/s);
  await expect(serveMetrics(new URL(url).host, () => null)).rejects.toMatchObject({
    code: 'precondition.cannot-listen',
  });
  for (const wrong of ['', 'localhost', '70000', url]) {
    await expect(serveMetrics(wrong, () => null)).rejects.toMatchObject({ code: 'usage.invalid-value' });
  }
});
