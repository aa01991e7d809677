/** The verdict on an application must not depend on the rhythm of its requests. */
import { expect, test } from 'vitest';
import { applicationCases } from './applications.ts';
import { loadRecording, type Recording } from './recording.ts';
import { isolateSavedState, replay } from './replay.ts';

isolateSavedState();

const cases = Object.entries(applicationCases)
  .filter(([, application]) => 'work' in application)
  .map(([name, { expected }]) => ({ name, level: expected === null ? 'ok' : 'degraded' }));

const timeOf = (line: string): number => Date.parse(line.slice(0, line.indexOf(' ')));
const listTimes = ({ logs }: Recording): number[] =>
  Object.values(logs)
    .flatMap((lines) => lines.map(timeOf))
    .sort((a, b) => a - b);

async function judgeAt(recording: Recording, at: number): Promise<string> {
  return (await replay({ ...recording, snapshot: { ...recording.snapshot, at } })).verdict.level;
}

/** The application sent a request every 700 ms. From the first of them on, each now comes 30 s after the one before. */
function slowDown(recording: Recording): Recording {
  const web = recording.containers.find(({ container }) => container.service === 'web');
  const start = (web?.container.startedAt ?? 0) + 1_000;
  const times = listTimes(recording);
  const logged = times.filter((at, index) => at > start && at - (times[index - 1] ?? 0) > 300);
  const requests = logged.length > 0 ? logged : Array.from({ length: 60 }, (_, index) => start + 700 * index);
  const shift = (at: number): number => at + 29_300 * requests.filter((request) => request <= at).length;
  const shiftLine = (line: string) => line.replace(/^\S+/, new Date(shift(timeOf(line))).toISOString());
  const logs = Object.entries(recording.logs).map(([id, lines]) => [id, lines.map(shiftLine)]);
  const readings = Object.entries(recording.readings).map(([key, samples]) => [
    key,
    samples.map(({ at, value }) => ({ at: shift(at), value })),
  ]);
  const snapshot = { ...recording.snapshot, at: shift(recording.snapshot.at) };
  return { ...recording, snapshot, logs: Object.fromEntries(logs), readings: Object.fromEntries(readings) };
}

test.for(cases)('$name is still $level two minutes after its last request', async ({ name, level }) => {
  const recording = loadRecording(name);
  expect(await judgeAt(recording, recording.snapshot.at)).toBe(level);
  const endedAt = Math.max(recording.snapshot.at + 20_000, listTimes(recording).at(-1) ?? 0);
  expect(await judgeAt(recording, endedAt + 120_000)).toBe(level);
});

test.for(cases)('$name is $level when its requests are 30 s apart', async ({ name, level }) => {
  const recording = slowDown(loadRecording(name));
  const times = Object.values(recording.readings).flatMap((samples) => samples.map(({ at }) => at));
  const start = times[0] ?? recording.snapshot.at;
  const levels: string[] = [];
  for (let at = start + 10_000; at < (times.at(-1) ?? start + 120_000); at += 30_000)
    levels.push(await judgeAt(recording, at));
  // A success shows only in the difference between two readings of a counter, so a silent failure takes up to seven.
  const settled = level === 'ok' ? levels : levels.slice(Math.min(6, levels.length - 1));
  expect(new Set(settled)).toEqual(new Set([level]));
});

// Redis's counts have no times, so a first look cannot tell whether their failures are weeks old.
// Writes that a standby has rejected may be those of a client that was looking for the primary.
const uncheckedSubjects: Record<string, string> = { 'wrong-key-type': 'LPUSH', 'writes-to-standby': 'standby' };

test.for(cases)('$name raises no false alarm, and is never a bare OK, in a first look after a pause', async (given) => {
  const recording = loadRecording(given.name);
  const at = Math.max(recording.snapshot.at, listTimes(recording).at(-1) ?? 0) + 120_000;
  const { verdict, evidence } = await replay({ ...recording, snapshot: { ...recording.snapshot, at } });
  const subject = uncheckedSubjects[given.name];
  const added = evidence?.unchecked.filter((text) => !recording.probed.unchecked.includes(text));
  expect(added).toEqual(subject === undefined ? [] : [expect.stringContaining(subject)]);
  if (given.level === 'ok') expect(verdict.level).toBe('ok');
  else if (subject === undefined) expect(verdict.reasons).not.toEqual([]);
});

test('a client that has tried a standby for a moment leaves nothing unchecked', async () => {
  const recording = loadRecording('writes-to-standby');
  const endedAt = listTimes(recording).at(-1) ?? 0;
  const logs = Object.entries(recording.logs).map(([id, lines]) => [
    id,
    lines.filter((line) => timeOf(line) > endedAt - 3_000),
  ]);
  const snapshot = { ...recording.snapshot, at: endedAt + 120_000 };
  const { evidence } = await replay({ ...recording, snapshot, logs: Object.fromEntries(logs) });
  expect(evidence?.errors).toMatchObject([{ kind: 'read-only', isUnresolved: true }]);
  expect(evidence?.unchecked).toEqual(recording.probed.unchecked);
});
