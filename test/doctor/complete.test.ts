import { expect, test } from 'vitest';
import { checks } from '../../source/doctor/checks.ts';
import { cases } from './ailments.ts';
import { proxyCases } from './ailments-proxies.ts';
import { machineProblemCases } from './machine-ailments.ts';

test('every doctor check has a test case in the stack table or the machine table', () => {
  const shown = [...[...cases, ...proxyCases].map(({ id }) => id), ...machineProblemCases.map(({ check }) => check)];
  expect(new Set(shown)).toEqual(new Set(checks.map(({ id }) => id)));
});
