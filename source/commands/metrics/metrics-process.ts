/** Manages the `paws-top metrics` process that Prometheus scrapes. It runs on the host, which has the engine socket. */

import { open, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { StackError } from '../../base/errors.ts';
import { isProcessAlive } from '../../base/process/identity.ts';
import { findLockHolder, tryLock } from '../../base/process/lock.ts';
import { startDaemon } from '../../base/process/supervise.ts';
import { repeatUntil, waitUntil } from '../../base/wait.ts';
import type { MonitorStore } from '../../monitor/types.ts';
import { stackStateDir, writeInStateDir } from '../../platform/state-dir.ts';

/** Must match compose/observe/prometheus.yml. */
export const metricsPort = 9465;
/** How long Prometheus may be absent before the metrics process exits; long enough for it to be recreated. */
const orphanedMs = 60_000;
const timeoutMs = { start: 30_000, stop: 5_000 };
const pollIntervalMs = 50;

const lockPath = (env: NodeJS.ProcessEnv, project: string): string => join(stackStateDir(env, project), 'watcher');

/** Takes the lock that allows one metrics process per stack. The returned signal aborts if Prometheus is removed. */
export async function acquireMetricsProcessLock(
  store: MonitorStore,
  env: NodeJS.ProcessEnv,
  project: string | undefined,
): Promise<AbortSignal> {
  if (project === undefined) throw new StackError('usage.missing-flag', 'metrics --observe requires --project');

  const lock = await tryLock(lockPath(env, project));
  if ('heldBy' in lock)
    throw new StackError('precondition.busy', `metrics --observe is already running as process ${lock.heldBy.pid}`);

  const orphaned = new AbortController();
  const timer = setTimeout(() => orphaned.abort(), orphanedMs);
  store.subscribe(() => {
    // `graphs` is present while Prometheus or Grafana runs, and each such snapshot restarts the countdown.
    if (store.get()?.snapshot.graphs !== undefined) timer.refresh();
  });
  return orphaned.signal;
}

/** Stops any running metrics process, starts a new one and returns its pid. @throws StackError `rejected` */
export async function startMetricsProcess(options: {
  readonly env: NodeJS.ProcessEnv;
  readonly project: string;
  readonly host: string;
  readonly address: string;
}): Promise<number> {
  const { env, project, host, address } = options;
  await stopMetricsProcess(env, project);

  const folder = stackStateDir(env, project);
  const path = join(folder, 'watcher.log');
  const log = await writeInStateDir(folder, () => open(path, 'w', 0o600));
  const args = ['metrics', '--observe', '--no-heal', '--project', project, '--listen', `${address}:${metricsPort}`];
  const child = startDaemon([process.execPath, process.argv[1] ?? '', ...args, '--host', host], {
    env,
    stdio: ['ignore', log.fd, log.fd],
  });
  await log.close();

  // The child takes the lock once it serves metrics, so a lock holder shows that it has started.
  const findHolder = () => findLockHolder(lockPath(env, project));
  const wait = { intervalMs: pollIntervalMs, timeoutMs: timeoutMs.start };
  const holder = await repeatUntil(findHolder, (found) => found !== null || child.exitCode !== null, wait);
  if (holder !== null) return holder.pid;

  child.kill();
  const output = (await readFile(path, 'utf8')).trim();
  throw new StackError('rejected.metrics-not-started', `paws-top metrics did not start: ${output}`);
}

export async function stopMetricsProcess(env: NodeJS.ProcessEnv, project: string): Promise<void> {
  const holder = await findLockHolder(lockPath(env, project));
  if (holder === null) return;
  signalUnlessExited(holder.pid, 'SIGTERM');
  const hasExited = async () => !(await isProcessAlive(holder));
  const hasExitedInTime = await waitUntil(hasExited, { intervalMs: pollIntervalMs, timeoutMs: timeoutMs.stop });
  if (!hasExitedInTime) signalUnlessExited(holder.pid, 'SIGKILL');
}

function signalUnlessExited(pid: number, signal: NodeJS.Signals): void {
  try {
    process.kill(pid, signal);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
  }
}
