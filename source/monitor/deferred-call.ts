/** Schedules `run` after a delay. Further requests before it fires are coalesced into that one call. */
export function createDeferredCall(run: () => void) {
  let timer: NodeJS.Timeout | null = null;
  const stop = (): void => {
    if (timer !== null) clearTimeout(timer);
    timer = null;
  };
  const flush = (): void => {
    if (timer === null) return;
    stop();
    run();
  };
  return {
    schedule(ms: number): void {
      timer ??= setTimeout(flush, ms).unref();
    },
    /** Runs the callback immediately if it is scheduled. */
    flush,
    stop,
  };
}
