import { expect, test } from 'vitest';
import { doctorChecks } from '../../source/doctor/checks.ts';
import { evidenceCases } from './evidence-cases.ts';
import { machineProblemCases } from './machine-cases.ts';
import { proxyCases } from './proxy-cases.ts';
import { stackCases } from './stack-cases.ts';

test('every doctor check has a test case in the stack table or the machine table', () => {
  const shown = [
    ...[...stackCases, ...proxyCases, ...evidenceCases].map(({ id }) => id),
    ...machineProblemCases.map(({ check }) => check),
  ];
  expect(new Set(shown)).toEqual(new Set(doctorChecks.map(({ id }) => id)));
});
