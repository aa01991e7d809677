import { execFile } from 'node:child_process';
import { copyFileSync, existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { openTerminal, plainEnvironment } from '../helpers/pty.ts';

const run = promisify(execFile);

/** Rebuilds the CLI if source/ is newer, so that the golden files are compared with the current code. */
export async function build(): Promise<void> {
  const root = join(import.meta.dirname, '..', '..');
  const source = join(root, 'source');
  const newest = Math.max(
    ...readdirSync(source, { recursive: true, encoding: 'utf8' }).map((name) => timeOf(join(source, name))),
  );
  // Build only if necessary, because other tests may be running the built files.
  if (newest > timeOf(join(root, 'dist', 'cli.js')))
    await run(process.execPath, [join(root, 'source/build/build.mjs')]);
}
const timeOf = (path: string): number => statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? 0;

/** Runs `use` in a reproducible environment: no engine, no state from earlier runs, and a fixed time zone and locale. */
async function inCleanEnvironment<T>(
  use: (where: { cwd: string; env: Record<string, string> }) => Promise<T>,
): Promise<T> {
  const cwd = mkdtempSync(join(tmpdir(), 'paws-top-golden-'));
  copyFileSync(join(import.meta.dirname, 'troubles.paws'), join(cwd, 'troubles.paws'));
  const unset = ['PAWS_PROJECT', 'DOCKER_CONTEXT', 'LC_ALL', 'LC_CTYPE', 'STY'].map((name) => [name, undefined]);
  const set = { HOME: cwd, XDG_STATE_HOME: cwd, DOCKER_HOST: 'unix:///nowhere/docker.sock', TZ: 'UTC' };
  try {
    return await use({ cwd, env: plainEnvironment({ ...Object.fromEntries(unset), ...set }) });
  } finally {
    rmSync(cwd, { recursive: true, force: true });
  }
}

/** Runs the command lines and returns their output, their exit codes and the content of the reports they write. */
export const runCommandLines = (lines: readonly string[]): Promise<string> =>
  inCleanEnvironment(async (where) => {
    const typist = join(import.meta.dirname, 'typed.ts');
    const { stdout } = await run(process.execPath, [typist, ...lines], { ...where, maxBuffer: 2 ** 24 });
    const files = readdirSync(where.cwd).filter((name) => name.startsWith('report.'));
    const texts = files.map((name) => `$ cat ${name}\n${readFileSync(join(where.cwd, name), 'utf8')}`);
    return [stdout, ...texts].join('\n');
  });

export type ScreenTour = {
  readonly recording: string;
  readonly size: readonly [columns: number, rows: number];
  /** One entry per screen: the space-separated names of the keys that lead to it from the previous screen. */
  readonly steps: readonly string[];
};

/**
 * Presses keys in `replay` and captures each screen. Some content loads asynchronously, so a screen is captured as soon
 * as it matches `file`, or else after a timeout.
 */
export const captureScreens = (
  { recording, size: [columns, rows], steps }: ScreenTour,
  file: string,
): Promise<string> =>
  inCleanEnvironment(async (where) => {
    const golden = existsSync(file) ? readFileSync(file, 'utf8') : '';
    const terminal = openTerminal({ args: ['replay', recording, '--speed', '0.25'], columns, rows, ...where });
    try {
      await terminal.waitFor(() => terminal.leftovers().includes('bracketed paste')); // earlier keys would be echoed
      let timeoutMs: number | undefined;
      const all: string[] = [];
      for (const [index, keys] of steps.entries()) {
        const screenText = () => `── ${index + 1}: ${keys}\n${terminal.screen()}\n`;
        for (const key of keys.split(' ')) terminal.press(key);
        await terminal
          .waitFor(() => golden.includes(screenText()), timeoutMs)
          .catch(() => {
            timeoutMs = 2_000; // the test has failed; later screens only add to the diff
          });
        all.push(screenText());
      }
      return all.join('\n');
    } finally {
      await terminal.close();
    }
  });
