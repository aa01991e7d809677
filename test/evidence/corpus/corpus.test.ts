import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { levelRanks } from '../../../source/base/levels.ts';
import { findAcceptProblem } from '../../../source/config/accepted-codes.ts';
import { problemsOf, serverProblemsOf } from '../../../source/model/finding.ts';
import { createReason } from '../../../source/model/member-reasons.ts';
import { assessSnapshot } from '../../../source/stack/assess.ts';
import { narrowSnapshotToCluster } from '../../../source/stack/clusters.ts';
import { applicationCases } from './applications.ts';
import { probedFaults } from './probed-faults.ts';
import { listGivenFindings, listRecordings, loadRecording, type Recording, toRecordingName } from './recording.ts';
import { isolateSavedState, replay } from './replay.ts';

isolateSavedState();

const applications = Object.entries(applicationCases).map(([name, { expected }]) => ({ name, expected }));
const failing = applications.filter(({ expected }) => expected !== null);
const healthy = [
  ...applications.filter(({ expected }) => expected === null).map(({ name }) => name),
  ...listRecordings().filter((name) => name.startsWith('healthy-')),
];

/** The baseline polls seconds later, when these had appeared. Its build does not find them in the recorded snapshot either. */
const laterCodes: Readonly<Record<string, string>> = {
  'fault-kill-in-pgbouncer-was-not-followed-by-resume': 'pgbouncer.database-paused',
  'fault-the-standbys-cannot-reach-etcd': 'patroni.no-sync-standby',
};

test.for(listRecordings().filter((name) => !healthy.includes(name)))('%s is detected', async (name) => {
  const recording = loadRecording(name);
  const { verdict } = await replay(recording);
  const { level, codes } = recording.baseline;
  const expectedCodes = codes.filter((code) => code !== laterCodes[name]);
  expect(levelRanks[verdict.level]).toBeGreaterThanOrEqual(Math.max(levelRanks[level], levelRanks.degraded));
  expect(problemsOf(verdict).map(({ code }) => code)).toEqual(expect.arrayContaining(expectedCodes));
  expect(verdict.reasons.filter(({ cause, fix }) => cause !== undefined && fix !== undefined)).toEqual([]);

  // A recording that only hands its findings back could never fail.
  const given = listGivenFindings(recording).map(({ code }) => code);
  const isJudgedAnew = problemsOf(verdict).some(({ code }) => !given.includes(code));
  expect(isJudgedAnew || probedFaults.some(({ title }) => toRecordingName(title) === name)).toBe(true);
});

test.for(healthy)('%s raises no alarm', async (name) => {
  expect(problemsOf((await replay(loadRecording(name))).verdict)).toEqual([]);
});

test.for(failing)('$name has one root cause', async ({ name, expected }) => {
  const { verdict } = await replay(loadRecording(name));
  const roots = problemsOf(verdict).filter(({ cause }) => cause === undefined);
  expect(roots).toMatchObject([{ member: 'web', level: 'degraded' }]);
  expect(roots.map(({ code, text, evidence, fix }) => [code, text, evidence, fix]).join()).toMatch(expected ?? '');
});

test('selecting the only cluster by name changes no finding', () => {
  const snapshots = listRecordings()
    .map(loadRecording)
    .map(({ snapshot, probed }) => ({ ...snapshot, evidence: probed }))
    .filter(({ patroni }) => patroni !== null);
  expect(snapshots.length).toBeGreaterThan(30);
  for (const snapshot of snapshots) {
    const { verdict, patroni } = assessSnapshot(snapshot);
    const selected = narrowSnapshotToCluster(snapshot, patroni?.scope ?? '') ?? snapshot;
    expect(assessSnapshot(selected).verdict).toEqual(verdict);
  }
});

function replaceErrors(recording: Recording, words: string): Recording {
  // For a COMMIT, the table's name decides which counters were recorded.
  const keepTable = (text: string) => words + (/ on table "\w+"/.exec(text)?.[0] ?? '');
  const replace = (line: string) => line.replace(/(?<=(?:ERROR|FATAL|DETAIL|HINT): {2}|[Ee]rror: ).*/, keepTable);
  const logs = Object.fromEntries(Object.entries(recording.logs).map(([id, lines]) => [id, lines.map(replace)]));
  const readings = JSON.parse(JSON.stringify(recording.readings).replaceAll('WRONGTYPE', words.toUpperCase()));
  return { ...recording, logs, readings };
}

test.for(failing)('$name is not OK, whatever the words of its error', async ({ name }) => {
  const recording = loadRecording(name);
  const property = fc.property(fc.lorem({ maxCount: 8 }), async (words) => {
    expect((await replay(replaceErrors(recording, words))).verdict.level).toBe('degraded');
  });
  await fc.assert(property, { numRuns: 3 });
});

test('rare 5xx answers are not taken for invalid input if no other work can be seen', async () => {
  const { verdict } = await replay({ ...loadRecording('rare-invalid-input'), readings: {} });
  expect(verdict.level).toBe('degraded');
});

/** The same recording, looked at this much later. */
const delay = (recording: Recording, ms: number): Recording => ({
  ...recording,
  snapshot: { ...recording.snapshot, at: recording.snapshot.at + ms },
});

