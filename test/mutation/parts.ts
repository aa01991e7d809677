/** The code that decides, and the unit tests that must notice a change to it. */

export type Part = {
  /** Patterns below `source/`. */
  readonly sources: readonly string[];
  /** Files below `test/`. They may use only what `test-api.ts` offers. */
  readonly tests: readonly string[];
};

/** These tests take seconds to show that a search is fast. They are left out, and so kill no mutant. */
export const speedTests = /300,000 characters|linear time|is bounded/;

const maskingTests = [
  'base/line-masker.test.ts',
  'base/log-redactor.test.ts',
  'base/redact-sql.test.ts',
  'base/redact-text.test.ts',
  'evidence/differences.test.ts',
  'evidence/errors/classify.test.ts',
  'evidence/errors/occurrences.test.ts',
  'sessions/redact.test.ts',
  'trust/masks.test.ts',
];

export const parts: Readonly<Record<string, Part>> = {
  ledger: {
    sources: ['ledger/{tally,outages}.ts'],
    tests: [
      'ledger/outages.test.ts',
      'ledger/tally.test.ts',
      'ledger/tally-availability.test.ts',
      'drills/measure/periods.test.ts',
    ],
  },
  rows: {
    sources: ['rehearsal/rows/judge.ts'],
    tests: [
      'rehearsal/rows/judge.test.ts',
      'rehearsal/rows/numbers.test.ts',
      'rehearsal/rows/repetition.test.ts',
      'rehearsal/trace/compare.test.ts',
    ],
  },
  services: {
    sources: ['stack/services/state.ts'],
    tests: ['stack/services/lifecycle.test.ts', 'stack/services/state.test.ts', 'changes/jobs/kinds.test.ts'],
  },
  drills: {
    sources: ['drills/judge/*.ts'],
    tests: [
      'drills/judge/coverage.test.ts',
      'drills/judge/judge.test.ts',
      'drills/judge/rules.test.ts',
      'drills/judge/trial-outcomes.test.ts',
      'drills/judge/judge-properties.test.ts',
      'drills/judge/trial.test.ts',
      'drills/measure/judge.test.ts',
    ],
  },
  guard: {
    sources: ['guard/*.ts'],
    tests: [
      'guard/decisions.test.ts',
      'guard/directories.test.ts',
      'guard/failed-reads.test.ts',
      'guard/fate.test.ts',
      'guard/guard.test.ts',
      'guard/places.test.ts',
      'guard/reading.test.ts',
      'guard/start-order.test.ts',
      'guard/starts.test.ts',
      'guard/storage.test.ts',
      'guard/wipe.test.ts',
    ],
  },
  masking: {
    sources: ['base/redact/!(variable-secrets).ts'],
    tests: maskingTests,
  },
  secrets: {
    sources: ['base/redact/variable-secrets.ts', 'trust/decide.ts'],
    tests: [...maskingTests, 'trust/decide.test.ts', 'trust/variable-secrets.test.ts'],
  },
};
