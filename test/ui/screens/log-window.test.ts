import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { createLogBuffer } from '../../../source/logs/buffer.ts';
import { type LogBuffer, type LogLevel, type LogLineId, logLevels } from '../../../source/logs/types.ts';
import { createFilteredLogView, type LogFilter } from '../../../source/ui/logs/filtered-log-view.ts';
import { layOutLogPage } from '../../../source/ui/logs/log-page.ts';

type LineSpec = {
  readonly source: number;
  readonly level: LogLevel | null;
  readonly hit: boolean;
  readonly note: boolean;
  readonly height: number;
};

const lineSpec: fc.Arbitrary<LineSpec> = fc.record({
  source: fc.integer({ min: -1, max: 2 }),
  level: fc.constantFrom(null, ...logLevels),
  hit: fc.boolean(),
  note: fc.boolean(),
  height: fc.constantFrom(1, 1, 1, 2, 7),
});
const filters = fc.record({
  sources: fc.option(fc.uniqueArray(fc.integer({ min: 0, max: 2 }))),
  levels: fc.option(fc.uniqueArray(fc.constantFrom(...logLevels))),
  search: fc.boolean(),
  context: fc.option(fc.integer({ min: 0, max: 3 })),
});

/** Builds a buffer of lines 10 ms apart that keeps only the newest 20. */
function bufferOf(lines: readonly LineSpec[]): LogBuffer {
  const buffer = createLogBuffer({ lines: 20, bytes: 1_000_000 });
  for (const [index, { source, level, hit, note, height }] of lines.entries()) {
    const at = { ms: index * 10, ns: 0 };
    const text = Buffer.from(`${level === null ? '' : `${level.toUpperCase()}: `}${hit ? 'yes' : 'no'} ${height}`);
    buffer.add({
      source: note ? source : Math.max(0, source),
      kind: note ? 'note' : 'out',
      at,
      entry: at,
      text,
      cut: 0,
    });
    buffer.settle();
  }
  return buffer;
}

type Filters = typeof filters extends fc.Arbitrary<infer Value> ? Value : never;
const isHit = (buffer: LogBuffer, slot: number) => buffer.text(slot).includes('yes');

const filterOf = (buffer: LogBuffer, { sources, levels: wanted, search, context }: Filters): LogFilter => ({
  sources: sources === null ? null : new Set(sources),
  levels: wanted,
  matches: search ? (slot) => isHit(buffer, slot) : null,
  context,
});

/** Reference implementation: finds the shown positions by testing every line. */
function naive(buffer: LogBuffer, { sources, levels: wanted, search, context }: Filters): readonly number[] {
  const slots = Array.from({ length: buffer.size }, (_, position) => buffer.slotAt(position));
  const passing = slots.flatMap((slot, position) => {
    const note = buffer.kind(slot) === 'note';
    const source = buffer.source(slot);
    const ofSource = sources === null || sources.includes(source) || source === -1;
    return ofSource && (wanted === null || note || wanted.includes(buffer.level(slot) ?? 'info')) ? [position] : [];
  });
  if (!search || context === null) return passing;
  return passing.filter((_, index) =>
    passing.slice(Math.max(0, index - context), index + context + 1).some((near) => isHit(buffer, slots[near] ?? -1)),
  );
}

const run = async (check: (buffer: LogBuffer, wanted: Filters, start: number) => void) =>
  await fc.assert(
    fc.property(fc.array(lineSpec, { maxLength: 30 }), filters, fc.nat({ max: 19 }), (lines, wanted, start) => {
      const buffer = bufferOf(lines);
      check(buffer, wanted, start);
    }),
    { numRuns: 300 },
  );

const idAt = (buffer: LogBuffer, position: number | undefined): LogLineId | null =>
  position === undefined ? null : buffer.idOf(buffer.slotAt(position));

test('a walk from any position in either direction agrees with the reference implementation', async () => {
  await run((buffer, wanted, start) => {
    const all = naive(buffer, wanted);
    const { walk } = createFilteredLogView(buffer, filterOf(buffer, wanted));
    const from = Math.min(start, buffer.size);
    const visited = (direction: 1 | -1) => {
      const next = walk(from, direction);
      const positions: number[] = [];
      for (let position = next(); position >= 0; position = next()) positions.push(position);
      return positions;
    };
    expect(visited(1)).toEqual(all.filter((position) => position > from));
    expect(visited(-1)).toEqual(all.filter((position) => position < from).reverse());
  });
});

test('stepping, first, last, search hits and time lookups use only the lines that pass the filter', async () => {
  await run((buffer, wanted, start) => {
    const all = naive(buffer, wanted);
    const { layout } = createFilteredLogView(buffer, filterOf(buffer, wanted));
    const at = (index: number) => idAt(buffer, all[Math.max(0, Math.min(all.length - 1, index))]);
    expect(layout.first()).toEqual(at(0));
    expect(layout.last()).toEqual(at(all.length - 1));
    for (const by of [-40, -3, -1, 0, 1, 3, Infinity, -Infinity])
      expect(layout.step(null, by)).toEqual(at(all.length - 1 + by));
    expect(layout.at(start * 10 + 5)).toEqual(
      idAt(
        buffer,
        all.find((position) => buffer.ms(buffer.slotAt(position)) >= start * 10 + 5),
      ),
    );
    if (start >= buffer.size) return;
    const here = idAt(buffer, start) ?? { slot: 0, seq: 0 };
    // A line that is filtered out is replaced by the next shown line.
    const nextShown = all.findIndex((position) => position >= start);
    const index = nextShown < 0 ? all.length - 1 : nextShown;
    for (const by of [-2, -1, 0, 1, 2]) expect(layout.step(here, by)).toEqual(at(index + by));
    const hits = naive(buffer, { ...wanted, search: false }).filter(
      (position) => wanted.search && isHit(buffer, buffer.slotAt(position)),
    );
    expect(layout.nextMatch(here, 1)).toEqual(
      idAt(
        buffer,
        hits.find((position) => position > start),
      ),
    );
    expect(layout.nextMatch(here, -1)).toEqual(
      idAt(
        buffer,
        hits.findLast((position) => position < start),
      ),
    );
    expect(layout.nextMatch(null, -1)).toEqual(idAt(buffer, hits.at(-1)));
    expect(layout.nextMatch(null, 1)).toBeNull();
    expect(layout.ms(here)).toBe(buffer.ms(here.slot));
  });
});

