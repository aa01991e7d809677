import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { createTerminalInputParser, type InputChunk } from '../../source/keys/input.ts';

const esc = '\x1b[27u';

/** Sequences that terminals send without a key press, as documented in xterm's ctlseqs. */
const reports = {
  'click, SGR': '\x1b[<0;12;7M',
  'release, SGR': '\x1b[<0;12;7m',
  'wheel, SGR': '\x1b[<65;119;40M',
  'click, X10': '\x1b[M S&',
  'click far to the right, as UTF-8': '\x1b[M é!',
  'click, urxvt': '\x1b[32;12;7M',
  'focus in': '\x1b[I',
  'focus out': '\x1b[O',
  'a colour of the palette': '\x1b]4;1;rgb:cdcd/0000/0000\x1b\\',
  'text colour': '\x1b]10;rgb:e5e5/e5e5/e5e5\x07',
  'background colour': '\x1b]11;rgb:1e1e/1e1e/1e1e\x1b\\',
  'cursor position': '\x1b[12;40R',
  'primary attributes': '\x1b[?62;22c',
  'secondary attributes': '\x1b[>41;390;0c',
  status: '\x1b[0n',
  'private mode': '\x1b[?2026;2$y',
  'ANSI mode': '\x1b[4;2$y',
  'Kitty keyboard': '\x1b[?0u',
  'size of the window': '\x1b[8;40;120t',
  title: '\x1b]lssh: restart all\x1b\\',
  version: '\x1bP>|XTerm(390)\x1b\\',
  setting: '\x1bP1$r0 q\x1b\\',
  'Kitty graphics': '\x1b_Gi=31;OK\x1b\\',
} as const;

const keysOf = (pieces: readonly InputChunk[]): string =>
  pieces.map((piece) => ('keys' in piece ? piece.keys : '')).join('');
const reportsOf = (pieces: readonly InputChunk[]): readonly string[] =>
  pieces.flatMap((piece) => ('report' in piece ? [piece.report] : []));

/** Returns an input parser that has already received a key press. */
function inUse() {
  const input = createTerminalInputParser();
  expect(input.push('j')).toEqual([{ keys: 'j' }]);
  return input;
}

for (const [name, report] of Object.entries(reports)) {
  test(`${name} is not read as a key: alone, after Esc, between keys, or split at any point`, () => {
    expect(createTerminalInputParser().push(report)).toEqual([{ report }]);
    expect(inUse().push(`\x1b${report}S`)).toEqual([{ keys: esc }, { report }, { keys: 'S' }]);
    expect(inUse().push(`r${report}S`)).toEqual([{ keys: 'r' }, { report }, { keys: 'S' }]);
    for (let cut = 1; cut < report.length; cut += 1) {
      const input = inUse();
      const begun = input.push(report.slice(0, cut));
      expect(begun).toEqual([]);
      // Only a lone Esc times out this quickly, because a longer wait would be noticeable.
      const late = cut === 1 ? input.flush() : [];
      expect(keysOf(late)).toBe(cut === 1 ? esc : '');
      expect(input.push(`${report.slice(cut)}S`)).toEqual([{ report: expect.stringContaining(report) }, { keys: 'S' }]);
    }
  });
}

test('any mix of keys and terminal reports, split anywhere, yields exactly the keys', async () => {
  const key = fc.constantFrom(
    'j',
    'S',
    '[',
    '<',
    '0',
    ';',
    'M',
    ' ',
    '\r',
    'ä',
    '数',
    '\x1b[A',
    '\x1b[1;5C',
    '\x1bOP',
    '\x1b[5~',
  );
  const report = fc.constantFrom(...Object.values(reports));
  const item = fc.oneof(
    key.map((keys) => ({ sent: keys, keys, reports: [] as string[] })),
    report.map((sent) => ({ sent, keys: '', reports: [sent] as string[] })),
    // An Esc followed directly by a key would be read as Alt plus that key.
    report.map((sent) => ({ sent: `\x1b${sent}`, keys: esc, reports: [sent] as string[] })),
  );
  await fc.assert(
    fc.property(fc.array(item, { maxLength: 12 }), fc.array(fc.nat({ max: 200 }), { maxLength: 12 }), (items, cuts) => {
      const sent = items.map((item) => item.sent).join('');
      const ends = [...cuts.filter((cut) => cut < sent.length).sort((a, b) => a - b), sent.length];
      const input = inUse();
      const pieces = ends.flatMap((end, index) => input.push(sent.slice(ends[index - 1] ?? 0, end)));
      expect(input.pendingTimeoutMs()).toBe(null);
      expect(keysOf(pieces)).toBe(items.map((item) => item.keys).join(''));
      expect(reportsOf(pieces)).toEqual(items.flatMap((item) => item.reports));
    }),
    { seed: 16, numRuns: 2_000 },
  );
});

