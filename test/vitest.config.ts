import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { defineConfig } from 'vitest/config';
import { filesTagged, RankSequencer, tags, workers } from './setup/schedule.ts';
import { isSelected, listLiveFiles, readSelection } from './setup/suites.ts';
import { summary } from './setup/summary.ts';

const setup = (name: string): string[] => [join(import.meta.dirname, 'setup', name)];

// Every file has a process of its own, which would compile Vitest and the client libraries again.
process.env.NODE_COMPILE_CACHE ??= join(tmpdir(), 'node-compile-cache');

// paws-top outlives its own errors, but a test must not. The workers, and every paws-top that they start, inherit this.
process.env.PAWS_TOP_STRICT = '1';

/** The phases of a run, in order. */
const phases = { unit: 0, serial: 1, endToEnd: 2, parallel: 3 };
type Phase = Exclude<keyof typeof phases, 'unit'>;

const selectedFiles = listLiveFiles().filter((file) => isSelected(file, readSelection()));
const listTier = (suffix: string): string[] => selectedFiles.filter((file) => file.endsWith(`.${suffix}.test.ts`));
const heavyFiles = filesTagged(selectedFiles, 'heavy').length;

/** A project of tests that need the build and the engine. */
const project = (name: string, phase: Phase, include: string[], exclude: string[] = []) => ({
  extends: true as const,
  test: {
    name,
    include,
    exclude,
    globalSetup: setup('global.ts'),
    setupFiles: setup('worker-stack.ts'),
    // Heavy files wait for their slot in workers of their own.
    maxWorkers: phase === 'parallel' ? workers + heavyFiles : 1,
    provide: { usesSlots: phase === 'parallel' },
    sequence: { groupOrder: phases[phase] },
    testTimeout: 180_000,
    hookTimeout: 600_000,
    expect: { poll: { timeout: 30_000 } }, // Vitest's default of 1 s is one query on a busy machine
  },
});

/** A tier is split into projects by tag. `--project 'NAME*'` selects all of them. */
function tier(name: string, phase: Phase, files: string[]) {
  const serial = filesTagged(files, 'serial');
  return [project(name, phase, files, serial), project(`${name}:serial`, 'serial', serial)].filter(
    ({ test }) => test.include.length > 0,
  );
}

/** README.md describes the tiers. */
export default defineConfig({
  cacheDir: '../node_modules/.vite',
  test: {
    root: import.meta.dirname,
    reporters: ['default', summary],
    sequence: { sequencer: RankSequencer },
    tags,
    projects: [
      {
        extends: true,
        // These tests wait more than they compute, so on 2 cores four workers beat vitest's default of one. With
        // isolation, each file would load and warm up everything again: 114 s instead of 71.
        test: {
          name: 'unit',
          isolate: false,
          include: ['**/*.test.{ts,tsx}'],
          exclude: ['**/*.{integration,e2e,compat,manual}.test.ts'],
          setupFiles: [
            ...setup('fixed-load.ts'),
            ...setup('fixed-seed.ts'),
            ...setup('no-owner-stacks.ts'),
            ...setup('no-compose.ts'),
          ],
          maxWorkers: 4,
          testTimeout: 20_000, // the first test of a file also waits for its imports
          expect: { poll: { timeout: 10_000 } }, // a shared machine can stall for a second
          sequence: { groupOrder: phases.unit },
        },
      },
      ...tier('integration', 'parallel', listTier('integration')),
      ...tier('compatibility', 'parallel', listTier('compat')),
      // Two cores carry one stack. With a second, healthy servers miss their timeouts and drills their predictions.
      ...tier('e2e', 'endToEnd', listTier('e2e')),
      ...tier('manual', 'serial', listTier('manual')),
    ],
  },
});
