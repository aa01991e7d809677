import { expect, onTestFinished, test, vi } from 'vitest';
import { createDrillRecorder } from '../../../source/drills/observe/recorder.ts';
import { buildNotRunReport } from '../../../source/drills/observe/results.ts';
import type { Ledger } from '../../../source/model/drills/ledger.ts';
import type { DrillProgress } from '../../../source/systems/contract/drills/types.ts';
import { plan, target } from '../../ui/screens/fake-drills.ts';

test('a report lists each target once, even if it has several faults', () => {
  const breaks = [
    { fault: { kind: 'loss', percent: 5 }, targets: [target('patroni3')] },
    { fault: { kind: 'rate', kbit: 1_000 }, targets: [target('patroni3'), target('patroni1')] },
  ] as const;
  const slow = plan({ breaks });
  const recorder = createDrillRecorder(slow, () => undefined);
  expect(buildNotRunReport({ plan: slow, stack: 'paws', recorder }, [])).toMatchObject({
    target: 'patroni3, patroni1',
    fault: 'loss of 5 %, rate of 1000 kbit/s',
  });
});

test('unmet preconditions are the reason for a not-run verdict', () => {
  const run = { plan: plan(), stack: 'paws', recorder: createDrillRecorder(plan(), () => undefined) };
  const reasons = [
    { code: 'precondition.unhealthy', text: 'etcd3 is missing' },
    { code: 'precondition.failover-blocked', text: 'Sentinel is in TILT.' },
  ];
  expect(buildNotRunReport(run, reasons)).toMatchObject({
    verdict: 'not-run',
    why: 'etcd3 is missing. Sentinel is in TILT.',
    codes: ['precondition.unhealthy', 'precondition.failover-blocked'],
    systems: [],
  });
});

test('the progress still shows when writes resumed while a slow final read goes on', () => {
  const now = vi.spyOn(performance, 'now').mockReturnValue(0);
  onTestFinished(() => now.mockRestore());
  const attempts = [950, ...Array.from({ length: 41 }, (_, index) => 3_000 + 50 * index)].map((at) => ({
    id: `${at}`,
    member: 'patroni1',
    sentAt: at,
    endedAt: at,
    outcome: 'acked',
  }));
  const shown: DrillProgress[] = [];
  const recorder = createDrillRecorder(plan(), (progress) => void shown.push(progress));
  recorder.follow([{ system: 'patroni', attempts: () => attempts, counts() {}, onEnd() {} } as unknown as Ledger]);

  now.mockReturnValue(5_000);
  recorder.injected(1_000);
  recorder.enter('reading', 'the test writes to be read back');
  now.mockReturnValue(15_000);
  recorder.enter('reading', 'the test writes to be read back');
  expect(shown.at(-1)?.phases.patroni?.writableMs).toBe(2_000);
});
