/** The types with which `ledger/outages.ts` derives outages from timed attempts, and says what it could not measure. */

/**
 * Why paws-top itself could not test the service. `text` completes "…, because": `the password has expired`.
 * `connection-budget`: every connection that paws-top allows itself was still waiting for the server.
 * `stall`: the process did not run.
 */
export type OwnTrouble = {
  readonly cause: 'back-off' | 'credentials' | 'connection-budget' | 'stall';
  readonly text: string;
};

/**
 * Why missing test writes prove no data loss. `text` completes "data loss is unknown:".
 * - `not-stored`: the test writes leave nothing to read back.
 * - `not-replicated`: the new server never receives them, as with large objects under logical replication.
 * - `removed`: something other than a failover deleted them, such as eviction.
 */
export type LossUnknown = {
  readonly cause: 'not-stored' | 'not-replicated' | 'removed';
  readonly text: string;
  /** How to measure the loss. A stored report may have this within `text`. */
  readonly remedy?: string;
};

/** A period in which paws-top made no attempt, because all the connections that it allows itself hung. Monotonic ms. */
export type HeldBack = { readonly start: number; readonly end: number };

/** One write, read or application check. Times are ms on the process's monotonic clock (`performance.now()`). */
export type TimedAttempt = {
  readonly sentAt: number;
  readonly endedAt: number | null;
  /** Null while it is in flight. An `indeterminate` write may or may not have been stored. */
  readonly outcome: 'acked' | 'failed' | 'indeterminate' | null;
  /** Why it was not acknowledged. */
  readonly why: string | null;
  /** paws-top stopped waiting. That is no error: only a long silence, or many such attempts, make an outage. */
  readonly isUnanswered?: boolean;
  /** paws-top caused this failure, so the service is untested from `sentAt` until the next attempt without this field. */
  readonly ownTrouble?: OwnTrouble;
  /** If this attempt ends an outage, the service may have returned at any time in this period. */
  readonly heldBack?: HeldBack;
  /** For how long paws-top itself did not run between the previous success and this one. */
  readonly stalledMs?: number;
};

/**
 * The state of a service when the attempts ended. `unsteady`: it answers, but not yet for long enough without a
 * failure. `unknown`: paws-top's own trouble hid it.
 */
export type Ending = 'steady' | 'unsteady' | 'down' | 'unknown';
