import type { Push } from '../base/push.ts';
import type { Access } from '../engine/types.ts';
import type { Measured, Signal } from '../systems/kit/drills/types.ts';
import { systemCalled } from '../systems/systems.ts';

type Watching = { close(): void };

export type WatchesOptions = {
  readonly access: readonly Access[];
  readonly systems: readonly Measured[];
  /** The signal's `at` is the time it was received, in monotonic ms. */
  readonly onSignal: (signal: Signal) => void;
};

/**
 * Opens the watches that time failure detection and leader election, as reported by the systems themselves. Resolves
 * within about 2 s, once each watch is open or has failed once. A failed watch emits a note and is retried. No signal
 * is emitted after `close`. Never rejects.
 */
export async function openWatches({ access, systems: watched, onSignal }: WatchesOptions): Promise<Watching> {
  let closed = false;
  const tell = ({ event: _, ...signal }: Push) => {
    if (!closed) onSignal(signal);
  };
  const clocks = watched.flatMap((system) => systemCalled(system)?.clock ?? []);
  const opened = await Promise.all(clocks.map((clock) => clock(access, tell)));
  return {
    close() {
      closed = true;
      for (const watching of opened) watching.close();
    },
  };
}
