import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { createLogBuffer } from '../../source/logs/buffer.ts';
import { parseLogLevel } from '../../source/logs/entry/levels.ts';
import { type LogBuffer, type LogBufferBounds, type LogLine, lineKinds, logLevels } from '../../source/logs/types.ts';

/** A line in the model. `first` is its entry's first line, which may have been evicted; null on that line itself. */
type Kept = LogLine & { readonly seq: number; readonly body: string; readonly first: Kept | null };

const byOrder = (a: Kept, b: Kept) =>
  a.entry.ms - b.entry.ms || a.entry.ns - b.entry.ns || a.source - b.source || a.seq - b.seq;
const sameEntry = (a: Kept, b: Kept) => a.entry.ms === b.entry.ms && a.entry.ns === b.entry.ns && a.source === b.source;
const continuing = (line: LogLine) => line.entry !== line.at;

/** A reference model of the buffer: an array that is sorted again on every settle. */
function createModel(bounds: LogBufferBounds) {
  let lines: Kept[] = [];
  let waiting: Kept[] = [];
  let seq = 0;
  let added = 0;
  let lost = 0;
  const lastByStream = new Map<string, Kept>();
  return {
    add(line: LogLine) {
      seq += 1;
      const stream = `${line.source} ${line.kind}`;
      const last = [...lines, ...waiting].find((other) => other === lastByStream.get(stream));
      const kept = { ...line, seq, body: Buffer.from(line.text).toString(), first: null };
      const isLinked = last !== undefined && continuing(line) && sameEntry(last, kept);
      const linked = isLinked ? { ...kept, first: last.first ?? last } : kept;
      lastByStream.set(stream, linked);
      waiting.push(linked);
    },
    settle(): number[] {
      const all = [...lines, ...waiting].sort(byOrder);
      let drop = 0;
      let bytes = all.reduce((sum, line) => sum + line.text.length, 0);
      while (all.length - drop > bounds.lines || bytes > bounds.bytes) {
        bytes -= (all[drop] as Kept).text.length;
        drop += 1;
      }
      lines = all.slice(drop);
      added += waiting.length;
      lost += drop;
      const fresh = new Set(waiting.map((line) => line.seq));
      waiting = [];
      return lines.filter((line) => fresh.has(line.seq)).map((line) => line.seq);
    },
    clear() {
      lines = [];
      waiting = [];
      added = 0;
      lost = 0;
    },
    get lines() {
      return lines;
    },
    level: (position: number) => parseLogLevel((lines[position]?.first ?? lines[position])?.body ?? ''),
    entryOf: (line: Kept) => lines.filter((other) => (other.first ?? other) === (line.first ?? line)),
    get counts() {
      return { added, lost, keptBytes: lines.reduce((sum, line) => sum + line.text.length, 0) };
    },
  };
}

const seqsOf = (buffer: LogBuffer, slots: Int32Array) => [...slots].map((slot) => buffer.idOf(slot).seq);
const slotsOf = (buffer: LogBuffer) => Array.from({ length: buffer.size }, (_, position) => buffer.slotAt(position));
/** Reads a line's text from shared memory, as the search worker does. */
const sharedText = ({ shared }: LogBuffer, slot: number) => {
  const chunk = shared.chunks[shared.chunk[slot] as number] as SharedArrayBuffer;
  return Buffer.from(chunk, shared.offset[slot], shared.length[slot]).toString();
};

const moment = fc.record({ ms: fc.integer({ min: 1000, max: 1005 }), ns: fc.integer({ min: 0, max: 1 }) });
const lineOf = (longest: number) =>
  fc
    .record({
      source: fc.integer({ min: -1, max: 1 }),
      kind: fc.constantFrom(...lineKinds),
      at: moment,
      /** If set, the line continues the entry with this timestamp. */
      of: fc.option(moment, { freq: 2 }),
      level: fc.constantFrom('', ...logLevels),
      rest: fc.string({ maxLength: 12 }),
      longer: fc.oneof({ weight: 9, arbitrary: fc.constant(0) }, fc.integer({ min: 0, max: longest })),
      cut: fc.nat({ max: 3 }),
    })
    .map(
      ({ at, of, level, rest, longer, ...line }): LogLine => ({
        ...line,
        at,
        entry: of ?? at,
        text: Buffer.from(`${of === null ? level : ''}: ${rest}${'x'.repeat(longer)}`),
      }),
    );
