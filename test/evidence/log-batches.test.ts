import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { placeTicksBetweenPolls } from '../../source/base/tick.ts';
import { createLogBatches } from '../../source/evidence/observe/log-batches.ts';

beforeEach(() => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'setImmediate', 'clearImmediate', 'performance'] });
  placeTicksBetweenPolls(performance.now());
});
afterEach(() => void vi.useRealTimers());

/** A log whose bytes wait while it is held, as they do in a socket. `batches` has the size of each flush. */
function openLog() {
  const log = { isHeld: false, waiting: 0, read: 0, batches: [] as number[] };
  const { noteChunk, end } = createLogBatches(() => {
    log.batches.push(log.read);
    log.read = 0;
  });
  function write(bytes: number): void {
    log.waiting += bytes;
    if (log.isHeld || log.waiting === 0) return;
    const chunk = log.waiting;
    log.waiting = 0;
    log.read += chunk;
    noteChunk(chunk, hold);
  }
  function hold(): () => void {
    log.isHeld = true;
    return () => {
      log.isHeld = false;
      write(0);
    };
  }
  return { log, write, end };
}

test('lines that follow the first one wait in the socket, and are passed on in the same batch', () => {
  const { log, write } = openLog();
  write(10);
  write(20);
  expect(log).toMatchObject({ waiting: 20, batches: [] });
  vi.advanceTimersByTime(510);
  write(40);
  expect(log).toMatchObject({ waiting: 40, batches: [30] });
  vi.advanceTimersByTime(500);
  expect(log.batches).toEqual([30, 40]);
});

test('a silent log keeps no timer', () => {
  const { log, write } = openLog();
  write(10);
  vi.advanceTimersByTime(1_010);
  expect(log).toMatchObject({ isHeld: false, batches: [10] });
  expect(vi.getTimerCount()).toBe(0);
});

test('a busy log is read as it arrives, so that it cannot fall behind', () => {
  const { log, write } = openLog();
  write(10);
  write(5_000);
  vi.advanceTimersByTime(510);
  expect(log).toMatchObject({ isHeld: false, batches: [5_010] });
});

test('the end of a log passes on what was read, and leaves no timer', () => {
  const { log, write, end } = openLog();
  write(10);
  end();
  expect(log.batches).toEqual([10]);
  expect(vi.getTimerCount()).toBe(0);
});
