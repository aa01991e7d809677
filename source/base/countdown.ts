const tickMs = 100;

/**
 * Calls `done` after `ms` and returns a cancel function. It counts short ticks instead of elapsed time, so the countdown
 * slows down while the process is starved of CPU, and responses that are waiting to be read do not time out.
 */
export function startCountdown(ms: number, done: () => void): () => void {
  let left = ms;
  let timer: NodeJS.Timeout;
  const next = () => {
    const tick = Math.min(left, tickMs);
    left -= tick;
    timer = setTimeout(left > 0 ? next : done, tick);
  };
  next();
  return () => clearTimeout(timer);
}
