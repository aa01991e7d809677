import { containError } from '../base/internal-errors.ts';
import { createListeners } from '../base/listeners.ts';
import type { StackView } from '../model/view.ts';

/** Holds the latest value, or null if there is none, and notifies listeners when a new one is published. */
export function createStore<T = StackView>() {
  const listeners = createListeners();
  let current: T | null = null;
  return {
    get: () => current,
    subscribe: (listener: () => void) => listeners.subscribe(() => containError('pass on an update', listener)),
    publish(next: T | null): void {
      current = next;
      listeners.notify();
    },
  };
}

/** Whether every member has been polled once (no event is logged before that), or the engine has a known problem. */
export const isFirstPollComplete = (view: StackView | null): view is StackView =>
  view !== null && (view.events.length > 0 || view.snapshot.engine.problem !== null);
