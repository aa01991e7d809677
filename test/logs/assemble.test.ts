import { deepStrictEqual } from 'node:assert';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { createLineAssembler, maxLogLineBytes } from '../../source/logs/assemble.ts';
import { buildLogFrame, splitIntoChunks } from './frame.ts';

const part = 16 * 1024;
const second = '2026-11-23T21:24:36';
const stamped = (nano: number, text: Uint8Array | string) =>
  Buffer.concat([Buffer.from(`${second}.${String(nano).padStart(9, '0')}Z `), Buffer.from(text)]);

type WrittenLine = { kind: string; nano: number; text: Buffer };
type Read = { kind: string; nano: number; text: Buffer; cut: number };

function read(chunks: readonly Uint8Array[], { framed = true, timestampsEachPart = false, whole = true } = {}): Read[] {
  const lines: Read[] = [];
  const lineReader = createLineAssembler({
    framed,
    timestampsEachPart: timestampsEachPart,
    now: () => 0,
    onLine: (kind, at, text, cut) =>
      lines.push({ kind, nano: (at.ms - Date.parse(`${second}Z`)) * 1e6 + at.ns, text: Buffer.from(text), cut }),
  });
  for (const chunk of chunks) lineReader.push(chunk);
  lineReader.end(whole);
  return lines;
}

/** Splits a line as Docker does: into 16 KiB parts that all have the first part's timestamp. */
function messages({ nano, text }: WrittenLine): Buffer[] {
  const found: Buffer[] = [];
  let at = 0;
  for (; text.length - at >= part; at += part) found.push(stamped(nano, text.subarray(at, at + part)));
  return [...found, stamped(nano, Buffer.concat([text.subarray(at), Buffer.from('\n')]))];
}

const expected = (lines: readonly WrittenLine[]): Read[] =>
  lines.map(({ kind, nano, text }) => {
    let end = text.length;
    while (end > 0 && text[end - 1] === 13) end--;
    const kept = end > maxLogLineBytes ? lastState(text.subarray(0, end)) : text.subarray(0, end);
    return { kind, nano, text: kept.subarray(0, maxLogLineBytes), cut: Math.max(0, kept.length - maxLogLineBytes) };
  });

/** Returns what a terminal shows of a line that overwrites itself with carriage returns. */
const lastState = (text: Buffer): Buffer => text.subarray(text.lastIndexOf(13) + 1);

/** Drops the overwritten text of over-long lines, because how much of it is kept depends on how the line was split. */
const comparable = (found: readonly Read[], lines: readonly WrittenLine[]): Read[] =>
  found.map((each, at) => {
    const isLong = (lines[at]?.text.toString('latin1').replace(/\r+$/, '').length ?? 0) > maxLogLineBytes;
    return isLong ? { ...each, text: lastState(each.text) } : each;
  });

const texts = fc.oneof(
  fc.uint8Array({ maxLength: 60 }),
  fc.string({ unit: 'grapheme', maxLength: 20 }).map((text) => Buffer.from(`${text}\r`)),
  fc
    .constantFrom(part - 1, part, part + 1, 2 * part, maxLogLineBytes, maxLogLineBytes + 1, 5 * part - 1)
    .map((length) => Buffer.alloc(length, 'ab\r')),
);
const writtenLines = (kinds: readonly string[]) =>
  fc.array(fc.tuple(fc.constantFrom(...kinds), texts), { minLength: 1, maxLength: 12 }).map((all) =>
    all.map(([kind, bytes], at): WrittenLine => {
      const text = Buffer.from(bytes).toString('latin1').replaceAll('\n', '\v');
      return { kind, nano: at + 1, text: Buffer.from(text, 'latin1') };
    }),
  );
const cuts = fc.array(fc.nat({ max: 200_000 }), { maxLength: 50 });

// Node.js compares large buffers much faster than `toEqual` does.
test('lines are reassembled unchanged from any parts and chunks, even with invalid UTF-8', async () => {
  await fc.assert(
    fc.property(writtenLines(['out', 'err']), cuts, (lines, at) => {
      const bytes = Buffer.concat(
        lines.flatMap((line) => messages(line).map((each) => buildLogFrame(line.kind, each))),
      );
      deepStrictEqual(comparable(read(splitIntoChunks(bytes, at)), lines), expected(lines));
    }),
    { numRuns: 200 },
  );
});

test('in an unframed TTY stream, timestamps in the middle of long lines are removed', async () => {
  await fc.assert(
    fc.property(writtenLines(['out']), cuts, (lines, at) => {
      const bytes = Buffer.concat(lines.flatMap(messages));
      // A chunk that starts with a timestamp starts a message, so never split at a timestamp within the text.
      deepStrictEqual(comparable(read(splitIntoChunks(bytes, at), { framed: false }), lines), expected(lines));
    }),
    { numRuns: 200 },
  );
});

