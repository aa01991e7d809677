import { expect, test } from 'vitest';
import { createDrillRecorder } from '../../../source/drills/recorder.ts';
import { buildNotRunReport } from '../../../source/drills/report/results.ts';
import { plan, target } from '../../screens/fake-drills.ts';

test('a report lists each target once, even if it has several faults', () => {
  const breaks = [
    { fault: { kind: 'loss', percent: 5 }, targets: [target('patroni3')] },
    { fault: { kind: 'rate', kbit: 1_000 }, targets: [target('patroni3'), target('patroni1')] },
  ] as const;
  const slow = plan({ breaks });
  const recorder = createDrillRecorder(slow, () => undefined);
  expect(buildNotRunReport(slow, 'paws', recorder, [])).toMatchObject({
    target: 'patroni3, patroni1',
    fault: 'loss of 5 %, rate of 1000 kbit/s',
  });
});
