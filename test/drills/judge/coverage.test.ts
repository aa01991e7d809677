import { expect, test } from 'vitest';
import { judgeCoverage, type SuiteCoverage } from '../../../source/drills/judge/coverage.ts';
import { podDrillIds } from '../../../source/drills/plan/pod-drills.ts';
import type { SuiteDrill } from '../../../source/drills/suite/limits.ts';
import type { DrillReport } from '../../../source/model/drills/report.ts';
import type { Drill } from '../../../source/systems/contract/drills/types.ts';

function toSuiteDrill(id: string, system = 'patroni'): SuiteDrill {
  const drill = { id, expects: { [system]: { outage: 'expected' } } } as unknown as Drill;
  return { defined: drill, adapted: drill };
}

const listCodes = (coverage: Partial<SuiteCoverage>): string[] =>
  judgeCoverage({ targets: [], baseline: [], drills: [], skipped: [], ...coverage }).failures.map(({ code }) => code);

test('a target must apply to one of the drills', () => {
  const targets = [{ system: 'redis', limits: { lost: 0 }, text: '--rpo redis=0' }];
  expect(listCodes({ targets, drills: [toSuiteDrill('a'), toSuiteDrill('b', 'redis')] })).toEqual([]);
  expect(listCodes({ targets, drills: [toSuiteDrill('a')] })).toEqual(['drill.limit-not-measured']);
});

const [podDrill = ''] = podDrillIds();

test.each<[string, DrillReport['verdict'], string[], string[], boolean]>([
  ['patroni-leader-kill', 'passed', ['patroni-leader-kill'], [], false],
  ['patroni-leader-kill', 'passed', [], [], true],
  ['patroni-leader-kill', 'inconclusive', [], [], false],
  ['patroni-leader-kill:other', 'passed', [], [], false],
  ['from-a-file', 'passed', [], ['another'], false],
  ['from-a-file', 'passed', [], ['another', 'from-a-file'], true],
  ['host-cut:db1', 'passed', ['patroni-leader-kill', 'host-cut:db2'], [], false],
  ['host-cut:db1', 'passed', ['patroni-leader-kill'], [], true],
  [podDrill, 'failed', [], [], true],
])(
  "whether the baseline's %s, %s, is missed if %j run and %j are skipped",
  (drill, verdict, running, skipped, isMissed) => {
    const codes = listCodes({
      baseline: [{ drill, verdict } as DrillReport],
      drills: running.map((id) => toSuiteDrill(id)),
      skipped: skipped.map((id) => ({ drill: id, why: 'it has no replica', codes: ['precondition.no-target'] })),
    });
    expect(codes).toEqual(isMissed ? ['drill.baseline-skipped'] : []);
  },
);
