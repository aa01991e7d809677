import { useEffect, useReducer, useRef, useSyncExternalStore } from 'react';
import type { StackView } from '../../model/view.ts';
import type { MonitorStore } from '../../monitor/types.ts';

/** Returns the latest view or, while the display is paused, the view from when the pause began. */
export function useStackView(store: MonitorStore, isPaused: boolean): StackView | null {
  const latest = useSyncExternalStore(store.subscribe, store.get);
  const frozen = useRef<StackView | null>(null);
  if (!isPaused) frozen.current = null;
  else if (latest !== null) frozen.current ??= freezeView(latest);
  return frozen.current ?? latest;
}

/** Returns a view whose metric history no longer grows. The other parts of a view are already immutable. */
const freezeView = (view: StackView): StackView => ({ ...view, history: view.history.until(view.snapshot.at) });

/** The time source and timers, injectable for tests. */
export type Clock = { now(): number; after(ms: number, callback: () => void): () => void };

export const systemClock: Clock = {
  now: () => Date.now(),
  after(ms, callback) {
    const timer = setTimeout(callback, ms);
    return () => clearTimeout(timer);
  },
};

/** How late the store's next update may be before the clock causes a redraw. */
const updateGraceMs = 300;

/**
 * Redraws once per second while the store sends no updates, so that ages and the clock keep running. Normally the
 * store's own updates cause a redraw every second, or at the idle interval, and this hook adds none.
 */
export function useClockRedraw(clock: Clock, store: MonitorStore): void {
  const [, draw] = useReducer((count: number) => count + 1, 0);
  useEffect(() => {
    let cancel = () => {};

    const tick = () => {
      cancel = clock.after(1000 - (clock.now() % 1000), tick);
      draw();
    };

    // Each update of the store postpones the next tick until the following update is overdue. An unattended screen
    // draws no frame for a poll that is merely late.
    const postponeTick = () => {
      cancel();
      const view = store.get();
      const updateIntervalMs = view?.isIdle ? 2 * view.snapshot.intervalMs : 1000;
      cancel = clock.after(updateIntervalMs + updateGraceMs, tick);
    };

    postponeTick();
    const unsubscribe = store.subscribe(postponeTick);
    return () => {
      unsubscribe();
      cancel();
    };
  }, [clock, store]);
}
