/**
 * Draws conclusions from the engine's container events that `docker inspect` gives too late or not at all: when a
 * container's shutdown began, and what state the container has now.
 */
import type { ContainerDetails, ContainerEvent, ContainerEventType } from '../platform/container.ts';

/** Signals that terminate a process unless it handles them: INT, QUIT, ABRT, KILL, TERM (signal(7)). */
const terminatingSignals: ReadonlySet<number> = new Set([2, 3, 6, 9, 15]);
const sigkill = 9;
const sigterm = 15;
const sigkillExitCode = 128 + sigkill;
const shutdownEvents: ReadonlySet<ContainerEventType> = new Set(['signalled', 'exited', 'stopped', 'out-of-memory']);
/** A container that has not exited this long after a signal is assumed to have survived it. */
const maxShutdownMs = 60_000;
/** Events that accompany an exit arrive within this time. Later, the container may have restarted unnoticed. */
const exitWindowMs = 10_000;
/** Compose signals the next container as soon as the previous one is gone. A longer pause ends a series of stops. */
const maxSeriesGapMs = 5_000;

/**
 * Tracks when each container's shutdown began, as an epoch ms time. The engine reports the signal at once
 * but the exit only when the process is gone, which takes 0.1 s for a kill and arbitrarily long for a stop.
 * `onStopRequest` receives the name of each container that gets SIGTERM.
 */
export function createShutdownTracker(onStopRequest: (container: string) => void = () => {}) {
  /** By container ID: when the container got the first terminating signal of its shutdown, and when it exited. */
  const signalledAt = new Map<string, number>();
  /** The IDs of the containers whose shutdown began with SIGKILL, which is a fault rather than a stop. */
  const killed = new Set<string>();
  const exitedAt = new Map<string, number>();
  /** A series is several containers of one project that are stopped one after another, as by `compose down`. */
  const seriesByProject = new Map<string | null, { readonly since: number; readonly lastAt: number }>();

  function recordSeries({ containerId, project, type, at }: ContainerEvent): void {
    const since = signalledAt.get(containerId);
    if (since === undefined || !shutdownEvents.has(type)) return;

    for (const [name, { lastAt }] of seriesByProject) if (at - lastAt > maxShutdownMs) seriesByProject.delete(name);
    const series = seriesByProject.get(project);
    const continues = series !== undefined && since - series.lastAt <= maxSeriesGapMs;
    seriesByProject.set(project, { since: continues ? series.since : since, lastAt: at });
  }

  function forgetOldSignals(now: number): void {
    for (const [id, at] of signalledAt) if (now - at > maxShutdownMs) signalledAt.delete(id);
    for (const id of killed) if (!signalledAt.has(id)) killed.delete(id);
  }

  function recordEvent(event: ContainerEvent): void {
    const { containerId, type, at } = event;
    if (type === 'started') signalledAt.delete(containerId);
    if (type === 'started' || type === 'removed') exitedAt.delete(containerId);
    // A removed container keeps its row until the next discovery, so its signal is forgotten only later.
    if (type === 'removed') forgetOldSignals(at);
    if (type === 'exited') exitedAt.set(containerId, at);
    if (type === 'signalled') recordSignal(event);
  }

  function recordSignal({ containerId, name, at, signal }: ContainerEvent): void {
    if (signal !== undefined && !terminatingSignals.has(signal)) return;

    // The SIGKILL that follows an ignored SIGTERM belongs to the same shutdown.
    const firstSignalAt = signalledAt.get(containerId);
    if (firstSignalAt === undefined || at - firstSignalAt > maxShutdownMs) {
      signalledAt.set(containerId, at);
      if (signal === sigkill) killed.add(containerId);
      else killed.delete(containerId);
    }
    if (signal === sigterm) onStopRequest(name);
  }

  return {
    record(events: readonly ContainerEvent[]): void {
      for (const event of events) {
        recordEvent(event);
        recordSeries(event);
      }
    },
    /** Call this when events may be missed. A restarted engine starts the containers again before we reconnect. */
    forgetSignals: (): void => signalledAt.clear(),
    /** When the project's current series of requested stops began; null if there is none. */
    stoppingSince(project: string, now: number): number | null {
      const series = seriesByProject.get(project);
      return series !== undefined && now - series.lastAt <= maxSeriesGapMs ? series.since : null;
    },
    /** Whether the container has been told to stop, and is not yet assumed to have survived that. */
    wasSignalled: (containerId = ''): boolean => Date.now() - (signalledAt.get(containerId) ?? 0) <= maxShutdownMs,
    wasKilled: (containerId: string): boolean => killed.has(containerId),
    /** Whether the container has just exited and not been started since, regardless of its last inspected state. */
    hasEnded: ({ containerId, at }: ContainerEvent): boolean =>
      at - (exitedAt.get(containerId) ?? Number.NEGATIVE_INFINITY) <= exitWindowMs,
    /** Returns the start time of the shutdown that the event belongs to. For any other event, returns the event's time. */
    shutdownStartOf({ containerId, type, at }: ContainerEvent): number {
      const since = shutdownEvents.has(type) ? signalledAt.get(containerId) : undefined;
      return since !== undefined && since <= at && at - since <= maxShutdownMs ? since : at;
    },
  };
}

/** Converts a SIGKILL event to the exit that must follow 50 to 150 ms later. Returns null for any other event. */
export function sigkillToExitEvent(event: ContainerEvent): ContainerEvent | null {
  if (event.type !== 'signalled' || event.signal !== sigkill) return null;
  return { ...event, type: 'exited', exitCode: sigkillExitCode };
}

/**
 * Applies an event to a container's details without inspecting it; null if the event carries too little information.
 * Docker blocks inspect calls for a container that has just died until its network is torn down, 120 ms later (it holds
 * the container's lock: moby daemon/monitor.go), so until then the event is the only source.
 */
export function applyContainerEvent(details: ContainerDetails, event: ContainerEvent): ContainerDetails | null {
  const { type, exitCode = null } = event;
  const { container } = details;
  if (type === 'paused') return { ...details, container: { ...container, state: 'paused' } };
  if (type === 'resumed') return { ...details, container: { ...container, state: 'running' } };
  if (type !== 'exited') return null;
  return { ...details, pid: null, container: { ...container, state: 'exited', startedAt: null, exitCode } };
}
