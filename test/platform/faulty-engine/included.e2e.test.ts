import { expect, onTestFinished, test } from 'vitest';
import { includedScenarios, isIncludedCase, openIncludedStack } from './included.ts';
import { isSelectedByVariable, runMatrix, selectsAllCases } from './matrix.ts';

test('the included stack keeps its addresses and passwords, whichever request fails', {
  timeout: 900_000,
}, async () => {
  const stack = await openIncludedStack();
  onTestFinished(stack.remove);
  const isSelected = (description: string): boolean => isIncludedCase(description) && isSelectedByVariable(description);
  for (const scenario of includedScenarios) {
    const { reachedCount, failures } = await runMatrix([scenario], { subjects: [async () => stack], isSelected });
    expect.soft(failures).toEqual([]);
    if (selectsAllCases) expect.soft(reachedCount, scenario.name).toBeGreaterThan(0);
  }
});
