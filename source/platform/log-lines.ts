/** Turns a container's log into lines, for everything that draws conclusions from it. The log view has its own pipeline. */
import { StackError } from '../base/errors.ts';
import { createFrameReader } from './frames.ts';
import { type HoldStream, type LogRange, type Platform, requireCapability } from './platform.ts';

/** The time is in fractional ms, by the engine's clock. */
export type TimedLine = { readonly at: number; readonly text: string };
export type ContainerLog = { readonly platform: Pick<Platform, 'logs'>; readonly id: string };

type Consumer = {
  readonly signal: AbortSignal;
  onLine(line: TimedLine): void;
  /** Asked after each chunk, with its size. */
  mayContinue(bytes: number, hold: HoldStream | undefined): boolean;
};

const maxLineLength = 4_000;
const maxReadBytes = 2 ** 20;
/** A long timeout, because a crash loop slows the engine just when the log is needed to explain it. */
const logTimeoutMs = 6_000;

/** Reads up to about 1 MB of a range. @throws StackError */
export async function readLogLines(log: ContainerLog, range: LogRange): Promise<readonly TimedLine[]> {
  const lines: TimedLine[] = [];
  let readBytes = 0;
  await streamLogLines(log, range, {
    signal: AbortSignal.timeout(logTimeoutMs),
    onLine: (line) => lines.push(line),
    mayContinue(bytes) {
      readBytes += bytes;
      return readBytes < maxReadBytes;
    },
  });
  return lines;
}

/** @throws StackError */
export async function streamLogLines(
  { platform, id }: ContainerLog,
  range: LogRange,
  consumer: Consumer,
): Promise<void> {
  const { stream, framed, hold } = await requireCapability(platform, 'logs')(id, range, consumer.signal);
  const splitter = createLineSplitter(framed, (line) => {
    const timed = parseTimedLine(line);
    if (timed !== null) consumer.onLine(timed);
  });

  try {
    for await (const chunk of stream as AsyncIterable<Uint8Array>) {
      splitter.push(chunk);
      if (!consumer.mayContinue(chunk.length, hold)) return;
    }
  } catch (cause) {
    if (cause instanceof TypeError) throw cause; // a bug of ours, and not a broken stream
    throw new StackError('closed', 'the log stream ended unexpectedly', { cause });
  }
  // The last line may lack a line break.
  splitter.flush();
}

type LineSplitter = { push(chunk: Uint8Array): void; flush(): void };

function createLineSplitter(isFramed: boolean, onLine: (line: string) => void): LineSplitter {
  const decoder = new TextDecoder();
  let unfinished = '';
  function addText(bytes: Uint8Array): void {
    const lines = (unfinished + decoder.decode(bytes, { stream: !isFramed })).split('\n');
    unfinished = (lines.pop() ?? '').slice(0, maxLineLength);
    for (const line of lines) onLine(line.slice(0, maxLineLength));
  }

  const frames = createFrameReader((_kind, bytes, from, to) => addText(bytes.subarray(from, to)));
  function addFrames(chunk: Uint8Array): void {
    if (frames.push(chunk) !== -1) throw new StackError('garbage', 'the log stream has an invalid frame');
  }
  return { push: isFramed ? addFrames : addText, flush: () => onLine(unfinished) };
}

/** The engine puts a timestamp and a space before each line. `Date.parse` drops what is below a millisecond. */
function parseTimedLine(line: string): TimedLine | null {
  const space = line.indexOf(' ');
  const stamp = line.slice(0, Math.max(0, space));
  const digitsBelowMs = /\.\d{3}(\d+)/.exec(stamp)?.[1] ?? 0;
  const at = Date.parse(stamp) + Number(`0.${digitsBelowMs}`);
  return Number.isNaN(at) ? null : { at, text: line.slice(space + 1).trimEnd() };
}
