/**
 * Programs whose life the caller manages: they get a process group, are read while they run, or outlive paws-top.
 * They do without execa, because some start on the way to `status`, and others ten times a second during a drill.
 */
import { type ChildProcess, type SpawnOptions, spawn } from 'node:child_process';
import type { Socket } from 'node:net';
import type { Readable, Writable } from 'node:stream';
import { ignoreError } from '../debug.ts';

export type { ChildProcess };

/** `detached` gives the program a session, and so a process group, of its own. The terminal's signals do not reach it. */
type StartOptions = Pick<SpawnOptions, 'cwd' | 'detached' | 'env' | 'shell' | 'stdio' | 'timeout'>;

/** The caller must handle the event `error`. The program need not read its input: only its exit tells a failure. */
export function startProcess([program = '', ...args]: readonly string[], options: StartOptions): ChildProcess {
  const child = spawn(program, args, options);
  child.stdin?.on('error', () => {});
  return child;
}

/** Starts a program that may outlive both this process and its terminal. */
export function startDaemon(argv: readonly string[], options: Omit<StartOptions, 'detached'>): ChildProcess {
  const child = startProcess(argv, { ...options, detached: true });
  child.unref();
  return child;
}

export const hasExited = (child: ChildProcess): boolean => child.exitCode !== null || child.signalCode !== null;

/**
 * Returns false if the group has no process left that we may signal. The signal 0 only checks that. A detached child's
 * group is its `pid`, which is undefined if it did not start.
 */
export function signalProcessGroup(group: number | undefined, signal: NodeJS.Signals | 0): boolean {
  if (group === undefined) return false;
  try {
    return process.kill(-group, signal);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'ESRCH' || code === 'EPERM') return false;
    throw error;
  }
}

/** Reads the pipes. The returned function gives the last `maxLength` characters that have arrived. */
export function keepLastOutput(pipes: readonly (Readable | null)[], maxLength: number): () => string {
  let output = '';
  for (const pipe of pipes) {
    pipe?.setEncoding('utf8').on('data', (text: string) => {
      output = (output + text).slice(-maxLength);
    });
  }
  return () => output;
}

/** Closes our ends of the pipes. A descendant of the child may hold them open, which would keep paws-top running. */
export function closePipes(child: ChildProcess): void {
  // Node.js sets no `stdio` if it has run out of file descriptors.
  for (const pipe of child.stdio ?? []) pipe?.destroy();
}

/** Only the first call of `startNow` or `cancel` has an effect. Both return without waiting for the program. */
export type DeferredProgram = { startNow(): void; cancel(): void };

/**
 * Starts a program when this process ends, even by SIGKILL. Until then, only a shell waits for our end of a pipe to
 * close. It has a session of its own, so that a closing terminal does not kill it. `inheritedPipes` stay open in the
 * program, for example to keep an SSH login alive.
 */
export function deferUntilExit(
  argv: readonly string[],
  env: NodeJS.ProcessEnv,
  inheritedPipes: readonly Writable[] = [],
): DeferredProgram {
  const child = startDaemon(['/bin/sh', '-c', 'read -r _; exec "$@"', 'sh', ...argv], {
    env,
    stdio: ['pipe', 'ignore', 'ignore', ...inheritedPipes],
  });
  child.on('error', ignoreError('defer a cleanup', null));
  const pipe = child.stdin as Socket | null;
  pipe?.unref();
  return {
    startNow: () => void pipe?.destroy(),
    cancel() {
      if (child.pid !== undefined && pipe?.destroyed === false) child.kill('SIGKILL');
    },
  };
}
