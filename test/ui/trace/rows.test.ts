import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { LiveStatement } from '../../../source/rehearsal/attach/types.ts';
import { maxTracedStatements, TraceBuffer } from '../../../source/ui/trace/buffer.ts';
import { buildTraceRows } from '../../../source/ui/trace/rows.ts';
import { transaction } from './statements.ts';

/** Each word is a transaction, and each letter a statement. */
const parse = (words: string, atMs = 0) => words.split(' ').flatMap((word) => transaction(atMs, ...word));
const outline = (statements: readonly LiveStatement[]): string =>
  buildTraceRows(statements)
    .map(({ latest, runs }) => `${latest.text}${runs.length}`)
    .join(' ');

test.each([
  ['a b b b c', 'a1 b3 c1'],
  ['a b a b a', 'a2 b2 a1'],
  ['xaaay', 'x1 a3 y1'],
  ['xay xaay xby', 'x2 a3 y2 x1 b1 y1'],
])('"%s" is folded into "%s"', (words, expected) => {
  expect(outline(parse(words))).toBe(expected);
});

test('an error and a pause each end a fold', () => {
  expect(
    outline([...parse('a a'), ...transaction(0, ['a', { error: '40001' }]), ...parse('a'), ...parse('a', 900)]),
  ).toBe('a2 a1 a1 a1');
});

test('overlapping transactions are listed one after the other', () => {
  expect(outline(parse('abc xyz').sort((a, b) => a.sentAt - b.sentAt))).toBe('a1 b1 c1 x1 y1 z1');
});

test('each statement is in exactly one row, which has its text', async () => {
  await fc.assert(
    fc.property(fc.stringMatching(/^[ab ]{0,60}$/, { size: 'medium' }), (words) => {
      const statements = parse(words);
      const listed = buildTraceRows(statements).flatMap(({ runs, latest }) =>
        runs.filter(({ text }) => text === latest.text),
      );
      expect(listed.sort((a, b) => a.number - b.number)).toEqual(statements);
    }),
  );
});

test('a flood keeps the selected statement, and the list stays bounded', () => {
  const buffer = new TraceBuffer();
  buffer.add(parse('a'));
  buffer.setMode('browsing');
  buffer.add(parse('b'.repeat(3 * maxTracedStatements - 1)));
  expect(outline(buffer.listed())).toBe(`a1 b${2 * maxTracedStatements - 1}`);
  expect(buffer.unlistedCount).toBe(maxTracedStatements);
  buffer.setMode('following');
  expect(outline(buffer.listed())).toBe(`b${maxTracedStatements}`);
});
