/** What the main thread and the ledgers' worker send each other. Both threads have the same `performance.now()`. */
import type { Problem } from '../../base/errors.ts';
import type { Ledger, WriteAttempt, WriteCounts } from '../../model/drills/ledger.ts';
import type { LedgerOpener } from '../ledgers.ts';

/** The main thread answers the others from its own copy of the attempts. */
export type WorkerMethod = Exclude<keyof Ledger, keyof LedgerTraits | 'attempts' | 'counts' | 'onEnd'>;
export type LedgerTraits = Pick<Ledger, 'system' | 'isMultiWriter' | 'database'>;

/** A method of `LedgerOpener` creates the ledger with this number, and is answered with its traits. */
export type LedgerCall = {
  readonly ledger: number;
  readonly method: keyof LedgerOpener | WorkerMethod;
  readonly args: readonly unknown[];
};
export type LedgerRequest = LedgerCall & { readonly id: number };

export type LedgerAnswer = { readonly id: number; readonly value?: unknown; readonly problem?: Problem };

/** `attempts` replace those from the index `from` on. The one at `endedIndex` has just ended. */
export type LedgerUpdate = {
  readonly ledger: number;
  readonly from: number;
  readonly attempts: readonly WriteAttempt[];
  readonly counts: WriteCounts;
  readonly endedIndex: number | null;
};
