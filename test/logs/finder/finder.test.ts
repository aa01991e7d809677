import { afterEach, expect, test } from 'vitest';
import { createLogBuffer } from '../../../source/logs/buffer.ts';
import { createLogFinder } from '../../../source/logs/finder/finder.ts';
import { searchFailureMessages } from '../../../source/logs/finder/finder-jobs.ts';
import type { LogBuffer, LogFinder, SharedLogMemory } from '../../../source/logs/types.ts';
import { expectWithinMs } from '../../helpers/time-limits.ts';

const open: LogFinder[] = [];
afterEach(() => {
  for (const finder of open.splice(0)) finder.close();
});

let stamp = 1_800_000_000_000;
function add(buffer: LogBuffer, ...texts: (string | Buffer)[]): Int32Array {
  for (const text of texts) {
    stamp += 1;
    const at = { ms: stamp, ns: 0 };
    buffer.add({ source: 0, kind: 'out', at, entry: at, text: Buffer.from(text as string), cut: 0 });
  }
  return buffer.settle();
}

function finderOf(buffer: Parameters<typeof createLogFinder>[0], readCpuMs?: () => number): LogFinder {
  const finder = createLogFinder(buffer, readCpuMs);
  open.push(finder);
  return finder;
}

function bufferOf(lines: number, ...texts: (string | Buffer)[]): { buffer: LogBuffer; finder: LogFinder } {
  const buffer = createLogBuffer({ lines, bytes: 1_000_000 });
  add(buffer, ...texts);
  return { buffer, finder: finderOf(buffer) };
}

/** Resolves once the condition is true. It is checked on every notification from the finder. */
function until(finder: LogFinder, condition: () => boolean): Promise<void> {
  return new Promise((resolve) => {
    const check = () => {
      if (!condition()) return;
      stop();
      resolve();
    };
    const stop = finder.subscribe(check);
    check();
  });
}

const done = (finder: LogFinder) =>
  until(
    finder,
    () => finder.state === null || finder.state.error !== null || finder.state.tested === finder.state.total,
  );

/** Returns the matching lines in buffer order. */
function found(buffer: LogBuffer, finder: LogFinder): string[] {
  const texts: string[] = [];
  for (let position = 0; position < buffer.size; position++) {
    const slot = buffer.slotAt(position);
    if (finder.matches(slot)) texts.push(buffer.text(slot));
  }
  return texts;
}

test('the search finds matching lines, ignoring case if the pattern is all lowercase', async () => {
  const { buffer, finder } = bufferOf(10, 'one ERROR', 'two', 'Error three', 'four');
  finder.search('error');
  expect(finder.state).toEqual({ pattern: 'error', hits: 0, tested: 0, total: 4, caughtUp: false, error: null });
  await done(finder);
  expect(finder.state).toEqual({ pattern: 'error', hits: 2, tested: 4, total: 4, caughtUp: true, error: null });
  expect(found(buffer, finder)).toEqual(['one ERROR', 'Error three']);
  finder.search('Error');
  await done(finder);
  expect(found(buffer, finder)).toEqual(['Error three']);
});

test('the search ignores colour codes and handles arbitrary bytes', async () => {
  const { buffer, finder } = bufferOf(
    10,
    'a \x1b[31mfa\x1b[1miled\x1b[0m write',
    'größe 漢字 🙂',
    Buffer.from([0x66, 0xff, 0xfe, 0x00, 0x69]),
    '',
  );
  finder.search('failed write');
  await done(finder);
  expect(finder.state?.hits).toBe(1);
  finder.search('GRÖSSE|字 🙂$|Größe'.toLowerCase());
  await done(finder);
  expect(found(buffer, finder)).toEqual(['größe 漢字 🙂']);
  finder.search('f..\\0i');
  await done(finder);
  expect(finder.state?.hits).toBe(1);
  finder.search('^$');
  await done(finder);
  expect(finder.state?.hits).toBe(1);
});

test('new lines are searched as they arrive, and evicted lines no longer count', async () => {
  const { buffer, finder } = bufferOf(4, 'x 1', 'x 2', 'y 3', 'x 4');
  finder.search('x');
  await done(finder);
  expect(finder.state).toMatchObject({ hits: 3, tested: 4, total: 4 });
  const slots = add(buffer, 'x 5', 'y 6');
  expect(finder.state).toMatchObject({ hits: 1, tested: 2, total: 4 });
  finder.test(slots);
  await done(finder);
  expect(found(buffer, finder)).toEqual(['x 4', 'x 5']);
  expect(finder.state).toMatchObject({ hits: 2, tested: 4, total: 4 });
  buffer.clear();
  expect(finder.state).toMatchObject({ hits: 0, tested: 0, total: 0 });
});

test('caughtUp becomes true once the buffered lines are searched, and stays true as more arrive', async () => {
  const { buffer, finder } = bufferOf(9, 'x 1', 'y 2');
  finder.search('x');
  expect(finder.state?.caughtUp).toBe(false);
  await done(finder);
  const slots = add(buffer, 'x 3');
  expect(finder.state).toMatchObject({ tested: 2, total: 3, caughtUp: true });
  finder.test(slots);
  expect(finder.state?.caughtUp).toBe(true);
  finder.search('y');
  expect(finder.state?.caughtUp).toBe(false);
});

