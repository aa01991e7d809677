/** Defines a probe, the repeated query with which a member is polled, and keeps a probe's connection open between polls. */
import { debug } from '../../base/debug.ts';
import { StackError } from '../../base/errors.ts';
import { withRequestTimeout } from '../../base/timeout.ts';
import type { MemberAccess } from '../../model/access.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import type { Endpoint, Platform } from '../../platform/platform.ts';
import { explainAssumedTlsFailure, noEndpointError, toSocketError } from './failures.ts';
import type { MemberReader, ProbeConnection } from './member-reader.ts';

export type { ProbeConnection };

type PersistentProbeOptions<C extends ProbeConnection, T> = {
  /** The member's label in messages, such as `etcd1 (127.0.0.1:2379)`. */
  readonly subject: string;
  readonly endpoint: Endpoint | null;
  readonly timeoutMs: number;
  /** Prepares a connection without connecting. `query` connects, so that the timeout covers it. */
  readonly open: (endpoint: Endpoint) => C;
  /** `startedAt` is when the timeout began, in monotonic ms. That includes any wait for the connection. */
  readonly query: (connection: C, hints: PollHints | undefined, startedAt: number) => Promise<T>;
  /** Converts a client library error to a StackError. If it returns null, the socket's error code is used. */
  readonly classifyError?: (error: unknown) => StackError | null;
  /** Lets other reads use the connection between the polls. */
  readonly reader?: Pick<MemberReader<NoInfer<C>>, 'beginPoll' | 'reclaim' | 'endPoll' | 'withdraw'>;
};

/** Creates a probe over one persistent connection, which is dropped after any failure so that the next call reconnects. */
export function createPersistentProbe<C extends ProbeConnection, T>(options: PersistentProbeOptions<C, T>): Probe<T> {
  const { subject, endpoint, timeoutMs, reader } = options;
  const closing = new AbortController();
  let connection: C | null = null;
  let hasAnswered = false;

  function toProbeFailure(error: unknown): StackError {
    const failure =
      error instanceof StackError ? error : (options.classifyError?.(error) ?? toSocketError(subject, error));
    // Until the member has answered once, a failure may only mean that we wrongly assumed TLS on its port.
    const mayLackTls = endpoint?.ssl?.isTlsAssumed && !hasAnswered;
    return mayLackTls ? explainAssumedTlsFailure(subject, failure) : failure;
  }

  function disconnect(): void {
    connection?.close();
    connection = null;
  }

  function connect(): C {
    if (closing.signal.aborted) throw new StackError('closed', `the request to ${subject} was cancelled`);
    if (endpoint === null) throw noEndpointError(subject);
    if (connection?.isDead?.()) disconnect();
    connection ??= options.open(endpoint);
    return connection;
  }

  return {
    async query(hints) {
      const startedAt = performance.now();
      // The connection that this query has used. It is in an object because `poll` sets it.
      const used: { connection: C | null } = { connection: null };

      // The wait for a shared connection counts towards the timeout, so that it does not delay the notice of a hang.
      async function poll(): Promise<T> {
        if (reader?.beginPoll() === 'busy' && !(await reader.reclaim())) disconnect();
        used.connection = connect();
        return options.query(used.connection, hints, startedAt);
      }

      try {
        const answer = await withRequestTimeout(poll(), timeoutMs, subject, closing.signal);
        hasAnswered = true;
        reader?.endPoll(connection);
        return answer;
      } catch (error) {
        used.connection?.close();
        // An overlapping query may have opened a new connection meanwhile, which must be kept.
        if (connection === used.connection) connection = null;
        reader?.endPoll(null);

        const failure = toProbeFailure(error);
        const tookMs = Math.round(performance.now() - startedAt);
        debug?.writeError('poll', `failed after ${tookMs} ms`, failure);
        throw new StackError(failure.code, failure.message, { cause: failure.cause, tookMs });
      }
    },
    close() {
      closing.abort();
      disconnect();
      reader?.withdraw();
    },
  };
}

/** Formats a member's label for messages: its name and the address that was queried. */
export function formatMemberWithAddress(name: string, endpoint: Endpoint | null): string {
  if (endpoint?.remote !== undefined) return `${name} (port ${endpoint.remote.port}, over SSH)`;
  return endpoint === null ? name : `${name} (${endpoint.host}:${endpoint.port})`;
}

/** A repeatable query to one member. `query` never retries, rejects within the timeout, and reconnects after a failure. */
export type Probe<T> = { query(hints?: PollHints): Promise<T>; close(): void };

export type PollHints = {
  /** The platform has told the member's container to stop. */
  readonly wasSignalled?: boolean;
  /** Also repeat the requests that are otherwise sent only every few seconds, if a verdict depends on them. */
  readonly isThorough?: boolean;
  /** The stack is healthy and quiet, and the screen is unattended. */
  readonly isIdle?: boolean;
  readonly onRoundTrip?: (ms: number) => void;
};

const idleRefreshFactor = 6;

/** Returns how often to read again what seldom changes and shows no kill or hang, such as settings or a member list. */
export function refreshIntervalMs(normalMs: number, hints: PollHints | undefined): number {
  return hints?.isIdle ? idleRefreshFactor * normalMs : normalMs;
}

/** Sends one request of a poll, and reports how long its answer took. */
export async function timeRequest<T>(hints: PollHints | undefined, send: () => Promise<T>): Promise<T> {
  const sentAt = performance.now();
  const answer = await send();
  hints?.onRoundTrip?.(performance.now() - sentAt);
  return answer;
}

export type OpenProbe<Result> = (access: MemberAccess, timeoutMs: number) => Probe<Result>;

/** A running member, with the engine and connection needed for further queries such as the doctor's. */
export type RunningMember = Readonly<{ platform: Platform; access: MemberAccess; details: ContainerDetails }>;

/** `details` is null for a member that is known by its address only. */
export type ExaminedMember = Omit<RunningMember, 'details'> & { readonly details: ContainerDetails | null };
