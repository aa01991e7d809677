import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { openTerminal } from '../../helpers/pty.ts';
import { createTestFolder } from '../../helpers/temporary-folder.ts';

const env = {
  DOCKER_HOST: 'unix:///nowhere/docker.sock',
  NODE_OPTIONS: `--import ${join(import.meta.dirname, 'throws-on-usr2.ts')}`,
  PAWS_TOP_STRICT: undefined,
};

test.each(['now', 'later', 'event'])('the screen outlives an uncaught error (%s), and logs it', async (THROWS) => {
  const folder = createTestFolder();
  const log = join(folder, 'debug.log');
  const terminal = openTerminal({ args: ['--debug', log], env: { ...env, THROWS } });
  onTestFinished(() => terminal.close());
  await terminal.waitFor(/retrying: /, 30_000);

  terminal.signal('SIGUSR2');
  await terminal.waitFor(/▲ internal error: .*thrown on purpose/, 30_000);
  terminal.press('?');
  await terminal.waitFor(/Keys/, 30_000);
  terminal.press('^C');
  expect((await terminal.exit).code).toBe(0);
  expect(terminal.leftovers()).toEqual([]);
  expect(readFileSync(log, 'utf8')).toMatch(/internal error: .*thrown on purpose; at .*throws-on-usr2/);
});

test('metrics outlives an uncaught error, and prints it', async () => {
  const terminal = openTerminal({ args: ['metrics', '--listen', '0'], env });
  onTestFinished(() => terminal.close());
  await terminal.waitFor(/unknown/, 30_000);
  terminal.signal('SIGUSR2');
  await terminal.waitFor(/internal error: .*thrown on purpose/, 30_000);
  terminal.press('^C');
  expect((await terminal.exit).code).toBe(0);
});
