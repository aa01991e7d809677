import { join } from 'node:path';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { now, openTerminal, type PtyTerminal, type TerminalOptions } from '../helpers/pty.ts';
import { ensureStack, projectArgs } from '../helpers/stack.ts';
import { expectWithinMs } from '../helpers/time-limits.ts';

beforeAll(ensureStack);

/** Starts paws-top and waits for its first data. */
async function startWithData(options: TerminalOptions = {}): Promise<PtyTerminal> {
  const terminal = openTerminal({ args: projectArgs, ...options });
  onTestFinished(() => terminal.close());
  await terminal.waitFor(/etcd1/, 15_000);
  return terminal;
}

/** Preloads a module that throws an uncaught error on SIGUSR2, so that the program needs no test hook. */
const faulty = { NODE_OPTIONS: `--import ${join(import.meta.dirname, 'throws-on-usr2.ts')}` };

type ExitCase = {
  readonly name: string;
  readonly leave: (terminal: PtyTerminal) => void;
  readonly code: number;
  readonly env?: Record<string, string>;
};
const exitCases: readonly ExitCase[] = [
  { name: 'q', leave: (terminal) => terminal.press('q'), code: 0 },
  { name: 'Ctrl+C', leave: (terminal) => terminal.press('^C'), code: 0 },
  { name: 'SIGINT', leave: (terminal) => terminal.signal('SIGINT'), code: 130 },
  { name: 'SIGTERM', leave: (terminal) => terminal.signal('SIGTERM'), code: 143 },
  { name: 'SIGHUP', leave: (terminal) => terminal.signal('SIGHUP'), code: 129 },
  { name: 'a thrown error', leave: (terminal) => terminal.signal('SIGUSR2'), code: 1, env: faulty },
  {
    name: 'a rejected promise',
    leave: (terminal) => terminal.signal('SIGUSR2'),
    code: 1,
    env: { ...faulty, THROWS: 'later' },
  },
];

describe('exits within 1 s, restores the terminal and reports the cause in its exit code', () => {
  for (const { name, leave, code, env = {} } of exitCases) {
    test(name, async () => {
      const terminal = await startWithData({ env });
      expect(terminal.leftovers()).toContain('alternate screen');
      const quitAt = now();
      leave(terminal);
      const exit = await terminal.exit;
      // Treat an uncaught signal as the exit code that a shell would report for it.
      const codes: Record<string, number> = { SIGINT: 130, SIGTERM: 143, SIGHUP: 129 };
      expect(exit.signal === null ? exit.code : codes[exit.signal]).toBe(code);
      expectWithinMs(exit.at - quitAt, 1_000);
      expect(terminal.leftovers()).toEqual([]);
    });
  }

  test('a closed terminal', async () => {
    const terminal = await startWithData();
    const quitAt = now();
    terminal.hangUp();
    const exit = await terminal.exit;
    expectWithinMs(exit.at - quitAt, 1_000);
    expect(exit.signal ?? exit.code).toBeOneOf(['SIGHUP', 129]);
  });
});

test('q also exits cleanly before the first data arrives', async () => {
  const terminal = openTerminal({ args: projectArgs });
  onTestFinished(() => terminal.close());
  await terminal.waitFor(/paws/, 15_000);
  const quitAt = terminal.press('q');
  const exit = await terminal.exit;
  expect(exit.code).toBe(0);
  expectWithinMs(exit.at - quitAt, 1_000);
  expect(terminal.leftovers()).toEqual([]);
});

test('a fatal error is readable on the terminal after exit', async () => {
  const terminal = await startWithData({ env: faulty });
  terminal.signal('SIGUSR2');
  await terminal.exit;
  expect(terminal.screen()).toMatch(/thrown on purpose/);
  expect(terminal.screen()).not.toMatch(/etcd1/);
});
