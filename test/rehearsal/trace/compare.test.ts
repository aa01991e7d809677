import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { listNamesToAccept } from '../../../source/model/drills/rehearsal.ts';
import { compareRequest } from '../../../source/rehearsal/rows/judge.ts';
import { learnProfile } from '../../../source/rehearsal/rows/profile.ts';
import { compareRace } from '../../../source/rehearsal/rows/race-judge.ts';
import { compareTotals } from '../../../source/rehearsal/trace/compare.ts';
import { doubtGuesses } from '../../../source/rehearsal/trace/guesses.ts';
import { normalizeValues } from '../../../source/rehearsal/trace/values.ts';
import { transaction } from '../../ui/trace/statements.ts';
import { cases, judgeRecording, type Recording, recordingsPath, withoutRows } from './programs.ts';

const lines = readFileSync(recordingsPath, 'utf8').trim().split('\n');
const linesByName = new Map(lines.map((line) => [JSON.parse(line).name, line]));
/** Returns a copy, which the test may change. */
const load = (name: string): Recording => JSON.parse(linesByName.get(name) ?? '');

function loadStatements(name: string): Recording {
  const recording = load(name);
  return { ...recording, clean: recording.clean.map(withoutRows), cut: withoutRows(recording.cut) };
}

test.each(cases)('%s', (name, _program, _cut, expected) => {
  const recording = load(name);
  expect(judgeRecording(recording)).toBe(expected);
  expect(compareTotals(learnProfile(recording.clean).writes, recording.clean, 3).result).toBe('all');
  for (const cut of recording.clean) expect(judgeRecording({ ...recording, cut, isAcknowledged: true })).toBe('all');
});

test.each([
  ['mail', 'all; missing mail accepted'],
  ['ma*', 'all; missing mail accepted'],
  ['ma.l', 'partial; missing mail'],
])('accepting %s', (pattern, expected) => {
  expect(judgeRecording(load('a row lacks its message'), [pattern])).toBe(expected);
});

test.each([
  ['a cache entry is dropped', 'order:?'],
  ['a cache with a capital is skipped', 'productCache::?'],
  ['an id is skipped', 'order:next_id'],
  ['only a cache table is written', 'objectcache'],
  ['"last seen" is dropped', 'accounts.seen_at'],
])('if %s, only accepting %s excuses that', (name, expected) => {
  const recording = load(name);
  const comparison = compareRequest(learnProfile(recording.clean), recording.cut, recording.isAcknowledged);
  const doubts = doubtGuesses(comparison, []).differences.filter(({ weight }) => weight === 'unknown');
  expect(doubts.flatMap(listNamesToAccept)).toEqual([expected]);
  expect(judgeRecording(recording, [expected])).toMatch(/^(all|nothing)/);
});

test('a write whose answer the relay never saw is unknown', () => {
  const recording = loadStatements('a transfer fails after both writes');
  for (const change of recording.cut.statements[1]?.changes ?? []) change.fate = 'unknown';
  expect(judgeRecording(recording)).toBe('unknown; unobserved accounts opaque');
});

test('a write that one clean request omits may be missing', () => {
  const recording = load('a row lacks its message');
  expect(judgeRecording({ ...recording, clean: [...recording.clean, recording.cut] })).toBe('all');
});

test('overlapping requests are judged by their sum', () => {
  const { clean, cut } = load('a debit is repeated');
  const expected = learnProfile(clean).writes;
  const withFailure = [...clean, { statements: [] }];
  expect(compareTotals(expected, withFailure, 3).result).toBe('all');
  expect(compareTotals(expected, withFailure, 4).result).toBe('dropped');
  expect(compareTotals(expected, [...clean, cut], 4).result).toBe('repeated');
});

