import type { ProgressReporter } from '../../changes/progress.ts';
import { createLiveProgress } from './progress-live.ts';
import { createPlainProgress, type ProgressOptions } from './progress-plain.ts';

/** Redraws in place on a terminal. Prints plain lines in CI, in a pipe, and on terminals that cannot move the cursor. */
export function createProgressReporter(options: ProgressOptions): ProgressReporter {
  const { output, env } = options;
  const inPlace = output.isTTY === true && !env.CI && env.TERM !== 'dumb';
  return inPlace ? createLiveProgress(options) : createPlainProgress(options);
}
