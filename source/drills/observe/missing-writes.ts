import { withReservedConnections } from '../../systems/kit/connection-budget.ts';
import type { LedgerStore } from '../../systems/kit/drills/ledger-store.ts';
import type { WriteAttempt } from '../../systems/kit/drills/ledger-types.ts';
import type { LossUnknown } from '../../systems/kit/drills/outage-types.ts';

/** Returns why the acknowledged writes that are not among `ids` prove no data loss, or null. @throws StackError */
export async function explainMissingWrites(
  { explainMissing }: Pick<LedgerStore, 'explainMissing'>,
  member: string,
  attempts: readonly WriteAttempt[],
  ids: ReadonlySet<string>,
): Promise<LossUnknown | null> {
  const acked = attempts.filter(({ outcome }) => outcome === 'acked');
  const firstMissing = acked.findIndex(({ id }) => !ids.has(id));
  if (firstMissing === -1 || explainMissing === undefined) return null;
  return withReservedConnections(() => explainMissing(member, firstMissing === 0));
}
