import type { ActionDependencies } from '../types.ts';
import { pollUntil } from '../until.ts';

const timeoutMs = 20_000;

/** Waits until earlier changes are undone. Retries, because a member may have only just started. @throws StackError */
export async function undoLeftoverChanges(dependencies: ActionDependencies): Promise<void> {
  const settled = () => dependencies.undoLeftovers().then(() => true as const);
  await pollUntil(settled, { intervalMs: 500, timeoutMs: timeoutMs, what: 'an earlier change is undone' });
}