test.each(cases.filter(([name]) => !name.includes('trigger')))(
  'without rows, nothing is guessed: %s',
  (name, _program, _cut, expected) => {
    const isPass = (text: string): boolean => /^(all|nothing)/.test(text);
    const result = judgeRecording(loadStatements(name));
    if (!isPass(expected)) expect(isPass(result), result).toBe(false);
    // Only the server knows that a counter expires, or that a later write replaces a lost one.
    else if (!/rate limit|progress/.test(name)) expect(result).toMatch(/^(all|nothing|unknown)/);
  },
);

test.each([
  'a transfer stops half-way',
  'a failed credit is ignored',
  'a debit is repeated',
  'a rolled-back transfer is retried',
  'a COPY is repeated',
  'a value is read and written back twice',
  'a list is read and extended twice',
  'a date is extended twice',
  'a month is added twice',
  'a new token replaces the first',
  'MULTI is repeated',
])('without rows, plain statements keep their verdict: %s', (name) => {
  expect(judgeRecording(loadStatements(name)).split(';')[0]).toBe(judgeRecording(load(name)).split(';')[0]);
});

function judgeRewrites(toSql: (value: string) => string[], clean: string[], cut: string[]): string {
  const save = (value: string) => transaction(0, ...toSql(value));
  const profile = learnProfile(clean.map((value) => ({ statements: save(value) })));
  return compareRequest(profile, { statements: cut.flatMap(save) }, true).result;
}

const saveCart = (doc: string) => ['SELECT doc FROM carts', `UPDATE carts SET doc = '${normalizeValues([doc])}'`];

test.each([
  ['{"items":["pen"],"total":5}', '{"items":["pen","pen"],"total":10}', 'repeated'],
  ['{red,green,blue}', '{green,blue}', 'repeated'],
  ['{"token":"kqzvw"}', '{"token":"hbxrtm"}', 'all'],
  ['{"state":"paid"}', '{"state":"sent"}', 'unknown'],
])('without rows, a value that is read again, and goes from %s to %s, is judged as %s', (first, second, result) => {
  expect(judgeRewrites(saveCart, ['a', 'b'], [first, second])).toBe(result);
});

test('without rows, a long document is written back twice', () => {
  const save = (items: string) => saveCart(`{"items":[${items}],"note":"${'lorem '.repeat(60)}"}`);
  expect(judgeRewrites(save, ['', '7'], ['7,7', '7,7,7'])).toBe('repeated');
});

test.each([
  ['960', 'repeated'],
  ['970', 'all'],
])('without rows, a retry that stores a balance of %s after 970, without a read, is judged as %s', (second, result) => {
  const save = (balance: string) => [`UPDATE accounts SET balance = ${balance}`];
  expect(judgeRewrites(save, ['990', '980'], ['970', second])).toBe(result);
});

test("a repetition does not pass if a trigger's table cannot be read", () => {
  const recording = load('a trigger counts an upsert twice');
  recording.cut.rows?.unread.push({ server: 0, system: 'postgres', table: 'stock', why: 'permission denied' });
  expect(judgeRecording(recording)).toMatch(/^unknown/);
});

test("nor does it if the first clean request's reading has failed too", () => {
  const recording = load('a trigger counts an upsert twice');
  for (const request of [recording.clean[0], recording.cut]) {
    request?.rows?.unread.push({ server: 0, system: 'postgres', table: '*', why: 'lock timeout' });
    for (const statement of request?.statements ?? []) statement.tables = [];
  }
  expect(judgeRecording(recording)).toMatch(/^unknown/);
});

test.each(cases.filter(([, , , expected]) => expected.startsWith('repeated')))(
  'if no reading succeeds, a repetition does not pass: %s',
  (name) => {
    const recording = load(name);
    for (const { rows, statements } of [...recording.clean, recording.cut]) {
      rows?.changes.splice(0);
      for (const statement of statements) {
        statement.tables = [];
        rows?.unread.push({ server: statement.server, system: statement.system, table: '*', why: 'lock timeout' });
      }
    }
    expect(judgeRecording(recording)).toMatch(/^(repeated|unknown)/);
  },
);

