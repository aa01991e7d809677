import { containError } from '../base/internal-errors.ts';

export type InputQueue = ReturnType<typeof createInputQueue>;

/** An error must not reach Ink, which would stop reading the terminal. */
const handleInput = (handler: () => void): void => containError('handle a key', handler);

/** Processes terminal input sequentially. While code is being loaded for one key, later input is queued. */
export function createInputQueue() {
  const waiting: (() => void)[] = [];
  let isLoading = false;
  return {
    enqueue(handler: () => void): void {
      if (isLoading) waiting.push(handler);
      else handleInput(handler);
    },
    /** Pauses the queue until `loaded` settles, then runs `onLoaded` or `onError` before any queued input. */
    wait(loaded: Promise<void>, onLoaded: () => void, onError: (error: unknown) => void): void {
      isLoading = true;
      const resume = (handler: () => void): void => {
        waiting.unshift(handler);
        isLoading = false;
        while (!isLoading && waiting.length > 0) handleInput(() => waiting.shift()?.());
      };
      loaded.then(
        () => resume(onLoaded),
        (error: unknown) => resume(() => onError(error)),
      );
    },
  };
}
