/**
 * A repeatable query to one member over a persistent connection. `ask` rejects with a StackError within the probe's
 * timeout, never retries, and drops the connection after a failure, so that the next call reconnects.
 */
export type Probe<T> = {
  ask(): Promise<T>;
  close(): void;
};
