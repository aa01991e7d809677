import type { ActionDependencies } from '../types.ts';
import { pollUntil } from '../until.ts';

const deadlineMs = 20_000;

/**
 * Waits until the leftovers of an earlier change are undone, by us or by that change's watchdog, which may already be
 * doing so. Retries because a member that was just started takes a while to respond. @throws StackError
 */
export async function undoLeftoverChanges(dependencies: ActionDependencies): Promise<void> {
  const settled = () => dependencies.settle().then(() => true as const);
  await pollUntil(settled, { everyMs: 500, deadlineMs, what: 'an earlier change is put back' });
}
