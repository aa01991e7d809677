import { logIgnoredError } from '../../base/debug.ts';
import { type Problem, StackError, toProblem } from '../../base/errors.ts';
import { parseEngineHostname } from '../address.ts';
import type { ListedContainer } from '../container.ts';
import type { ContainerPlatform, HostStatus } from '../platform.ts';

/** One engine of a multi-host stack, reachable or not. `cache` holds its last known name and containers. */
export type EngineHost = {
  readonly address: string;
  readonly cache: HostCache;
  status(): HostStatus;
  /** The most recent engine connection; null if the host was never connected. */
  lastEngine(): ContainerPlatform | null;
  /** Returns the engine, reconnecting if necessary. @throws StackError `no-engine` naming the host */
  platform(): Promise<ContainerPlatform>;
  /** Runs a request, but returns null instead of throwing if the host is down (immediately if already known to be down). */
  tryRequest<T>(request: (engine: ContainerPlatform) => Promise<T>): Promise<T | null>;
  /** Returns a signal that aborts when the current connection is found to be down. */
  connectionLostSignal(): AbortSignal;
  close(): void;
};

type HostCache = { name: string | null; readonly containers: Map<string, ListedContainer> };

/** Kept by address until the process exits, so that a new connection still knows an unreachable host's containers. */
const hostCaches = new Map<string, HostCache>();

/** Creates a host. `nameFor` derives a name that is unique among the hosts from the host's own name. */
export function createEngineHost(
  address: string,
  connect: () => Promise<ContainerPlatform>,
  nameFor: (machineName: string) => string,
): EngineHost {
  const cache = hostCaches.get(address) ?? { name: null, containers: new Map() };
  hostCaches.set(address, cache);
  let lastEngine: ContainerPlatform | null = null;
  let connecting: Promise<ContainerPlatform> | null = null;
  let connectionLost = new AbortController();
  /** Why the host is down, or null while it is up. `since` is when it last went up or down. */
  let problem: Problem | null = { kind: 'timeout', message: 'no answer yet', cause: null, tookMs: null };
  let since = Date.now();
  let isClosed = false;
  const name = (): string => cache.name ?? parseEngineHostname(address) ?? address;

  function markDown(error: unknown): void {
    if (!(error instanceof StackError)) throw error;
    if (problem === null) since = Date.now();
    problem = toProblem(error);
    connectionLost.abort();
  }

  async function reconnect(): Promise<ContainerPlatform> {
    try {
      const newEngine = await connect();
      lastEngine?.close();
      if (isClosed) newEngine.close();
      lastEngine = newEngine;
      problem = null;
      since = Date.now();
      connectionLost = new AbortController();
      cache.name ??= nameFor(newEngine.machine.name);
      return newEngine;
    } catch (cause) {
      markDown(cause);
      throw new StackError('no-engine.host-down', `host ${name()} did not answer`, { cause });
    } finally {
      connecting = null;
    }
  }

  async function ensureConnected(): Promise<ContainerPlatform> {
    if (problem === null && lastEngine !== null) return lastEngine;
    connecting ??= reconnect();
    return connecting;
  }

  return {
    address,
    cache,
    status: () => ({ name: name(), since, problem }),
    lastEngine: () => lastEngine,
    platform: ensureConnected,
    async tryRequest(request) {
      const usedEngine = lastEngine;
      if (problem !== null || usedEngine === null) {
        // Reconnect in the background for the next request.
        if (!isClosed) ensureConnected().catch(ignoreStackError);
        return null;
      }
      return request(usedEngine).catch((error: unknown) => {
        // A late failure on a connection that has since been replaced says nothing about the new one.
        if (usedEngine === lastEngine) markDown(error);
        return null;
      });
    },
    connectionLostSignal: () => connectionLost.signal,
    close() {
      isClosed = true;
      lastEngine?.close();
    },
  };
}

/** Swallows a StackError, since the host's `status` already reports why it is down. Rethrows other errors. */
export function ignoreStackError(error: unknown): null {
  if (!(error instanceof StackError)) throw error;
  logIgnoredError('reach a host', error);
  return null;
}
