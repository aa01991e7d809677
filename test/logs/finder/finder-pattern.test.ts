import { expect, test } from 'vitest';
import { parseSearchPattern } from '../../../source/logs/finder/finder-jobs.ts';

const flagsOf = (pattern: string) => {
  const parsed = parseSearchPattern(pattern);
  return 'flags' in parsed ? parsed.flags : parsed.error;
};

test('an all-lowercase pattern is case-insensitive', () => {
  expect(flagsOf('error')).toBe('i');
  expect(flagsOf('größe')).toBe('i');
  expect(flagsOf('Error')).toBe('');
  expect(flagsOf('Größe|ÜBER')).toBe('');
});

test('uppercase letters in regex syntax do not make a pattern case-sensitive', () => {
  for (const pattern of ['\\S+ \\W\\D\\B', '\\x4Aa', '\\u00C4', '\\cJ', '(?<Name>a)\\k<Name>']) {
    expect([pattern, flagsOf(pattern)]).toEqual([pattern, 'i']);
  }
  for (const pattern of ['\\\\Server', '\\SError', '(?<name>A)', '(?<!A)', '(?<=A)b']) {
    expect([pattern, flagsOf(pattern)]).toEqual([pattern, '']);
  }
});

test('common grep and JSON syntax is accepted in a pattern', () => {
  for (const pattern of ['{"level":"warn"', 'a\\-b', '\\"msg\\"', '[\\w-]+', 'x{,3}', 'a]b}']) {
    expect([pattern, flagsOf(pattern)]).toEqual([pattern, 'i']);
  }
});

test('an invalid regular expression is reported with the reason', () => {
  expect(flagsOf('(')).toContain('(unterminated group)');
  expect(flagsOf('a: (')).toContain('(unterminated group)');
  expect(flagsOf('*')).toContain('(nothing to repeat)');
  expect(flagsOf('[z-a]')).toContain('(range out of order in character class)');
  expect(flagsOf('x\\')).toContain('(\\ at end of pattern)');
});
