import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { compareTotals, compareWrites } from '../../../source/drills/trace/compare.ts';
import { learnWrites } from '../../../source/drills/trace/expected.ts';
import { normalizeValues } from '../../../source/drills/trace/values.ts';
import { transaction } from '../../ui/trace/statements.ts';
import { cases, judgeRecording, type Recording, recordingsPath } from './programs.ts';

const lines = readFileSync(recordingsPath, 'utf8').trim().split('\n');
const load = (name: string): Recording => lines.map((line) => JSON.parse(line)).find((found) => found.name === name);

test.each(cases)('%s', (name, _program, _cut, expected) => {
  const recording = load(name);
  expect(judgeRecording(recording)).toBe(expected);
  expect(compareTotals(learnWrites(recording.clean), recording.clean, 3).result).toBe('all');
  for (const cut of recording.clean) expect(judgeRecording({ ...recording, cut, isAcknowledged: true })).toBe('all');
});

test.each([
  ['mail', 'all; missing mail accepted'],
  ['ma*', 'all; missing mail accepted'],
  ['ma.l', 'partial; missing mail'],
])('accepting %s', (pattern, expected) => {
  expect(judgeRecording(load('a row lacks its message'), [pattern])).toBe(expected);
});

test('a write whose answer the relay never saw is unknown', () => {
  const recording = load('a transfer fails after both writes');
  for (const change of recording.cut.statements[1]?.changes ?? []) change.fate = 'unknown';
  expect(judgeRecording(recording)).toBe('unknown; unobserved accounts');
});

test('a write that one clean request omits may be missing', () => {
  const recording = load('a row lacks its message');
  expect(judgeRecording({ ...recording, clean: [...recording.clean, recording.cut] })).toBe('all');
});

test('overlapping requests are judged by their sum', () => {
  const { clean, cut } = load('a debit is repeated');
  const expected = learnWrites(clean);
  const withFailure = [...clean, { statements: [] }];
  expect(compareTotals(expected, withFailure, 3).result).toBe('all');
  expect(compareTotals(expected, withFailure, 4).result).toBe('dropped');
  expect(compareTotals(expected, [...clean, cut], 4).result).toBe('repeated');
});

test.each([
  ['{"items":["pen"],"total":5}', '{"items":["pen","pen"],"total":10}', 'repeated'],
  ['{red,green,blue}', '{green,blue}', 'repeated'],
  ['{"token":"kqzvw"}', '{"token":"hbxrtm"}', 'all'],
])('a value that is read again, and goes from %s to %s, is judged as %s', (first, second, result) => {
  const save = (value: string) => transaction(0, 'SELECT doc FROM carts', `UPDATE carts SET doc = '${value}'`);
  const expected = learnWrites([{ statements: save('a') }, { statements: save('b') }]);
  expect(compareWrites(expected, { statements: [...save(first), ...save(second)] }, true).result).toBe(result);
});

test('a long document is written back twice', () => {
  const save = (items: string) => {
    const [value] = normalizeValues([`{"items":[${items}],"note":"${'lorem '.repeat(60)}"}`]);
    return transaction(0, 'SELECT doc FROM carts', `UPDATE carts SET doc = '${value}'`);
  };
  const expected = learnWrites([{ statements: save('') }, { statements: save('7') }]);
  expect(compareWrites(expected, { statements: [...save('7,7'), ...save('7,7,7')] }, true).result).toBe('repeated');
});

test.each([
  [960, 'repeated'],
  [970, 'all'],
])('a retry that stores a balance of %i after 970, without reading it again, is judged as %s', (second, result) => {
  const save = (balance: number) => transaction(0, `UPDATE accounts SET balance = ${balance}`);
  const expected = learnWrites([{ statements: save(990) }, { statements: save(980) }]);
  expect(compareWrites(expected, { statements: [...save(970), ...save(second)] }, true).result).toBe(result);
});

test('a comparison contains no values', () => {
  const { clean, cut } = load('a cache entry is dropped');
  expect(JSON.stringify(cut.statements)).toContain('70617773');
  expect(JSON.stringify(compareWrites(learnWrites(clean), cut))).not.toContain('70617773');
});

test('times become their distance from the present, in days', () => {
  const now = Date.UTC(2026, 5, 1);
  const values = ['2026-06-01 02:00:00.5+02', `{"at":${now}}`, '2026-06-08T00:00:00Z', '1234567890'];
  expect(normalizeValues(values, now)).toEqual(['{time}', '{"at":{time}}', '{time}7', '1234567890']);
});
