import { StackError } from '../base/errors.ts';
import type { Ledger } from '../systems/kit/drills/types.ts';
import { openLedgerThrough } from './ledgers.ts';
import { behind } from './measured.ts';

/** Returns the proxy's ledger, or the reason why the proxy cannot be measured. The drill runs in either case. */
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
