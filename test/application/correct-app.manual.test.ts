import { expect, test } from 'vitest';
import { defineCorrectAppDrills } from './correct-app.ts';

const runDrills = await defineCorrectAppDrills('correct-shop-repeated');

test('a correct application and its workload pass ten drills in a row', { timeout: 1_000_000 }, async () => {
  const runs = await runDrills(10);
  for (const { apps = [] } of runs)
    process.stdout.write(`${apps[0]?.writes?.acked} writes acknowledged, downtime ${apps[0]?.outageMs} ms\n`);
  expect(new Set(runs.map(({ apps = [] }) => apps[0]?.writes?.idPrefix)).size).toBe(10);
});
