import { containError } from '../base/internal-errors.ts';
import type { StackView } from '../model/view.ts';

type Listeners<Args extends readonly unknown[]> = {
  /** Returns the function that ends the subscription. */
  subscribe(listener: (...args: Args) => void): () => void;
  /** Calls the listeners that have subscribed by now, and still are subscribed when their turn comes. */
  notify(...args: Args): void;
  isEmpty(): boolean;
  clear(): void;
};

export function createListeners<Args extends readonly unknown[] = []>(): Listeners<Args> {
  const listeners = new Set<(...args: Args) => void>();
  return {
    subscribe(listener) {
      listeners.add(listener);
      return () => listeners.delete(listener);
    },
    notify(...args) {
      for (const listener of [...listeners]) if (listeners.has(listener)) listener(...args);
    },
    isEmpty: () => listeners.size === 0,
    clear: () => listeners.clear(),
  };
}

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
