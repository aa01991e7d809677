import { expect, test } from 'vitest';
import { createInteractiveRunner } from '../../../source/base/process/run.ts';

const run = createInteractiveRunner({ PATH: process.env.PATH, KEPT: 'kept' });
const sh = (script: string, signal = new AbortController().signal) =>
  run(['sh', '-c', script], { env: { ADDED: 'added' }, signal });

test('the exit code is returned, with 128 + n for a signal as in a shell', async () => {
  expect(await sh('exit 3')).toEqual({ exitCode: 3 });
  expect(await sh('kill -9 $$')).toEqual({ exitCode: 137 });
  const none = await run(['paws-top-no-such-program'], { env: {}, signal: new AbortController().signal });
  expect(none).toEqual({ exitCode: 127 });
});

test('the program gets only the given environment and the added variables', async () => {
  process.env.NOT_FOR_CHILDREN = 'x';
  const { exitCode } = await sh('test "$KEPT$ADDED$NOT_FOR_CHILDREN" = keptadded');
  delete process.env.NOT_FOR_CHILDREN;
  expect(exitCode).toBe(0);
});

test('aborting kills a program even if it ignores SIGTERM, and prevents one from starting', async () => {
  const abort = new AbortController();
  const stubborn = sh('trap "" TERM; while :; do sleep 0.1; done', abort.signal);
  abort.abort();
  expect([137, 143]).toContain((await stubborn).exitCode);
  expect(await sh('exit 0', AbortSignal.abort())).toEqual({ exitCode: 143 });
});
