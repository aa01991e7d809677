import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { acceptableCheckIds, unacceptableCheckIds } from '../../source/base/codes/check-ids.ts';
import { rowsByCode } from '../../source/base/codes/codes.ts';
import { problemKinds } from '../../source/base/errors.ts';
import { doctorChecks } from '../../source/doctor/checks.ts';

const folder = join(import.meta.dirname, '..', '..', 'source');
const source = readdirSync(folder, { recursive: true, encoding: 'utf8' })
  .filter((name) => /\.tsx?$/.test(name) && !name.startsWith(join('base', 'codes')))
  .map((name) => readFileSync(join(folder, name), 'utf8'))
  .join('\n');
const page = readFileSync(join(folder, 'manual', 'codes.md'), 'utf8');
/** A row's first cell holds one code, or several related ones. */
const codeCells = page.match(/^\| (`[\w.-]+`,? )+\|/gm) ?? [];
const documented = codeCells.flatMap((cell): string[] => cell.match(/[\w.-]+/g) ?? []);

/** Returns the distinct first groups of all matches in the source, sorted. */
const findInSource = (pattern: RegExp): string[] =>
  [...new Set([...source.matchAll(pattern)].map(([, code = '']) => code))].sort();

const errorCode = `(?:${problemKinds.join('|')})\\.[a-z-]+`;

test('the manual lists the codes that reasons, events and drill results are created with', () => {
  const codes = findInSource(/(?:\bcode: |(?:[rR]eason|Difference)\(\s*)'([a-z-]+\.[a-z-]+)'/g);
  const isDocumented = (code: string) =>
    [code, code.replace(/^\w+/, 'SYSTEM')].some((form) => documented.includes(form));
  expect(codes.length).toBeGreaterThan(100);
  expect(codes.filter((code) => !new RegExp(`^${errorCode}`).test(code) && !isDocumented(code))).toEqual([]);
});

test('the manual lists no code that the source lacks', () => {
  // Some codes are put together from a system's name, a case and a suffix.
  const caseOf = (code: string) => code.replace(/^[^.]+\.(member-)?|-cleared$/g, '');
  const codes = documented.filter((code) => code.includes('.'));
  // Searching the whole source once for each code would take ten times as long.
  const endsOfStrings = [...new Set(source.match(/(?<![\w.'-])[\w.'-]+['`]/g))].join('\n');
  expect(codes.filter((code) => !new RegExp(`['.-]${caseOf(code)}(-cleared)?['\`]`).test(endsOfStrings))).toEqual([]);
});

test("the project file can name each of the doctor's checks, and no check that does not exist", () => {
  const otherIds = doctorChecks.map(({ id }) => id).filter((id) => !rowsByCode.has(id));
  expect([...acceptableCheckIds, ...unacceptableCheckIds].sort()).toEqual(otherIds.sort());
});

test('the manual lists every class of error', () => {
  expect(documented).toEqual(expect.arrayContaining([...problemKinds]));
});

test('error codes are stable: a line may be added to this list, but never changed', async () => {
  const codes = findInSource(new RegExp(`'(${errorCode})'`, 'g'));
  await expect(`${codes.join('\n')}\n`).toMatchFileSnapshot('../golden/error-codes.txt');
});
