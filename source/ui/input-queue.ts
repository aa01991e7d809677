export type InputQueue = ReturnType<typeof createInputQueue>;

/** Processes terminal input sequentially. While code is being loaded for one key, later input is queued. */
export function createInputQueue() {
  const waiting: (() => void)[] = [];
  let loading = false;
  return {
    enqueue(handler: () => void): void {
      if (loading) waiting.push(handler);
      else handler();
    },
    /** Pauses the queue until `loaded` settles, then runs `then` or `failed` before any queued input. */
    wait(loaded: Promise<void>, then: () => void, failed: (error: unknown) => void): void {
      loading = true;
      const resume = (handler: () => void): void => {
        waiting.unshift(handler);
        loading = false;
        while (!loading && waiting.length > 0) waiting.shift()?.();
      };
      loaded.then(
        () => resume(then),
        (error: unknown) => resume(() => failed(error)),
      );
    },
  };
}