test('an error whose outcome cannot be read is unknown until its client restarts, unless that is accepted', async () => {
  const recording = delay({ ...loadRecording('rejecting-trigger'), readings: {} }, 6_000);
  const { verdict, evidence, containers } = await replay(recording);
  const doubt = { code: 'containers.outcome-unknown', evidence: [expect.stringContaining('the books are closed')] };
  expect(verdict).toMatchObject({ level: 'unknown', reasons: [doubt] });
  expect(evidence?.unchecked).toContainEqual(expect.stringContaining('was not recorded'));
  // It holds up no drill, and calls no service failing.
  expect(serverProblemsOf(verdict)).toEqual([]);
  expect(containers.filter(({ serviceState }) => serviceState === 'failing')).toEqual([]);

  for (const ms of [120_000, 86_400_000])
    expect((await replay(delay(recording, ms))).verdict).toMatchObject({
      level: 'unknown',
      reasons: [
        { ...doubt, isLastKnown: true, fix: expect.stringMatching(/restart.*accept containers.outcome-unknown/) },
      ],
    });
  const restarted = recording.containers.map((details) => {
    const startedAt =
      details.container.service === 'web' ? recording.snapshot.at + 100_000 : details.container.startedAt;
    return { ...details, container: { ...details.container, startedAt } };
  });
  expect((await replay({ ...delay(recording, 120_000), containers: restarted })).verdict.reasons).toEqual([]);
  expect(findAcceptProblem(doubt.code)).toBeNull();
  const accepting = { ...recording, snapshot: { ...recording.snapshot, accepted: [doubt.code] } };
  expect((await replay(accepting)).verdict).toMatchObject({ level: 'ok', reasons: [{ isAccepted: true }] });
});

test('a healthy service that logs only its failures is left with a note', async () => {
  const { verdict } = await replay(delay(loadRecording('rare-invalid-input'), 660_000));
  expect(verdict).toMatchObject({ level: 'ok', reasons: [{ code: 'containers.outcome-unknown' }] });
});

test.for(failing.filter(({ name }) => name !== 'waits-forever'))('$name is not OK a day later', async ({ name }) => {
  const recording = loadRecording(name);
  await replay(recording);
  expect((await replay(delay(recording, 86_400_000))).verdict.level).not.toBe('ok');
});

test.for(applications.filter(({ expected }) => expected === null))('$name raises no alarm later', async ({ name }) => {
  for (const ms of [3_000, 6_000, 12_000, 660_000, 86_400_000])
    expect(problemsOf((await replay(delay(loadRecording(name), ms))).verdict), `after ${ms} ms`).toEqual([]);
});

test.for([
  { code: 'postgres.clock-skew', accepted: ['postgres.clock-skew'], level: 'degraded', cause: undefined },
  { code: 'postgres.clock-skew', accepted: [], level: 'degraded', cause: undefined },
  { code: 'postgres.clock-skew', accepted: ['containers.client-errors'], level: 'ok', cause: undefined },
  { code: 'postgres.lock-wait', accepted: [], level: 'degraded', cause: 'postgres.lock-wait' },
] as const)(
  'beside $code, with $accepted accepted, a failing client is $level',
  async ({ code, accepted, level, cause }) => {
    const recording = loadRecording('short-statement-timeout');
    const probed = { ...recording.probed, reasons: [createReason(code, 'degraded', 'db', 'a problem')] };
    const { verdict } = await replay({ ...recording, probed, snapshot: { ...recording.snapshot, accepted } });
    const finding = verdict.reasons.find((reason) => reason.code === 'containers.client-errors');
    expect([finding?.level, finding?.cause?.code, finding?.fix === undefined]).toEqual([
      level,
      cause,
      cause !== undefined,
    ]);
  },
);

/** Adds a line to the application's log, throughout the recording. */
function addRequests(name: string, line: string, everyMs: number): Recording {
  const recording = loadRecording(name);
  const id = recording.containers.find(({ container }) => container.service === 'web')?.container.id ?? '';
  const lines = [...(recording.logs[id] ?? [])];
  for (let offsetMs = -14_000; offsetMs < 20_000; offsetMs += everyMs)
    lines.push(`${new Date(recording.snapshot.at + offsetMs).toISOString()} ${line}`);
  return { ...recording, logs: { ...recording.logs, [id]: lines.sort() } };
}

test.for([
  ['rejecting-trigger', 'GET /favicon.ico 404', 2_000, 'containers.client-errors'],
  ['rejecting-trigger', 'GET /admin 401', 700, 'containers.client-errors'],
  ['rejecting-trigger', 'POST /login 401', 2_000, 'containers.outcome-unknown'],
  ['only-duplicates', 'GET / 200', 10_000, 'containers.client-errors'],
  ['only-duplicates', 'GET / 200', 200, 'containers.outcome-unknown'],
] as const)('%s is not excused by %j every %i ms', async ([name, line, everyMs, code]) => {
  expect((await replay(addRequests(name, line, everyMs))).verdict.reasons).toMatchObject([{ code }]);
});
