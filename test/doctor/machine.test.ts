import { expect, test } from 'vitest';
import type { Problem } from '../../source/base/errors.ts';
import { doctorChecks } from '../../source/doctor/checks.ts';
import { containerChecks } from '../../source/doctor/checks-containers.ts';
import { machineChecks } from '../../source/doctor/checks-machine.ts';
import { unverifiedConnectionCheck } from '../../source/doctor/checks-tls.ts';
import { evaluateChecks } from '../../source/doctor/diagnose.ts';
import { toContainerDetails } from '../../source/platform/docker/details.ts';
import { assessSnapshot } from '../../source/stack/assess.ts';
import type { DoctorFacts } from '../../source/systems/contract/diagnosis/doctor-facts.ts';
import { healthySnapshot, withChanges, withContainerFields } from '../helpers/snapshots.ts';
import { containerWith } from '../platform/containers.ts';
import { healthyMachine, machineProblemCases } from './machine-cases.ts';

const diagnosisOf = (facts: DoctorFacts) => evaluateChecks(facts, doctorChecks, { at: 0, tookMs: 1 });

test('a healthy machine with a healthy stack has no findings', () => {
  expect(diagnosisOf(healthyMachine).findings).toEqual([]);
  expect(healthyMachine.containers).toHaveLength(13);
});

for (const { check, when, facts, expected } of machineProblemCases) {
  test(`${check}: ${when}`, () => {
    const findings = diagnosisOf(facts).findings.filter((finding) => finding.check === check);
    expect(findings).toEqual(
      expected.map(({ level, subject, text }) =>
        expect.objectContaining({ check, level, subject, text: expect.stringMatching(text) }),
      ),
    );
  });
}

test('every machine and container check has a test case that triggers it', () => {
  const own = [...machineChecks, unverifiedConnectionCheck, ...containerChecks].map(({ id }) => id);
  expect(new Set(machineProblemCases.map(({ check }) => check))).toEqual(new Set(own));
});

test('timeouts reading container metrics or the Compose version add no findings', () => {
  const timeout: Problem = { kind: 'timeout', message: 'no answer', cause: null, tookMs: 2_000 };
  const usage = { status: 'failed', value: null, at: null, tookMs: null, problem: timeout } as const;
  const snapshot = withChanges(healthySnapshot(), withContainerFields('redis1', { usage }));
  const engine = healthyMachine.engine && { ...healthyMachine.engine, compose: undefined };
  expect(
    diagnosisOf({ ...healthyMachine, engine, stackState: { snapshot, report: assessSnapshot(snapshot) } }).findings,
  ).toEqual([]);
});

test('findings never contain a password’s value', () => {
  const secret = 'letmein';
  const facts = { ...healthyMachine, containers: [containerWith({ env: { REDIS_PASSWORD: secret } })] };
  const { findings } = diagnosisOf(facts);
  expect(findings.map(({ check }) => check)).toContain('containers.default-passwords');
  expect(JSON.stringify(findings)).not.toContain(secret);
});

test('a strong password, a password file and the PWD variable are not reported as default passwords', () => {
  const env = {
    REDIS_PASSWORD: '8f0c2d',
    POSTGRES_PASSWORD_FILE: '/run/secrets/postgres',
    PWD: 'test',
    URL: 'http://a:8f@b',
  };
  expect(diagnosisOf({ ...healthyMachine, containers: [containerWith({ env })] }).findings).toEqual([]);
});

test('a finished task and a port published on loopback are not findings', () => {
  const task = containerWith({ container: { state: 'exited', exitCode: 0 }, pid: null });
  const program = containerWith({ ports: [{ port: 80, hostIp: '127.0.0.1', hostPort: 8080 }] });
  expect(diagnosisOf({ ...healthyMachine, containers: [task, program] }).findings).toEqual([]);
});

test.each([
  ['container:0123456789ab', {}],
  ['none', { none: {} }],
  ['host', { host: {} }],
  ['bridge', { bridge: { IPAddress: '172.17.0.2', Aliases: null } }],
])(
  'a container that is deliberately outside the project’s network is not reported as disconnected: %s',
  (NetworkMode, Networks) => {
    const Labels = { 'com.docker.compose.service': 'app', 'com.docker.compose.container-number': '1' };
    const State = { Status: 'running', Pid: 7 };
    const app = toContainerDetails({
      Name: '/app',
      State,
      Config: { Labels },
      HostConfig: { NetworkMode },
      NetworkSettings: { Networks },
    });
    expect(diagnosisOf({ ...healthyMachine, containers: [app] }).findings).toEqual([]);
  },
);

test('unreadable facts produce no findings, with a remote engine or with none', () => {
  const engine = healthyMachine.engine;
  if (engine === null) throw new Error('the fixture must have an engine');
  const unreadableFacts: DoctorFacts = {
    ...healthyMachine,
    stackState: null,
    compose: null,
    machine: { ...healthyMachine.machine, availableBytes: null, inotifyInstances: null, inotifyWatches: null },
    engine: {
      ...engine,
      local: false,
      version: '',
      cgroup: null,
      dataFolder: null,
      diskFreeBytes: null,
      diskTotalBytes: null,
      skewMs: null,
      networks: [],
      routes: [],
    },
  };
  expect(diagnosisOf(unreadableFacts).findings).toEqual([]);
  expect(diagnosisOf({ ...unreadableFacts, engine: null, containers: [] }).findings).toEqual([]);
});

test('findings are sorted by severity, and all their descriptive fields are filled in', () => {
  const facts = machineProblemCases.find(({ check }) => check === 'containers.paused')?.facts ?? healthyMachine;
  const both = { ...facts, machine: { ...facts.machine, inotifyInstances: 1 } };
  const { findings } = diagnosisOf(both);
  expect(findings.map(({ level }) => level)).toEqual(['bad', 'warning']);
  for (const { what, text, how, why, mend, source } of findings) {
    for (const field of [what, text, how, why, mend, source]) expect(field.length).toBeGreaterThan(4);
  }
});

test('check ids are unique, and each explanation is a full sentence', () => {
  const ids = doctorChecks.map(({ id }) => id);
  expect(new Set(ids).size).toBe(ids.length);
  for (const { id, why } of doctorChecks)
    expect({ id, why }).toEqual({ id, why: expect.stringMatching(/^[A-Z].*\.$/) });
});
