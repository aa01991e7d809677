import { formatDuration } from '../base/format.ts';
import type { FailoverRow } from '../model/evidence.ts';

export function describeFailoverTest({ result, drill, at }: FailoverRow, now: number): string {
  const ago = `${formatDuration(Math.max(0, now - (at ?? now)))} ago`;
  return {
    verified: `verified by ${drill} ${ago}`,
    failed: `failed in ${drill} ${ago}`,
    'configuration-changed': `not verified: the configuration has changed since ${drill} passed ${ago}`,
    'configuration-unknown': `${drill} passed ${ago}, but the configuration cannot be compared`,
    'not-tested': 'not verified by a recent drill',
  }[result];
}
