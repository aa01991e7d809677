import { expect, test } from 'vitest';
import { StackError } from '../../../source/base/errors.ts';
import { doctorChecks } from '../../../source/doctor/checks.ts';
import { evaluateChecks } from '../../../source/doctor/diagnose.ts';
import { createDoctor } from '../../../source/doctor/doctor.ts';
import type { Diagnosis, Doctor } from '../../../source/systems/contract/diagnosis/check.ts';
import type { DoctorFacts } from '../../../source/systems/contract/diagnosis/doctor-facts.ts';
import { healthyMachine, machineProblemCases } from '../../doctor/machine-cases.ts';
import { healthySnapshot, now, stopped, withChanges, withContainerFields } from '../../helpers/snapshots.ts';
import { fakeDrills, progress } from './fake-drills.ts';
import { openScreen, viewOf } from './screen.ts';

const sizes = [
  [120, 40],
  [80, 24],
  [60, 15],
] as const;

const examined = (facts: DoctorFacts): Diagnosis => evaluateChecks(facts, doctorChecks, { at: now, tookMs: 1_420 });
const factsFailing = (check: string): DoctorFacts => {
  const found = machineProblemCases.find((each) => each.check === check);
  if (found === undefined) throw new Error(`no problem case for ${check}`);
  return found.facts;
};

/** Facts with a paused container, two default passwords, leftover firewall rules and one item that could not be read. */
const unhealthyFacts: DoctorFacts = {
  ...factsFailing('machine.address-rules'),
  stackState: factsFailing('containers.paused').stackState,
  containers: factsFailing('containers.paused').containers.map((each) =>
    /^(redis1|redis2)$/.test(each.container.service ?? '') ? { ...each, env: { REDIS_PASSWORD: 'redis' } } : each,
  ),
  readFailures: ['configuration drift: the containers were created by Compose 2.20.2, but this is 2.26.1'],
};

/** A doctor that returns the given results one after another and then repeats the last one. */
function doctorOf(...answers: readonly (Diagnosis | Error | Promise<Diagnosis>)[]): {
  doctor: Doctor;
  requests: () => number;
} {
  let runs = 0;
  const doctor = createDoctor(async () => {
    const answer = answers[Math.min(runs, answers.length - 1)];
    runs += 1;
    if (answer instanceof Error) throw answer;
    if (answer === undefined) throw new Error('the doctor was given no answer');
    return answer;
  });
  return { doctor, requests: () => runs };
}

const never = new Promise<Diagnosis>(() => {});

const situations: readonly {
  readonly name: string;
  readonly answer: Diagnosis | Promise<Diagnosis>;
  readonly until: RegExp;
  readonly facts: readonly RegExp[];
}[] = [
  {
    name: 'findings',
    answer: examined(unhealthyFacts),
    until: /\d+ checks, 4 findings, in 1\.4 s/,
    facts: [/✖ etcd1 is paused/, /found +paws-top status: etcd\.member-down/, /why +A paused/],
  },
  {
    name: 'none',
    answer: examined(healthyMachine),
    until: /\d+ checks, no findings?, in 1\.4 s/,
    facts: [/● \d+ checks found no problems\./],
  },
  { name: 'looking', answer: never, until: /checking …/, facts: [/Checking the host/] },
  {
    name: 'engine-lost',
    answer: examined(factsFailing('machine.engine')),
    until: /1 finding, in/,
    facts: [/\(machine\.engine\)/, /fix +sudo dockerd/],
  },
];

for (const [columns, rows] of sizes) {
  for (const { name, answer, until, facts } of situations) {
    test(`the doctor: ${name}, at ${columns}×${rows}`, async () => {
      const screen = await openScreen({ size: [columns, rows], doctor: doctorOf(answer).doctor });
      screen.type('D');
      const text = await screen.until(until);
      for (const fact of facts) expect(text).toMatch(fact);
      expect(text.split('\n').length).toBeLessThanOrEqual(rows);
      await expect(`${text}\n`).toMatchFileSnapshot(`doctor-${name}-${columns}x${rows}.txt`);
    });
  }
}

