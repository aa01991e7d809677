import { StackError } from '../base/errors.ts';
import type { Ledger } from '../systems/kit/drills/types.ts';
import { openLedgerThroughProxy } from './ledgers.ts';
import { backendSystemOf } from './measured.ts';

/** Returns the proxy's ledger, or the reason why the proxy cannot be measured. The drill runs in either case. */
export async function openProxyLedger(
  ...[system, options]: Parameters<typeof openLedgerThroughProxy>
): Promise<Ledger | string> {
  try {
    return (await openLedgerThroughProxy(system, options)) ?? `no route to ${backendSystemOf(system)} was found`;
  } catch (error) {
    if (error instanceof StackError) return error.message;
    throw error;
  }
}