test('a superseded search never reports results, and the last search completes', async () => {
  const { buffer, finder } = bufferOf(20_000, ...Array.from({ length: 20_000 }, (_, index) => `line ${index} of many`));
  const reportedPatterns = new Set<string>();
  const stop = finder.subscribe(() => {
    if (finder.state !== null && finder.state.tested > 0) reportedPatterns.add(finder.state.pattern);
  });
  for (const typed of ['l', 'li', 'lin', 'line 1', 'line 12', 'line 123\\b']) finder.search(typed);
  await done(finder);
  stop();
  expect([...reportedPatterns]).toEqual(['line 123\\b']);
  expect(found(buffer, finder)).toEqual(['line 123 of many']);
  finder.search('line 7');
  finder.search(null);
  expect(finder.state).toBeNull();
  expect(found(buffer, finder)).toEqual([]);
});

test('the last search completes even if earlier ones were superseded while running', async () => {
  const { buffer, finder } = bufferOf(20_000, ...Array.from({ length: 20_000 }, (_, index) => `line ${index} of many`));
  for (const typed of ['line .*5', 'line .*50', 'line .*500', 'line 15003']) {
    finder.search(typed);
    // Let the job reach the worker.
    await new Promise(setImmediate);
  }
  await done(finder);
  expect(finder.state).toMatchObject({ pattern: 'line 15003', hits: 1, tested: 20_000 });
  expect(found(buffer, finder)).toEqual(['line 15003 of many']);
});

test('a long search reports progress, and a search started from a listener completes', async () => {
  const slow = `${'a'.repeat(16)}b`; // about a millisecond each
  const { finder } = bufferOf(1000, ...Array<string>(1000).fill(slow));
  finder.search('(a+)+$');
  await new Promise<void>((resolve) => {
    const stop = finder.subscribe(() => {
      stop();
      expect(finder.state?.tested).toBeGreaterThan(0);
      expect(finder.state?.tested).toBeLessThan(1000);
      queueMicrotask(() => {
        finder.search('b$');
        resolve();
      });
    });
  });
  await done(finder);
  expect(finder.state).toMatchObject({ pattern: 'b$', hits: 1000, tested: 1000 });
});

test('an invalid regular expression is reported immediately and matches nothing', async () => {
  const { buffer, finder } = bufferOf(10, 'a(b', 'c');
  finder.search('a(');
  expect(finder.state).toEqual({
    pattern: 'a(',
    hits: 0,
    tested: 0,
    total: 2,
    caughtUp: false,
    error: expect.stringContaining('unterminated group'),
  });
  finder.test(add(buffer, 'a( again'));
  expect(finder.matchRanges('a(b')).toEqual([]);
  expect(found(buffer, finder)).toEqual([]);
  finder.search('a\\(');
  await done(finder);
  expect(found(buffer, finder)).toEqual(['a(b', 'a( again']);
});

test('a catastrophically slow expression times out without blocking the event loop', async () => {
  const { buffer, finder } = bufferOf(10, 'quiet', `${'a'.repeat(40)}b`, 'aaa');
  finder.search('aaa');
  await done(finder);
  let longest = 0;
  let last = performance.now();
  const ticking = setInterval(() => {
    longest = Math.max(longest, performance.now() - last);
    last = performance.now();
  }, 5);
  const begun = process.cpuUsage();
  finder.search('(a+)+$');
  await done(finder);
  clearInterval(ticking);
  expect(finder.state).toMatchObject({ error: searchFailureMessages.slow, hits: 0, tested: 0 });
  expect(found(buffer, finder)).toEqual([]);
  const { user, system } = process.cpuUsage(begun);
  expectWithinMs((user + system) / 1_000, 3_000);
  expect(longest).toBeLessThan(500);
  // New lines are no longer tested, and the next search works normally.
  finder.test(add(buffer, 'aab'));
  finder.search('a+b');
  await done(finder);
  expect(finder.state).toMatchObject({ hits: 2, tested: 4, error: null });
});

test('a hung search that is superseded ends without an error', async () => {
  const { finder } = bufferOf(10, `${'a'.repeat(40)}b`, 'x');
  const errors: unknown[] = [];
  finder.subscribe(() => errors.push(finder.state?.error));
  finder.search('x');
  await done(finder);
  const used = process.cpuUsage();
  finder.search('(a+)+$');
  // Wait until the worker is running the search; nothing else could use this much CPU.
  while (process.cpuUsage(used).user < 50_000) await new Promise((resolve) => setTimeout(resolve, 5));
  finder.search('(a+)+b$');
  await done(finder);
  expect(finder.state).toMatchObject({ hits: 1, tested: 2 });
  expect(new Set(errors)).toEqual(new Set([null]));
});

