import type { HealthCheckedApp } from '../base/app.ts';
import { ignoreError } from '../base/debug.ts';
import { StackError } from '../base/errors.ts';
import type { DrillReport } from '../model/drills/report.ts';
import type { StackState } from '../model/view.ts';
import { createStore } from '../monitor/store.ts';
import type { DrillController, DrillPlan, DrillProgress, JournalEntry } from '../systems/contract/drills/types.ts';
import type { ScreenHold } from './run/screen-hold.ts';
import type { DrillRunner } from './runner.ts';

export type DrillControllerDependencies = {
  readonly runner: Pick<DrillRunner, 'refresh' | 'run'>;
  readonly plans: (
    state: StackState,
    member: string | undefined,
    apps: readonly HealthCheckedApp[],
  ) => readonly DrillPlan[];
  readonly hold: (options: ScreenHold) => Promise<void>;
  readonly lease?: DrillController['lease'];
  readonly apps: () => Promise<readonly HealthCheckedApp[]>;
  /** Compares a finished drill with its earlier runs. */
  readonly compare?: (report: DrillReport) => Promise<NonNullable<DrillProgress['comparisons']>>;
  /** Undoes the faults in the journal, and returns messages that describe what was done. */
  readonly heal: () => Promise<readonly string[]>;
  /** Returns the journal entries that no live process is responsible for. */
  readonly abandonedEntries: () => Promise<readonly JournalEntry[]>;
};

async function addComparisons(
  report: DrillReport,
  dependencies: DrillControllerDependencies | null,
  progress: ReturnType<typeof createStore<DrillProgress>>,
): Promise<void> {
  const comparisons = await dependencies?.compare?.(report);
  const shown = progress.get();
  if (comparisons && shown?.report?.startedAt === report.startedAt) progress.publish({ ...shown, comparisons });
}

/** Creates the TUI's drill controller. Its dependencies are loaded and connected once, on first use. */
export function createDrillController(options: {
  readonly open: () => Promise<DrillControllerDependencies>;
  /** The journal entries that earlier runs left behind, as found at startup. */
  readonly abandonedEntries: readonly JournalEntry[];
  readonly perSecond: number;
}): DrillController {
  let dependencies: DrillControllerDependencies | null = null;
  let opening: Promise<DrillControllerDependencies> | null = null;
  let abandonedEntries = options.abandonedEntries;
  let apps: readonly HealthCheckedApp[] = [];
  let appNames: readonly string[] = [];
  let refreshing: Promise<void> | null = null;
  const progress = createStore<DrillProgress>();
  /** The drill or held fault in progress. Only a held fault has `release`. */
  let activeRun: Readonly<{ stop: AbortController; release?: AbortController; ended: Promise<unknown> }> | null = null;

  const onEnd = (): void => {
    activeRun = null;
  };
  const open = async (): Promise<DrillControllerDependencies> => {
    opening ??= options.open();
    try {
      dependencies = await opening;
      return dependencies;
    } catch (error) {
      opening = null;
      throw error;
    }
  };
  const refreshFacts = async ({ runner, abandonedEntries: listAbandoned }: DrillControllerDependencies) => {
    abandonedEntries = await listAbandoned();
    // Skip this during a drill: its own faults are in the journal, and no other drill could start anyway.
    if (activeRun !== null) return;
    await runner.refresh(false);
    // With `true`, the refresh also checks whether the kernel can delay packets (netem). That is not awaited, because
    // it may have to build the helper image.
    runner.refresh(true).catch(ignoreError('check what the drills need'));
  };
  const refresh = async (): Promise<void> => {
    const opened = await open();
    await refreshFacts(opened);
    const [currentApps, { describeCheckedApp }] = await Promise.all([opened.apps(), import('../application/app.ts')]);
    apps = currentApps;
    appNames = currentApps.map(describeCheckedApp);
  };
  /** Waits for the search for applications, so that a drill that is confirmed early still checks them. */
  const awaitApps = async (): Promise<readonly HealthCheckedApp[]> => {
    await Promise.allSettled([refreshing]);
    return apps;
  };

  return {
    plans: (state, member) => dependencies?.plans(state, member, apps) ?? null,
    lease: {
      latest: () => dependencies?.lease?.latest() ?? null,
      update: async (failedAt) => (await open()).lease?.update(failedAt),
    },
    release: () => activeRun?.release?.abort(),
    refresh() {
      refreshing = refresh();
      return refreshing;
    },
    progress,
    appNames: () => appNames,
    start(plan) {
      if (activeRun !== null)
        throw new StackError('precondition.busy', `${progress.get()?.plan.drill.id ?? 'a drill'} is still running`);
      if (dependencies === null) throw new StackError('precondition.not-ready', 'drills are still loading; try again');

      const stop = new AbortController();
      const common = { onProgress: progress.publish, signal: stop.signal };
      if (plan.drill.isHeldByUser) {
        const release = new AbortController();
        const held = dependencies.hold({ ...common, plan, released: release.signal });
        activeRun = { stop, release, ended: held.finally(onEnd) };
        return;
      }

      const runOptions = { ...common, apps: awaitApps(), perSecond: options.perSecond };
      const ended = dependencies.runner.run(plan, runOptions).finally(onEnd);
      activeRun = { stop, ended };
      void ended.then(
        (report) => addComparisons(report, dependencies, progress),
        () => {}, // `stop` rethrows the error
      );
    },
    async stop() {
      activeRun?.stop.abort();
      await activeRun?.ended;
    },
    dismiss: () => {
      // A finished drill may still be writing its report to disk.
      if (activeRun === null || progress.get()?.stage === 'done') progress.publish(null);
    },
    journal: () => abandonedEntries,
    async heal() {
      const opened = await open();
      const messages = await opened.heal();
      await refreshFacts(opened);
      return messages;
    },
  };
}
