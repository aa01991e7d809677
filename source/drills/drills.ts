import type { App } from '../base/app.ts';
import { StackError } from '../base/errors.ts';
import { createStore } from '../monitor/store.ts';
import type { DrillPlan, DrillProgress, Drills, JournalEntry, Seen } from '../systems/kit/drills/types.ts';
import type { Drilling } from './drilling.ts';

/** The lazily loaded dependencies for planning and running drills. */
export type Means = {
  readonly drilling: Drilling;
  readonly plans: (seen: Seen) => readonly DrillPlan[];
  /** Returns the applications to health-check during a drill. */
  readonly apps: () => Promise<readonly App[]>;
  /** Undoes the faults in the journal, and returns messages that describe what was done. */
  readonly heal: () => Promise<readonly string[]>;
  /** Returns the journal entries that no live process is responsible for. */
  readonly leftBehind: () => Promise<readonly JournalEntry[]>;
};

/** Creates the TUI's drill controller. Its dependencies are loaded and connected once, on first use. */
export function createDrills(options: {
  readonly open: () => Promise<Means>;
  /** The left-behind journal entries found at startup. */
  readonly left: readonly JournalEntry[];
  readonly perSecond: number;
}): Drills {
  let means: Means | null = null;
  let opening: Promise<Means> | null = null;
  let left = options.left;
  let apps: readonly App[] = [];
  let appNames: readonly string[] = [];
  const progress = createStore<DrillProgress>();
  let running: { readonly stop: AbortController; readonly ended: Promise<unknown> } | null = null;

  const open = async (): Promise<Means> => {
    opening ??= options.open();
    try {
      means = await opening;
      return means;
    } catch (error) {
      opening = null;
      throw error;
    }
  };
  const look = async ({ drilling, leftBehind }: Means): Promise<void> => {
    left = await leftBehind();
    // Skip this during a drill: its own faults are in the journal, and no other drill could start anyway.
    if (running !== null) return;
    await drilling.refresh(false);
    // Not awaited, because it may have to build an image.
    drilling.refresh(true).catch(() => {});
  };

  return {
    plans: (seen) => means?.plans(seen) ?? null,
    async refresh() {
      const opened = await open();
      await look(opened);
      const [found, { nameOf }] = await Promise.all([opened.apps(), import('./app/app.ts')]);
      apps = found;
      appNames = found.map(nameOf);
    },
    progress,
    asks: () => appNames,
    start(plan) {
      if (running !== null)
        throw new StackError('precondition', `${progress.get()?.plan.drill.id ?? 'a drill'} still runs`);
      if (means === null) throw new StackError('precondition', 'the engine is still being looked at: try again');
      const stop = new AbortController();
      const how = { apps, perSecond: options.perSecond, onProgress: progress.publish, signal: stop.signal };
      const ended = means.drilling.run(plan, how).finally(() => {
        running = null;
      });
      running = { stop, ended };
      ended.catch(() => {}); // `stop` rethrows the error
    },
    async stop() {
      running?.stop.abort();
      await running?.ended;
    },
    dismiss: () => {
      // A finished drill may still be writing its report to disk.
      if (running === null || progress.get()?.stage === 'done') progress.publish(null);
    },
    journal: () => left,
    async heal() {
      const opened = await open();
      const said = await opened.heal();
      await look(opened);
      return said;
    },
  };
}
