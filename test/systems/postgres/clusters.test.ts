import { expect, test } from 'vitest';
import { createKnownProblemCheck } from '../../../source/evidence/rules/input.ts';
import { assessSnapshot } from '../../../source/stack/assess.ts';
import { primary, snapshotOf, stopped } from './servers.ts';

const unseen = stopped({ name: 'db-test', status: null });

test('a stopped server that nothing links to another is down, as a cluster of its own', () => {
  const report = assessSnapshot(snapshotOf(primary('db'), unseen));
  expect(report.clusters).toMatchObject([
    { name: 'db', verdict: 'ok' },
    { name: 'db-test', verdict: 'down' },
  ]);
});

test.each([
  ['an idle slot', { physicalSlots: [{ name: 'slot', isActive: false, wasUsed: true }] }],
  ['a promotion', { timeline: 2 }],
  ['a missing sync standby', { synchronousStandbyNames: '*' }],
])('a stopped server is taken for a member of the cluster that shows %s', (_, sign) => {
  const report = assessSnapshot(snapshotOf(primary('a', { systemId: '8' }), primary('db', sign), unseen));
  expect(report.clusters?.map(({ members }) => members.map(({ name }) => name))).toEqual([['a'], ['db', 'db-test']]);
});

test('a stopped server whose files name its primary is a member of that cluster', () => {
  const snapshot = snapshotOf(primary('db'), unseen);
  const postgres = (snapshot.postgres ?? []).map((member) => ({ ...member, declaredSet: [member.name, 'db'] }));
  const report = assessSnapshot({ ...snapshot, postgres });
  expect([report.clusters, report.verdict.level]).toEqual([undefined, 'degraded']);
});

test('a cluster that is down does not keep another from being inspected', () => {
  const report = assessSnapshot(snapshotOf(primary('a'), stopped(primary('b', { systemId: '8' }))));
  const hasKnownProblem = createKnownProblemCheck(report);
  expect(['a', 'b'].map((name) => hasKnownProblem('postgres', name))).toEqual([false, true]);
});