test('an expression too large to compile is reported as needing too much memory', async () => {
  // The clock stands still, so that a slow processor cannot reach the time limit first.
  const finder = finderOf(bufferOf(10, 'abc').buffer, () => 0);
  finder.search('a'.repeat(2_000_000));
  await done(finder);
  expect(finder.state?.error).toBe(searchFailureMessages['too-complex']);
  finder.search('b');
  await done(finder);
  expect(finder.state?.hits).toBe(1);
});

test('marks returns the match ranges in a displayed text once they are computed', async () => {
  const { finder } = bufferOf(10, 'abc');
  expect(finder.matchRanges('abc')).toEqual([]);
  finder.search('b+|x*');
  const notified = new Promise<void>((resolve) => {
    finder.subscribe(resolve);
  });
  expect(finder.matchRanges('a bb 漢b')).toBeNull();
  expect(finder.matchRanges('none')).toBeNull();
  await notified;
  await until(finder, () => finder.matchRanges('none') !== null);
  expect(finder.matchRanges('a bb 漢b')).toEqual([
    [2, 4],
    [6, 7],
  ]);
  expect(finder.matchRanges('none')).toEqual([]);
  finder.search('a');
  expect(finder.matchRanges('a bb 漢b')).toBeNull();
  await until(finder, () => finder.matchRanges('a bb 漢b') !== null);
  expect(finder.matchRanges('a bb 漢b')).toEqual([[0, 1]]);
});

test('a timeout while highlighting a text is reported like a timeout on a line', async () => {
  const { finder } = bufferOf(10, 'x');
  finder.search('(a+)+$');
  await done(finder);
  expect(finder.state?.error).toBeNull();
  expect(finder.matchRanges(`${'a'.repeat(40)}b`)).toBeNull();
  await until(finder, () => finder.state?.error !== null);
  expect(finder.state?.error).toBe(searchFailureMessages.slow);
  expect(finder.matchRanges('aa')).toEqual([]);
});

test('a closed finder ignores further input', async () => {
  const { buffer, finder } = bufferOf(10, 'x');
  finder.search('x');
  await done(finder);
  finder.search('(x+)+');
  finder.close();
  finder.test(add(buffer, 'x'));
  expect(finder.state).toBeNull();
  expect(found(buffer, finder)).toEqual([]);
});

/** Builds shared lines that a test can modify as the buffer would, including adding a second chunk later. */
function tinyLines(...texts: string[]) {
  const int32 = () => new Int32Array(new SharedArrayBuffer(4 * texts.length));
  const [chunk, offset, length] = [int32(), int32(), int32()];
  const seq = new Float64Array(new SharedArrayBuffer(8 * texts.length));
  const chunks = [new SharedArrayBuffer(1000)];
  const write = (slot: number, text: string) => {
    offset[slot] = slot * 100;
    length[slot] = Buffer.from(chunks[0] as SharedArrayBuffer).write(text, slot * 100);
  };
  for (const [slot, text] of texts.entries()) {
    write(slot, text);
    seq[slot] = slot + 1;
  }
  const next = new Int32Array(new SharedArrayBuffer(4 * texts.length)).fill(-1);
  const shared: SharedLogMemory = { chunk, offset, length, seq, next, revision: seq, chunks };
  const lines = { shared, size: texts.length, slotAt: (position: number) => position, version: 1 };
  return { lines, write, chunks, chunk, seq };
}

test('the result for an evicted line is not applied to the line that reuses its slot', async () => {
  const { lines, write, seq } = tinyLines('hit', 'hit');
  const finder = finderOf(lines);
  finder.search('hit');
  // The job has been sent. Replace the slot's line before the result can arrive.
  await new Promise(process.nextTick);
  await Promise.resolve();
  write(1, 'none');
  seq[1] = 3;
  await until(finder, () => (finder.state?.tested ?? 0) === 1);
  expect([finder.matches(0), finder.matches(1)]).toEqual([true, false]);
  finder.test(Int32Array.of(1));
  await until(finder, () => finder.state?.tested === 2);
  expect([finder.matches(0), finder.matches(1)]).toEqual([true, false]);
  write(0, 'hit again');
  seq[0] = 4;
  expect(finder.matches(0)).toBe(false);
  finder.test(Int32Array.of(0));
  await until(finder, () => finder.matches(0));
  expect(finder.state).toMatchObject({ hits: 1, tested: 2 });
});

test('a line whose text cannot be read yet is tested again later', async () => {
  const { lines, chunks, chunk } = tinyLines('first', 'second', 'third');
  chunk[1] = 1;
  const finder = finderOf(lines);
  finder.search('i|e');
  await until(finder, () => finder.state?.tested === 2);
  expect(finder.matches(1)).toBe(false);
  chunks.push(new SharedArrayBuffer(1000));
  Buffer.from(chunks[1] as SharedArrayBuffer).write('secret', 100);
  await done(finder);
  expect(finder.state).toMatchObject({ hits: 3, tested: 3 });
});

test('an empty slot is skipped', async () => {
  const { lines, seq } = tinyLines('x', 'x');
  seq[1] = 0;
  const finder = finderOf(lines);
  finder.search('x');
  await until(finder, () => finder.state?.tested === 1);
  expect([finder.matches(0), finder.matches(1)]).toEqual([true, false]);
});
