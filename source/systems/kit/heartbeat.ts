import type { MemberAccess } from '../../engine/types.ts';
import type { WriteOutcome } from './drills/ledger-store.ts';

/** The outcome of a heartbeat write. `before` is the value that it replaced; null if there was none. */
export type HeartbeatOutcome =
  | { readonly outcome: 'acked'; readonly before: number | null }
  | (Exclude<WriteOutcome, { readonly outcome: 'acked' }> & {
      /** The user lacks write permission. */ readonly forbidden?: true;
    });

/** A connection to one member. The caller enforces timeouts by closing it. */
export type HeartbeatConnection = {
  /** Connects if necessary and returns whether the member accepts writes. Rejects if it cannot connect. */
  check(): Promise<boolean>;
  /** Writes the heartbeat value. Call it only after `check`. Never rejects. */
  write(value: number): Promise<HeartbeatOutcome>;
  /** Removes other processes' heartbeats that `isLeft` identifies as abandoned, given their name and last value. */
  sweep(isLeft: (name: string, value: number) => Promise<boolean>): Promise<void>;
  /** Removes our own heartbeat, and also the structure that held it if that is now empty. */
  remove(): Promise<void>;
  isDead(): boolean;
  /** Called when the peer ends the connection. */
  onEnd(listener: () => void): void;
  close(): void;
};

export type OpenHeartbeatConnection = (access: MemberAccess, name: string) => HeartbeatConnection;

/** A single test write that leaves no data behind, for a one-off report. */
export type WriteTest = {
  ready(): Promise<true>;
  write(): Promise<WriteOutcome>;
  close(): void;
};
export type OpenWriteTest = (access: MemberAccess) => WriteTest;
