import { subscribe } from 'node:diagnostics_channel';
import { type EventEmitter, errorMonitor } from 'node:events';
import { basename } from 'node:path';
import type { DebugLog } from '../../base/debug.ts';
import type { ChildProcess } from '../../base/process/supervise.ts';

/** Any argument may be a password, so only the subcommands of these programs are shown. */
const programsWithSubcommands = ['docker', 'podman', 'kubectl'];

/** Records every child process. Node.js announces each one, so the code that starts them needs no call. */
export function trackChildProcesses(log: DebugLog): void {
  subscribe('child_process', (message) => {
    const child = (message as { readonly process: ChildProcess }).process;
    const outcome = new Promise<string>((resolve) => {
      child.once('exit', (code, signal) => resolve(code === null ? `ended by ${signal}` : `exit code ${code}`));
      // A listener for `error` would count as handling it. The error's message may quote the arguments.
      (child as EventEmitter).once(errorMonitor, ({ code }: NodeJS.ErrnoException) => resolve(`failed: ${code}`));
    });
    // The announcement comes before the process has its arguments.
    process.nextTick(() => log.track('process', describeProgram(child.spawnargs), outcome, (text) => text));
  });
}

/** `argv` is undefined if Node.js rejected the arguments. */
export function describeProgram(argv: readonly string[] | undefined): string {
  const [file = '', subcommand = ''] = argv ?? [];
  const program = basename(file);
  const hasSubcommand = programsWithSubcommands.includes(program) && /^[a-z]+$/.test(subcommand);
  return hasSubcommand ? `${program} ${subcommand}` : program;
}
