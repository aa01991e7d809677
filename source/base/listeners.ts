export type Listeners<Args extends readonly unknown[]> = {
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
