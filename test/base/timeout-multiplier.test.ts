import { expect, test } from 'vitest';
import { loadAndLatencyReaders, loadMultiplierFor, timeoutMultiplier } from '../../source/base/timeout-multiplier.ts';

test('the timeout multiplier grows with the load per core, up to a limit', () => {
  expect(loadMultiplierFor(2, 2)).toBe(1);
  expect(loadMultiplierFor(12, 2)).toBe(1);
  expect(loadMultiplierFor(24, 2)).toBe(2);
  expect(loadMultiplierFor(24, 8)).toBe(1);
  expect(loadMultiplierFor(900, 2)).toBe(5);
});

test('tests use a fixed load, so their timeouts are not extended', () => {
  expect(loadAndLatencyReaders.runnableProcesses()).toBe(1);
  expect(timeoutMultiplier()).toBe(1);
});
