import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { createLogMerger, type QueuedLogLine } from '../../source/logs/merge.ts';
import type { LogLine, LogTimestamp } from '../../source/logs/types.ts';

type Given = { source: number; ms: number; ns: number; text: string };

const lineOf = ({ source, ms, ns, text }: Given, entry: LogTimestamp | null = null): LogLine => {
  const at = { ms, ns };
  return { source, kind: 'out', at, entry: entry ?? at, text: Buffer.from(text), cut: 0 };
};
const toGiven = ({ source, entry, chunk, start, end }: QueuedLogLine): Given => ({
  source,
  ms: entry.ms,
  ns: entry.ns,
  text: chunk.toString('utf8', start, end),
});
const sorted = (lines: readonly Given[]) =>
  [...lines].sort((a, b) => a.ms - b.ms || a.ns - b.ns || a.source - b.source);

/** Generates streams that are each sorted, as the engine stores them. */
const streams = fc
  .array(fc.array(fc.record({ ms: fc.nat(400), ns: fc.nat(3) }), { maxLength: 60 }), { minLength: 1, maxLength: 8 })
  .map((sources) =>
    sources.map((moments, source) =>
      sorted(moments.map((moment) => ({ ...moment, source, text: '' }))).map((line, index) => ({
        ...line,
        text: `${source}-${index}${'x'.repeat(index % 90)}`,
      })),
    ),
  );

test('every line is emitted once and sorted, for any interleaving of streams and any memory limit', async () => {
  await fc.assert(
    fc.property(
      streams,
      fc.iterator(fc.nat(1_000), { minLength: Number.POSITIVE_INFINITY }),
      fc.integer({ min: 1, max: 80_000 }),
      (given, dice, limit) => {
        const emitted: Given[] = [];
        const merge = createLogMerger({
          out: (line) => {
            emitted.push(toGiven(line));
            return true;
          },
          windowMs: 250,
          limit,
          clock: () => 0,
        });
        const paused = new Set<number>();
        const left = given.map((lines, source) => ({
          source,
          lines: [...lines],
          input: merge.open(source, (on) => void (on ? paused.add(source) : paused.delete(source))),
        }));
        while (left.length > 0) {
          const able = left.filter(({ source }) => !paused.has(source));
          expect(able.length).toBeGreaterThan(0); // otherwise the merge would deadlock
          const chosen = able[(dice.next().value ?? 0) % able.length];
          if (chosen === undefined) break;
          const line = chosen.lines.shift();
          if (line !== undefined) chosen.input.add(lineOf(line));
          else {
            chosen.input.end();
            left.splice(left.indexOf(chosen), 1);
          }
          merge.emitReady();
        }
        expect(emitted).toEqual(sorted(given.flat()));
        expect(merge.size).toBe(0);
      },
    ),
  );
});

test('a source that is ahead is paused, and resumed when the others catch up', () => {
  const pauseCalls: string[] = [];
  let out = 0;
  const merge = createLogMerger({ out: () => ++out > 0, windowMs: 250, limit: 1, clock: () => 0 });
  const ahead = merge.open(0, (on) => pauseCalls.push(on ? 'pause' : 'on'));
  const behind = merge.open(1, () => {});
  for (let n = 0; pauseCalls.length === 0; n++) {
    ahead.add(lineOf({ source: 0, ms: 1_000 + n, ns: 0, text: 'y'.repeat(1_000) }));
    merge.emitReady();
    expect(n).toBeLessThan(100);
  }
  expect({ pauseCalls, out }).toEqual({ pauseCalls: ['pause'], out: 0 });
  behind.end();
  merge.emitReady();
  expect(pauseCalls).toEqual(['pause', 'on']);
  expect(out).toBeGreaterThan(50);
});

test('backpressure stops the output without losing lines', () => {
  const emitted: string[] = [];
  let wanted = false;
  const out = (line: QueuedLogLine) => {
    emitted.push(toGiven(line).text);
    return wanted;
  };
  const merge = createLogMerger({ out, windowMs: 250, clock: () => 0 });
  const input = merge.open(0, () => {});
  for (const text of ['a', 'b', 'c']) input.add(lineOf({ source: 0, ms: 1, ns: 0, text }));
  input.end();
  merge.emitReady();
  expect(emitted).toEqual(['a']);
  wanted = true;
  merge.emitReady();
  expect(emitted).toEqual(['a', 'b', 'c']);
});

test('slightly out-of-order lines from stdout and stderr of one container are sorted', () => {
  const emitted: string[] = [];
  const merge = createLogMerger({ out: (line) => emitted.push(toGiven(line).text) > 0, windowMs: 250, clock: () => 0 });
  const input = merge.open(0, () => {});
  input.add(lineOf({ source: 0, ms: 11, ns: 0, text: 'second' }));
  merge.emitReady();
  input.add(lineOf({ source: 0, ms: 10, ns: 999_999, text: 'first' }));
  merge.emitReady();
  input.add(lineOf({ source: 0, ms: 12, ns: 0, text: 'of the first' }, { ms: 10, ns: 999_999 }));
  input.end();
  merge.emitReady();
  expect(emitted).toEqual(['first', 'of the first', 'second']);
});

test('live lines are emitted sorted after the window, even if one arrives late', () => {
  const emitted: string[] = [];
  let now = 0;
  const out = (line: QueuedLogLine) => emitted.push(toGiven(line).text) > 0;
  const merge = createLogMerger({ out, windowMs: 250, clock: () => now });
  const [one, two] = [merge.open(0, () => {}), merge.open(1, () => {})];
  one.caughtUp();
  two.caughtUp();
  one.add(lineOf({ source: 0, ms: 5_000, ns: 2, text: 'one' }));
  merge.emitReady();
  now = 200;
  two.add(lineOf({ source: 1, ms: 5_000, ns: 1, text: 'two, earlier' }));
  two.add(lineOf({ source: 1, ms: 5_100, ns: 1, text: 'three' }));
  merge.emitReady();
  expect(emitted).toEqual([]);
  now = 250;
  merge.emitReady();
  expect(emitted).toEqual(['two, earlier', 'one']);
  now = 449;
  merge.emitReady();
  expect(emitted).toHaveLength(2);
  merge.flush();
  expect(emitted).toEqual(['two, earlier', 'one', 'three']);
});

test('live lines wait for a source that is still reading history, and their source is paused meanwhile', () => {
  const emitted: string[] = [];
  const pauseCalls: boolean[] = [];
  const out = (line: QueuedLogLine) => emitted.push(toGiven(line).text) > 0;
  const merge = createLogMerger({ out, windowMs: 250, limit: 1, clock: () => 1_000 });
  const [live, behind] = [merge.open(0, (on) => pauseCalls.push(on)), merge.open(1, () => {})];
  live.add(lineOf({ source: 0, ms: 4_000, ns: 0, text: 'old' }));
  live.caughtUp();
  behind.add(lineOf({ source: 1, ms: 3_000, ns: 0, text: 'older' }));
  behind.add(lineOf({ source: 1, ms: 4_500, ns: 0, text: 'last of the old' }));
  for (let n = 0; n < 100; n++) live.add(lineOf({ source: 0, ms: 5_000 + n, ns: 0, text: 'z'.repeat(1_000) }));
  merge.emitReady();
  expect(emitted).toEqual(['older', 'old']);
  expect(pauseCalls).toEqual([true]);
  behind.caughtUp();
  merge.emitReady();
  expect(emitted).toHaveLength(103);
  expect(pauseCalls).toEqual([true, false]);
});
