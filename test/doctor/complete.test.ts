import { expect, test } from 'vitest';
import { doctorChecks } from '../../source/doctor/checks.ts';
import { stackCases } from './ailments.ts';
import { proxyCases } from './ailments-proxies.ts';
import { machineProblemCases } from './machine-ailments.ts';

test('every doctor check has a test case in the stack table or the machine table', () => {
  const shown = [
    ...[...stackCases, ...proxyCases].map(({ id }) => id),
    ...machineProblemCases.map(({ check }) => check),
  ];
  expect(new Set(shown)).toEqual(new Set(doctorChecks.map(({ id }) => id)));
});
