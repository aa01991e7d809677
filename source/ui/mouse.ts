import { type MouseDeed, mouseDeed } from '../keys/mouse.ts';

/** Emits mouse events, in order with the key presses. */
export type Mouse = {
  /** Call this with each report from the terminal and the number of times it was repeated. */
  heard(report: string, times: number): void;
  subscribe(listener: (deed: MouseDeed) => void): () => void;
};

export function createMouse(): Mouse {
  const listeners = new Set<(deed: MouseDeed) => void>();
  return {
    heard(report, times) {
      const deed = mouseDeed(report, times);
      if (deed !== null) for (const listener of listeners) listener(deed);
    },
    subscribe(listener) {
      listeners.add(listener);
      return () => listeners.delete(listener);
    },
  };
}
