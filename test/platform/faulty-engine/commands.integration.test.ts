import { afterAll, expect, test } from 'vitest';
import { runsLongScenarios } from '../../setup/long-scenarios.ts';
import { runMatrix, selectsAllCases } from './matrix.ts';
import { scenariosByCommand } from './scenarios.ts';
import { openShop, type Shop } from './shop.ts';

const shops = new Map<number, Promise<Shop>>();
const subjects = [0, 1, 2, 3].map((index) => (): Promise<Shop> => {
  const shop = shops.get(index) ?? openShop();
  shops.set(index, shop);
  return shop;
});

afterAll(async () => {
  // A shop that did not open has failed its test, and has removed itself.
  for (const shop of await Promise.allSettled(shops.values()))
    if (shop.status === 'fulfilled') await shop.value.remove();
});

test('restore does not turn to another project if it cannot find out which is meant', async () => {
  const pattern = /paws-top GET \/(version|events|containers\/json), 500 from/;
  const isSelected = (description: string): boolean => pattern.test(description);
  const result = await runMatrix(scenariosByCommand.restore, { subjects: subjects.slice(0, 1), isSelected });
  expect(result).toEqual({ caseCount: 3, reachedCount: 3, failures: [] });
});

if (runsLongScenarios()) {
  test.for(Object.entries(scenariosByCommand))(
    '%s does no harm, whichever request fails',
    { timeout: 3_600_000 },
    async ([command, scenarios]) => {
      const { caseCount, reachedCount, failures } = await runMatrix(scenarios, { subjects });
      process.stdout.write(`${command}: ${caseCount} cases, of which ${reachedCount} met their fault\n`);
      expect(failures).toEqual([]);
      if (selectsAllCases) expect(reachedCount).toBeGreaterThan(0);
    },
  );
}
