import { spawn } from 'node:child_process';
import type { Socket } from 'node:net';
import type { Writable } from 'node:stream';
import { ignoreError } from '../debug.ts';

/** Only the first call has an effect. Neither waits for the program. */
export type DeferredProgram = { startNow(): void; cancel(): void };

/**
 * Starts a program when this process ends, even by SIGKILL. Until then, only a shell waits for our end of a pipe to
 * close. It has a session of its own, so that a closing terminal does not kill it.
 */
export function deferUntilExit(
  argv: readonly string[],
  env: NodeJS.ProcessEnv,
  inheritedPipes: readonly Writable[] = [],
): DeferredProgram {
  const child = spawn('/bin/sh', ['-c', 'read -r _; exec "$@"', 'sh', ...argv], {
    env,
    detached: true,
    stdio: ['pipe', 'ignore', 'ignore', ...inheritedPipes],
  });
  child.on('error', ignoreError('defer a cleanup', null));
  child.unref();
  const pipe = child.stdin as Socket | null;
  pipe?.unref();
  return {
    startNow: () => void pipe?.destroy(),
    cancel() {
      if (child.pid !== undefined && pipe?.destroyed === false) child.kill('SIGKILL');
    },
  };
}
