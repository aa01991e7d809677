import { StackError, toProblem } from '../../base/errors.ts';
import type { MeasuredRoute } from '../../ledger/routes.ts';
import { withReservedConnections } from '../../systems/clients/connection-budget.ts';
import { joinSentences } from '../judge/reasons.ts';
import type { DrillSafetyNet } from '../run/safety-net.ts';

/** When other processes may remove the test writes. It is long, since an early removal would look like data loss. */
const cleanupDeadlineMs = 7 * 86_400_000;

/** Journals the removal of each route's test writes, so that it also happens after SIGKILL. Call it before the first write. */
export async function journalTestData(routes: readonly MeasuredRoute[], safety: DrillSafetyNet) {
  const entryIds = new Map<MeasuredRoute, string>();
  for (const route of routes) {
    const { system, name, run, address, table } = route;
    const step = {
      op: 'clean-ledger',
      name: `test writes on ${name}`,
      system,
      run,
      ...(table !== undefined && { table }),
    } as const;
    const undo = address === undefined ? step : { ...step, address };
    entryIds.set(route, await safety.recordLedgerCleanup([undo], cleanupDeadlineMs));
  }

  const cleaners = new Map<MeasuredRoute, () => Promise<void>>();
  const postponed = new Set<MeasuredRoute>();

  /** Returns why the test writes remain, or null. */
  async function removeFrom(route: MeasuredRoute, entryId: string): Promise<string | null> {
    const notRemovedText = `The test writes on ${route.name} are not removed yet`;
    if (postponed.has(route)) return notRemovedText;
    try {
      const clean = cleaners.get(route);
      if (clean !== undefined) await withReservedConnections(clean);
      await safety.removeEntry(entryId);
      return null;
    } catch (error) {
      return `${notRemovedText}: ${toProblem(error).message}`;
    }
  }

  return {
    /**
     * Records that a route has test writes to remove. `remove` does not connect to a route that was never marked, because
     * the reason may be a wrong password, with which the cleanup could never succeed.
     */
    markWritten: (route: MeasuredRoute, clean = route.clean): void => void cleaners.set(route, clean),
    /** Skips a route's cleanup, which the watchdog then retries. Use it if no server is writable now. */
    leaveToWatchdog: (route: MeasuredRoute): void => void postponed.add(route),
    /** @throws StackError */
    async remove(): Promise<void> {
      const results = await Promise.all([...entryIds].map(([route, entryId]) => removeFrom(route, entryId)));
      const problems = results.filter((problem) => problem !== null);
      const hint = 'The watchdog tries for ten minutes; after that, run paws-top heal';
      if (problems.length > 0) throw new StackError('rejected.cleanup', joinSentences([...problems, hint]));
    },
  };
}
