import { sanitizeLine } from '../../base/format.ts';
import { startCountdown } from '../../base/wait.ts';
import type { OwnTrouble } from '../../model/drills/outage.ts';
import { AbandonedError } from '../../systems/clients/connection-budget.ts';
import { errorMessageOf, systemErrorCodeOf } from '../../systems/clients/failures.ts';
import type { ClientConnection, ClientRoute, ServerIdentity } from '../../systems/contract/drills/client-route.ts';
import { findLoginTrouble } from '../../systems/find/login-backoff.ts';

/** An open connection and the identity of its server, which was asked for at `askedAt`, in monotonic ms. */
export type Connected = Readonly<{
  connection: ClientConnection;
  target: string;
  server: ServerIdentity;
  askedAt: number;
}>;

export type ConnectResult =
  | ({ readonly outcome: 'connected' } & Connected)
  /** `declined`: a server is writable, but the caller did not accept it. */
  | { readonly outcome: 'read-only' | 'declined' | 'no-answer' }
  /** `ownTrouble` is set if the failure is paws-top's own and not the service's, such as an expired password. */
  | { readonly outcome: 'failed'; readonly why: string; readonly ownTrouble: OwnTrouble | undefined };

type ConnectOptions = {
  /** The route's alternative servers, of which one should accept writes. */
  readonly targets: readonly string[];
  readonly timeoutMs: number;
  /** Aborting gives up like the timeout. */
  readonly signal?: AbortSignal;
  readonly accepts?: (server: ServerIdentity) => boolean;
  /** Called for the first server that answers the read, writable or not. */
  readonly onRead?: () => void;
};

/** Falls back on the error code, because Node's error for a name with several addresses has no message. */
export const describeError = (error: unknown): string =>
  sanitizeLine(errorMessageOf(error) || systemErrorCodeOf(error));

/** Tries all targets at once, and keeps the first connection to a writable server. Never rejects. */
export function connectToWritableServer(route: ClientRoute, options: ConnectOptions): Promise<ConnectResult> {
  const { targets, timeoutMs, signal, accepts = () => true, onRead } = options;
  const { promise, resolve } = Promise.withResolvers<ConnectResult>();
  const askedAt = performance.now();
  const opened = new Set<ClientConnection>();
  // If no server is accepted, the result is a server's answer, or else the first failure.
  let answer: ConnectResult | null = null;
  let failure: ConnectResult | null = null;
  let isDecided = false;

  function finish(result: ConnectResult): void {
    isDecided = true;
    stopCountdown();
    signal?.removeEventListener('abort', giveUp);
    for (const connection of opened) connection.close();
    opened.clear();
    resolve(result);
  }

  const giveUp = () => finish(answer ?? failure ?? { outcome: 'no-answer' });
  const stopCountdown = startCountdown(timeoutMs, giveUp);
  signal?.addEventListener('abort', giveUp);

  async function tryTarget(target: string): Promise<void> {
    const connection = route.connect(target);
    opened.add(connection);
    const server = await connection.identify();
    if (isDecided) return;
    if (answer === null) onRead?.();

    if (server.isWritable && accepts(server)) {
      opened.delete(connection);
      return finish({ outcome: 'connected', connection, target, server, askedAt });
    }
    connection.close();
    if (answer?.outcome !== 'declined') answer = { outcome: server.isWritable ? 'declined' : 'read-only' };
  }

  function keepFailure(error: unknown): void {
    if (error instanceof AbandonedError) return;
    failure ??= { outcome: 'failed', why: describeError(error), ownTrouble: findLoginTrouble(error) };
  }

  const attempts = targets.map((target) => tryTarget(target).catch(keepFailure));
  // This has no effect if an attempt has already resolved the promise.
  void Promise.all(attempts).then(giveUp);
  return promise;
}
