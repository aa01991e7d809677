/**
 * Keeps this process from pausing a container while a command starts in it, such as a tunnel or a health check. If both
 * happen within milliseconds, the command's `runc init` is frozen too, and the engine then never answers a request to
 * unpause (seen with Docker 20.10.24, containerd 1.6.20 and runc 1.1.5; compare opencontainers/runc#2753).
 */
import type Docker from 'dockerode';
import { fallbackOnStackError } from '../../base/errors.ts';
import { waitUntil, withTimeout } from '../../base/wait.ts';
import { type ContainerInspectResponse, toHealthIntervalMs } from './details.ts';
import { getJson } from './request.ts';

export type StartedExec<Stream> = { readonly execId: string; readonly stream: Stream };

export type ExecGate = {
  /** Calls `start`, which creates and starts an exec, once no pause of the container is in progress. */
  startExec<Stream>(id: string, start: () => Promise<StartedExec<Stream>>): Promise<StartedExec<Stream>>;
  /** Calls `pause` once the container's execs have their processes, and holds new ones back until it has ended. */
  pause(id: string, pause: () => Promise<void>): Promise<void>;
};

type RecentExec = { readonly container: string; readonly at: number; waitForProcess(): Promise<unknown> };

/** An exec that is older than this is taken to have its process. */
const recentMs = 10_000;
/** A slow exec delays a pause by at most this long. */
const maxWaitMs = 2_000;

// These are shared by all connections of this process, because a drill need not use the monitor's.
let recentExecs: readonly RecentExec[] = [];
const pausesByContainer = new Map<string, Promise<unknown>>();

/** `nameOf` returns '' for an unknown ID. Callers address a container by either. */
export function createExecGate(docker: Docker, address: string, nameOf: (id: string) => string): ExecGate {
  // Containers on different hosts may have the same name.
  const toKey = (id: string): string => `${address} ${nameOf(id) || id}`;

  return {
    async startExec(id, start) {
      const container = toKey(id);
      while (pausesByContainer.has(container)) await pausesByContainer.get(container);

      const starting = start();
      // The caller reports a start that fails.
      const execId = starting.then((exec) => exec.execId).catch(() => null);
      const waitForProcess = async () => waitForExecProcess(docker, await execId);
      recentExecs = [...listRecentExecs(), { container, at: performance.now(), waitForProcess }];
      return starting;
    },

    async pause(id, pause) {
      const container = toKey(id);
      while (pausesByContainer.has(container)) await pausesByContainer.get(container);

      const { promise: ended, resolve: end } = Promise.withResolvers<void>();
      pausesByContainer.set(container, ended);
      try {
        const execs = listRecentExecs().filter((exec) => exec.container === container);
        await withTimeout(Promise.all(execs.map((exec) => exec.waitForProcess())), maxWaitMs, () => null);
        await waitUntilBetweenChecks(docker, id);
        await pause();
      } finally {
        pausesByContainer.delete(container);
        end();
      }
    },
  };
}

const listRecentExecs = (): readonly RecentExec[] => recentExecs.filter(({ at }) => performance.now() - at < recentMs);

/** The engine answers a start before it runs runc, and sets `Pid` afterwards (moby daemon/exec.go). */
async function waitForExecProcess(docker: Docker, execId: string | null): Promise<void> {
  if (execId === null) return;
  const call = { operation: 'inspect command', path: `/exec/${encodeURIComponent(execId)}/json`, timeoutMs: maxWaitMs };

  async function isPastStart(): Promise<boolean> {
    const { Pid, ExitCode } = (await getJson(docker, call)) as { Pid?: number; ExitCode?: number | null };
    return Pid !== 0 || typeof ExitCode === 'number';
  }
  // The engine forgets an exec some time after its end. Any other failure will meet the pause too.
  await waitUntil(isPastStart, { intervalMs: 10, timeoutMs: maxWaitMs }).catch(fallbackOnStackError(null));
}

/** The time that a request to pause may need on a busy machine. */
const pauseMarginMs = 1_000;

/** The engine starts a health check one interval after the end of the last (moby daemon/health.go, monitor). */
async function waitUntilBetweenChecks(docker: Docker, id: string): Promise<void> {
  const call = {
    operation: 'inspect container',
    path: `/containers/${encodeURIComponent(id)}/json`,
    timeoutMs: maxWaitMs,
  };
  async function isBetweenChecks(): Promise<boolean> {
    const response = (await getJson(docker, call)) as ContainerInspectResponse;
    const { State } = response;
    if (!State?.Health?.Status) return true;
    const intervalMs = toHealthIntervalMs(response);
    const lastAt = Math.max(
      ...[State.StartedAt, State.Health.Log?.at(-1)?.End].map((time) => Date.parse(time ?? '') || 0),
    );
    const dueInMs = lastAt + intervalMs - Date.now();
    // A check that is long overdue has its process, and hangs.
    return dueInMs > Math.min(pauseMarginMs, intervalMs * 0.75) || dueInMs < -maxWaitMs;
  }
  const options = { intervalMs: 20, timeoutMs: pauseMarginMs + 2 * maxWaitMs };
  await waitUntil(isBetweenChecks, options).catch(fallbackOnStackError(null));
}
