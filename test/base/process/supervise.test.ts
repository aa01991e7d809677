import { once } from 'node:events';
import { expect, test } from 'vitest';
import { hasExited, keepLastOutput, signalProcessGroup, startProcess } from '../../../source/base/process/supervise.ts';

test('a signal to the group also ends the children, which hold the pipes open', async () => {
  const child = startProcess(['sh', '-c', 'sleep 600 & echo started; wait'], { detached: true });
  await expect.poll(keepLastOutput([child.stdout], 100)).toBe('started\n');
  expect(hasExited(child)).toBe(false);

  expect(signalProcessGroup(child.pid, 'SIGKILL')).toBe(true);
  await once(child, 'close');
  expect(hasExited(child)).toBe(true);
});

test('a program that has ended, or did not start, has no group', async () => {
  const ended = startProcess(['true'], { detached: true });
  const missing = startProcess(['/no/such/program'], { detached: true });
  await Promise.all([once(ended, 'close'), once(missing, 'error')]);
  expect(signalProcessGroup(ended.pid, 0)).toBe(false);
  expect(signalProcessGroup(missing.pid, 0)).toBe(false);
});

test('a program need not read its input, and only the end of its output is kept', async () => {
  const child = startProcess(['printf', 'first last'], {});
  const readOutput = keepLastOutput([child.stdout, child.stderr], 4);
  child.stdin?.end(Buffer.alloc(2 ** 20));
  await once(child, 'close');
  expect(child.exitCode).toBe(0);
  expect(readOutput()).toBe('last');
});
