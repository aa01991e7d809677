/** A repeatable query to one member. `ask` never retries, rejects within the timeout, and reconnects after a failure. */
export type Probe<T> = {
  ask(): Promise<T>;
  close(): void;
};
