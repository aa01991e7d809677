/**
 * A drill's ledger writes unique ids during a fault, and reads them back afterwards to measure downtime and data loss.
 * Each system that stores such writes implements these types.
 */

import { StackError } from '../../../base/errors.ts';
import type { MemberAccess } from '../../../model/access.ts';
import type { MeasuredSystem } from '../../../model/drills/ledger.ts';
import type { HeldBack, LossUnknown } from '../../../model/drills/outage.ts';

/**
 * The outcome of a write. `readOnly` is true if the member responded that it does not accept writes. An `indeterminate`
 * write may or may not have been stored.
 */
export type WriteOutcome =
  | { readonly outcome: 'acked' }
  | { readonly outcome: 'failed'; readonly why: string; readonly readOnly: boolean }
  | { readonly outcome: 'indeterminate'; readonly why: string; readonly isUnanswered?: true };

/** A connection to one member, for one request at a time. The caller enforces timeouts by closing it. */
export type LedgerConnection = {
  /** Connects if necessary and returns whether the member accepts writes. Rejects if it cannot connect; nothing is written. */
  check(): Promise<boolean>;
  /** Call only after `check`. Never rejects. */
  write(id: string): Promise<WriteOutcome>;
  /** Makes the first write after a promotion faster. Call only after `check`. Stores nothing, and never rejects. */
  warmUp?(): Promise<void>;
  isDead(): boolean;
  /**
   * Returns the last period in which paws-top's own limit on connections delayed an attempt, and so may hide a
   * recovery.
   */
  heldBack?(): HeldBack | undefined;
  /** Stops waiting, without cancelling a request that was sent. */
  close(): void;
};

/** Stores the ids of one run's test writes in one system. The setup, read and cleanup methods have their own timeouts. */
export type LedgerStore = {
  readonly system: MeasuredSystem;
  /** Every member accepts writes for the whole cluster, so the write rate is divided among them. */
  readonly isMultiWriter: boolean;
  /** The members are proxies: one connection may hang or reach a read-only server while the next one succeeds. */
  readonly isProxy?: true;
  connect(member: string): LedgerConnection;
  /** Sets up the storage for the ids. @throws StackError */
  prepare(): Promise<void>;
  /** The server's own name for the database that is written to; a pooler may serve it under an alias. @throws StackError */
  database?(): Promise<string | undefined>;
  /** Reads the ids back. @throws StackError if the read fails or the member is not the primary */
  read(member: string): Promise<ReadonlySet<string>>;
  /**
   * Returns the member's evidence that missing ids are no data loss, or null. A failover loses the last writes before
   * it, whereas a clean-up or an eviction takes the oldest too. @throws StackError
   */
  explainMissing?(member: string, isOldestMissing: boolean): Promise<LossUnknown | null>;
  /** Describes the settings that decide whether an acknowledged write can be lost. @throws StackError */
  durability(): Promise<string>;
  /** Removes the ids of this run. @throws StackError */
  clean(): Promise<void>;
};

/** The per-member timeout for requests other than writes. The final read's is longer, as it may wait for a standby. */
export const ledgerRequestTimeoutMs = 5000;
export const finalReadTimeoutMs = 15_000;

/** Finds the connection details of a ledger member. @throws StackError if there is no member of that name */
export function requireLedgerMemberAccess(access: readonly MemberAccess[], member: string): MemberAccess {
  const memberAccess = access.find((candidate) => candidate.member.name === member);
  if (memberAccess === undefined) throw new StackError('unreachable', `no address is known for ${member}`);
  return memberAccess;
}
