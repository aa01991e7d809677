/** Redis's ACL refuses an application's commands, as after `ACL SETUSER default -set`. */
import { expect, test } from 'vitest';
import { loadRecording, type Recording } from './recording.ts';
import { isolateSavedState, replay } from './replay.ts';

isolateSavedState();

/** The successes and the failures of each command, and what else is known about those failures. */
type Counts = Readonly<Record<string, readonly [number, number, ('mayIncludeProbes' | 'isNeverRejected')?]>>;
type Reading = Readonly<{ ms: number; counts: Counts; errors: Readonly<Record<string, number>> }>;
type Line = readonly [ms: number, text: string];

/** All times are in ms after the recording's start. `status` runs at `statusMs`. */
function record(statusMs: number, readings: readonly Reading[], lines: readonly Line[] = []): Recording {
  const recording = loadRecording('wrong-key-type');
  const { at } = recording.snapshot;
  const web = recording.containers.find(({ container }) => container.service === 'web')?.container.id ?? '';
  const cache = readings.map(({ ms, counts, errors }) => {
    const entries = Object.entries(counts).map(([name, [succeeded, failed, flag]]) => [
      name,
      { succeeded, failed, ...(flag && { [flag]: true }) },
    ]);
    return { at: at + ms, value: { commands: Object.fromEntries(entries), errors } };
  });
  return {
    ...recording,
    snapshot: { ...recording.snapshot, at: at + statusMs },
    logs: { [web]: lines.map(([ms, text]) => `${new Date(at + ms).toISOString()} ${text}`) },
    readings: { cache },
  };
}

const judge = async (...given: Parameters<typeof record>) => (await replay(record(...given))).verdict;

const refused: Reading = { ms: 0, counts: { GET: [200, 4], EXISTS: [90, 4], SET: [40, 3] }, errors: { NOPERM: 11 } };
const repaired: Reading = { ...refused, counts: { GET: [209, 4], EXISTS: [99, 4], SET: [49, 3] } };
const noted = { level: 'ok', reasons: [{ code: 'containers.outcome-unknown', member: 'cache' }] };

test('refused commands get a note until they succeed, although no request fails with 5xx', async () => {
  const redirects = [0, 1, 2, 3, 4, 5].map((second): Line => [second * 1_000, 'GET /user/settings 303']);
  const verdict = await judge(6_000, [refused], redirects);
  expect(verdict).toMatchObject(noted);
  expect(verdict.reasons[0]?.evidence).toEqual([expect.stringContaining('GET 4, EXISTS 4, SET 3')]);
  expect(await judge(60_000, [refused], redirects)).toMatchObject(noted);
  expect((await judge(90_000, [repaired], redirects)).reasons).toEqual([]);
  expect((await judge(120_000, [repaired], redirects)).reasons).toEqual([]);
});

test('refusals between two commands get a note, beside earlier successes and the errors of replicas', async () => {
  const errors = { NOAUTH: 14, ERR: 9 };
  expect((await judge(0, [{ ms: 0, counts: { GET: [5, 1] }, errors }])).reasons).toEqual([]);
  expect(await judge(60_000, [{ ...refused, errors: { ...errors, NOPERM: 10 } }])).toMatchObject(noted);
});

test('the note about refused commands ends after ten minutes', async () => {
  expect(await judge(0, [refused])).toMatchObject(noted);
  expect(await judge(540_000, [refused])).toMatchObject(noted);
  expect((await judge(610_000, [refused])).reasons).toEqual([]);
});

test('old refusals of commands that are in use get no note on a first look', async () => {
  expect((await judge(0, [refused, { ...repaired, ms: 1_000 }])).reasons).toEqual([]);
});

const withProbes = (ms: number, failed: number): Reading => ({
  ms,
  counts: { SET: [1, failed, 'mayIncludeProbes'] },
  errors: { NOPERM: failed },
});

test('the refused probes of earlier runs are neither a failure nor a note', async () => {
  for (let run = 0; run < 10; run++)
    expect((await judge(run * 60_000, [withProbes(0, 5 + run)])).reasons, `run ${run}`).toEqual([]);
});

test('a command that the ACL has never refused is not named as refused', async () => {
  const reading: Reading = { ms: 0, counts: { INCRBY: [90, 8, 'isNeverRejected'] }, errors: { NOPERM: 300, ERR: 8 } };
  expect((await judge(0, [reading])).reasons).toEqual([]);
});

