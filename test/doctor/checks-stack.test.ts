import { expect, test } from 'vitest';
import { doctorChecks, stackChecks } from '../../source/doctor/checks.ts';
import { evaluateChecks } from '../../source/doctor/diagnose.ts';
import type { DoctorFacts } from '../../source/systems/contract/diagnosis/doctor-facts.ts';
import { evidenceCases } from './evidence-cases.ts';
import { healthyFacts, recordedMember, recordedStatusOf } from './healthy.ts';
import { proxyCases } from './proxy-cases.ts';
import { stackCases as recorded, recoveredSlowReplica } from './stack-cases.ts';

const cases = [...recorded, ...proxyCases, ...evidenceCases];

const findings = (facts: DoctorFacts) =>
  stackChecks.flatMap((check) => check.find(facts).map(({ text }) => `${check.id}: ${text}`));

test.each(['full', 'minimal'] as const)('the healthy stack has no findings: %s', (profile) => {
  expect(findings(healthyFacts(profile) as DoctorFacts)).toEqual([]);
});

test.each(cases)('$id: $when', ({ id, facts, expected }) => {
  const checks = doctorChecks.filter((candidate) => candidate.id === id);
  const problems = evaluateChecks(facts, checks, { at: 0, tookMs: 0 }).findings;
  expect(problems.map(({ level, subject }) => ({ level, subject }))).toEqual(
    expected.map(({ level, subject }) => ({ level, subject })),
  );
  for (const [index, { text }] of expected.entries()) expect(problems[index]?.text).toMatch(text);
  for (const { how } of problems) expect(how).not.toBe('');
});

test('a running replica that cannot replicate gets only a replication finding, not a restart loop finding', () => {
  const following = cases.filter(({ id }) => id === 'patroni.stream' || id === 'redis.link');
  expect(following.length).toBeGreaterThan(2);
  for (const { id, facts } of following) expect(findings(facts)).toEqual([expect.stringMatching(`^${id}: `)]);
});

test('errors that an unresponsive replica logged before its link recovered are not reported', () => {
  expect(findings(recoveredSlowReplica)).toEqual([]);
});

test('every check has a test case and a unique ID', () => {
  const covered = new Set(cases.map(({ id }) => id));
  expect(stackChecks.map(({ id }) => id).filter((id) => !covered.has(id))).toEqual([]);
  expect(new Set(stackChecks.map(({ id }) => id)).size).toBe(stackChecks.length);
});

test('every check has a description, a reason, a fix and a source', () => {
  for (const { id, what, why, fix, source } of stackChecks) {
    for (const text of [what, why, fix, source])
      expect({ id, text }).toEqual({ id, text: expect.stringMatching(/^\S.{3,}\S$/s) });
    expect({ id, why }).toEqual({ id, why: expect.stringMatching(/\.$/) });
  }
});

test('facts that could not be read produce no findings', () => {
  const facts = healthyFacts();
  const empty = { ...facts, stackState: null, containers: [], patroni: [], redis: [], sentinel: [], etcd: [] };
  expect(findings(empty as DoctorFacts)).toEqual([]);
  for (const member of facts.patroni)
    Object.assign(member, { config: null, postgres: null, patronictl: null, usesRewind: null });
  for (const member of facts.sentinel) {
    Object.assign(member, { configFile: null, isConfigPersistent: null, announceHostnames: null });
    for (const monitored of member.monitors) monitored.authPassSet = null;
  }
  for (const { member } of facts.etcd) {
    const blank = {
      roster: null,
      leaderChanges: null,
      uptimeMs: null,
      fsyncP99Ms: null,
    };
    Object.assign(facts.etcd.find((candidate) => candidate.member === member) ?? {}, blank, { device: null });
  }
  expect(findings(facts as DoctorFacts)).toEqual([]);
});

test('standalone Redis servers may be configured differently and need no replication settings', () => {
  const facts = healthyFacts();
  facts.sentinel = [];
  if (facts.stackState) facts.stackState.snapshot.sentinel = null;
  for (const { member, config } of facts.redis) {
    Object.assign(recordedStatusOf(facts, 'redis', member), {
      role: 'master',
      masterAddress: null,
      link: null,
      replicas: [],
    });
    Object.assign(config, { appendonly: 'no', save: '' });
  }
  for (const node of facts.redis)
    Object.assign(node, { masterauthSet: false, requirepassSet: node.member === 'redis2' });
  expect(findings(facts as DoctorFacts)).toEqual([]);
});

test('without Sentinels, a missing masterauth is only a warning and replica priorities are ignored', () => {
  const facts = healthyFacts();
  facts.sentinel = [];
  if (facts.stackState) facts.stackState.snapshot.sentinel = null;
  for (const { member } of facts.redis) recordedStatusOf(facts, 'redis', member).neverMaster = true;
  recordedMember(facts.redis, 'redis1').masterauthSet = false;
  const diagnosis = evaluateChecks(facts as DoctorFacts, stackChecks, { at: 0, tookMs: 0 });
  const levels = diagnosis.findings.map(({ check, level }) => [check, level]);
  expect(levels).toEqual([['redis.masterauth', 'warning']]);
});

test('a stack without replicas gets no findings about asynchronous replication or masterauth', () => {
  const facts = healthyFacts('minimal');
  for (const member of facts.patroni) Object.assign(member.config ?? {}, { synchronous_mode: false });
  for (const node of facts.redis) node.masterauthSet = false;
  expect(findings(facts as DoctorFacts)).toEqual([]);
});

test.each([
  ['paws', 0],
  ['paws/redis1', 0],
  ['other', 1],
])('while the Sentinels of %s have not found each other, the quorum of paws has %i findings', (cluster, count) => {
  const facts = healthyFacts();
  for (const monitor of facts.sentinel.flatMap(({ monitors }) => monitors)) monitor.quorum = 9;
  const code = 'sentinel.undiscovered-peer';
  facts.stackState?.report.verdict.reasons.push({ system: 'sentinel', code, level: 'degraded', text: '', cluster });
  expect(findings(facts as DoctorFacts).filter((line) => line.startsWith('sentinel.quorum'))).toHaveLength(count);
});
