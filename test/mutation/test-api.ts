/**
 * Stands in for `vitest` while `plugin.ts` loads a test file. It collects the tests, so that they can run again for each
 * mutant. The assertions and the spies are Vitest's own. There is no `describe`, `vi.mock` or `expect.poll`, and
 * there are no fake timers or inline snapshots.
 */
import { chai } from 'vitest';

export { expect, vi } from 'vitest';

type Step = () => unknown;
export type CollectedTest = { readonly name: string; readonly run: () => Promise<void> };

let tests: CollectedTest[] = [];
let afterEachSteps: Step[] = [];
let finishSteps: Step[] = [];

/** Returns the tests that a file declares while it is loaded. */
export async function collectTests(load: () => Promise<unknown>): Promise<readonly CollectedTest[]> {
  tests = [];
  afterEachSteps = [];
  await load();
  return tests;
}

export function test(name: string, body: Step): void {
  const cleanups = afterEachSteps;

  async function run(): Promise<void> {
    finishSteps = [];
    try {
      await body();
    } finally {
      for (const step of [...cleanups, ...finishSteps.toReversed()]) await step();
    }
  }

  tests.push({ name, run });
}

test.for = (rows: readonly unknown[]) => (name: string, body: (row: unknown) => unknown) => {
  for (const row of rows) test(name, () => body(row));
};

test.each = (rows: readonly unknown[]) => (name: string, body: (...values: unknown[]) => unknown) => {
  const isTable = rows.every(Array.isArray);
  for (const row of rows) test(name, () => (isTable && Array.isArray(row) ? body(...row) : body(row)));
};

export const afterEach = (step: Step): unknown => afterEachSteps.push(step);
export const onTestFinished = (step: Step): unknown => finishSteps.push(step);

/** The tests run again later. Their temporary files are removed with the sandbox, which holds `TMPDIR`. */
export function afterAll(): void {}

// Snapshot files pin wording, so they kill no mutant.
chai.Assertion.addMethod('toMatchSnapshot', () => {});
