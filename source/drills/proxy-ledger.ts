import { StackError } from '../base/errors.ts';
import type { Ledger } from '../systems/kit/drills/types.ts';
import { openLedgerThrough } from './ledgers.ts';
import { behind } from './measured.ts';

/** Returns the ledger, or why the proxy cannot be measured, which does not keep the drill from running. */
export async function openProxyLedger(
  ...[system, options]: Parameters<typeof openLedgerThrough>
): Promise<Ledger | string> {
  try {
    return (await openLedgerThrough(system, options)) ?? `no way through it to ${behind(system)} is known`;
  } catch (error) {
    if (error instanceof StackError) return error.message;
    throw error;
  }
}
