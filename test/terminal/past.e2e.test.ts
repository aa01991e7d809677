import { mkdtemp, readdir, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { openTerminal } from '../helpers/pty.ts';
import { ensureStack, projectArgs } from '../helpers/stack.ts';

beforeAll(ensureStack);

/** Returns the past time shown in the header, in seconds since midnight. Null in the live view. */
function momentOf(screen: string): number | null {
  const [, hours, minutes, seconds] = / PAST (\d\d):(\d\d):(\d\d) /.exec(screen) ?? [];
  return hours === undefined ? null : Number(hours) * 3600 + Number(minutes) * 60 + Number(seconds);
}

test('keys step back and forward through history, changes are refused in the past, and R records to a file', async () => {
  const state = await mkdtemp(join(tmpdir(), 'paws-past-'));
  onTestFinished(() => rm(state, { recursive: true, force: true }));
  const terminal = openTerminal({ args: [...projectArgs, '--interval', '500'], env: { XDG_STATE_HOME: state } });
  onTestFinished(() => terminal.close());
  await terminal.waitFor(/● OK/, 15_000);
  terminal.press('R');
  await terminal.waitFor(/● REC/);

  // Wait a few seconds, so that there is history to step back into.
  await terminal.waitFor(/● REC [3-9] s/, 10_000);
  terminal.press(',');
  await terminal.waitFor(/ PAST /);
  const first = momentOf(terminal.screen()) ?? Number.NaN;
  terminal.press(',');
  terminal.press(',');
  await terminal.waitFor((screen) => momentOf(screen) === first - 2);
  terminal.press('.');
  await terminal.waitFor((screen) => momentOf(screen) === first - 1);
  expect(terminal.screen()).toMatch(/● OK/);
  terminal.press('x');
  await terminal.waitFor(/not available while viewing \d\d:\d\d:\d\d/);

  terminal.press('Esc');
  await terminal.waitFor((screen) => momentOf(screen) === null && /● OK/.test(screen));
  terminal.press('R');
  await terminal.waitFor(/recording saved to /);
  const [project = ''] = await readdir(join(state, 'paws-top'));
  const folder = join(state, 'paws-top', project, 'recordings');
  const [name = '', ...others] = await readdir(folder);
  expect(name).toMatch(/^\d{4}-\d\d-\d\dT\d\d-\d\d-\d\d\.paws$/);
  expect(others).toEqual([]);
  expect((await readFile(join(folder, name))).length).toBeGreaterThan(1_000);
  terminal.press('q');
  expect((await terminal.exit).code).toBe(0);
  expect(terminal.leftovers()).toEqual([]);
});
