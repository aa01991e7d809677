/** Schedules `run` after a delay. Further requests before it fires are coalesced into that one call. */
export function createDeferredCall(run: () => void) {
  let timer: NodeJS.Timeout | null = null;

  const stop = (): void => {
    if (timer !== null) clearTimeout(timer);
    timer = null;
  };

  const fire = (): void => {
    timer = null;
    run();
  };

  return {
    schedule(ms: number): void {
      timer ??= setTimeout(fire, ms).unref();
    },
    isScheduled: (): boolean => timer !== null,
    stop,
  };
}
