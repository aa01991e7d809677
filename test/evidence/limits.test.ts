import { expect, test } from 'vitest';
import { createTrendTracker } from '../../source/evidence/judge/limits.ts';
import { toDiskGauge } from '../../source/evidence/observe/disk.ts';
import { describeLosses } from '../../source/systems/contract/diagnosis/inspection.ts';

const MiB = 2 ** 20;
const disk = (usedMiB: number, availableMiB: number) => ({
  ...toDiskGauge('pg1', '/data', { usedBytes: usedMiB * MiB, availableBytes: availableMiB * MiB }),
  system: 'patroni' as const,
});

test.each([
  [100, 60, []],
  [150, 10, ['patroni.limit-near']],
  [160, 0.1, ['patroni.limit-reached']],
  [950_000, 50_000, []],
])('a disk with %d MiB used and %d MiB available gives %j', (used, available, codes) => {
  const gauge = disk(used, available);
  const reasons = createTrendTracker()([gauge], 0).flatMap((row) => gauge.judge?.(row) ?? []);
  expect(reasons.map(({ code }) => code)).toEqual(codes);
});

test.each([
  [true, 0.1, 'down'],
  [true, 10, 'degraded'],
  [false, 0.1, 'degraded'],
])('a disk that writes depend on (%s), with %d MiB available, is %s', (stopsWrites, available, level) => {
  const space = { usedBytes: 160 * MiB, availableBytes: available * MiB };
  const gauge = { ...toDiskGauge('pg1', '/data', space, stopsWrites), system: 'patroni' as const };
  expect(createTrendTracker()([gauge], 0).flatMap((row) => gauge.judge?.(row) ?? [])).toMatchObject([{ level }]);
});

test('the time until a resource is full follows from its recent growth', () => {
  const addTrends = createTrendTracker();
  expect(addTrends([disk(100, 60)], 0)).toMatchObject([{ perSecond: null, fullInMs: null }]);
  expect(addTrends([disk(120, 40)], 20_000)).toMatchObject([{ perSecond: MiB, fullInMs: 40_000 }]);
  expect(addTrends([disk(60, 100)], 40_000)).toMatchObject([{ perSecond: -MiB, fullInMs: null }]);
  expect(addTrends([disk(60, 100)], 330_000)).toMatchObject([{ perSecond: 0, fullInMs: null }]);
});

test.each([
  ['another leader without the slot', { instance: 'b', counts: { keys: 1_000 } }, [/slot cdc/]],
  ['another leader with few keys', { instance: 'b', counts: { keys: 24 }, names: ['slot cdc'] }, [/976 of 1000 keys/]],
  ['another leader with slightly fewer keys', { instance: 'b', counts: { keys: 900 }, names: ['slot cdc'] }, []],
  ['the same leader, whose clients deleted everything', { instance: 'a' }, []],
])('losses of %s', (_, after, patterns) => {
  const before = { instance: 'a', counts: { keys: 1_000 }, names: ['slot cdc'] };
  expect(describeLosses(before, after)).toEqual(patterns.map((pattern) => expect.stringMatching(pattern)));
});
