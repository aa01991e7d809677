import { createLiveProgress } from './progress-live.ts';
import { createPlainProgress, type Progress, type ProgressOptions } from './progress-plain.ts';

export { formatStepDuration, type Progress, type ProgressOutput, type ProgressRow } from './progress-plain.ts';

/** Redraws in place on a terminal. Prints plain lines in CI, in a pipe, and on terminals that cannot move the cursor. */
export function createProgress(options: ProgressOptions): Progress {
  const { output, env } = options;
  const inPlace = output.isTTY === true && !env.CI && env.TERM !== 'dumb';
  return inPlace ? createLiveProgress(options) : createPlainProgress(options);
}