test("the refused probes of earlier runs do not delay a client's recovery", async () => {
  const lines = [0, 2_000, 4_000].flatMap((ms): Line[] => [
    [ms, "ReplyError: NOPERM User app has no permissions to run the 'get' command"],
    [ms, 'POST /jobs 500'],
  ]);
  const read = (succeeded: number): Reading => ({
    ms: 0,
    counts: { GET: [succeeded, 3], SET: [0, 7, 'mayIncludeProbes'] },
    errors: { NOPERM: 10 },
  });
  expect((await judge(40_000, [read(5)], lines)).level).toBe('degraded');
  expect((await judge(60_000, [read(50)], lines)).level).toBe('ok');
});

test('a command that is refused to paws-top too fails if its refusals go on during the look', async () => {
  const readings = Array.from({ length: 20 }, (_, second) => withProbes(second * 1_000, 20 + 2 * second));
  expect(await judge(0, readings)).toMatchObject({ level: 'degraded' });
});

test.for<[string, Counts, Reading['errors']]>([
  ['replicas that ping before they log in', {}, { NOAUTH: 22 }],
  ['a mistyped command beside such replicas', { HGET: [0, 1] }, { NOAUTH: 22, ERR: 1 }],
  ['one refused command beside a restricted monitor', { KEYS: [0, 1] }, { NOPERM: 300 }],
  ['routine errors beside a restricted monitor', { EVALSHA: [90, 8] }, { NOPERM: 300, NOSCRIPT: 8 }],
  ['writes during a failover', { SET: [90, 8] }, { READONLY: 8 }],
])('there is no note for %s', async ([, counts, errors]) => {
  expect((await judge(0, [{ ms: 0, counts, errors }])).reasons).toEqual([]);
});

/** A login fails in each of the first 15 seconds. Then another page succeeds, and the application reloads. */
const failLogins = (command: string): readonly Line[] => [
  ...Array.from({ length: 15 }, (_, second) => second * 1_000).flatMap((ms): Line[] => [
    [ms, `[E] RegenerateSession: NOPERM User default has no permissions to run the '${command}' command`],
    [ms, 'POST /user/login 500'],
  ]),
  [16_000, 'GET / 200'],
  [17_000, 'Reloading'],
];

/** SET goes on failing after the logins, once a second. */
const failingSets = Array.from(
  { length: 60 },
  (_, second): Reading => ({ ms: second * 1_000, counts: { SET: [5, second + 1] }, errors: { NOPERM: second + 1 } }),
);

test('the fix and the failed requests stay when only the counters still show the refusals', async () => {
  const lines = failLogins('set');
  const finding = {
    code: 'containers.client-errors',
    member: 'web',
    fix: expect.stringContaining('On cache, run: ACL SETUSER default +set'),
  };
  const evidence = [expect.stringContaining("'set' command"), expect.stringContaining('5xx')];
  expect((await judge(7_500, failingSets, lines)).reasons).toMatchObject([{ ...finding, evidence }]);
  expect((await judge(22_500, failingSets, lines)).reasons).toMatchObject([
    { ...finding, evidence: [...evidence, expect.stringContaining('no SET has succeeded')] },
  ]);
});

test('a command that keeps failing does not get the fix for another command', async () => {
  await judge(7_500, failingSets, failLogins('get'));
  const { reasons } = await judge(22_500, failingSets, failLogins('get'));
  expect(reasons).toMatchObject([{ code: 'containers.client-errors', member: 'web' }]);
  expect(reasons[0]?.fix).toBeUndefined();
});

test('a client recovers when its command succeeds again, although that is still refused to paws-top', async () => {
  const lines = [0, 2_000, 4_000].flatMap((ms): Line[] => [
    [ms, "ReplyError: NOPERM User app has no permissions to run the 'set' command"],
    [ms, 'POST /jobs 500'],
  ]);
  const read = (succeeded: number): Reading => ({
    ms: 0,
    counts: { SET: [succeeded, 5, 'mayIncludeProbes'] },
    errors: { NOPERM: 5 },
  });
  expect((await judge(40_000, [read(5)], lines)).level).toBe('degraded');
  expect((await judge(60_000, [read(50)], lines)).level).toBe('ok');
});

test("a command that keeps failing is not blamed for the ACL's ongoing refusals of another", async () => {
  const readings = Array.from(
    { length: 20 },
    (_, second): Reading => ({
      ms: second * 1_000,
      counts: { INCRBY: [10 + 3 * second, 8 + second, 'isNeverRejected'] },
      errors: { NOPERM: 300 + second, ERR: 8 + second },
    }),
  );
  expect((await judge(0, readings)).reasons).toEqual([]);
});
