import { expect, test } from 'vitest';
import { doctorChecks, stackChecks } from '../../source/doctor/checks.ts';
import { evaluateChecks } from '../../source/doctor/diagnose.ts';
import type { DoctorFacts } from '../../source/systems/contract/diagnosis/doctor-facts.ts';
import { redisSettings } from '../../source/systems/redis/diagnosis/facts.ts';
import { evidenceCases } from './evidence-cases.ts';
import { healthyFacts, recordedFact, recordedStatusOf } from './healthy.ts';
import { proxyCases } from './proxy-cases.ts';
import { changeMonitors, stackCases as recorded } from './stack-cases.ts';

const cases = [...recorded, ...proxyCases, ...evidenceCases];

const redisNodes = ['redis1', 'redis2', 'redis3'];

const findings = (facts: DoctorFacts) =>
  evaluateChecks(facts, stackChecks, { at: 0, tookMs: 0 }).findings.map(({ check, text }) => `${check}: ${text}`);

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
  for (const { how, mend } of problems) expect([how, mend]).not.toContain('');
});

test('a running replica that cannot replicate gets only a replication finding, not a restart loop finding', () => {
  const following = cases.filter(({ id }) => id === 'patroni.stream' || id === 'redis.link');
  expect(following.length).toBeGreaterThan(2);
  for (const { id, facts } of following) expect(findings(facts)).toEqual([expect.stringMatching(`^${id}: `)]);
});

test('every check has a test case and a unique ID', () => {
  const covered = new Set(cases.map(({ id }) => id));
  expect(stackChecks.map(({ id }) => id).filter((id) => !covered.has(id))).toEqual([]);
  expect(new Set(stackChecks.map(({ id }) => id)).size).toBe(stackChecks.length);
});

test('every check has a description, a reason and a source', () => {
  for (const { id, what, why, source } of stackChecks) {
    for (const text of [what, why, source])
      expect({ id, text }).toEqual({ id, text: expect.stringMatching(/^\S.{3,}\S$/s) });
    expect({ id, why }).toEqual({ id, why: expect.stringMatching(/\.$/) });
  }
});

test('facts that could not be read produce no findings', () => {
  const facts = { ...healthyFacts(), memberFacts: {} } as DoctorFacts;
  expect(findings(facts)).toEqual([]);
  expect(findings({ ...facts, stackState: null, containers: [] })).toEqual([]);
});

test('standalone Redis servers may be configured differently and need no replication settings', () => {
  const facts = healthyFacts();
  if (facts.stackState) facts.stackState.snapshot.sentinel = null;
  for (const member of redisNodes) {
    Object.assign(recordedStatusOf(facts, 'redis', member), {
      role: 'master',
      masterAddress: null,
      link: null,
      replicas: [],
    });
    const requirepass = member === 'redis2' ? '#hidden' : '';
    Object.assign(recordedFact(facts, redisSettings, member), {
      appendonly: 'no',
      save: '',
      masterauth: '',
      requirepass,
    });
  }
  expect(findings(facts as DoctorFacts)).toEqual([]);
});

test('without Sentinels, a missing masterauth is only a warning and replica priorities are ignored', () => {
  const facts = healthyFacts();
  if (facts.stackState) facts.stackState.snapshot.sentinel = null;
  for (const member of redisNodes) recordedStatusOf(facts, 'redis', member).neverMaster = true;
  recordedFact(facts, redisSettings, 'redis1').masterauth = '';
  const diagnosis = evaluateChecks(facts as DoctorFacts, stackChecks, { at: 0, tookMs: 0 });
  const levels = diagnosis.findings.map(({ check, level }) => [check, level]);
  expect(levels).toEqual([['redis.masterauth', 'warning']]);
});

test('a stack without replicas gets no findings about asynchronous replication or masterauth', () => {
  const facts = healthyFacts('minimal');
  Object.assign(recordedStatusOf(facts, 'patroni', 'patroni1').settings ?? {}, { synchronousMode: 'off' });
  recordedFact(facts, redisSettings, 'redis1').masterauth = '';
  expect(findings(facts as DoctorFacts)).toEqual([]);
});

test.each([
  ['paws', 0],
  ['paws/redis1', 0],
  ['other', 1],
])('while the Sentinels of %s have not found each other, the quorum of paws has %i findings', (cluster, count) => {
  const facts = healthyFacts();
  changeMonitors(facts, { quorum: 9 });
  const code = 'sentinel.undiscovered-peer';
  facts.stackState?.report.verdict.reasons.push({ system: 'sentinel', code, level: 'degraded', text: '', cluster });
  expect(findings(facts as DoctorFacts).filter((line) => line.startsWith('sentinel.quorum'))).toHaveLength(count);
});
