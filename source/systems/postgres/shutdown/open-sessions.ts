/**
 * Tracks paws-top's open sessions, so that all can be closed when a server begins a smart shutdown. That is
 * PostgreSQL's answer to SIGTERM: it refuses new clients and waits for all open sessions (manual, "Shutting Down the
 * Server").
 */

import { inEveryThread } from '../../../base/threads.ts';
import type { Endpoint } from '../../../platform/platform.ts';
import { errorMessageOf, systemErrorCodeOf } from '../../clients/failures.ts';

type OpenSession = {
  readonly server: string;
  /** The pid of the session's backend process, as the server announced it at the login. */
  readonly pid: number;
  readonly openedAt: number;
  /** Closes the session. */
  readonly release: () => void;
};

const sessions = new Set<OpenSession>();

const toServerKey = ({ host, port }: Endpoint): string => `${host} ${port}`;

/** Returns the function that removes the session from the list. */
export function registerOpenSession(endpoint: Endpoint, pid: number, release: () => void): () => void {
  const session = { server: toServerKey(endpoint), pid, openedAt: performance.now(), release };
  sessions.add(session);
  return () => void sessions.delete(session);
}

/**
 * Ends this process's sessions on a server that is shutting down. `askedAt` is when the request that revealed the
 * shutdown was sent, by `performance.now()`. A session that was opened later stays, because the server has started
 * again. `pids` finds the sessions that reach the server at another address, as through HAProxy or a Service. A session
 * with the same pid on another server merely reconnects.
 */
export const releaseSessions = inEveryThread(
  'releaseSessions',
  (endpoint: Endpoint, askedAt: number, pids: readonly number[] = []) => {
    for (const session of sessions) {
      const isOnServer = session.server === toServerKey(endpoint) || pids.includes(session.pid);
      if (isOnServer && session.openedAt <= askedAt) session.release();
    }
  },
);

/** Ends this process's sessions with these server processes. */
export const closeSessions = inEveryThread('closeSessions', (pids: readonly number[]) => {
  for (const { pid, release } of sessions) if (pids.includes(pid)) release();
});

/** Whether the error means a shutdown. SQLSTATE 57P03 counts in any language, unless its text names a start or a recovery. */
export const isShutdownRefusal = (error: unknown): boolean =>
  systemErrorCodeOf(error) === '57P03' &&
  !/starting up|accepting connections|recovery mode/.test(errorMessageOf(error));
