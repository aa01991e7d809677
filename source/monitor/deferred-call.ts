/** Schedules `run` after a delay. Further requests before it fires are coalesced into that one call. */
export function createDeferredCall(run: () => void) {
  let timer: NodeJS.Timeout | null = null;
  const stop = (): void => {
    if (timer !== null) clearTimeout(timer);
    timer = null;
  };
  const now = (): void => {
    if (timer === null) return;
    stop();
    run();
  };
  return {
    within(ms: number): void {
      timer ??= setTimeout(now, ms).unref();
    },
    /** Runs the callback immediately if it is scheduled. */
    now,
    stop,
  };
}
