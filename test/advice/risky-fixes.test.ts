import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { defineRiskyFix } from '../../source/systems/kit/risky-fixes/risky-fix.ts';
import { findSuiteOf, listLiveFiles } from '../setup/suites.ts';
import { riskyFixes } from './tables.ts';

test('every risky fix has a live test in the suite "advice"', () => {
  const tested = listLiveFiles()
    .filter((file) => findSuiteOf(file) === 'advice')
    .map((file) => readFileSync(join(import.meta.dirname, '..', file), 'utf8'))
    .flatMap((code) => code.match(/(?<=^testRiskyFix\(\s*')[\w.]+/gm) ?? []);
  expect(new Set(tested)).toEqual(new Set(riskyFixes.keys()));
});

test('each risky fix has a cost of its own, by which its live test knows it', () => {
  const costs = [...riskyFixes.values()].map(({ cost }) => cost);
  for (const cost of costs) expect(costs.filter((other) => other.includes(cost))).toEqual([cost]);
});

test.each([
  [true, 'Act. Risk: a loss.\nact'],
  [false, 'Look.'],
  [null, 'Look.'],
  [undefined, 'Look.'],
])('a precondition that is %s gives %j', (observed, expected) => {
  const fix = defineRiskyFix<typeof observed>({
    precondition: (facts) => facts,
    advice: () => 'Act.',
    cost: 'a loss',
    command: () => 'act',
    otherwise: () => 'Look.',
  });
  expect(fix.advise(observed)).toBe(expected);
});
