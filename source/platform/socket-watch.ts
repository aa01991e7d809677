/** Monitors a container's listening ports until it restarts. It reads /proc, and connects to them only if it cannot. */
import { setTimeout as sleep } from 'node:timers/promises';
import { fallbackOnStackError, StackError } from '../base/errors.ts';
import type { Container } from '../base/topology.ts';
import { isServed, listExpectedPorts } from '../base/topology.ts';
import type { ContainerDetails } from './container.ts';
import type { Platform } from './platform.ts';
import { readProcessActivity } from './processes.ts';
import { QueueHistory, type Stall, stallMs } from './socket-queues.ts';
import { type ConfinedPort, listConfinedPorts, parseSocketRows, type SocketRow } from './socket-table.ts';
import {
  countTcpSockets,
  type Listeners,
  parseListeners,
  parseTcpCounters,
  readLocalFile,
  readLocalTables,
  readRemoteTables,
} from './sockets.ts';

export type WatchedListeners = Listeners & {
  /** The ports that listen only where published ports do not lead, such as on the loopback address. */
  readonly confined: readonly ConfinedPort[];
  /** The ports at which connections have kept waiting. */
  readonly stalls: readonly Stall[];
};

type Condition = (listeners: Listeners) => boolean;

/**
 * The pause between reads: `undecided` while a queue may be stalled, at least `traffic` after new connections, and at
 * least `probe` after a test connection that was accepted.
 */
const pauseMs = { undecided: 500, traffic: 1_900, probe: 30_000 };
/** Limits the first read's wait, because under load there may always be some queue that is still undecided. */
const maxWaitMs = stallMs.unaccepted + pauseMs.undecided;
/** The CPU share that suggests a busy loop. A loop reaches it even on a loaded machine; a file watcher usually does not. */
const spinningShare = 0.2;

/** `read` takes a full sample. Between two reads, `mayHaveChanged` tells from cheap counters whether another is needed. */
export class SocketWatch {
  /** At the last read, the container "served": it listened on a port at which its clients can reach it. */
  isServed = false;
  /** When the container last resumed serving, by this machine's clock; 0 if it never has. */
  recoveredAt = 0;
  /** When the container stopped serving, by the engine's clock; null while it serves, or if it never has. */
  closedAt: number | null = null;
  /** The time of the first read, by the engine's clock; undefined once the container has been seen to serve. */
  unservedSince: number | undefined;
  /** When a test connection last stood in for the sockets, by the engine's clock. It cannot show a hang. */
  probedAt: number | null = null;
  /** The server logs test connections as errors, so none follows one that it has accepted. Set by its log's reader. */
  isProbeLogged = false;
  #queues = new QueueHistory();
  /** The result of the last successful `read`; null before the first. */
  #lastListeners: WatchedListeners | null = null;
  /** When the socket tables were last parsed, by this machine's clock. */
  #readAt = 0;
  /** The connections that the container has received since it started. Null if unknown. */
  #arrivalCount: number | null = null;
  /** `hasOnlyRefused` at the last sample. While it is true, a listener at `::` is taken to accept only IPv6. */
  #hasOnlyRefused = false;
  /** The CPU time of the container's processes when connections began to wait. */
  #cpuBaseline: Readonly<{ at: number; cpuMs: number }> | null = null;
  /** The number of its TCP sockets at the last read; while it keeps serving, the lowest number seen. Null if remote. */
  #socketCount: number | null = null;
  /** The container cannot run `cat` to show its sockets, so that is not tried again. */
  #lastingFailure: StackError | null = null;

  /** Its sockets can be counted without starting a process in the container. */
  get isLocal(): boolean {
    return this.#socketCount !== null;
  }

  /** It has never been seen to serve, and has never received a connection. */
  get hasNoClients(): boolean {
    return this.unservedSince !== undefined && this.#arrivalCount === 0;
  }

  /** Connections are waiting, and it is too early to tell whether the server is busy or hung. */
  get isUndecided(): boolean {
    return this.#queues.isUndecided;
  }

  /** Reads the listening ports, or else tries the published ones. @throws StackError if neither tells */
  async read(
    platform: Platform,
    container: Container,
    details: ContainerDetails,
    now: number,
  ): Promise<WatchedListeners> {
    if (this.#lastingFailure === null) {
      try {
        return await this.#readSockets(platform, container, details, now);
      } catch (error) {
        if (!(error instanceof StackError) || error.kind !== 'precondition') throw error;
        this.#lastingFailure = error;
        // What an earlier read has shown is no result of a test connection.
        this.#lastListeners = null;
      }
    }
    const isProbeDue = !this.isProbeLogged && now - (this.probedAt ?? 0) >= pauseMs.probe;
    if (this.isServed && this.#lastListeners !== null && !isProbeDue) return this.#lastListeners;

    const expected = listExpectedPorts(container);
    if (expected.length === 0) throw this.#lastingFailure;
    const { probePublishedPorts } = await import('./published-ports/probe.ts');
    const open = await probePublishedPorts(platform, details, {
      ports: expected,
      now,
      why: this.#lastingFailure.message,
    });
    this.probedAt = now;
    this.#noteServed(open.length > 0, now);
    this.#lastListeners = { open, loopback: [], confined: [], stalls: [] };
    return this.#lastListeners;
  }

  /**
   * Reads the listening ports, but may stop once it has found all published ones. The first call waits until each
   * connection queue has moved or stalled, because there may be no second call.
   * @throws StackError if the sockets cannot be read
   */
  async #readSockets(
    platform: Platform,
    container: Container,
    { pid }: ContainerDetails,
    now: number,
  ): Promise<WatchedListeners> {
    const expected = listExpectedPorts(container);
    const isEnough: Condition = (found) =>
      isServed(container, found) && expected.every((port) => found.open.includes(port));
    const count = platform.local && pid !== null ? countTcpSockets(pid) : null;
    const readOnce = async (): Promise<WatchedListeners> =>
      pid === null || count === null
        ? this.#recordSample(await readRemoteTables(platform, container.id, ['snmp', 'route']))
        : this.#readLocal(pid, isEnough);

    try {
      let listeners = await readOnce();
      const deadline = Date.now() + maxWaitMs;
      while (this.#lastListeners === null && this.isUndecided && Date.now() < deadline) {
        await sleep(pauseMs.undecided);
        listeners = await readOnce();
      }
      const isServedNow = isServed(container, listeners);
      const staysServed = this.isServed && isServedNow;
      this.#noteServed(isServedNow, now);
      this.#socketCount = count !== null && staysServed ? Math.min(count, this.#socketCount ?? count) : count;
      this.#lastListeners = listeners;
      return listeners;
    } catch (error) {
      // What the queues have done meanwhile is unknown.
      this.#queues = new QueueHistory();
      this.#socketCount = count;
      throw error;
    }
  }

