/** Lets a file of the gate keep its long scenarios for its suite. No other test may depend on what they leave behind. */
import { join, relative } from 'node:path';
import { expect } from 'vitest';
import { findSuiteOf, readSelection } from './suites.ts';

/** Whether the current file's suite runs, and not only the gate. */
export function runsLongScenarios(): boolean {
  const file = relative(join(import.meta.dirname, '..'), expect.getState().testPath ?? '');
  return readSelection().includes(findSuiteOf(file));
}

/** Returns all rows of a table in the file's suite, and the first in the gate. */
export const selectRows = <const Row>(rows: readonly Row[]): Row[] =>
  rows.slice(0, runsLongScenarios() ? undefined : 1);
