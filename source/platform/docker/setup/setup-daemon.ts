import { existsSync, mkdirSync, openSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { StackError } from '../../../base/errors.ts';
import { lastOutputLines, type RunSubprocess } from '../../../base/process/run.ts';
import { hasExited, startDaemon } from '../../../base/process/supervise.ts';
import { repeatUntil, waitUntil } from '../../../base/wait.ts';
import { readTextOrNull } from '../../address.ts';
import { isProgramRunning, removeStaleDaemonFiles } from './setup-leftovers.ts';

export type StartDockerdOptions = {
  readonly run: RunSubprocess;
  readonly env: NodeJS.ProcessEnv;
  readonly systemd: boolean;
  readonly log: (line: string) => void;
  readonly isResponding: () => Promise<boolean>;
  readonly signal?: AbortSignal | undefined;
  /** The filesystem root; tests pass their own. */
  readonly root?: string;
  readonly timeoutMs?: number;
};

/**
 * Starts the installed dockerd and waits up to 60 s for it to respond. Uses systemd if available; otherwise removes the
 * leftovers of an unclean shutdown and spawns it detached. @throws StackError `no-engine` with its last log lines
 */
export async function startDockerd(options: StartDockerdOptions): Promise<void> {
  const { run, env, log, signal, root = '/', timeoutMs = 60_000 } = options;
  if (options.systemd) return waitUntilReady(options, await startService(options));

  const logFile = join(root, 'var/log/paws-top-dockerd.log');
  if (isProgramRunning('dockerd', root)) {
    log('dockerd is already starting; waiting for it');
    return waitUntilReady(options, { exited: () => false, log: () => readTail(logFile) });
  }

  for (const path of await removeStaleDaemonFiles(root)) log(`removed ${path}, left over from an unclean shutdown`);
  await mountCgroups(run, log, root);
  log(`starting dockerd (log: ${logFile})`);

  const daemon = spawnDaemon(env, logFile);
  await waitUntilReady(options, daemon);
  if (!staleEndpointPattern.test(readTextOrNull(logFile) ?? '')) return;

  log('restarting dockerd to release ports still held for a container whose start was interrupted');
  daemon.stop();
  if (!(await waitUntil(daemon.exited, { intervalMs: 100, timeoutMs, signal }))) {
    signal?.throwIfAborted();
    const message = `dockerd did not exit within ${timeoutMs / 1000} s; last lines of its log:\n${daemon.log()}`;
    throw new StackError('no-engine.start-failed', message);
  }
  await waitUntilReady(options, spawnDaemon(env, logFile));
}

/**
 * If dockerd was stopped while starting a container, the next dockerd binds that container's ports and never releases
 * them, so the container cannot start (tested on Docker 20.10). Restarting dockerd once more releases the ports.
 */
const staleEndpointPattern = /Removing stale endpoint/;

type StartingDaemon = { exited(): boolean; log(): string };

async function waitUntilReady(
  { isResponding, signal, timeoutMs = 60_000 }: StartDockerdOptions,
  starting: StartingDaemon,
): Promise<void> {
  const isDecided = (hasAnswered: boolean): boolean => hasAnswered || starting.exited();
  if (await repeatUntil(isResponding, isDecided, { intervalMs: 250, timeoutMs, signal })) return;

  signal?.throwIfAborted();
  const what = starting.exited() ? 'dockerd did not start' : `dockerd did not answer within ${timeoutMs / 1000} s`;
  throw new StackError('no-engine.start-failed', `${what}; last lines of its log:\n${starting.log()}`);
}

async function startService({ run, log, signal, timeoutMs = 60_000 }: StartDockerdOptions): Promise<StartingDaemon> {
  log('starting the Docker service (systemctl start docker)');
  const started = await run(['systemctl', 'start', 'docker'], { timeoutMs, signal });
  const journal = await run(['journalctl', '--unit', 'docker', '--lines', '20', '--no-pager', '--output', 'cat'], {});
  return {
    exited: () => started.exitCode !== 0,
    log: () => `${lastOutputLines(started, 5)}\n${journal.stdout}`.trim(),
  };
}

/** Spawns dockerd in its own session, so that Ctrl+C in this terminal does not reach it. */
function spawnDaemon(env: NodeJS.ProcessEnv, logFile: string): StartingDaemon & { stop(): void } {
  const log = openSync(logFile, 'w', 0o640);
  const child = startDaemon(['dockerd'], { stdio: ['ignore', log, log], env, cwd: '/' });
  let failed = false;
  child.once('error', () => {
    failed = true;
  });

  return {
    exited: () => failed || hasExited(child),
    log: () => readTail(logFile),
    stop: () => child.kill(),
  };
}

/** Mounts the cgroups that dockerd needs; a machine without an init system may not have them mounted. */
async function mountCgroups(run: RunSubprocess, log: (line: string) => void, root: string): Promise<void> {
  const folder = join(root, 'sys/fs/cgroup');
  if (!existsSync(join(root, 'proc/cgroups')) || (existsSync(folder) && readdirSync(folder).length > 0)) return;
  log(`mounting cgroups on ${folder}`);
  if (!existsSync(folder)) mkdirSync(folder, { recursive: true });
  await run(['mount', '-t', 'cgroup2', 'cgroup2', folder]); // a failure shows up in dockerd's log
}

function readTail(path: string): string {
  return (readTextOrNull(path) ?? '').trimEnd().split('\n').slice(-10).join('\n');
}