const stepOf = (longest: number) =>
  fc.oneof(
    { weight: 12, arbitrary: fc.array(lineOf(longest), { maxLength: 12 }) },
    { weight: 8, arbitrary: fc.constant('settle' as const) },
    { weight: 1, arbitrary: fc.constant('clear' as const) },
    { weight: 2, arbitrary: fc.constant('levels' as const) },
  );

/** The checks of each line run very often, so they use `assert`, which costs a fraction of `expect`. */
function check(bounds: LogBufferBounds, steps: readonly (readonly LogLine[] | 'settle' | 'clear' | 'levels')[]) {
  const buffer = createLogBuffer(bounds);
  const model = createModel(bounds);
  let gone: { slot: number; seq: number }[] = [];
  for (const step of [...steps, 'settle' as const]) {
    const version = buffer.version;
    if (step === 'clear') {
      gone.push(...slotsOf(buffer).map(buffer.idOf));
      buffer.clear();
      model.clear();
      expect(buffer.version).toBeGreaterThan(version);
    } else if (step === 'settle') {
      const ids = slotsOf(buffer).map(buffer.idOf);
      const before = model.lines.length + model.counts.lost;
      expect(seqsOf(buffer, buffer.settle())).toEqual(model.settle());
      expect(buffer.version > version).toBe(model.lines.length + model.counts.lost > before);
      gone.push(...ids);
    } else if (step === 'levels') {
      slotsOf(buffer).forEach((slot, position) => {
        if (position % 3 === 0) expect(buffer.level(slot)).toBe(model.level(position));
      });
    } else {
      for (const line of step) {
        buffer.add(line);
        model.add(line);
      }
    }
    const slots = slotsOf(buffer);
    expect(seqsOf(buffer, Int32Array.from(slots))).toEqual(model.lines.map((line) => line.seq));
    expect(buffer.counts).toEqual(model.counts);
    const kept = new Set(model.lines.map((line) => line.seq));
    expect(gone.filter((id) => buffer.contains(id) !== kept.has(id.seq))).toEqual([]);
    gone = gone.filter((id) => !kept.has(id.seq)).slice(-50);
    expect(gone.map(buffer.positionOf).filter((position) => position !== null)).toEqual([]);
    if (step === 'settle')
      for (const [position, line] of model.lines.entries()) {
        const slot = slots[position] as number;
        assert.equal(buffer.positionOf(buffer.idOf(slot)), position);
        assert.equal(buffer.text(slot), line.body);
        assert.ok(buffer.bytes(slot).equals(line.text));
        assert.equal(sharedText(buffer, slot), line.body);
        assert.deepEqual([buffer.ms(slot), buffer.ns(slot)], [line.at.ms, line.at.ns]);
        assert.deepEqual(
          [buffer.source(slot), buffer.kind(slot), buffer.cut(slot)],
          [line.source, line.kind, line.cut],
        );
        assert.deepEqual(
          seqsOf(buffer, Int32Array.from(buffer.entrySlots(buffer.head(slot)))),
          model.entryOf(line).map(({ seq }) => seq),
        );
        if (position % 2 === 0) assert.equal(buffer.level(slot), model.level(position));
      }
    for (const ms of [999, 1002, 1003.5, 1005, 1006])
      assert.equal(buffer.positionAt(ms), model.lines.filter((line) => line.entry.ms < ms).length);
  }
}

test('an eviction that empties the buffer passes no level on to later lines', () => {
  const continuation = (text: string, ms: number) =>
    ({ source: 0, kind: 'out', cut: 0, at: { ms, ns: 0 }, entry: { ms, ns: 0 }, text: Buffer.from(text) }) as const;
  const start = continuation('    ', 1005);
  const tooLong = [{ ...start, entry: start.at }, continuation('xxxxx', 1005)];
  check({ lines: 1, bytes: 4 }, [tooLong, 'settle', [continuation('x', 1000)]]);
});

test('lines stay sorted for any sequence of arrivals and evictions', async () => {
  await fc.assert(
    fc.property(
      fc.record({ lines: fc.integer({ min: 0, max: 40 }), bytes: fc.integer({ min: 0, max: 600 }) }),
      fc.array(stepOf(50), { maxLength: 40 }),
      check,
    ),
    { numRuns: 500 },
  );
});

test('long lines spread over many chunks stay intact while others are evicted', async () => {
  await fc.assert(
    fc.property(
      fc.record({ lines: fc.integer({ min: 5, max: 60 }), bytes: fc.integer({ min: 100_000, max: 3_000_000 }) }),
      fc.array(stepOf(200_000), { minLength: 20, maxLength: 60 }),
      check,
    ),
    { numRuns: 20 },
  );
});
