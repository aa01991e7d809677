/**
 * Tells a client that prefers TLS from one that requires it, by what it does when the relay declines. With sslmode=prefer,
 * libpq goes on with the same connection, but pgx closes it and opens another (pgconn/config.go).
 */

/** A client that has left, and has not connected again within this time, requires TLS. */
const fallbackMs = 1_000;

export class TlsRequests {
  readonly #onRequired: () => void;
  /** The connections that were declined, and after which the client has not gone on yet. */
  readonly #declined = new Set<object>();
  #fallsBackOnNewConnection = false;

  constructor(onRequired: () => void) {
    this.#onRequired = onRequired;
  }

  noteDeclined(connection: object): void {
    this.#declined.add(connection);
  }

  /**
   * Call it when a client goes on without TLS. Returns whether it would have used TLS without the relay, so that the
   * relay can do the same towards the server. In doubt, the answer is `wants-tls`, which is safer.
   */
  noteContinued(connection: object): 'wants-tls' | 'plain' {
    if (this.#declined.delete(connection)) return 'wants-tls';
    const [oldest] = this.#declined;
    if (oldest !== undefined) {
      this.#declined.delete(oldest);
      this.#fallsBackOnNewConnection = true;
    }
    return this.#fallsBackOnNewConnection ? 'wants-tls' : 'plain';
  }

  /** Call it when a client closes its connection before its first request. */
  noteLeft(connection: object): void {
    if (!this.#declined.has(connection)) return;
    setTimeout(() => {
      if (this.#declined.delete(connection)) this.#onRequired();
    }, fallbackMs);
  }
}
