import { expect, test } from 'vitest';
import { compareWithEarlierRuns } from '../../../source/drills/report/compare.ts';
import type { DrillReport } from '../../../source/model/drills/report.ts';
import { cascade, inconclusiveReport, notRunReport, patroniLeaderKill } from '../../helpers/drill-reports.ts';

/** Returns runs of one drill with these recovery times, oldest first. */
const runsTaking = (...times: number[]): DrillReport[] =>
  times.map((ms) => ({
    ...patroniLeaderKill,
    systems: patroniLeaderKill.systems.map((result) => ({
      ...result,
      phases: { ...result.phases, writableMs: ms },
      outageMs: ms + 50,
    })),
  }));
const writable = (...times: number[]) =>
  compareWithEarlierRuns(runsTaking(...times)).find(({ metric }) => metric === 'writableMs');

test('a difference larger than the variation between runs is reported as faster or slower, with its size', () => {
  expect(writable(25_000, 25_400, 26_100, 25_300, 22_250)).toMatchObject({
    beforeMs: 25_350,
    change: 'faster',
    description: expect.stringContaining('3.1 s (12 %)'),
  });
  expect(writable(2_000, 2_100, 1_950, 2_900)).toMatchObject({
    change: 'slower',
    description: expect.stringContaining('900 ms (45 %)'),
  });
});

test('a difference within the noise is reported as about the same', () => {
  expect(writable(19_000, 22_500, 20_600, 24_000, 18_500)).toMatchObject({ change: 'same' });
  expect(writable(800, 800, 800, 1_000)?.change).toBe('same');
});

test('with only one earlier run, only a large difference counts', () => {
  expect(writable(20_000, 21_900)?.change).toBe('same');
  expect(writable(20_000, 22_100)?.change).toBe('slower');
});

test('a first run has nothing to compare with', () => {
  expect(compareWithEarlierRuns(runsTaking(20_000)).map(({ metric, change }) => [metric, change])).toEqual([
    ['writableMs', 'first'],
    ['outageMs', 'first'],
  ]);
});

test('earlier runs without a metric are skipped, and a metric missing from the newest run is not compared', () => {
  const [old, now] = runsTaking(20_000, 26_000);
  const between = { ...notRunReport, drill: patroniLeaderKill.drill };
  expect(compareWithEarlierRuns([old, between, now].filter((run) => run !== undefined))[0]).toMatchObject({
    beforeMs: 20_000,
    change: 'slower',
  });
  expect(compareWithEarlierRuns([patroniLeaderKill, inconclusiveReport]).map(({ metric }) => metric)).toEqual([
    'writableMs',
  ]);
  expect(compareWithEarlierRuns([])).toEqual([]);
});

test('each system is compared separately', () => {
  expect(new Set(compareWithEarlierRuns([cascade, cascade]).map(({ system }) => system))).toEqual(
    new Set(['patroni', 'redis', 'etcd']),
  );
});
