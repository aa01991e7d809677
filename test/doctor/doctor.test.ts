import { expect, test } from 'vitest';
import { displayWidth } from '../../source/base/format.ts';
import { formatDoctorOutput } from '../../source/commands/doctor/doctor.ts';
import { doctorChecks } from '../../source/doctor/checks.ts';
import { evaluateChecks } from '../../source/doctor/diagnose.ts';
import { createDoctor } from '../../source/doctor/doctor.ts';
import { suggestFixForReason } from '../../source/doctor/doctor-hints.ts';
import { assessSnapshot } from '../../source/stack/assess.ts';
import type { Diagnosis, DoctorEntry } from '../../source/systems/contract/diagnosis/check.ts';
import type { DoctorFacts } from '../../source/systems/contract/diagnosis/doctor-facts.ts';
import {
  engineLost,
  healthySnapshot,
  type Modifier,
  silent,
  stopped,
  withChanges,
  withContainerFields,
} from '../helpers/snapshots.ts';
import { healthyMachine, machineProblemCases } from './machine-cases.ts';

const diagnosisOf = (facts: DoctorFacts): Diagnosis => evaluateChecks(facts, doctorChecks, { at: 0, tookMs: 1_420 });
const allFindings = machineProblemCases.flatMap(({ facts }) => diagnosisOf(facts).findings);
const unhealthyDiagnosis: Diagnosis = {
  ...diagnosisOf(healthyMachine),
  findings: allFindings,
  unread: ['the clock: no answer'],
};
const plain = { color: false, width: 80 };

test('each finding is printed with its problem, evidence, reason, fix and source, within 80 columns', () => {
  const text = formatDoctorOutput(unhealthyDiagnosis, plain);
  for (const { subject, text: what, why, how } of allFindings) {
    const unwrapped = text.replaceAll(/\n {9}/g, ' ');
    const prefix = subject === null || what.startsWith(`${subject} `) ? '' : `${subject}: `;
    for (const fragment of [prefix + what, why, how]) expect(unwrapped).toContain(fragment);
  }
  // Commands are not wrapped.
  const wide = text.split('\n').filter((line) => displayWidth(line) > 80);
  expect(wide.filter((line) => !/^ {2}fix {4}[a-z]|^ {9}[a-z]/.test(line))).toEqual([]);
  expect(text).toMatch(/\n\d+ checks, \d+ findings, in 1\.4 s.* "paws"\n.+:\n {2}- the clock: no answer$/);
});

test('a diagnosis without findings is printed as one line', () => {
  const text = formatDoctorOutput(diagnosisOf(healthyMachine), plain);
  expect(text).toMatch(/^\d\d checks, no findings, in 1\.4 s.* "paws"$/);
});

test('color adds no information to the text, and ASCII output is supported', () => {
  const text = formatDoctorOutput(unhealthyDiagnosis, { ...plain, color: true });
  expect(text).toContain('\x1b[31mbad\x1b[39m');
  expect(text).toContain('\x1b[33mwarning\x1b[39m');
  expect(text.replaceAll(/\x1b\[\d+m/g, '')).toBe(formatDoctorOutput(unhealthyDiagnosis, plain));
  expect(formatDoctorOutput(unhealthyDiagnosis, { ...plain, ascii: true })).toMatch(/^[\x20-\x7e\n]*$/);
});

test('without a stack only the machine is checked, and the summary mentions that', () => {
  const diagnosis = diagnosisOf({ ...healthyMachine, containers: [] });
  expect(diagnosis.checks).toBeLessThan(doctorChecks.length / 2);
  expect(formatDoctorOutput(diagnosis, plain)).toMatch(/^\d+ checks, no findings, in 1\.4 s.*no stack.*$/);
});

test('concurrent requests share one examination, and listeners are notified of its start and end', async () => {
  const answer = Promise.withResolvers<Diagnosis>();
  let calls = 0;
  const doctor = createDoctor(() => {
    calls += 1;
    return answer.promise;
  });
  const notifications: boolean[] = [];
  const unsubscribe = doctor.latest.subscribe(() => notifications.push(doctor.status().isRunning));
  const both = [doctor.examine(), doctor.examine()];
  expect(doctor.latest.get()).toBe(null);
  answer.resolve(unhealthyDiagnosis);
  expect(await Promise.all(both)).toEqual([unhealthyDiagnosis, unhealthyDiagnosis]);
  expect(calls).toBe(1);
  expect(notifications).toEqual([true, false]);
  expect(doctor.latest.get()).toBe(unhealthyDiagnosis);
  unsubscribe();
  await doctor.examine();
  expect(calls).toBe(2);
  expect(notifications).toHaveLength(2);
});

test('a failed examination keeps the previous diagnosis and reports the error', async () => {
  let fails = false;
  const doctor = createDoctor(async () => {
    if (fails) throw new Error('the engine went away');
    return unhealthyDiagnosis;
  });
  await doctor.examine();
  fails = true;
  await expect(doctor.examine()).rejects.toThrow('the engine went away');
  expect(doctor.latest.get()).toBe(unhealthyDiagnosis);
  expect(doctor.status()).toEqual({ isRunning: false, error: 'the engine went away' });
});

const hints = (
  findings: readonly DoctorEntry[],
  allowsActions: boolean,
  ...changes: readonly Modifier[]
): (string | null)[] => {
  const now = assessSnapshot(withChanges(healthySnapshot(), ...changes));
  return now.verdict.reasons.map((reason) => suggestFixForReason(reason, { report: now, findings, allowsActions }));
};

test.each([
  ['a stopped container', stopped('redis2')],
  ['a paused container', withContainerFields('etcd1', { state: 'paused' })],
  ['a restarting container', withContainerFields('redis2', { state: 'restarting' })],
  ['a failing health check', withContainerFields('backend', { health: 'unhealthy' })],
  ['an unresponsive member', silent('redis2', 9_000)],
] as const)('the hint for %s, with and without action keys', (_, change) => {
  expect({ withKeys: hints([], true, change)[0], withoutKeys: hints([], false, change)[0] }).toMatchSnapshot();
});

test('a hint prefers the doctor’s finding for the same member, matched by member or container name', () => {
  const paused = allFindings.filter(({ check }) => check === 'containers.paused');
  expect(hints(paused, true, withContainerFields('etcd1', { state: 'paused' }))[0]).toBe(
    'docker unpause paws-etcd1-1 (D)',
  );
  const member = paused.map((finding) => ({ ...finding, subject: 'etcd1', mend: 'Run this:\nthe command' }));
  expect(hints(member, true, withContainerFields('etcd1', { state: 'paused' }))[0]).toBe('the command (D)');
});

test('the hint suggests starting the engine if there is none, and otherwise starting a stack', () => {
  const emptyStack: Modifier = (snapshot) => ({
    ...snapshot,
    containers: [],
    etcd: null,
    patroni: null,
    redis: null,
    sentinel: null,
  });
  expect(hints([], true, emptyStack)).toEqual([expect.stringContaining('paws-top up')]);
  expect(hints([], true, emptyStack, engineLost())).toEqual([expect.stringMatching(/engine.*\bD\b/)]);
});