test('a mouse click whose leading Esc was consumed by another reader is not treated as text', () => {
  expect(createTerminalInputParser().push('[<0;12;7M[<0;12;7m')).toEqual([
    { report: '\x1b[<0;12;7M' },
    { report: '[<0;12;7m' },
  ]);
  expect(createTerminalInputParser().push('[M S&r')).toEqual([{ report: '\x1b[M S&' }, { keys: 'r' }]);
  expect(inUse().push('r[<0;12;7MS')).toEqual([{ keys: 'r' }, { report: '[<0;12;7M' }, { keys: 'S' }]);
  expect(inUse().push(']11;rgb:1e1e/1e1e/1e1e\x1b\\S')).toEqual([
    { report: ']11;rgb:1e1e/1e1e/1e1e\x1b\\' },
    { keys: 'S' },
  ]);
});

test('typed keys are delivered immediately, and a lone Esc after 30 ms', () => {
  const input = createTerminalInputParser();
  for (const typed of '[<0;12;7M]11;rgb:[[O') {
    expect(input.push(typed)).toEqual([{ keys: typed }]);
    expect(input.pendingTimeoutMs()).toBe(null);
  }
  expect(input.push('\x1b')).toEqual([]);
  expect(input.pendingTimeoutMs()).toBe(30);
  expect(input.flush()).toEqual([{ keys: esc }]);
  for (const typed of '[<0') expect(input.push(typed)).toEqual([{ keys: typed }]);
  // Sequences from Alt combinations, the Linux console, PuTTY and rxvt.
  for (const key of ['\x1bj', '\x1b\x1b[A', '\x1b[[A', '\x1b[[5~', '\x1b[5$', '\x1b[a', '\x1b[5^', '\x1bOa']) {
    expect(input.push(`${key}j`)).toEqual([{ keys: `${key}j` }]);
    for (const character of key.slice(0, -1)) expect(input.push(character)).toEqual([]);
    expect(input.push(key.slice(-1))).toEqual([{ keys: key }]);
  }
});

test('a bracketed paste is passed through unchanged, whatever it contains and however it is split', async () => {
  const paste = `\x1b[200~[<0;12;7M${reports['background colour']}\x1b\x1b[20${reports.status}\x1b[201~`;
  await fc.assert(
    fc.property(fc.array(fc.nat({ max: paste.length }), { maxLength: 6 }), (cuts) => {
      const ends = [...cuts.sort((a, b) => a - b), paste.length];
      const input = inUse();
      const pieces = ends.flatMap((end, index) => input.push(paste.slice(ends[index - 1] ?? 0, end)));
      expect(keysOf(pieces)).toBe(paste);
      expect(input.push(reports.status)).toEqual([{ report: reports.status }]);
    }),
    { seed: 16 },
  );
});

const pasted = '\x1b[200~q\rr\x1b[201~';

test('Esc directly before a paste is Esc, and the paste follows whole', () => {
  expect(inUse().push(`\x1b${pasted}`)).toEqual([{ keys: esc + pasted }]);
  expect(inUse().push(`\x1b\x1b${pasted}j`)).toEqual([{ keys: `${esc}${esc}${pasted}j` }]);
});

test.each(['', '\x1b'])('a paste after %j stays whole if the link stalls at any point of it', (before) => {
  const sent = before + pasted;
  for (let cut = 1; cut < sent.length; cut += 1) {
    const input = inUse();
    const begun = input.push(sent.slice(0, cut));
    const late = input.pendingTimeoutMs() === null ? [] : input.flush();
    const rest = [...sent.slice(cut).matchAll(/.{1,2}/gs)].flatMap(([piece]) => input.push(piece));
    const chunks = [...begun, ...late, ...rest];
    expect(chunks.at(-1), `cut at ${cut}`).toEqual({ keys: expect.stringContaining(pasted) });
    expect(keysOf(chunks).replaceAll(esc, ''), `cut at ${cut}`).toBe(pasted);
  }
});

test('the rest of a paste is dropped if its start is missing, or if it contains an end marker', () => {
  expect(inUse().push('rest q\r\x1b[201~j')).toEqual([{ keys: 'j' }]);
  expect(inUse().push(`${pasted}q\r\x1b[201~j${pasted}`)).toEqual([{ keys: `${pasted}j${pasted}` }]);
});

test('Esc, [ and 2 are keys if they are typed one by one', () => {
  const input = inUse();
  input.push('\x1b');
  expect([input.flush(), input.push('['), input.push('2')].map(keysOf)).toEqual([esc, '[', '2']);
});

test('an incomplete terminal report delays the next key by at most half a second', () => {
  const input = inUse();
  expect(input.push('\x1b]11;rgb:1e')).toEqual([]);
  expect(input.pendingTimeoutMs()).toBe(500);
  expect(input.flush()).toEqual([]);
  expect(input.push('j')).toEqual([{ keys: 'j' }]);
});
