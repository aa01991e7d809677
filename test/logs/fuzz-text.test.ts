import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { sanitizeLine } from '../../source/base/format.ts';
import { parseAnsiSpans, stripEscapeSequences } from '../../source/logs/ansi.ts';
import { readLogEntry } from '../../source/logs/entry/entry.ts';
import { parseFirstLine } from '../../source/logs/entry/first-line.ts';
import { createMultilineEntryTracker } from '../../source/logs/entry/grouping.ts';
import { parseLogLevel } from '../../source/logs/entry/levels.ts';
import { summarizeEntry } from '../../source/logs/entry/summary.ts';
import { sanitizeForTerminal, toSanitizedSpans } from '../../source/logs/sanitize.ts';
import { logLevels } from '../../source/logs/types.ts';
import { codePointsWidth, widthOf } from '../../source/text/text.ts';
import { createTerminalEmulator } from '../helpers/emulator.ts';

const sequences = [
  '\x1b[31m',
  '\x1b[1;38;5;9m',
  '\x1b[',
  '\x1b]8;;http://x\x1b\\',
  '\x1b]0;',
  '\x1bP',
  '\x9b',
  '\x9c',
  '\x1b',
  '\x1b[2J',
  '\x1b[9;9H',
  '\x07',
  '\x1bc',
  '\x1b[?1049h',
  'm',
  ';',
  ':',
  '\x18',
];
const odd = [
  '\t',
  '\r',
  '\0',
  '\u202e',
  '\u200d',
  '\ufe0f',
  '\ud800',
  '\udc00',
  '\ufeff',
  '👩🏽',
  '🇩',
  '漢',
  'e\u0301',
  '\u1100',
  '\u1161',
  '\u0600',
  '\x85',
  '\u2028',
  'ﾞ',
];
/** Arbitrary bytes decoded as UTF-8. */
const garbage = fc.uint8Array({ maxLength: 300 }).map((bytes) => Buffer.from(bytes).toString('utf8'));
const mixed = fc
  .array(fc.oneof(fc.constantFrom(...sequences, ...odd), fc.string({ unit: 'grapheme', maxLength: 8 })), {
    maxLength: 40,
  })
  .map((parts) => parts.join(''));
const units = fc
  .array(fc.integer({ min: 0, max: 0xffff }), { maxLength: 200 })
  .map((codes) => String.fromCharCode(...codes));
const points = fc.string({ unit: 'binary', maxLength: 200 });
const lines = fc.oneof(garbage, mixed, units, points);

const shownOf = (line: string): string =>
  toSanitizedSpans(line, true)
    .map((piece) => piece.text)
    .join('');
const dangerous = /[\x00-\x1f\x7f-\x9f\u200b-\u200f\u2028-\u202e\u2060-\u206f\ufeff\p{Surrogate}]/u;

test('sanitized text contains no control characters, for any input', async () => {
  await fc.assert(
    fc.property(lines, (line) => {
      const text = sanitizeForTerminal(line);
      expect(sanitizeForTerminal(text)).toBe(text);
      for (const shown of [text, shownOf(line)]) {
        expect(shown).not.toMatch(dangerous);
        expect(sanitizeLine(shown)).toBe(shown);
      }
    }),
    { numRuns: 3000 },
  );
});

test('sanitized text has the same width whether measured whole, by piece or by character', async () => {
  await fc.assert(
    fc.property(lines, (line) => {
      const pieces = toSanitizedSpans(line, true);
      const text = shownOf(line);
      expect(pieces.reduce((columns, piece) => columns + widthOf(piece.text), 0)).toBe(widthOf(text));
      expect(codePointsWidth(text)).toBe(widthOf(text));
    }),
    { numRuns: 3000 },
  );
});

test('keeping colours does not change the text, and only colour and style codes are kept', async () => {
  await fc.assert(
    fc.property(lines, (line) => {
      const pieces = parseAnsiSpans(line, true);
      expect(pieces.map((piece) => piece.text).join('')).toBe(stripEscapeSequences(line));
      expect(stripEscapeSequences(line)).not.toMatch(/[\x1b\x90\x98\x9b-\x9f]/);
      for (const { text, sgr } of pieces) {
        expect(text).not.toBe('');
        expect(sgr).toMatch(
          /^(?:(?:[12347]|[349][0-7]|10[0-7]|[34]8;5;\d{1,3}|[34]8;2;\d{1,3};\d{1,3};\d{1,3})(?:;(?!$)|$))*$/,
        );
      }
    }),
    { numRuns: 3000 },
  );
});

test('a sanitized line takes one row of the measured width and leaves the terminal modes unchanged', async () => {
  const narrowOrHan = fc.array(
    fc.constantFrom(...sequences, '\t', '\r', '\0', '\u202e', '\ud800', '漢', '字', 'é', 'abc', ' '),
    { maxLength: 12 },
  );
  await fc.assert(
    fc.property(narrowOrHan, async (parts) => {
      const screen = createTerminalEmulator(200, 3);
      const pieces = toSanitizedSpans(parts.join(''), true);
      const painted = pieces.map(({ text, sgr }) => `\x1b[${sgr}m${text}\x1b[0m`).join('');
      await new Promise<void>((done) => screen.write(`${painted}|\r\nbelow`, done));
      const columns = pieces.reduce((sum, piece) => sum + widthOf(piece.text), 0);
      const [first = '', second] = screen.text().split('\n');
      expect(first.endsWith('|')).toBe(true);
      expect(widthOf(first)).toBe(columns + 1);
      expect(second).toBe('below');
      expect(screen.leftovers()).toEqual([]);
    }),
    { numRuns: 150 },
  );
});