test('findings of one check share their explanation, can be filtered, and are followed by the items that were not checked', async () => {
  const screen = await openScreen({ size: [120, 60], doctor: doctorOf(examined(unhealthyFacts)).doctor });
  screen.type('D');
  const text = await screen.until(/4 findings/);
  expect(text.match(/paws-redis\d-1: REDIS_PASSWORD/g)).toHaveLength(2);
  const { why } = examined(unhealthyFacts).findings.find(({ check }) => check === 'containers.default-passwords') ?? {};
  expect(text.split(String(why).slice(0, 40))).toHaveLength(2);
  expect(text).toMatch(/Not checked\s+│\n│ ?\? configuration drift/);
  screen.type('/iptables');
  const kept = await screen.until(/iptables▏/);
  expect(kept).toMatch(/\(machine\.address-rules\)/);
  expect(kept).not.toMatch(/✖ etcd1 is paused/);
});

test('Ctrl+R reruns the doctor while the previous findings stay visible', async () => {
  const { doctor, requests } = doctorOf(examined(unhealthyFacts), never);
  const screen = await openScreen({ doctor });
  screen.type('D');
  await screen.until(/4 findings/);
  expect(requests()).toBe(1);
  screen.type('\x12');
  const text = await screen.until(/4 findings, in 1\.4 s ── checking …/);
  expect(text).toMatch(/✖ etcd1 is paused/);
  expect(requests()).toBe(2);
});

test('a failed doctor run shows the error and keeps the UI open', async () => {
  const screen = await openScreen({
    doctor: doctorOf(new StackError('garbage', 'the engine sent an invalid container list')).doctor,
  });
  screen.type('D');
  expect(await screen.until(/Doctor ── failed/)).toMatch(/✖ the engine sent an invalid container list/);
});

test('the doctor is available with --read-only', async () => {
  const screen = await openScreen({ readOnly: true, doctor: doctorOf(examined(healthyMachine)).doctor });
  screen.type('D');
  expect(await screen.until(/no finding/)).toMatch(/read-only/);
});

const stoppedView = (at: number) => viewOf(withChanges(healthySnapshot({ at }), stopped('redis2')));

test('the doctor runs automatically once the verdict has been bad for 4 s, once per episode and at most every 30 s', async () => {
  const { doctor, requests } = doctorOf(examined(healthyMachine));
  const screen = await openScreen({ doctor });
  const showAt = async (seconds: number, ok = false) => {
    screen.show(ok ? viewOf(healthySnapshot({ at: now + 1_000 * seconds })) : stoppedView(now + 1_000 * seconds));
    // Let a doctor run that has started finish.
    await new Promise((resolve) => setImmediate(resolve));
  };
  await showAt(1);
  await showAt(4);
  expect(requests()).toBe(0);
  await showAt(5);
  expect(requests()).toBe(1);
  for (const seconds of [6, 40, 80]) await showAt(seconds);
  expect(requests()).toBe(1);
  await showAt(81, true);
  await showAt(82);
  await showAt(87);
  expect(requests()).toBe(2);
  await showAt(88, true);
  await showAt(89);
  await showAt(100);
  expect(requests()).toBe(2);
  await showAt(117);
  expect(requests()).toBe(3);
});

test('the doctor does not run automatically during a drill', async () => {
  const { doctor, requests } = doctorOf(examined(healthyMachine));
  const drills = fakeDrills();
  drills.setProgress(progress());
  const screen = await openScreen({ doctor, drills });
  screen.show(stoppedView(now + 1_000));
  screen.show(stoppedView(now + 20_000));
  drills.setProgress(null);
  expect(requests()).toBe(0);
  screen.show(stoppedView(now + 21_000));
  expect(requests()).toBe(1);
});

test("each verdict reason shows a fix: the doctor's if it has one, otherwise a generic one", async () => {
  const { doctor } = doctorOf(examined(unhealthyFacts));
  const screen = await openScreen({
    doctor,
    view: viewOf(
      withChanges(healthySnapshot(), stopped('redis2'), withContainerFields('etcd1', { health: 'unhealthy' })),
    ),
  });
  screen.type('v');
  expect(await screen.until(/Now/)).toMatch(/redis2.*\n.*→ docker start paws-redis2-1/);
  screen.type('vD');
  await screen.until(/4 findings/);
  screen.show(
    viewOf(withChanges(healthySnapshot({ at: now + 1_000 }), withContainerFields('etcd1', { state: 'paused' }))),
  );
  screen.type('Dv');
  expect(await screen.until(/Now/)).toMatch(/etcd1.*\n.*→ docker unpause paws-etcd1-1 \(D\)/);
});
