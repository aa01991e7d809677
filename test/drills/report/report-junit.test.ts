import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { validateXML } from 'xmllint-wasm';
import { formatJunit } from '../../../source/drills/report/report-junit.ts';
import type { DrillReport } from '../../../source/model/drills/report.ts';
import * as reports from '../../helpers/drill-reports.ts';

const schema = readFileSync(join(import.meta.dirname, '..', '..', 'fixtures', 'junit.xsd'), 'utf8');
const validate = async (xml: string) => {
  const { valid, errors } = await validateXML({ xml, schema });
  return { valid, errors: errors.map(({ message }) => message) };
};
const nothingWrong = { valid: true, errors: [] };
const { patroniLeaderKill, redisFailover, inconclusiveReport, notRunReport, cascade, failed, repeatedRunReports } =
  reports;
const reportsByName = {
  patroniLeaderKill,
  redisFailover,
  inconclusive: inconclusiveReport,
  notRun: notRunReport,
  cascade,
  failed,
};

test.each(Object.entries(reportsByName))('%s is valid against the JUnit schema', async (_, report) => {
  expect(await validate(formatJunit([report]))).toEqual(nothingWrong);
});

test('several reports in one file are valid, and the totals are correct', async () => {
  const xml = formatJunit([...Object.values(reportsByName), ...repeatedRunReports]);
  expect(await validate(xml)).toEqual(nothingWrong);
  expect(xml).toMatch(/<testsuites name="paws-top drill" tests="23" failures="2" errors="1" time="[0-9]+\.[0-9]{3}">/);
  expect(xml.match(/<testcase /g)).toHaveLength(23);
  expect(xml.match(/<failure /g)).toHaveLength(2);
});

test('the validator rejects an invalid file', async () => {
  const wrong = await validate(formatJunit([patroniLeaderKill]).replace('tests="2"', 'tests="two"'));
  expect(wrong).toEqual({ valid: false, errors: expect.arrayContaining([expect.stringContaining('tests')]) });
});

test('each system is a test case timed by its recovery, and healing is a test case too', () => {
  const xml = formatJunit([cascade]);
  for (const [name, time] of [
    ['patroni', '27.118'],
    ['redis', '3.318'],
    ['etcd', '0.148'],
    ['healed', '0.000'],
  ])
    expect(xml).toContain(`<testcase name="${name}" classname="paws-top.cascade" time="${time}"`);
  expect(xml).toContain('lost: cascademn7m01-000058, acked by redis1 at −0.048 s');
});

test('a failed drill is a failure with its reasons, even if only the healing failed', () => {
  expect(formatJunit([failed])).toContain(`<failure message="${failed.systems[0]?.failures.join('; ')}"`);
  const unhealed: DrillReport = {
    ...patroniLeaderKill,
    healed: false,
    verdict: 'failed',
    why: 'The stack is not fully healed.',
  };
  expect(formatJunit([unhealed])).toMatch(
    /tests="2" failures="1" errors="0"[\s\S]*<testcase name="healed"[^>]*>\n +<failure /,
  );
});

test('an inconclusive drill is an error and a drill that was not run is skipped, so neither passes', () => {
  expect(formatJunit([inconclusiveReport])).toMatch(
    /failures="0" errors="1"[\s\S]*<testcase name="patroni"[^>]*>\n +<error message="patroni: data loss is unknown/,
  );
  expect(formatJunit([notRunReport])).toMatch(
    /skipped="1"[\s\S]*<testcase name="verdict"[^>]*>\n +<skipped message="etcd3 is missing/,
  );
  const odd: DrillReport = { ...patroniLeaderKill, verdict: 'failed', why: 'another reason' };
  expect(formatJunit([odd])).toMatch(/<testcase name="verdict"[^>]*>\n +<failure message="another reason"/);
});

test('a drill that has passed with an unknown loss is no error, and says that the loss is unknown', () => {
  const systems = redisFailover.systems.map((result) => ({
    ...result,
    failures: [],
    writes: { ...result.writes, lost: null },
  }));
  const xml = formatJunit([{ ...redisFailover, verdict: 'passed', systems }]);
  expect(xml).toContain('failures="0" errors="0"');
  expect(xml).toContain('data loss (RPO): unknown');
});

test('runs of the same drill get distinct names', () => {
  const xml = formatJunit(repeatedRunReports);
  expect(xml).toContain('<testsuite name="patroni-leader-kill (run 1)"');
  expect(xml).toContain('<testcase name="patroni (run 5)"');
});

test('untrusted text is escaped, and characters that XML forbids are removed', async () => {
  const hostile = "</system-out>]]>&amp;\"<x a='1'>\u0000\u0007\u001b[31mred\u001b[0m\ud800\ufffe🐘";
  const xml = formatJunit([
    {
      ...failed,
      target: hostile,
      why: hostile,
      timeline: [{ atMs: 0, source: 'docker', text: hostile }],
      systems: failed.systems.map((result) => ({ ...result, failures: [hostile] })),
    },
  ]);
  expect(await validate(xml)).toEqual(nothingWrong);
  expect(xml).toContain("&lt;/system-out&gt;]]&gt;&amp;amp;&quot;&lt;x a='1'&gt;red🐘");
});
