import { expect, test } from 'vitest';
import { width } from '../../source/base/format.ts';
import { doctorText } from '../../source/commands/doctor/doctor-text.ts';
import { checks } from '../../source/doctor/checks.ts';
import { createDoctor, diagnose } from '../../source/doctor/doctor.ts';
import { hintFor } from '../../source/doctor/doctor-hints.ts';
import type { DoctorFacts } from '../../source/doctor/facts-types.ts';
import { report } from '../../source/stack/assess.ts';
import type { Diagnosis, Finding } from '../../source/systems/kit/check.ts';
import {
  engineLost,
  having,
  healthySnapshot,
  type Modifier,
  silent,
  stopped,
  withContainerFields,
} from '../helpers/snapshots.ts';
import { healthyMachine, machineProblemCases } from './machine-ailments.ts';

const diagnosisOf = (facts: DoctorFacts): Diagnosis => diagnose(facts, checks, { at: 0, tookMs: 1_420 });
const allFindings = machineProblemCases.flatMap(({ facts }) => diagnosisOf(facts).findings);
const unhealthyDiagnosis: Diagnosis = {
  ...diagnosisOf(healthyMachine),
  findings: allFindings,
  unread: ['the clock: nobody said'],
};
const plain = { color: false, width: 80 };

test('each finding is printed with its problem, evidence, reason, fix and source, within 80 columns', () => {
  const text = doctorText(unhealthyDiagnosis, plain);
  for (const { subject, text: what, why, how } of allFindings) {
    const unwrapped = text.replaceAll(/\n {9}/g, ' ');
    for (const fragment of [`${subject === null ? '' : `${subject}: `}${what}`, why, how])
      expect(unwrapped).toContain(fragment);
  }
  // Commands are not wrapped.
  const wide = text.split('\n').filter((line) => width(line) > 80);
  expect(wide.filter((line) => !/^ {2}mend {3}[a-z]|^ {9}[a-z]/.test(line))).toEqual([]);
  expect(text).toMatch(
    /\n\d+ checks, \d+ findings, in 1\.4 s: the machine and the stack "paws"\nNot looked at:\n {2}- the clock: nobody said$/,
  );
});

test('a diagnosis without findings is printed as one line', () => {
  const text = doctorText(diagnosisOf(healthyMachine), plain);
  expect(text).toMatch(/^\d\d checks, no finding, in 1\.4 s: the machine and the stack "paws"$/);
});

test('color adds no information to the text, and ASCII output is supported', () => {
  const text = doctorText(unhealthyDiagnosis, { ...plain, color: true });
  expect(text).toContain('\x1b[31mbad\x1b[39m');
  expect(text).toContain('\x1b[33mwarning\x1b[39m');
  expect(text.replaceAll(/\x1b\[\d+m/g, '')).toBe(doctorText(unhealthyDiagnosis, plain));
  expect(doctorText(unhealthyDiagnosis, { ...plain, ascii: true })).toMatch(/^[\x20-\x7e\n]*$/);
});

test('without a stack only the machine is checked, and the summary mentions that', () => {
  const diagnosis = diagnosisOf({ ...healthyMachine, containers: [] });
  expect(diagnosis.checks).toBeLessThan(checks.length / 2);
  expect(doctorText(diagnosis, plain)).toMatch(
    /^\d+ checks, no finding, in 1\.4 s: the machine; there is no stack here$/,
  );
});

test('concurrent requests share one examination, and listeners are notified of its start and end', async () => {
  const answer = Promise.withResolvers<Diagnosis>();
  let calls = 0;
  const doctor = createDoctor(() => {
    calls += 1;
    return answer.promise;
  });
  const notifications: boolean[] = [];
  const unsubscribe = doctor.latest.subscribe(() => notifications.push(doctor.doing().looking));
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
  expect(doctor.doing()).toEqual({ looking: false, trouble: 'the engine went away' });
});

const hints = (findings: readonly Finding[], keys: boolean, ...changes: readonly Modifier[]): (string | null)[] => {
  const now = report(having(healthySnapshot(), ...changes));
  return now.verdict.reasons.map((reason) => hintFor(reason, { report: now, findings, keys }));
};

test.each([
  [
    'a stopped container is started, by a key where keys may',
    [stopped('redis2')],
    'S on its row, or docker start paws-redis2-1',
  ],
  [
    'a paused one goes on',
    [withContainerFields('etcd1', { state: 'paused' })],
    'x on its row, or docker unpause paws-etcd1-1',
  ],
  [
    'one that starts again and again has said why',
    [withContainerFields('redis2', { state: 'restarting' })],
    'its logs say why it ends (l)',
  ],
  [
    'one whose health check fails too',
    [withContainerFields('backend', { health: 'unhealthy' })],
    'its logs say what fails (l)',
  ],
  ['of one that is silent nobody knows without a closer look', [silent('redis2', 9_000)], null],
] as const)('a hint: %s', (_, changes, hint) => {
  expect(hints([], true, ...changes)[0]).toBe(hint);
  expect(hints([], false, ...changes)[0]).toBe(hint?.replace(/^\w on its row, or /, '') ?? null);
});

test('a hint prefers the doctor’s finding for the same member, matched by member or container name', () => {
  const paused = allFindings.filter(({ check }) => check === 'containers.paused');
  expect(hints(paused, true, withContainerFields('etcd1', { state: 'paused' }))[0]).toBe(
    'docker unpause paws-etcd1-1 (D)',
  );
  const member = paused.map((finding) => ({ ...finding, subject: 'etcd1', mend: 'Look there:\nthat one' }));
  expect(hints(member, true, withContainerFields('etcd1', { state: 'paused' }))[0]).toBe('that one (D)');
});

test('the hint for a missing container is paws-top up for the shipped stack, and docker compose up otherwise', () => {
  const foreign: Modifier = (snapshot) => ({
    ...snapshot,
    containers: snapshot.containers.map((each) => ({ ...each, image: 'redis' })),
  });
  const gone = withContainerFields('redis2', { state: 'missing' });
  expect(hints([], true, gone)[0]).toBe('paws-top up makes it again');
  expect(hints([], true, gone, foreign)[0]).toBe('docker compose up --detach redis2 makes it again');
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
  expect(hints([], true, emptyStack)).toEqual(['paws-top up starts a stack']);
  expect(hints([], true, emptyStack, engineLost())).toEqual(['start the engine; the doctor says how (D)']);
});
