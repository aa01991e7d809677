/** Finds the `docker compose watch` that has a project's lock. `up --watch` takes no lock, and so is not found. */

import { readFile } from 'node:fs/promises';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { StackError } from '../../base/errors.ts';
import { sanitizeLine } from '../../base/format.ts';
import { isProcessRunning } from '../../base/process/is-running.ts';
import { runHelperProgram } from '../../base/process/run.ts';
import { shell } from '../../base/quoting.ts';

/** `isStale`: another program has reused the PID, and Compose mistakes it for a running watch (docker/compose#11069). */
export type LockHolder = {
  readonly pid: number;
  readonly path: string;
  readonly isStale: boolean;
  /** The services that it watches for paws-top, which builds them again after a change has replaced them. */
  readonly ownServices: readonly string[];
};

/**
 * Returns the path of Compose's lock file (docker/compose, internal/locker, in 2.26 and 5.5). Compose also tries
 * `run/user/UID`, but as a relative path. It never removes the file, and ignores it once its process has ended.
 */
function findLockPath(project: string, env: NodeJS.ProcessEnv): string {
  const parts =
    process.platform === 'darwin'
      ? ['Library', 'Application Support', 'com.docker.compose']
      : ['.docker', 'docker-compose'];
  return join(env.XDG_RUNTIME_DIR ?? join(env.HOME ?? homedir(), ...parts), `${project}.pid`);
}

/** Returns null if the file cannot be read. Compose then reports that itself, when it tries to take the lock. */
const readIfPossible = (path: string): Promise<string | null> => readFile(path, 'utf8').catch(() => null);

async function readCommandLine(pid: number, env: NodeJS.ProcessEnv): Promise<string | null> {
  if (process.platform === 'linux') return readIfPossible(`/proc/${pid}/cmdline`);
  const argv = ['ps', '-ww', '-o', 'args=', '-p', String(pid)];
  const { succeeded, output } = await runHelperProgram(argv, { env, timeoutMs: 2_000 });
  return succeeded ? output : null;
}

export async function findWatchLockHolder(project: string, env: NodeJS.ProcessEnv): Promise<LockHolder | null> {
  const path = findLockPath(project, env);
  const pid = Number(await readIfPossible(path));
  if (!Number.isInteger(pid) || pid < 1 || !isProcessRunning(pid)) return null;

  const commandLine = await readCommandLine(pid, env);
  // paws-top starts it with these flags.
  const own = / --ansi never --progress plain .* watch --no-up (.*)/.exec(commandLine?.replaceAll('\0', ' ') ?? '');
  const ownServices = own?.[1]?.trim().split(' ') ?? [];
  return { pid, path, ownServices, isStale: commandLine !== null && !/compose.*[\s\0]watch\b/s.test(commandLine) };
}

/** @throws StackError `precondition` if Compose would refuse to watch the project */
export async function assertNoOtherWatch(project: string, env: NodeJS.ProcessEnv): Promise<void> {
  const holder = await findWatchLockHolder(project, env);
  if (holder === null) return;

  const { pid, path, isStale } = holder;
  if (!isStale) {
    const message = `another \`docker compose watch\` (process ${pid}) already watches ${project}; end it first`;
    throw new StackError('precondition.already-watched', message);
  }
  const message = `Compose cannot watch ${project}: its lock names process ${pid}, which is no longer a watch; remove the lock with: ${shell`rm ${path}`}`;
  throw new StackError('precondition.stale-watch-lock', sanitizeLine(message));
}
