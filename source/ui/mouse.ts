import { type MouseAction, parseMouseAction } from '../keys/mouse.ts';

/** Emits mouse events, in order with the key presses. */
export type Mouse = {
  /** Call this with each report from the terminal and the number of times it was repeated. */
  heard(report: string, times: number): void;
  subscribe(listener: (event: MouseAction) => void): () => void;
};

export function createMouse(): Mouse {
  const listeners = new Set<(event: MouseAction) => void>();
  return {
    heard(report, times) {
      const event = parseMouseAction(report, times);
      if (event !== null) for (const listener of listeners) listener(event);
    },
    subscribe(listener) {
      listeners.add(listener);
      return () => listeners.delete(listener);
    },
  };
}
