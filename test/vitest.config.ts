import { join } from 'node:path';
import { defineConfig } from 'vitest/config';
import { MixedSequencer } from './helpers/mixed-sequencer.ts';
import { tally } from './helpers/tally.ts';

/**
 * On a busy machine a real member may respond late or a time limit (time-limits.ts) may be missed. Such failures are retried
 * once and listed in the summary. Real failures, such as a lost write, are never retried.
 */
const retry = { count: 1, condition: /^not (within|on screen)|timed out|did not answer|no answer/i };
const run = String(process.pid);
const once = { run, thorough: false };
const longTimeouts = { testTimeout: 120_000, hookTimeout: 600_000, retry, provide: once };

/** Runs two projects concurrently, one file each. A third worker is kept ready to avoid waiting for its startup. */
const together = (of: 'stack' | 'beside') => ({
  ...longTimeouts,
  maxWorkers: 3,
  sequence: { groupOrder: 1 },
  setupFiles: [join(import.meta.dirname, 'helpers/setup-test-lock.ts')],
  provide: { ...once, turn: of },
});

/** Runs files sequentially, with nothing else in parallel. */
const alone = { ...longTimeouts, fileParallelism: false };

/**
 * unit (`*.test.ts`): fast tests with fakes and fixtures. They need no engine and no build.
 *
 * The others need an engine and a build. real (`*.real.ts`) runs on the shared real stack, one file at a time. beside
 * (`*.beside.ts`) uses its own containers, so it runs at lower priority while a real file waits for leases; it must
 * tolerate a one-second stall. alone (`*.alone.ts`) runs on the real stack with nothing in parallel, because it
 * measures milliseconds or changes the whole stack. last (`*.last.ts`) is like alone but restarts the engine, so it
 * runs after everything else.
 *
 * long (`*.long.ts`, plus more repetitions of some others): `npm run test:long`, for checks that take minutes.
 * long-apart (`*.apart.ts`): `npm run test:foreign`. Each file uses its own small stack; two run at a time.
 */
export default defineConfig({
  cacheDir: '../node_modules/.vite',
  test: {
    root: import.meta.dirname,
    reporters: ['default', tally],
    sequence: { sequencer: MixedSequencer },
    projects: [
      {
        extends: true,
        // These tests wait more than they compute, so on 2 cores four workers beat vitest's default of one. With
        // isolation, each file would load and warm up everything again: 114 s instead of 71.
        test: {
          name: 'unit',
          isolate: false,
          include: ['**/*.test.ts', '**/*.test.tsx'],
          setupFiles: [join(import.meta.dirname, 'helpers/fixed-load.ts')],
          maxWorkers: 4,
          retry: { ...retry, condition: /^not within/ },
          testTimeout: 20_000, // the first test of a file also waits for its imports
          expect: { poll: { timeout: 10_000 } }, // a shared machine can stall for a second
          sequence: { groupOrder: 0 },
        },
      },
      {
        extends: true,
        test: { name: 'real', include: ['**/*.real.ts'], ...together('stack') },
      },
      { extends: true, test: { name: 'beside', include: ['**/*.beside.ts'], ...together('beside') } },
      {
        extends: true,
        test: { name: 'alone', include: ['**/*.alone.ts'], ...alone, sequence: { groupOrder: 2 } },
      },
      { extends: true, test: { name: 'last', include: ['**/*.last.ts'], ...alone, sequence: { groupOrder: 3 } } },
      {
        extends: true,
        test: {
          name: 'long',
          include: ['**/*.long.ts', 'terminal/{actions,consoles,kill}.alone.ts', 'drills/journal/watchdog.beside.ts'],
          ...alone,
          provide: { ...once, thorough: true },
          sequence: { groupOrder: 4 },
        },
      },
      {
        extends: true,
        test: {
          name: 'long-apart',
          include: ['**/*.apart.ts'],
          ...longTimeouts,
          maxWorkers: 2,
          sequence: { groupOrder: 5 },
        },
      },
    ],
  },
});
