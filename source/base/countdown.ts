const tickMs = 100;

/**
 * Calls `done` after `ms` and returns a cancel function. It counts in short ticks, and a delayed tick counts only once,
 * so a busy or CPU-starved process can handle pending responses instead of timing out falsely.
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
