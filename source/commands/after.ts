/** Calls `run` after `ms` and returns a function that cancels the call. */
export function setCancellableTimeout(ms: number, run: () => void): () => void {
  const timer = setTimeout(run, ms);
  return () => clearTimeout(timer);
}
