import { type MouseAction, parseMouseAction } from '../keys/mouse.ts';

/** Emits mouse events, in order with the key presses. */
export type MouseEmitter = {
  /** Call this with each report from the terminal and the number of times it was repeated. */
  handleReport(report: string, times: number): void;
  subscribe(listener: (event: MouseAction) => void): () => void;
};

export function createMouseEmitter(): MouseEmitter {
  const listeners = new Set<(event: MouseAction) => void>();
  return {
    handleReport(report, times) {
      const event = parseMouseAction(report, times);
      if (event !== null) for (const listener of listeners) listener(event);
    },
    subscribe(listener) {
      listeners.add(listener);
      return () => listeners.delete(listener);
    },
  };
}
