import { expect, test } from 'vitest';
import { defineCorrectAppDrills } from './correct-app.ts';

const runDrills = await defineCorrectAppDrills('correct-shop');

test('a correct application and its workload pass a crash of their database', async () => {
  const [report] = await runDrills(1);
  expect(report?.apps?.[0]?.outageMs).toBeGreaterThan(1_000);
});
