import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { createTimestampReader } from '../../source/logs/timestamp.ts';
import { createFrameReader } from '../../source/platform/frames.ts';
import { buildLogFrame, splitIntoChunks } from './frame.ts';

const kinds = fc.constantFrom('out', 'err');
const payloads = fc.array(fc.tuple(kinds, fc.uint8Array({ maxLength: 300 })), { maxLength: 30 });
const cuts = fc.array(fc.nat({ max: 4000 }), { maxLength: 60 });

/** Parses chunks. Returns the messages, and the offset of the first data that is not a frame, or -1. */
function read(chunks: readonly Uint8Array[]): { messages: [string, Buffer, number][]; from: number } {
  const messages: [string, Buffer, number][] = [];
  const frames = createFrameReader((kind, bytes, from, to, skipped) => {
    messages.push([kind, Buffer.from(bytes.subarray(from, to)), skipped]);
  });
  for (const chunk of chunks) {
    const from = frames.push(chunk);
    if (from >= 0) return { messages, from: from + frames.rest.length };
  }
  return { messages, from: -1 };
}

test('frames are decoded unchanged, wherever the chunks are split', async () => {
  await fc.assert(
    fc.property(payloads, cuts, (sent, at) => {
      const bytes = Buffer.concat(sent.map(([kind, payload]) => buildLogFrame(kind, payload)));
      const { messages, from } = read(splitIntoChunks(bytes, at));
      expect(messages).toEqual(sent.map(([kind, payload]) => [kind, Buffer.from(payload), 0]));
      expect(from).toBe(-1);
    }),
  );
});

test('a frame within one chunk is not copied', () => {
  const bytes = buildLogFrame('out', Buffer.from('text'));
  let receivedBuffer: ArrayBufferLike | null = null;
  createFrameReader((_, from) => {
    receivedBuffer = from.buffer;
  }).push(bytes);
  expect(receivedBuffer).toBe(bytes.buffer);
});

test('an invalid header is reported, even in the middle of a chunk or across two chunks', () => {
  const good = buildLogFrame('out', Buffer.from('good'));
  for (const [garbage, why] of [
    ['hello, world', 'text'],
    ['\x01\0\0\x01\0\0\0\x04', 'no zeros'],
    ['\x01\0\0\0\xff\xff\xff\xff', '4 GiB'],
  ]) {
    const bytes = Buffer.concat([good, Buffer.from(garbage ?? '', 'latin1')]);
    for (let cut = 0; cut <= bytes.length; cut++) {
      const frames = read(splitIntoChunks(bytes, [cut]));
      expect(frames.messages, `${why}, cut at ${cut}`).toEqual([['out', Buffer.from('good'), 0]]);
      expect(frames.from, `${why}, cut at ${cut}`).toBeGreaterThanOrEqual(0);
    }
  }
});

test('an oversized frame is truncated without being buffered, and the skipped bytes are counted', () => {
  const length = 10 * 1024 * 1024;
  const head = buildLogFrame('err', Buffer.alloc(0));
  head.writeUInt32BE(length, 4);
  const megabyte = Buffer.alloc(1024 * 1024, 'x');
  const before = process.memoryUsage().arrayBuffers;
  const { messages } = read([
    head,
    ...Array.from({ length: 10 }, () => megabyte),
    buildLogFrame('out', Buffer.from('next')),
  ]);
  expect(process.memoryUsage().arrayBuffers - before).toBeLessThan(2 * 1024 * 1024);
  expect(messages).toHaveLength(2);
  expect((messages[0]?.[1].length ?? 0) + (messages[0]?.[2] ?? 0)).toBe(length);
  expect(messages[1]).toEqual(['out', Buffer.from('next'), 0]);
});

test('random bytes cause no hang or exception', async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 5000 }), cuts, (bytes, at) => {
      const { messages } = read(splitIntoChunks(Buffer.from(bytes), at));
      expect(messages.reduce((sum, [, text]) => sum + text.length, 0)).toBeLessThanOrEqual(bytes.length);
    }),
  );
});

const stampOf = (text: string) => {
  const reader = createTimestampReader();
  const bytes = Buffer.from(text);
  const from = reader.read(bytes, 0, bytes.length);
  return from < 0 ? null : { ms: reader.ms, ns: reader.ns, text: bytes.subarray(from).toString() };
};

test.each([
  ['2026-11-23T21:24:36.092794966Z text', '2026-11-23T21:24:36.092Z', 794_966, 'text'],
  ['2026-11-23T21:24:36.5Z ', '2026-11-23T21:24:36.500Z', 0, ''],
  ['2026-11-23T21:24:36Z x', '2026-11-23T21:24:36.000Z', 0, 'x'],
  ['2026-11-23T21:24:36.123456+02:00 x', '2026-11-23T19:24:36.123Z', 456_000, 'x'],
  ['2026-11-23T21:24:36.000000001-05:30 x', '2026-11-24T02:54:36.000Z', 1, 'x'],
  ['2026-11-23T21:24:36.123456789+00:00  x', '2026-11-23T21:24:36.123Z', 456_789, ' x'],
])('the timestamp in %j is parsed', (text, iso, ns, rest) => {
  expect(stampOf(text)).toEqual({ ms: Date.parse(iso), ns, text: rest });
});

test.each([
  '',
  'text',
  '2026-11-23T21:24:36.092794966Z',
  '2026-11-23 21:24:36.092794966Z x',
  '2026-11-23T21:24:36.092794966 x',
  '2026-11-23T21:24:3a.092794966Z x',
  '2026-11-23T21:24:36.092794966+2:00 x',
])('%j has no valid timestamp', (text) => {
  expect(stampOf(text)).toBe(null);
});

test('the cached second is never reused for a different timestamp', async () => {
  const reader = createTimestampReader();
  await fc.assert(
    fc.property(fc.date({ min: new Date(0), max: new Date('9999-12-31'), noInvalidDate: true }), (date) => {
      const text = Buffer.from(`${date.toISOString()} x`);
      expect(reader.read(text, 0, text.length)).toBe(text.length - 1);
      expect(reader.ms).toBe(date.getTime());
    }),
  );
});
