import { StackError } from '../base/errors.ts';
import type { Snapshot } from './snapshot.ts';

/** A mistake in the project file leaves the snapshot empty, which must not pass for an absent stack. @throws StackError `usage` */
export function requireValidFiles({ engine: { problem } }: Snapshot): void {
  if (problem?.kind === 'usage') throw new StackError('usage', problem.message);
}
