/**
 * Stands in for `vitest` while `plugin.ts` loads a test file. It collects the tests, so that they can run again for each
 * mutant. The assertions and the spies are Vitest's own. Fake timers, `vi.mock` and `expect.poll` are not available.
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

export const describe = (_name: string, declare: Step): unknown => declare();
export const afterEach = (step: Step): unknown => afterEachSteps.push(step);
export const onTestFinished = (step: Step): unknown => finishSteps.push(step);

/** The tests run again later. Their temporary files are removed with the sandbox, which holds `TMPDIR`. */
export function afterAll(): void {}

const normalizeSpaces = (text: string): string => text.trim().replaceAll(/\s+/g, ' ');

// Snapshot files pin wording, so they kill no mutant.
chai.Assertion.addMethod('toMatchSnapshot', () => {});
chai.Assertion.addMethod('toMatchInlineSnapshot', function (this: object, snapshot: string) {
  const received = `"${chai.util.flag(this, 'object')}"`;
  chai.assert.equal(normalizeSpaces(received), normalizeSpaces(snapshot));
});
