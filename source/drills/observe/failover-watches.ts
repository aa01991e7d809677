import type { PushNotification } from '../../base/events.ts';
import type { MemberAccess } from '../../model/access.ts';
import type { MeasuredSystem } from '../../model/drills/ledger.ts';
import type { FailoverSignal } from '../../model/drills/report.ts';
import { systemByName } from '../../systems/systems.ts';

export type FailoverWatchOptions = {
  readonly access: readonly MemberAccess[];
  readonly systems: readonly MeasuredSystem[];
  /** The signal's `at` is the time it was received, in monotonic ms. */
  readonly onSignal: (signal: FailoverSignal) => void;
};

/**
 * Subscribes to the systems' own reports of failure detection and leader election, in order to time them. Resolves
 * within about 2 s, once each watch is open or has failed once. A failed watch emits a note and is retried. No signal
 * is emitted after `close`. Never rejects.
 */
export async function openFailoverWatches({ access, systems, onSignal }: FailoverWatchOptions) {
  let isClosed = false;

  const emit = ({ event: _, ...signal }: PushNotification) => {
    if (!isClosed) onSignal(signal);
  };

  const openers = systems.flatMap((system) => systemByName(system)?.subscribeToFailover ?? []);
  const watches = await Promise.all(openers.map((open) => open(access, emit)));
  return {
    close() {
      isClosed = true;
      for (const watch of watches) watch.close();
    },
  };
}
