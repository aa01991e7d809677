/** The one rule for failures that have stopped: only evidence ends them. Time alone makes them unknown. */
import { formatDuration } from '../../base/format.ts';
import type { Finding } from '../../model/finding.ts';

/** A failure whose end cannot be seen becomes unknown at this age. */
export const unknowableMs = 600_000;

/**
 * Adds its age to a failure that has stopped. It keeps its level for as long as its end could be seen but has not been.
 * `isEndVisible` means that the service logs its successes, or that the cause can be checked.
 */
export function toLastSeen(finding: Finding, ageMs: number, isEndVisible: boolean): Finding {
  const text = `${finding.text}; last seen failing ${formatDuration(Math.max(1_000, ageMs))} ago`;
  if (finding.level === 'ok') return { ...finding, code: 'containers.last-failure', text };
  const isKnown = finding.level !== 'unknown' && (isEndVisible || ageMs < unknowableMs);
  if (isKnown) return { ...finding, text, isLastKnown: true };

  const restart = 'If the cause is gone, restart the service, because its log shows no success.';
  const accept = `If the application expects the error, accept ${finding.code}.`;
  return {
    ...finding,
    level: 'unknown',
    text: `${text}, and nothing shows whether it works now`,
    fix: `${finding.fix ?? 'Correct the quoted error.'}\n${restart} ${accept}`,
    isLastKnown: true,
  };
}
