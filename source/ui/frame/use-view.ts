import { useEffect, useReducer, useRef, useSyncExternalStore } from 'react';
import type { MonitorStore, StackView } from '../../monitor/types.ts';

/** Returns the latest view or, while the display is paused, the view from when the pause began. */
export function useStackView(store: MonitorStore, isPaused: boolean): StackView | null {
  const latest = useSyncExternalStore(store.subscribe, store.get);
  const frozen = useRef<StackView | null>(null);
  frozen.current = isPaused ? (frozen.current ?? (latest && freezeView(latest))) : null;
  return frozen.current ?? latest;
}

/** Freezes a view. Only its history keeps growing; everything else is immutable. */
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

/**
 * Redraws on every full second once the store has been silent for over a second, so that ages and the clock keep
 * running. While the store updates every second this never fires, so there is one frame per second, not two.
 */
export function useClockRedraw(clock: Clock, store: MonitorStore): void {
  const [, draw] = useReducer((count: number) => count + 1, 0);
  useEffect(() => {
    let cancel = () => {};
    const tick = () => {
      cancel = clock.after(1000 - (clock.now() % 1000), tick);
      draw();
    };
    const wait = () => {
      cancel();
      cancel = clock.after(1300, tick);
    };
    wait();
    const unsubscribe = store.subscribe(wait);
    return () => {
      unsubscribe();
      cancel();
    };
  }, [clock, store]);
}