test('a timestamp logged by the program itself stays text, even at the start of a chunk', () => {
  const texts = [`${second}.5Z begun`, `${second}Z`, `two ${second}.000000001Z and ${second}.123456Z`, ''];
  const bytes = Buffer.concat(texts.map((text, at) => stamped(1000 + at, `${text}\r\n`)));
  for (let cut = 1; cut < bytes.length; cut++) {
    const lines = read(splitIntoChunks(bytes, [cut]), { framed: false });
    expect(lines.map(({ nano, text }) => [nano, `${text}`])).toEqual(texts.map((text, at) => [1000 + at, text]));
  }
});

test('interleaved parts of stdout and stderr are assembled separately', () => {
  const [out, err] = [Buffer.alloc(part, 'o'), Buffer.alloc(part, 'e')];
  const chunks = [buildLogFrame('out', stamped(1, out)), buildLogFrame('err', stamped(2, err))];
  chunks.push(buildLogFrame('out', stamped(1, 'OUT\n')), buildLogFrame('err', stamped(2, 'ERR\r\n')));
  expect(read(chunks).map(({ kind, text }) => [kind, text.length, text.subarray(part).toString()])).toEqual([
    ['out', part + 3, 'OUT'],
    ['err', part + 3, 'ERR'],
  ]);
});

test.each([true, false])('unterminated output of a process that died becomes a line (framed: %o)', (framed) => {
  const pack = (text: string, nano: number) =>
    framed ? buildLogFrame('out', stamped(nano, text)) : stamped(nano, text);
  const chunks = [pack('no end', 1), pack('new\n', 2), pack('$ ', 3)];
  expect(read(chunks, { framed }).map(({ text }) => text.toString())).toEqual(['no end', 'new', '$ ']);
  expect(read([Buffer.concat(chunks)], { framed })).toEqual(read(chunks, { framed }));
});

test('a time in the future stays text', () => {
  const text = 'valid until 2999-01-01T00:00:00.000000000Z or later';
  expect(read([stamped(1, `${text}\n`)], { framed: false }).map((line) => `${line.text}`)).toEqual([text]);
});

test('a partial line cut off by a lost engine connection is not emitted, because it will be read again', () => {
  const chunks = [
    buildLogFrame('out', stamped(1, 'whole\n')),
    buildLogFrame('out', stamped(2, Buffer.alloc(part, 'x'))),
  ];
  expect(read(chunks, { whole: false }).map(({ text }) => text.toString())).toEqual(['whole']);
  expect(read(chunks).map(({ text }) => text.length)).toEqual([5, part]);
});

test("Podman's parts of any length, each with its own timestamp and UTC offset, are assembled", () => {
  const stamp = (nano: number) => `${second}.${String(nano).padStart(9, '0')}+00:00 `;
  const chunks = [
    buildLogFrame('out', Buffer.from(`${stamp(1)}one `)),
    buildLogFrame('err', Buffer.from(`${stamp(2)}other\n`)),
  ];
  chunks.push(buildLogFrame('out', Buffer.from(`${stamp(3)}line\n`)));
  expect(read(chunks, { timestampsEachPart: true }).map(({ kind, text }) => [kind, text.toString()])).toEqual([
    ['err', 'other'],
    ['out', 'one line'],
  ]);
});

test('a stream that is unexpectedly not framed is read as plain text', () => {
  const lines = [stamped(1, 'first\n'), stamped(2, 'second\n')];
  for (let cut = 0; cut < 30; cut++) {
    const chunks = splitIntoChunks(Buffer.concat([buildLogFrame('out', stamped(0, 'framed\n')), ...lines]), [
      50,
      50 + cut,
    ]);
    expect(read(chunks).map(({ nano, text }) => [nano, text.toString()])).toEqual([
      [0, 'framed'],
      [1, 'first'],
      [2, 'second'],
    ]);
  }
});

test('random bytes cause no hang or exception, and no line exceeds the limit', async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 3000 }), cuts, fc.boolean(), (bytes, at, framed) => {
      for (const { text } of read(splitIntoChunks(Buffer.from(bytes), at), { framed })) {
        expect(text.length).toBeLessThanOrEqual(maxLogLineBytes);
      }
    }),
  );
});

test('a stream without any newline is truncated at the limit, and the dropped bytes are counted', () => {
  const megabyte = Buffer.alloc(1024 * 1024, 'x');
  const [line, ...others] = read([stamped(1, ''), ...Array.from({ length: 20 }, () => megabyte)], { framed: false });
  expect(others).toEqual([]);
  expect(line?.text.length).toBe(maxLogLineBytes);
  expect(line?.cut).toBe(20 * 1024 * 1024 - maxLogLineBytes);
});