test('the rows of one table do not clear a function that also reaches an unreadable one', () => {
  const send = (calls: number): Recording['cut'] => {
    const texts: string[] = Array(calls).fill('SELECT place_order()');
    const statements = transaction(0, ...texts).map((statement) => ({ ...statement, tables: ['0 orders', '0 stock'] }));
    const place = { server: 0, system: 'postgres' };
    const changes = [{ ...place, table: 'orders', key: crypto.randomUUID(), before: null, after: {} }];
    return { statements, rows: { changes, unread: [{ ...place, table: 'stock', why: 'permission denied' }] } };
  };
  const profile = learnProfile([send(1), send(1), send(1)]);
  const failed = send(1);
  failed.rows?.changes.pop();
  expect(compareRequest(profile, send(2), true).result).toBe('unknown');
  expect(compareRequest(profile, failed, false).result).toBe('unknown');
});

test('a write to a table that cannot be read is missing, as its statements show', () => {
  const recording = load('a transfer stops half-way');
  recording.cut.rows?.unread.push({ server: 0, system: 'postgres', table: 'accounts', why: 'permission denied' });
  expect(judgeRecording(recording)).toBe('partial; missing accounts');
});

function addToSold({ rows }: Recording['cut'], amount: number): void {
  const row = rows?.changes.findLast(({ table, after }) => table === 'stock' && after)?.after;
  Object.assign(row ?? {}, { sold: String(Number(row?.sold) + amount) });
}

test("a trigger's doubled step does not pass within the range of steps that vary", () => {
  const recording = load('a trigger counts an upsert twice');
  for (const [index, request] of recording.clean.entries()) addToSold(request, 5 * index);
  expect(judgeRecording(recording)).toMatch(/^unknown/);
});

test('a number that has moved the wrong way is shown with that step', () => {
  const { clean, cut } = load('a trigger counts an upsert twice');
  addToSold(cut, -5);
  const { differences } = compareRequest(learnProfile(clean), cut, true);
  expect(differences).toMatchObject([{ weight: 'damage', rows: { clean: '+1', trial: '-3' } }]);
});

test('a race that only changes a further column is inconclusive', () => {
  const profile = learnProfile(load('a debit is repeated').clean);
  const profiles = { single: profile, pair: profile };
  for (const race of load('a debit is repeated').clean) {
    expect(compareRace(profiles, race, 2).result).toBe('all');
    Object.assign(race.rows?.changes[0]?.after ?? {}, { token: 'contended' });
    expect(compareRace(profiles, race, 2).result).toBe('unknown');
  }
});

test('a difference is shown as data', () => {
  const { clean, cut } = load('a trigger counts an upsert twice');
  expect(compareRequest(learnProfile(clean), cut, true).differences).toMatchObject([
    { target: 'stock', rows: { column: 'sold', clean: '+1', trial: '+2' } },
  ]);
});

test('a failed request is partly stored if it leaves a row with its id, which only some clean requests had by then', () => {
  const recording = load('an event outlives its failed request');
  recording.clean[0] = { ...load('a transaction is not committed').clean[0], statements: [] };
  expect(judgeRecording(recording)).toMatch(/^partial/);
});

test('a comparison contains no values', () => {
  const { clean, cut } = load('an expiring token is dropped');
  expect(JSON.stringify(cut.statements)).toContain('70617773');
  expect(JSON.stringify(compareRequest(learnProfile(clean), cut))).not.toContain('70617773');
});

test('times become their distance from the present, in days', () => {
  const now = Date.UTC(2026, 5, 1);
  const values = ['2026-06-01 02:00:00.5+02', `{"at":${now}}`, '2026-06-08T00:00:00Z', '1234567890'];
  expect(normalizeValues(values, now)).toEqual(['{time}', '{"at":{time}}', '{time}7', '1234567890']);
});
