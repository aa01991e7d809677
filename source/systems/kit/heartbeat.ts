import type { Access } from '../../engine/types.ts';
import type { Answer } from './drills/ledger-store.ts';

/** The outcome of a heartbeat write. `before` is the value that it replaced; null if there was none. */
export type BeatAnswer =
  | { readonly outcome: 'acked'; readonly before: number | null }
  | (Exclude<Answer, { readonly outcome: 'acked' }> & {
      /** The user lacks write permission. */ readonly forbidden?: true;
    });

/** A connection to one member. The caller enforces timeouts by closing it. */
export type BeatLine = {
  /** Connects if necessary and returns whether the member accepts writes. Rejects if it cannot connect. */
  check(): Promise<boolean>;
  /** Call only after `check`. Never rejects. */
  write(value: number): Promise<BeatAnswer>;
  /** Removes other processes' heartbeats that `isLeft` identifies as abandoned, given their name and last value. */
  sweep(isLeft: (name: string, value: number) => Promise<boolean>): Promise<void>;
  /** Removes our own heartbeat, and also the structure that held it if that is now empty. */
  remove(): Promise<void>;
  isDead(): boolean;
  /** Called when the peer ends the connection. */
  onEnd(listener: () => void): void;
  close(): void;
};

export type OpenBeatLine = (way: Access, name: string) => BeatLine;

/** A single test write that leaves no data behind, for a one-off report. */
export type Proof = {
  ready(): Promise<true>;
  write(): Promise<Answer>;
  close(): void;
};
export type OpenProof = (way: Access) => Proof;
