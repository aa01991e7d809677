/** A repeatable query to one member. `query` never retries, rejects within the timeout, and reconnects after a failure. */
export type Probe<T> = {
  query(): Promise<T>;
  close(): void;
};
