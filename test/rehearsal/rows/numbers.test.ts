/** The judge of rows on numbers of every magnitude, and on the times that look like them. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { compareRequest } from '../../../source/rehearsal/rows/judge.ts';
import { learnProfile } from '../../../source/rehearsal/rows/profile.ts';
import { compareRace } from '../../../source/rehearsal/rows/race-judge.ts';
import type { ObservedRequest } from '../../../source/rehearsal/rows/types.ts';
import { listTimes, normalizeValues } from '../../../source/rehearsal/trace/values.ts';
import { transaction } from '../../ui/trace/statements.ts';
import { withoutRows } from '../trace/programs.ts';

const startMs = 1_800_000_000_000;

/** Inserts an order, and then reads and writes a cell once for each value. Without `before`, the cell's row is new. */
function rewrite(atMs: number, before: string | null, ...values: string[]): ObservedRequest {
  const updates = values.flatMap((value) => ['SELECT n FROM accounts', `UPDATE accounts SET n = '${value}'`]);
  return observe(atMs, updates, before, values.at(-1) ?? before);
}

function observe(atMs: number, updates: string[], before: string | null, after: string | null): ObservedRequest {
  const readAt = startMs + atMs;
  const statements = transaction(atMs, 'INSERT INTO orders DEFAULT VALUES', ...updates).map((statement) => ({
    ...statement,
    tables: statement.changes.map(({ target }) => `0 ${target}`),
    changes: statement.changes.map((change) => ({
      ...change,
      times: listTimes(change.values),
      values: normalizeValues(change.values, readAt),
    })),
  }));
  const place = { server: 0, system: 'postgres', readAt };
  const account = { before: before === null ? null : { n: before }, after: { n: after } };
  const changes = [
    { ...place, table: 'orders', key: `order ${atMs}`, before: null, after: {} },
    { ...place, table: 'accounts', key: 'account', ...account },
  ];
  return { statements, rows: { changes, unread: [] } };
}

const units = fc.constantFrom(1n, 1_000n, 1_000_000n, 1_000_000_000n);
const timeLike = fc.oneof(fc.bigInt(1_600_000_000n, 2_200_000_000n), fc.bigInt(1_799_999_990n, 1_800_000_010n));
const anyMagnitude = (maxDigits: number) =>
  fc.nat(maxDigits).chain((digits) => fc.bigInt(10n ** BigInt(digits), 10n ** BigInt(digits + 1)));
const anyCounter = fc.record({
  start: fc.oneof(
    anyMagnitude(36),
    anyMagnitude(20).map((number) => -number),
    fc.tuple(timeLike, units).map(([seconds, unit]) => seconds * unit),
  ),
  step: fc.tuple(anyMagnitude(10), fc.constantFrom(1n, -1n)).map(([size, sign]) => size * sign),
  decimals: fc.constantFrom(0, 0, 0, 2, 8),
  form: fc.constantFrom('#', '{"balance":#}', 'i:#;'),
  intervalMs: fc.constantFrom(150, 1_000, 5_000),
});
type Counter = typeof anyCounter extends fc.Arbitrary<infer Value> ? Value : never;

function formatCounter({ start, step, decimals, form }: Counter, steps: number): string {
  const number = start + step * BigInt(steps);
  const digits = String(number < 0n ? -number : number).padStart(decimals + 1, '0');
  const unsigned = decimals === 0 ? digits : `${digits.slice(0, -decimals)}.${digits.slice(-decimals)}`;
  return form.replace('#', number < 0n ? `-${unsigned}` : unsigned);
}

/** Each has the values that it writes, as numbers of steps. */
const trials = [
  { written: [1], result: 'all' },
  { written: [1, 1], result: 'all' },
  { written: [1, 2], result: 'repeated' },
  { written: [], result: 'dropped' },
];

test("a verdict depends neither on a number's magnitude, nor on the order of the trials", async () => {
  const anyOrder = fc.shuffledSubarray(trials, { minLength: trials.length });
  const property = fc.property(anyCounter, anyOrder, (counter, order) => {
    let position = 0;
    let atMs = 0;
    function send(...written: number[]): ObservedRequest {
      const values = written.map((steps) => formatCounter(counter, position + steps));
      const request = rewrite(atMs, formatCounter(counter, position), ...values);
      position += written.at(-1) ?? 0;
      atMs += counter.intervalMs;
      return request;
    }

    const clean = [send(1), send(1), send(1)];
    for (const { written, result } of order) {
      expect(compareRequest(learnProfile(clean), send(...written), true).result).toBe(result);
      clean.push(send(1));
    }
    const single = learnProfile(clean);
    const pair = learnProfile([send(1, 2), send(1, 2), send(1, 2)], [], single.clocks);
    expect(compareRace({ single, pair }, send(1, 2), 2).result).toBe('all');
    expect(compareRace({ single, pair }, send(1, 1), 2).result).toBe('raced');
  });
  const debit: Counter = { start: 2_000_000_000n, step: -500n, decimals: 0, form: '#', intervalMs: 150 };
  const growing: Counter = { ...debit, start: 1n, step: 160_000_000n };
  const examples = [debit, growing].map((counter): [Counter, typeof trials] => [counter, trials]);
  await fc.assert(property, { numRuns: Number(process.env.PAWS_TEST_RUNS ?? 150), examples });
});