test('an evicted line is replaced by the oldest buffered line', () => {
  const line = { source: 0, level: null, hit: true, note: false, height: 1 };
  const buffer = bufferOf([line]);
  const evicted = buffer.idOf(buffer.slotAt(0));
  for (let index = 1; index <= 25; index += 1) {
    const at = { ms: index, ns: 0 };
    buffer.add({ source: 0, kind: 'out', at, entry: at, text: Buffer.from('yes'), cut: 0 });
  }
  buffer.settle();
  const window = createFilteredLogView(buffer, { sources: null, levels: null, matches: () => true, context: null });
  expect(buffer.contains(evicted)).toBe(false);
  expect(window.layout.step(evicted, 0)).toEqual(idAt(buffer, 0));
  expect(window.layout.step(evicted, 1)).toEqual(idAt(buffer, 1));
  expect(window.layout.nextMatch(evicted, 1)).toEqual(idAt(buffer, 0));
  expect(window.layout.nextMatch(evicted, -1)).toBeNull();
  expect(window.layout.ms(evicted)).toBeNull();
});

test('a page is filled with consecutive lines and contains the cursor, or ends with the newest line', async () => {
  const places = fc.record({ cursor: fc.option(fc.nat({ max: 19 })), top: fc.option(fc.nat({ max: 19 })) });
  await fc.assert(
    fc.property(
      fc.array(lineSpec, { maxLength: 30 }),
      filters,
      places,
      fc.integer({ min: 7, max: 16 }),
      (lines, wanted, { cursor, top }, rows) => {
        const buffer = bufferOf(lines);
        const all = naive(buffer, wanted);
        const line = (position: number | null) =>
          position === null || position >= buffer.size ? null : idAt(buffer, position);
        const layer = { cursor: line(cursor), top: line(top) };
        const heightOf = (slot: number) => Number(buffer.text(slot).split(' ').at(-1));
        const page = layOutLogPage(
          layer,
          buffer,
          createFilteredLogView(buffer, filterOf(buffer, wanted)),
          rows,
          heightOf,
        );

        const positions = page.slots.map((slot) => buffer.positionOf(buffer.idOf(slot)) ?? -1);
        const start = all.indexOf(positions[0] ?? -1);
        expect(positions).toEqual(start < 0 ? [] : all.slice(start, start + positions.length));
        if (all.length === 0) return;
        const height = (slots: readonly number[]) => slots.reduce((sum, slot) => sum + heightOf(slot), 0);
        const used = height(page.slots) - page.above;
        expect(page.above).toBeLessThan(heightOf(page.slots[0] ?? -1) || 1);
        // The page is full unless there are too few lines, and only its last line may overflow.
        const whole = height(all.map((position) => buffer.slotAt(position)));
        expect(used).toBeGreaterThanOrEqual(Math.min(rows, whole));
        expect(height(page.slots.slice(0, -1)) - page.above).toBeLessThan(Math.max(1, rows));
        if (layer.cursor === null) {
          expect(page.cursor).toBeNull();
          expect(positions.at(-1)).toBe(all.at(-1));
          return;
        }
        const cursorPosition = all.find((position) => position >= (cursor ?? 0)) ?? all.at(-1) ?? -1;
        expect(page.cursor).toBe(buffer.slotAt(cursorPosition));
        const end = height(page.slots.slice(0, page.slots.indexOf(page.cursor ?? -1) + 1)) - page.above;
        expect(end).toBeLessThanOrEqual(rows);
        expect(end).toBeGreaterThanOrEqual(heightOf(page.cursor ?? -1));
      },
    ),
    { numRuns: 500 },
  );
});

test('the page does not scroll while the cursor moves within it', () => {
  const buffer = bufferOf(
    Array.from({ length: 20 }, () => ({ source: 0, level: null, hit: false, note: false, height: 1 })),
  );
  const window = createFilteredLogView(buffer, { sources: null, levels: null, matches: null, context: null });
  const firstOf = (top: number, cursor: number) => {
    const page = layOutLogPage({ cursor: idAt(buffer, cursor), top: idAt(buffer, top) }, buffer, window, 5, () => 1);
    return buffer.positionOf(buffer.idOf(page.slots[0] ?? -1));
  };
  expect(firstOf(8, 8)).toBe(8);
  expect(firstOf(8, 12)).toBe(8);
  expect(firstOf(8, 13)).toBe(9);
  expect(firstOf(8, 7)).toBe(7);
  // A distant cursor is centred.
  expect(firstOf(0, 15)).toBe(13);
  expect(firstOf(15, 3)).toBe(1);
});
