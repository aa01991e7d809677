export type PausableStream = { pause(): void; resume(): void };

/**
 * Keeps the keyboard responsive during a log flood. All streams share a byte budget per event loop iteration. Once it
 * is spent, streams are paused and then resumed one per iteration.
 */
export type ReadThrottle = { consume(flow: PausableStream, bytes: number): void };

export function createReadThrottle(bytesPerTurn = 64 * 1024): ReadThrottle {
  const waiting: PausableStream[] = [];
  let remainingBytes = bytesPerTurn;
  let scheduled = false;

  function turn(): void {
    remainingBytes = bytesPerTurn;
    waiting.shift()?.resume();
    scheduled = waiting.length > 0;
    if (scheduled) setImmediate(turn);
  }

  return {
    consume(flow, bytes) {
      remainingBytes -= bytes;
      if (remainingBytes > 0) return;
      flow.pause();
      waiting.push(flow);
      if (scheduled) return;
      scheduled = true;
      setImmediate(turn);
    },
  };
}
