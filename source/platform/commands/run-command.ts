/** Runs the commands of faults. No shell ever parses their arguments on this machine. */
import { once } from 'node:events';
import type { Duplex } from 'node:stream';
import { StackError } from '../../base/errors.ts';
import { clip, sanitizeLine } from '../../base/format.ts';
import { closePipes, keepLastOutput, startProcess } from '../../base/process/supervise.ts';
import { formatCommand, listCommandSecrets } from '../../base/redact/arguments.ts';
import { createLogRedactor } from '../../base/redact/log-redactor.ts';
import { withTimeout } from '../../base/wait.ts';

export type CommandOptions = { readonly folder: string; readonly timeoutMs: number };
/** `lastLine` is the end of the output, ready for a message. */
export type CommandResult = { readonly exitCode: number; readonly lastLine: string };

/**
 * Kills the command's process group unless a line arrives on descriptor 3 before that closes. A command therefore ends
 * with paws-top, even after `kill -9`, and cannot inject its fault after the watchdog has undone it. A new shell does the
 * waiting, because a subshell would show the command's arguments in `ps`, even a password that the program hides there.
 */
const wrapperScript = `/bin/sh -c 'read -r _ <&3 || kill -s KILL 0' >/dev/null 2>&1 & exec "$@" 3<&-`;
/** A process that the command leaves behind, such as ssh's ControlPersist master, may keep the output open. */
const outputGraceMs = 200;
const maxOutputLength = 4_000;
const maxLastLineLength = 200;
/** Stands in for the exit code of a command that a signal ended. */
const killedExitCode = 128;

/**
 * Runs a command in a session of its own, so that it cannot prompt on the screen, and Ctrl+C cannot interrupt an undo.
 * @throws StackError `timeout` or `precondition`, or the signal's reason
 */
export async function runCommand(
  argv: readonly string[],
  { folder, timeoutMs }: CommandOptions,
  signal?: AbortSignal,
): Promise<CommandResult> {
  signal?.throwIfAborted();
  const child = startProcess(['/bin/sh', '-c', wrapperScript, 'paws-top', ...argv], {
    cwd: folder,
    detached: true,
    stdio: ['ignore', 'pipe', 'pipe', 'pipe'],
  });
  await once(child, 'spawn').catch(({ code }: NodeJS.ErrnoException) => {
    const message = `cannot run ${formatCommand(argv)} in ${sanitizeLine(folder)}: ${code}`;
    throw new StackError('precondition.command-not-started', message);
  });

  const lifeline = child.stdio[3] as Duplex;
  lifeline.on('error', () => {}); // the command may have killed its own group
  const readOutput = keepLastOutput([child.stdout, child.stderr], maxOutputLength);

  const closed = new Promise((resolve) => child.once('close', resolve));
  try {
    const [exitCode] = await withTimeout(once(child, 'exit', { signal }), timeoutMs, () => {
      throw new StackError('timeout.command', `${formatCommand(argv)} timed out after ${timeoutMs / 1_000} s`);
    });
    // The command has ended by itself, so tell the wrapper not to kill its process group.
    lifeline.end('\n');
    await withTimeout(closed, outputGraceMs, () => {});

    const rawLastLine = readOutput().trim().split('\n').at(-1) ?? '';
    const redact = createLogRedactor(process.env, listCommandSecrets(argv));
    const lastLine = clip(redact(sanitizeLine(rawLastLine)), maxLastLineLength);
    return { exitCode: exitCode ?? killedExitCode, lastLine };
  } catch (error) {
    throw signal?.aborted ? signal.reason : error;
  } finally {
    closePipes(child);
  }
}

export function describeFailure(argv: readonly string[], { exitCode, lastLine }: CommandResult): string {
  const failure = `${formatCommand(argv)} exited with code ${exitCode}`;
  return lastLine === '' ? failure : `${failure}: ${lastLine}`;
}

/** @throws StackError `rejected` unless the command exits with 0, or as `runCommand` does */
export async function runSuccessfully(argv: readonly string[], options: CommandOptions, signal?: AbortSignal) {
  const result = await runCommand(argv, options, signal);
  if (result.exitCode !== 0) throw new StackError('rejected.command-failed', describeFailure(argv, result));
}
