import { expect, test } from 'vitest';
import { createKnownProblemCheck } from '../../../source/evidence/inspect.ts';
import { assessSnapshot } from '../../../source/stack/assess.ts';
import { primary, snapshotOf, stopped } from './servers.ts';

test('a stopped server that has never answered forms no cluster of its own', () => {
  const report = assessSnapshot(snapshotOf(primary('db'), stopped({ name: 'db-test', status: null })));
  expect(report.clusters).toBeUndefined();
  expect(report.verdict.level).toBe('degraded');
});

test('a cluster that is down does not keep another from being inspected', () => {
  const report = assessSnapshot(snapshotOf(primary('a'), stopped(primary('b', { systemId: '8' }))));
  const hasKnownProblem = createKnownProblemCheck(report);
  expect(['a', 'b'].map((name) => hasKnownProblem('postgres', name))).toEqual([false, true]);
});
