import { createTerminalInputParser, type InputChunk } from '../../keys/input.ts';

/**
 * Patches `stdin.read` to filter out the reports that the terminal sends by itself, such as mouse events. Ink would
 * treat some of them as keys, and would drop an Esc that is immediately followed by other input. Reports keep their
 * order among the keys, and identical consecutive ones are merged, because the wheel scrolls faster than the UI draws.
 * Returns a function that removes the patch.
 */
export function interceptTerminalReports(
  stdin: NodeJS.ReadStream,
  onReport: (report: string, times: number) => void,
  onKeys: () => void = () => {},
): () => void {
  let parser = createTerminalInputParser();
  const read = stdin.read;
  const chunks: InputChunk[] = [];
  let timer: NodeJS.Timeout | undefined;
  /** Identifies the current wait, so that a `setImmediate` that is already queued can tell that it was cancelled. */
  let currentWait: object | null = null;

  const cancelWait = (): void => {
    clearTimeout(timer);
    currentWait = null;
  };
  /** Waits for the rest of an incomplete sequence. If none arrives, passes on what the parser has held back. */
  const waitForRest = (ms: number): void => {
    const token = {};
    currentWait = token;
    timer = setTimeout(() => {
      // On a busy machine the rest of the sequence may already have arrived, so let it be read first.
      setImmediate(() => {
        if (currentWait !== token) return;
        chunks.push(...parser.flush());
        if (chunks.length > 0) stdin.emit('readable');
      });
    }, ms);
  };
  /** Returns the next keys, after passing any preceding reports to `onReport`. */
  const takeNextKeys = (): string | null => {
    for (let chunk = chunks.shift(); chunk !== undefined; chunk = chunks.shift()) {
      if ('keys' in chunk) {
        onKeys();
        return chunk.keys;
      }

      const { report } = chunk;
      const firstOtherIndex = chunks.findIndex((other) => !('report' in other) || other.report !== report);
      const repeats = chunks.splice(0, firstOtherIndex < 0 ? chunks.length : firstOtherIndex);
      onReport(report, 1 + repeats.length);
    }
    return null;
  };

  // Another program reads while the stream is paused, so the rest of a sequence or of a paste never arrives.
  const resetParser = (): void => {
    parser = createTerminalInputParser();
  };
  stdin.on('pause', resetParser);

  stdin.read = (size?: number): unknown => {
    // Calls with a size come from the stream's own internals.
    const ready = size === undefined ? takeNextKeys() : null;
    if (ready !== null) return ready;

    const data: unknown = read.call(stdin, size);
    if (typeof data !== 'string') return data;

    cancelWait();
    chunks.push(...parser.push(data));
    const timeoutMs = parser.pendingTimeoutMs();
    if (timeoutMs !== null) waitForRest(timeoutMs);
    return takeNextKeys() ?? '';
  };
  return () => {
    cancelWait();
    stdin.off('pause', resetParser);
    Reflect.deleteProperty(stdin, 'read');
  };
}