test.each([1_500_000_000, 1_800_000_000, 1_801_000_000, 2_000_000_000])(
  'a double debit from %i is found without rows, in a new row, and with varying amounts',
  (start) => {
    const debit = (atMs: number, before: number | null, ...amounts: number[]) =>
      rewrite(atMs, before === null ? null : String(start - before), ...amounts.map((sum) => String(start - sum)));
    const judge = (clean: ObservedRequest[], cut: ObservedRequest) => compareRequest(learnProfile(clean), cut, true);

    const clean = [debit(0, 0, 5), debit(150, 5, 12), debit(300, 12, 40)];
    const twice = debit(450, 40, 46, 52);
    expect(judge(clean, twice).result).toBe('repeated');
    expect(judge(clean.map(withoutRows), withoutRows(twice)).result).toBe('repeated');
    expect(judge(clean.map(withoutRows), withoutRows(debit(450, 40, 46, 40))).result).toBe('unknown');
    const inNewRows = [0, 150, 300].map((atMs) => debit(atMs, null, 5));
    expect(judge(inNewRows, debit(450, null, 5, 10)).result).toBe('repeated');
  },
);

const monthMs = 30 * 86_400_000;

test.each<[string, (ms: number) => string]>([
  ['seconds', (ms) => String(Math.floor(ms / 1_000))],
  ['milliseconds', String],
  ['a timestamp', (ms) => new Date(ms).toISOString()],
  ['an expiry in seconds', (ms) => String(Math.floor((ms + monthMs) / 1_000))],
  ['an expiry in a year', (ms) => String(ms + 12 * monthMs)],
])('a time that follows the clock may be set twice, but not extended twice: %s', (_name, format) => {
  const at = (ms: number): string => format(startMs + ms);
  const touch = (beforeMs: number, ms: number) => rewrite(ms + 20, at(beforeMs), at(ms));
  const single = learnProfile([touch(0, 2_400), touch(2_400, 2_550), touch(2_550, 2_710)]);
  expect(compareRequest(single, rewrite(5_100, at(2_710), at(4_000), at(5_050)), true).result).toBe('all');
  expect(compareRace({ single, pair: single }, touch(5_050, 9_000), 2).result).toBe('all');

  const extend = (index: number, ...steps: number[]) =>
    rewrite(150 * index, at(30_000 * index), ...steps.map((step) => at(30_000 * (index + step))));
  const extending = learnProfile([extend(0, 1), extend(1, 1), extend(2, 1)]);
  expect(compareRequest(extending, extend(3, 1), true).result).toBe('all');
  expect(compareRequest(extending, extend(3, 1, 2), true).result).toBe('repeated');
});

test.each([
  ['attempts = attempts + 1, updated_at = now()', 'repeated'],
  ["n = n + interval '1 month', version = version + 1", 'repeated'],
  ["n = n + interval '1 month', attempts = attempts + 1", 'repeated'],
  ["n = n + interval '1 month', attempts = 0", 'repeated'],
  ["state = 'sent', n = now(), attempts = attempts + 1", 'all'],
  ["state = 'sent', attempts = attempts + 1", 'all'],
  ['version = version + 1, updated_at = now()', 'all'],
])('where the rows show no difference, a second SET %s is judged as %s', (assignments, result) => {
  const update = `UPDATE accounts SET ${assignments}`;
  const send = (atMs: number, ...updates: string[]) =>
    observe(atMs, updates, null, new Date(startMs + atMs).toISOString());
  const profile = learnProfile([0, 150, 300].map((atMs) => send(atMs, update)));
  expect(compareRequest(profile, send(450, update, update), true).result).toBe(result);
});

test('a date in a new row is not compared, and so refutes nothing', () => {
  const inMonths = (months: number): string => new Date(startMs + months * monthMs).toISOString();
  const profile = learnProfile([0, 150, 300].map((atMs) => rewrite(atMs, null, inMonths(1))));
  expect(compareRequest(profile, rewrite(450, null, inMonths(1), inMonths(2)), true).result).toBe('repeated');
});
