import { errorCodeOf, StackError } from '../base/errors.ts';
import type { Snapshot } from './snapshot.ts';

/** Fails on an invalid project file, whose empty snapshot would look like a missing stack. @throws StackError `usage` */
export function requireValidFiles({ engine: { problem } }: Snapshot): void {
  if (problem?.kind === 'usage') throw new StackError(errorCodeOf(problem), problem.message);
}
