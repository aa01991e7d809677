import type { WriteAttempt } from '../model/drills/ledger.ts';
import type { LossUnknown } from '../model/drills/outage.ts';
import { withReservedConnections } from '../systems/clients/connection-budget.ts';
import type { LedgerStore } from '../systems/contract/drills/ledger-store.ts';

/** Returns why acknowledged writes that are missing from `ids` may not be lost, or null. @throws StackError */
export async function explainMissingWrites(
  { explainMissing }: Pick<LedgerStore, 'explainMissing'>,
  member: string,
  attempts: readonly WriteAttempt[],
  ids: ReadonlySet<string>,
): Promise<LossUnknown | null> {
  const acked = attempts.filter(({ outcome }) => outcome === 'acked');
  const firstMissing = acked.findIndex(({ id }) => !ids.has(id));
  if (firstMissing === -1 || explainMissing === undefined) return null;
  const isOldestMissing = firstMissing === 0;
  return withReservedConnections(() => explainMissing(member, isOldestMissing));
}
