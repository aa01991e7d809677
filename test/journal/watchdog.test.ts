import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { StackError } from '../../source/base/errors.ts';
import { currentProcessIdentity } from '../../source/base/process/identity.ts';
import { openJournal } from '../../source/journal/journal.ts';
import { runWatchdog, startWatchdog } from '../../source/journal/watchdog.ts';
import { projectStateDir } from '../../source/platform/state-dir.ts';
import { fakeEngine } from '../helpers/fake-engine.ts';
import { deadOwner, entryWith, tempStateEnv } from './journal-entries.ts';

const args = { project: 'shop', owner: deadOwner };
const start = (script: string) =>
  startWatchdog({ args, argv: [process.execPath, '-e', script, '--'], env: process.env });

test.each([
  ['exits immediately', 'process.exit(3)', /watchdog.* 3$/],
  ['prints an error', 'console.error("no room"); process.exit(1)', /watchdog.*no room$/],
])('a watchdog that %s fails to start', async (_, script, message) => {
  await expect(start(script)).rejects.toMatchObject({ kind: 'internal', message: expect.stringMatching(message) });
});

test('a watchdog whose program is missing fails to start', async () => {
  await expect(startWatchdog({ args, argv: ['/no/such/program'], env: process.env })).rejects.toThrow(
    /watchdog.*spawn \/no\/such\/program ENOENT/,
  );
});

test('a watchdog that prints ready has started, and receives its arguments', async () => {
  const file = join(projectStateDir(tempStateEnv(), 'shop').replace(/\/paws-top\/shop$/, ''), 'arguments');
  const script = `console.log('ready'); require('fs').writeFileSync(${JSON.stringify(file)}, process.argv.at(-1))`;
  const { pid } = await start(script);
  expect(pid).toBeGreaterThan(0);
  await expect.poll(() => existsSync(file)).toBe(true);
});

/** Runs the watchdog's main loop in this process. */
function runWatchdogInProcess(env: NodeJS.ProcessEnv, { owner = deadOwner, failures = 0 } = {}) {
  const stdoutSpy = vi.spyOn(process.stdout, 'write').mockReturnValue(true);
  onTestFinished(() => stdoutSpy.mockRestore());
  const undone: string[] = [];
  let failing = failures;
  let polls = 0;
  const ended = runWatchdog({
    project: 'shop',
    owner,
    env,
    pollIntervalMs: 20,
    now: () => {
      polls++;
      return Date.now();
    },
    loadDependencies: async () => ({
      connect: fakeEngine([]).connect,
      applyUndo: async ({ name }) => {
        if (failing-- > 0) throw new StackError('no-engine', 'no container engine answers');
        undone.push(name);
        return `${name} unpaused`;
      },
    }),
  });
  expect(stdoutSpy).toHaveBeenCalledWith('ready\n');
  return { ended, undone, polls: () => polls };
}

test('the watchdog exits if its owner is dead and the journal is empty', async () => {
  const { ended, undone } = runWatchdogInProcess(tempStateEnv());
  await ended;
  expect(undone).toEqual([]);
});

test('the watchdog leaves a live owner’s entries alone, and exits when they are gone', async () => {
  const env = tempStateEnv();
  const owner = await currentProcessIdentity();
  const journal = openJournal({ env, project: 'shop' });
  await journal.write(entryWith({ owner, deadlineAt: Date.now() + 60_000 }));
  const { ended, undone, polls } = runWatchdogInProcess(env, { owner });
  await expect.poll(() => polls()).toBeGreaterThan(5);
  await journal.remove('one');
  await ended;
  expect(undone).toEqual([]);
});

test('at the deadline the watchdog undoes only its owner’s faults, and retries if the engine is unreachable', async () => {
  const env = tempStateEnv();
  const owner = await currentProcessIdentity();
  const journal = openJournal({ env, project: 'shop' });
  const undo = (name: string) => [{ op: 'unpause', container: 'c', name }] as const;
  await journal.write(entryWith({ id: 'mine', owner, deadlineAt: Date.now() + 50, undo: undo('mine') }));
  await journal.write(entryWith({ id: 'other', undo: undo('other') }));
  const { ended, undone } = runWatchdogInProcess(env, { owner, failures: 1 });
  await ended;
  expect(undone).toEqual(['mine']);
  expect((await journal.list()).entries.map(({ id }) => id)).toEqual(['other']);
});
