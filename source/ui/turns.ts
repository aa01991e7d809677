export type Turns = ReturnType<typeof createTurns>;

/** Processes terminal input sequentially. While code is being loaded for one key, later input is queued. */
export function createTurns() {
  const waiting: (() => void)[] = [];
  let loading = false;
  return {
    take(deed: () => void): void {
      if (loading) waiting.push(deed);
      else deed();
    },
    /** Call this from an input handler. It pauses the queue until `loaded` settles, then runs `then` or `failed` first. */
    wait(loaded: Promise<void>, then: () => void, failed: (error: unknown) => void): void {
      loading = true;
      const goOn = (deed: () => void): void => {
        waiting.unshift(deed);
        loading = false;
        while (!loading && waiting.length > 0) waiting.shift()?.();
      };
      loaded.then(
        () => goOn(then),
        (error: unknown) => goOn(() => failed(error)),
      );
    },
  };
}
