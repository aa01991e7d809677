import { expect, test } from 'vitest';
import { machine, patience, patienceFor } from '../../source/base/patience.ts';

test('the timeout multiplier grows with the load per core, up to a limit', () => {
  expect(patienceFor(2, 2)).toBe(1);
  expect(patienceFor(12, 2)).toBe(1);
  expect(patienceFor(24, 2)).toBe(2);
  expect(patienceFor(24, 8)).toBe(1);
  expect(patienceFor(900, 2)).toBe(5);
});

test('tests use a fixed load, so their timeouts are not extended', () => {
  expect(machine.running()).toBe(1);
  expect(patience()).toBe(1);
});