test('any line yields a known level or none, and parsing loses no message text', async () => {
  const head = fc.constantFrom(
    '',
    '{',
    '{"msg":',
    '{"level":"warn","a":',
    '2026-11-23 21:00:00.123 UTC [7] ',
    '2026-11-23 21:00:00 INFO: ',
    '7:M 23 Nov 2026 21:00:00.123 * ',
    '[',
    'ERROR',
  );
  await fc.assert(
    fc.property(head, lines, (beginning, rest) => {
      const line = beginning + rest;
      expect([...logLevels, null]).toContain(parseLogLevel(line));
      const { message, format, level } = parseFirstLine(line);
      expect([...logLevels, null]).toContain(level);
      if (format === 'text')
        expect([line, stripEscapeSequences(line)].some((text) => text.includes(message))).toBe(true);
    }),
    { numRuns: 3000 },
  );
});

test('JSON lines are parsed to the same values as by JSON.parse', async () => {
  const key = fc
    .string({ minLength: 1 })
    .filter((name) => !/^(level|severity|time|ts|caller|msg|__proto__)$/.test(name));
  const objects = fc.dictionary(fc.string({ unit: 'grapheme', minLength: 12, maxLength: 20 }), fc.jsonValue(), {
    maxKeys: 6,
  });
  await fc.assert(
    fc.property(objects, key, (object, message) => {
      const { fields, format, message: parsed } = parseFirstLine(JSON.stringify({ ...object, msg: message }));
      expect({ format, parsed }).toEqual({ format: 'record', parsed: message });
      const values = Object.entries(object).map(([, value]) =>
        typeof value === 'string' ? value : JSON.stringify(value),
      );
      expect(fields.map(({ value }) => value)).toEqual(values);
    }),
  );
});

test("an entry's timestamp is always that of a received line, for any input", async () => {
  await fc.assert(
    fc.property(
      fc.array(fc.tuple(fc.uint8Array({ maxLength: 60 }), fc.integer({ min: -2000, max: 2000 }))),
      (stream) => {
        const entryOf = createMultilineEntryTracker();
        const timestamps = new Set<unknown>();
        let ms = 0;
        for (const [text, later] of stream) {
          ms += later;
          const at = { ms, ns: 0 };
          timestamps.add(at);
          const entry = entryOf(text, at);
          expect(timestamps.has(entry)).toBe(true);
          if (Math.abs(later) > 1000) expect(entry).toBe(at);
        }
      },
    ),
  );
});

/** Returns the best of three run times, in ms. */
function bestTimeMs(work: () => unknown): number {
  const times = Array.from({ length: 3 }, () => {
    const start = performance.now();
    work();
    return performance.now() - start;
  });
  return Math.min(...times);
}

/** Retries a timing check: a shared machine may be slow for a while, but quadratic code is slow every time. */
const passesAtLeastOnce = (check: () => boolean): boolean => Array.from({ length: 10 }).some(check);

const pathologicalInputs = {
  spaces: ' ',
  digits: '1',
  brackets: '[',
  'nested objects': '{"a":',
  'escaped quotes': '\\"',
  backslashes: '\\',
  sequences: '\x1b[31m',
  'truncated sequences': '\x1b[3',
  semicolons: ';',
  tabs: '\t',
  levels: 'ERROR ',
  'key-value pairs': 'a: b= ',
  marks: '\u0301',
  emoji: '👩🏽\u200d',
  'lone surrogates': '\ud800',
};

test.each(Object.entries(pathologicalInputs))('a 1 MB line of %s is processed in linear time', (_, unit) => {
  const of = (length: number) => `{"a":"\x1b[${unit.repeat(length / unit.length)}`;
  const works: ((line: string) => unknown)[] = [
    parseLogLevel,
    (line) => summarizeEntry(readLogEntry([line])),
    (line) => summarizeEntry(readLogEntry([line.slice(8), line.slice(8)])),
    stripEscapeSequences,
    (line) => toSanitizedSpans(line, true),
  ];
  const [short, long] = [of(125_000), of(1_000_000)];
  for (const work of works) {
    // The text is eight times as long, so quadratic code would take sixty-four times as long.
    expect(passesAtLeastOnce(() => bestTimeMs(() => work(long)) < 32 * bestTimeMs(() => work(short)) + 20)).toBe(true);
  }
  const bytes = Buffer.from(long);
  expect(passesAtLeastOnce(() => bestTimeMs(() => createMultilineEntryTracker()(bytes, { ms: 0, ns: 0 })) < 20)).toBe(
    true,
  );
});
