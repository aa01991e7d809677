import { expect, test } from 'vitest';
import { fixOf, problemsOf } from '../../source/model/finding.ts';
import { assessSnapshot } from '../../source/stack/assess.ts';
import { groupByCause } from '../../source/stack/causes/groups.ts';
import * as h from '../helpers/snapshots.ts';

const healthy = h.healthySnapshot({ project: { profiles: [], inactiveServices: [], upCommand: 'paws-top up .' } });
const services = healthy.containers.map(({ service }) => service ?? '');

function assess(...changes: readonly h.Modifier[]) {
  const report = assessSnapshot(h.withChanges(healthy, ...changes));
  const problems = problemsOf(report.verdict);
  return { report, problems, roots: groupByCause(problems).flatMap(({ roots }) => roots) };
}

test.each<[string, (service: string) => number]>([
  ['a kill', () => 137],
  ['a reboot', () => 255],
  ['a stop', () => 0],
  ['a restart of the engine', (service) => ({ backend: 1, patroni1: 137, patroni2: 1 })[service] ?? 0],
])('after %s of every container, there is one cause, and its fix is up', (_, exitCodeOf) => {
  const { report, roots } = assess(...services.map((service) => h.stopped(service, exitCodeOf(service))));
  expect(report.verdict.level).toBe('down');
  expect(roots).toMatchObject([{ code: 'containers.project-stopped', fix: expect.stringMatching(/paws-top up \.$/) }]);
});

test('containers that have all failed by themselves are not a stopped project', () => {
  const { roots } = assess(...services.map((service) => h.stopped(service, 1)));
  expect(roots.map(({ code }) => code)).not.toContain('containers.project-stopped');
});

test.each([
  ['patroni', ['patroni1', 'patroni2', 'patroni3']],
  ['patroni', ['patroni2']],
  ['redis', ['redis1', 'redis2', 'redis3']],
  ['redis', ['redis1']],
] as const)('%s is down while %j start, and the only advice is to wait', (system, members) => {
  const { report, roots } = assess(...members.map((member) => h.starting(member)));
  expect(report[system]?.verdict).toBe('down');
  expect(new Set(roots.map(fixOf))).toEqual(new Set(['Wait.']));
});

test.each(['patroni3', 'redis3'])('a starting replica, %s, is no outage', (member) => {
  expect(assess(h.starting(member)).report.verdict.level).toBe('degraded');
});

test('no replica is ruled out as the leader while another member starts', () => {
  const withoutSyncStandby = h.withMemberStatus('patroni', 'patroni1', () => ({ syncStandby: false }));
  const { problems, roots } = assess(h.noLeader, withoutSyncStandby, h.starting('patroni2'));
  expect(problems.map(({ code }) => code)).not.toContain('patroni.no-candidate');
  expect(roots).toMatchObject([{ code: 'patroni.member-starting', member: 'patroni2' }]);
});

test.each([[['redis1']], [['redis1', 'redis2']], [['redis1', 'redis2', 'redis3']]])(
  'while %j are stopped, every fix for Redis is up',
  (members) => {
    const { roots } = assess(...members.map((member) => h.stopped(member)));
    const fixes = roots.filter(({ system }) => system === 'redis').map(fixOf);
    expect(fixes).toEqual(members.map(() => expect.stringMatching(/^Run `paws-top up \.`/)));
  },
);
