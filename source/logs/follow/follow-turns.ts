export type Flow = { pause(): void; resume(): void };

/**
 * Keeps the keyboard responsive during a log flood. All streams share a byte budget per event loop iteration. Once it
 * is spent, streams are paused and then resumed one per iteration.
 */
export type Turns = { taken(flow: Flow, bytes: number): void };

export function readingTurns(bytesATurn = 64 * 1024): Turns {
  const waiting: Flow[] = [];
  let left = bytesATurn;
  let scheduled = false;

  function turn(): void {
    left = bytesATurn;
    waiting.shift()?.resume();
    scheduled = waiting.length > 0;
    if (scheduled) setImmediate(turn);
  }

  return {
    taken(flow, bytes) {
      left -= bytes;
      if (left > 0) return;
      flow.pause();
      waiting.push(flow);
      if (scheduled) return;
      scheduled = true;
      setImmediate(turn);
    },
  };
}
