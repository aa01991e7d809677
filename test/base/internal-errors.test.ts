import { expect, test, vi } from 'vitest';
import { StackError } from '../../source/base/errors.ts';
import {
  containError,
  internalErrors,
  isBug,
  reportInternalError,
  restartOnError,
} from '../../source/base/internal-errors.ts';
import { pause } from '../../source/base/wait.ts';
import { captureDebugLog } from '../helpers/debug-log.ts';
import { allowInternalErrors, throwBug } from '../helpers/internal-errors.ts';
import { runOnSimulatedClock } from '../helpers/simulated-clock.ts';

test('in every other test, a contained error is thrown again where nothing catches it', () => {
  const nextTick = vi.spyOn(process, 'nextTick').mockImplementation(() => {});
  containError('work', throwBug);
  const [rethrow] = nextTick.mock.lastCall ?? [];
  nextTick.mockRestore();
  expect(rethrow).toThrow('planted bug');
});

test('an error that recurs is announced and logged once, and is listed until it has stopped', async () => {
  const reported = allowInternalErrors();
  const { lines } = captureDebugLog();
  await runOnSimulatedClock(async () => {
    for (let second = 0; second < 100; second += 1) {
      containError('work', throwBug);
      await pause(1_000);
      expect(internalErrors.get()).toHaveLength(1);
    }
    await pause(30_000);
  });
  expect(internalErrors.get()).toEqual([]);
  expect(reported).toEqual([expect.stringMatching(/cannot work: planted bug/)]);
  expect(lines).toEqual([expect.stringMatching(/planted bug; at throwBug .*internal-errors\.ts:\d+/)]);
});

test.each([
  new Error('cannot reach postgres://app:hunter2secret@db/app'),
  new SyntaxError('Unexpected token in "hunter2secret"'),
  new Error('first line\n    at hunter2secret'),
  'hunter2secret',
])('neither the notice nor the debug log quotes the secret in %s', (error) => {
  allowInternalErrors();
  const { lines } = captureDebugLog();
  expect(reportInternalError('work', error)).not.toContain('hunter2secret');
  expect(lines).toEqual([expect.not.stringContaining('hunter2secret')]);
});

test('a background loop starts again after each error, until it returns', async () => {
  const reported = allowInternalErrors();
  let starts = 0;
  const loop = async (): Promise<void> => {
    starts += 1;
    if (starts < 3) throwBug();
  };
  await runOnSimulatedClock(() => restartOnError('watch', loop, new AbortController().signal));
  expect(starts).toBe(3);
  expect(reported).toHaveLength(1);
});

test.each([
  [true, new TypeError('x is not a function')],
  [true, new StackError('internal', 'cannot query redis1', { cause: new RangeError('Invalid time value') })],
  [false, new Error('socket hang up')],
  [false, Object.assign(new TypeError('Invalid URL'), { code: 'ERR_INVALID_URL' })],
  [false, new TypeError('fetch failed', { cause: new Error('refused') })],
  [false, new StackError('garbage', 'invalid response', { cause: new TypeError('x is null') })],
])('isBug is %s for %s', (expected, error) => expect(isBug(error)).toBe(expected));
