/** Runs the built product as a user with a faulty engine would. `PAWS_TEST_CLI` names another build. */
import { setTimeout as sleep } from 'node:timers/promises';
import { stripVTControlCharacters } from 'node:util';
import { execa } from 'execa';
import { cli, openTerminal, plainEnvironment } from '../../helpers/pty.ts';
import type { RequestLog } from './cases.ts';

const program = process.env.PAWS_TEST_CLI ?? cli;

export type Shell = { readonly cwd: string; readonly env: Readonly<Record<string, string | undefined>> };

/** `code` is null if the program had to be killed. `problems` are those that only show while it runs. */
export type Outcome = { readonly code: number | null; readonly output: string; readonly problems: readonly string[] };

/** How long after the first fault the user presses Ctrl+C. paws-top gets the time to run into its own timeouts. */
function findPatienceMs({ faultCase }: RequestLog): number {
  const isComposeWaiting = faultCase?.fault === 'hang' && faultCase.kind.startsWith('compose');
  return isComposeWaiting ? 15_000 : 120_000;
}

const timeoutMs = 400_000;

export async function runCommand(line: string, { cwd, env }: Shell, requests?: RequestLog): Promise<Outcome> {
  const command = execa(process.execPath, [program, ...line.split(' ')], {
    cwd,
    env: plainEnvironment(env),
    extendEnv: false,
    stdin: 'ignore',
    all: true,
    reject: false,
    timeout: timeoutMs,
    killSignal: 'SIGKILL',
  });
  const impatience = setInterval(() => {
    const firstFaultAt = requests?.firstFaultAt() ?? null;
    if (!requests || firstFaultAt === null || performance.now() - firstFaultAt < findPatienceMs(requests)) return;
    clearInterval(impatience);
    command.kill('SIGINT');
  }, 500);

  const { exitCode = null, signal, all } = await command;
  clearInterval(impatience);
  // A shell reports the same code for a command that has no handler of its own.
  return { code: signal === 'SIGINT' ? 130 : exitCode, output: all, problems: [] };
}

/** Long enough for a few polls, an inspection, and the timeout of a request that hangs. */
const watchMs = 8_000;
const screenTimeoutMs = 90_000;

/** Opens the screen of a degraded project, watches it during the fault, and waits for the truth after the fault. */
export async function watchScreen(shell: Shell, requests: RequestLog, truth: RegExp): Promise<Outcome> {
  const terminal = openTerminal({ ...shell, command: process.execPath, args: [program] });
  const problems = new Set<string>();
  let falseScreen = '';
  terminal.onDrawn(() => {
    const [header = ''] = terminal.screen().split('\n');
    const falseVerdict = /\b(OK|DOWN)\b/.exec(header)?.[0];
    if (falseVerdict === undefined) return;
    problems.add(`the screen said ${falseVerdict}`);
    falseScreen ||= terminal.screen();
  });

  try {
    await terminal.waitFor(/paws-top/, screenTimeoutMs);
    await sleep(watchMs);
    const firstFaultAt = requests.firstFaultAt();
    if (firstFaultAt !== null) await sleep(Math.max(0, firstFaultAt + watchMs - performance.now()));
    requests.stop();
    await terminal.waitFor(truth, screenTimeoutMs);
    terminal.press('q');
  } catch (error) {
    problems.add(`the screen did not recover: ${String(error)}`);
    await terminal.quit();
  }

  const killer = setTimeout(() => void terminal.close(), screenTimeoutMs);
  const { code, signal } = await terminal.exit;
  clearTimeout(killer);
  const output = `${falseScreen}\n${stripVTControlCharacters(terminal.sent()).slice(-3_000)}`;
  return { code: signal === null ? code : null, output, problems: [...problems] };
}
