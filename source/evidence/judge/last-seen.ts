/** The one rule for failures that have stopped: only evidence ends them, unless no evidence can come. */
import { formatDuration } from '../../base/format.ts';
import type { Finding } from '../../model/finding.ts';

/** A failure whose end cannot be seen becomes a note at this age. */
export const unknowableMs = 600_000;

/**
 * Adds its age to a failure that has stopped. It stays a problem for as long as its end could be seen but has not been.
 * `isEndVisible` means that the service logs its successes, or that the cause can be checked.
 */
export function toLastSeen(finding: Finding, ageMs: number, isEndVisible: boolean): Finding {
  const text = `${finding.text}; last seen failing ${formatDuration(Math.max(1_000, ageMs))} ago`;
  const isProblem = finding.level !== 'ok' && (isEndVisible || ageMs < unknowableMs);
  if (isProblem) return { ...finding, text, isLastKnown: true };
  return { ...finding, code: 'containers.last-failure', level: 'ok', text };
}
