import { expect, test } from 'vitest';
import { summarizeStatus } from '../../../source/commands/status/status-summary.ts';
import type { Report } from '../../../source/model/report.ts';
import { assessSnapshot } from '../../../source/stack/assess.ts';
import { healthySnapshot, now } from '../../helpers/snapshots.ts';

const text = 'cannot execute INSERT in a read-only transaction';

test.each([
  [5_000, 'web', true],
  [90_000, 'web', false],
  [5_000, null, false],
])('an error that stopped %i ms ago, of the client %s, is shown: %s', (ageMs, client, isShown) => {
  const errors = [{ text, client, member: 'db', count: 6, isOngoing: false, lastAt: now - ageMs }];
  const evidence = { at: now, errors, entryPoints: [], limits: [], unchecked: [], reasons: [] };
  const report = { ...assessSnapshot(healthySnapshot()), evidence } as unknown as Report;
  const blocks = summarizeStatus(report, [], { color: false, ascii: false, width: 120 });
  expect(blocks.join().includes(text)).toBe(isShown);
});
