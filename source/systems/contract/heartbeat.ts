import type { HeartbeatState } from '../../base/heartbeat.ts';
import type { MemberAccess } from '../../model/access.ts';
import type { WriteOutcome } from './drills/ledger-store.ts';

/**
 * The outcome of a heartbeat, paws-top's periodic test write. `before` is the value that the write replaced: null if
 * there was none, and `unknown` if the write stores nothing. `forbidden` is set if the user lacks write permission.
 */
export type HeartbeatOutcome =
  | { readonly outcome: 'acked'; readonly before: number | null | 'unknown' }
  | (Exclude<WriteOutcome, { readonly outcome: 'acked' }> & { readonly forbidden?: true });

/** A connection to one member. The caller enforces timeouts by closing it. */
export type HeartbeatConnection = {
  /** Connects if necessary and returns whether the member accepts writes. Rejects if it cannot connect. */
  check(): Promise<boolean>;
  /** Writes the heartbeat value. Call it only after `check`. Never rejects. */
  write(value: number): Promise<HeartbeatOutcome>;
  /** Removes the heartbeats that other processes left behind. `isAbandoned` decides from each one's name and last value. */
  sweep(isAbandoned: (name: string, value: number) => Promise<boolean>): Promise<void>;
  /** Removes our own heartbeat, and also the structure that held it if that is now empty. */
  remove(): Promise<void>;
  isDead(): boolean;
  /** Registers a listener that is called when the server closes the connection. */
  onEnd(listener: () => void): void;
  close(): void;
};

export type OpenHeartbeatConnection = (access: MemberAccess, name: string) => HeartbeatConnection;

export type TestWriteOutcome = WriteOutcome & Pick<HeartbeatState, 'isForbidden' | 'isRejected'>;

/** A single test write that leaves no data behind, for a one-off report. */
export type WriteTest = { ready(): Promise<true>; write(): Promise<TestWriteOutcome>; close(): void };
export type OpenWriteTest = (access: MemberAccess) => WriteTest;