  /** Cheaply tests whether `read` may give a new result. Without traffic it reads only counters. Always false if remote. */
  async mayHaveChanged(pid: number | null): Promise<boolean> {
    if (pid === null || this.#socketCount === null || this.#lastListeners === null) return false;

    // Connections come and go, so a port that is served has closed only if there are fewer sockets than ever before.
    const count = countTcpSockets(pid) ?? 0;
    const mayHavePortChanged = this.isServed ? count < this.#socketCount : count !== this.#socketCount;
    if (mayHavePortChanged) return true;
    if (Date.now() - this.#readAt < pauseMs.traffic) return false;

    const counters = readLocalFile(pid, 'snmp');
    if (hasOnlyRefused(counters) !== this.#hasOnlyRefused) return true;
    if (!this.#mayHaveQueue(counters)) return false;

    const neverEnough: Condition = () => false;
    const listeners = await this.#readLocal(pid, neverEnough).catch(fallbackOnStackError(null));
    return this.isUndecided || JSON.stringify(listeners?.stalls) !== JSON.stringify(this.#lastListeners.stalls);
  }

  #noteServed(isServedNow: boolean, now: number): void {
    const wasServed = this.isServed;
    this.isServed = isServedNow;
    if (isServedNow) {
      const isFirstRead = this.#lastListeners === null;
      if (!wasServed && !isFirstRead) this.recoveredAt = Date.now();
      this.closedAt = null;
    } else if (wasServed) {
      this.closedAt = now;
    }
    const wasEverServed = isServedNow || this.closedAt !== null;
    this.unservedSince = wasEverServed ? undefined : (this.unservedSince ?? now);
  }

  /** Whether connections were waiting at the last sample, or new ones have arrived since. */
  #mayHaveQueue(counters: string): boolean {
    return this.#queues.hasWaiting || parseTcpCounters(counters).arrivalCount !== (this.#arrivalCount ?? 0);
  }

  async #readLocal(pid: number, isEnough: Condition): Promise<WatchedListeners> {
    const counters = readLocalFile(pid, 'snmp');
    const summary = `${counters}\n${readLocalFile(pid, 'route')}\n`;
    // Keep reading if a port listens only on IPv6 or on another network, because it may have a second listener.
    const canStop = (tables: string): boolean => {
      const listeners = parseAddresses(summary + tables, parseSocketRows(tables));
      return isEnough(listeners) && listeners.confined.every(({ scope }) => scope === 'loopback');
    };
    // A queue shows only in the rows of the connections, which follow the listeners.
    const tables = await readLocalTables(pid, this.#mayHaveQueue(counters) ? 'all' : canStop);
    const listeners = this.#recordSample(summary + tables);
    return { ...listeners, stalls: await this.#addActivity(pid) };
  }

  /** Adds CPU use to the stalls. The monitor cannot supply it: `status` has one sample, and the screen samples only its rows. */
  async #addActivity(pid: number): Promise<readonly Stall[]> {
    const { stalls, isUndecided } = this.#queues;
    if (stalls.length === 0 && !isUndecided) {
      this.#cpuBaseline = null;
      return stalls;
    }

    const { isTraced, cpuMs } = await readProcessActivity(pid);
    this.#cpuBaseline ??= { at: Date.now(), cpuMs };
    const elapsedMs = Date.now() - this.#cpuBaseline.at;
    const isSpinning = cpuMs - this.#cpuBaseline.cpuMs > spinningShare * elapsedMs;
    return stalls.map((stall) => ({ ...stall, isSpinning, debugger: isTraced ? 'attached' : stall.debugger }));
  }

  /** Parses the joined texts of /proc/net's tables, counters and routes, and adds them to the history of the queues. */
  #recordSample(text: string): WatchedListeners {
    this.#readAt = Date.now();
    this.#hasOnlyRefused = hasOnlyRefused(text);
    this.#arrivalCount = parseTcpCounters(text).arrivalCount;
    const rows = parseSocketRows(text);
    this.#queues.add(rows, this.#arrivalCount, this.#readAt);
    return { ...parseAddresses(text, rows), stalls: this.#queues.stalls };
  }
}

/** Whether the container has refused a connection, and has never completed one. */
function hasOnlyRefused(counters: string): boolean {
  const { arrivalCount, hasRefused } = parseTcpCounters(counters);
  return arrivalCount === 0 && hasRefused;
}

function parseAddresses(
  text: string,
  rows: readonly SocketRow[],
): Listeners & { readonly confined: readonly ConfinedPort[] } {
  const network = { routeTable: text, hasOnlyRefused: hasOnlyRefused(text) };
  return { ...parseListeners(text), confined: listConfinedPorts(rows, network) };
}
