/** Streams a container's log from the API server. A run is the time from one start of the container to its exit. */
import { Readable } from 'node:stream';
import type { LogRange, LogStream } from '../platform.ts';
import { nullIfStatus, type Query } from './client/api.ts';
import { type Namespace, requireInstance } from './namespace.ts';

const newline = 10;
const maxLineBytes = 2 ** 20;
const maxTimestampBytes = 40;
/** Matches `2026-01-02T03:04:05.123456789Z `. The kubelet uses its own time zone (k8s.io/cri-client, pkg/logs/logs.go). */
const timestampPattern = /^(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d)\.(\d{9})(Z|[-+]\d\d:\d\d) /;

/** Converts `SECONDS.NANOSECONDS` to nanoseconds. */
function toNanoseconds(time: string): bigint {
  const [seconds = '0', fraction = ''] = time.split('.');
  return BigInt(seconds + fraction.padEnd(9, '0').slice(0, 9));
}

function timeOfLine(chunk: Buffer, start: number): bigint | null {
  const lineStart = chunk.toString('latin1', start, start + maxTimestampBytes);
  const [, dateTime, fraction, zone] = timestampPattern.exec(lineStart) ?? [];
  if (dateTime === undefined) return null;

  const epochSeconds = Date.parse(dateTime + zone) / 1_000;
  return toNanoseconds(`${epochSeconds}.${fraction}`);
}

/** Yields chunks of whole lines. An overlong line is passed on in parts, to bound the memory. */
async function* wholeLines(source: AsyncIterable<Buffer> | null): AsyncGenerator<Buffer> {
  let rest: Buffer = Buffer.alloc(0);
  for await (const chunk of source ?? []) {
    const pending = rest.length === 0 ? chunk : Buffer.concat([rest, chunk]);
    const wholeLinesEnd = pending.lastIndexOf(newline) + 1;
    const isOverlong = wholeLinesEnd === 0 && pending.length > maxLineBytes;
    const end = isOverlong ? pending.length : wholeLinesEnd;
    rest = pending.subarray(end);
    if (end > 0) yield pending.subarray(0, end);
  }
  if (rest.length > 0) yield Buffer.concat([rest, Buffer.of(newline)]);
}

function findNextLine(chunk: Buffer, start: number): number {
  const lineEnd = chunk.indexOf(newline, start);
  return lineEnd === -1 ? chunk.length : lineEnd + 1;
}

/** Returns the offset of the first line whose time passes the test, or the chunk's length. */
function findLine(chunk: Buffer, passes: (time: bigint) => boolean): number {
  for (let start = 0; start < chunk.length; start = findNextLine(chunk, start)) {
    const time = timeOfLine(chunk, start);
    if (time !== null && passes(time)) return start;
  }
  return chunk.length;
}

/** Returns the offset at which the range ends in this chunk. `last` is null if the range has no end. */
const findLineAfter = (chunk: Buffer, last: bigint | null): number =>
  last === null ? chunk.length : findLine(chunk, (time) => time > last);

/** The search starts at -2 to skip the newline that ends the chunk. */
const timeOfLastLine = (chunk: Buffer): bigint | null => timeOfLine(chunk, chunk.lastIndexOf(newline, -2) + 1);

/**
 * Streams the log of the container's previous run, and then that of its current run. The API selects only by whole
 * seconds and has no end time, so the range is applied here.
 */
export async function openContainerLog(
  namespace: Namespace,
  id: string,
  range: LogRange,
  signal: AbortSignal,
): Promise<LogStream> {
  const { api } = namespace;
  const { pod, spec, status } = requireInstance(namespace, id);
  const { follow = false, since, tail } = range;
  const path = api.pathOf(`pods/${pod.metadata.name}/log`);
  const start = since === undefined ? {} : { sinceTime: new Date(Math.floor(Number(since)) * 1_000).toISOString() };
  const common = { container: spec.name, timestamps: true, ...start };

  function openRun(selection: Query, tailLines: number | undefined): Promise<Readable | null> {
    const query = { ...common, ...selection, ...(tailLines !== undefined && { tailLines }) };
    const opening = namespace.throughKubelet(pod.metadata.name, (giveUp) =>
      api.open({ path, query, signal: AbortSignal.any([signal, giveUp]) }),
    );
    // HTTP 400 means that there is no such run.
    return opening.catch(nullIfStatus(400));
  }

  async function countCurrentLines(): Promise<number> {
    const run = await openRun({}, tail);
    let count = 0;
    for await (const chunk of wholeLines(run)) count += chunk.toString('latin1').split('\n').length - 1;
    return count;
  }

  // While a container waits for its restart, its current log is that of the previous run.
  const hasPrevious = status?.lastState?.terminated !== undefined && status.state?.waiting === undefined;
  // `tail` counts the lines of both runs, so the previous run supplies only those that the current one lacks.
  const previousTail = hasPrevious && tail !== undefined ? tail - (await countCurrentLines()) : undefined;
  const needsPrevious = hasPrevious && (previousTail === undefined || previousTail > 0);
  const previousRun = needsPrevious ? await openRun({ previous: true }, previousTail) : null;
  previousRun?.on('error', () => {}); // thrown when it is read

  const currentRun = await openRun({ follow }, tail).catch((error: unknown) => {
    previousRun?.destroy();
    throw error;
  });
  currentRun?.on('error', () => {});

  const runs = [previousRun, currentRun];
  return { stream: toStream(readLinesInRange(runs, range), runs), framed: false, timestampsEachPart: false };
}

/** The logs of the previous run and the current one; null if there is no such run. */
type Runs = readonly (Readable | null)[];

async function* readLinesInRange(runs: Runs, { since, until }: LogRange): AsyncGenerator<Buffer> {
  const [previousRun] = runs;
  const latestTime = until === undefined ? null : toNanoseconds(until);
  let earliestTime = toNanoseconds(since ?? '0');

  /** Returns whether the end of the range was reached. */
  async function* readRun(run: Readable | null): AsyncGenerator<Buffer, boolean> {
    // Lines are skipped until the first one in the range. That also drops the kubelet's note that a log is gone, which
    // has no timestamp.
    let hasBegun = false;
    for await (const chunk of wholeLines(run)) {
      const from: number = hasBegun ? 0 : findLine(chunk, (time) => time >= earliestTime);
      const to = findLineAfter(chunk, latestTime);
      hasBegun ||= from < chunk.length;
      if (from < to) yield chunk.subarray(from, to);
      if (to < chunk.length) return true;

      // If the container began to wait for a restart after its status was read, both requests return the same run.
      // Moving the start of the range past the lines already sent keeps them from being repeated.
      const time = hasBegun && run === previousRun ? timeOfLastLine(chunk) : null;
      if (time !== null) earliestTime = time + 1n;
    }
    return false;
  }

  for (const run of runs) {
    const isAtEnd = yield* readRun(run);
    if (isAtEnd) return;
  }
}

/**
 * Wraps the lines in a stream that closes both requests as soon as it is destroyed. Readable.from would wait for the next
 * line first, and keep the connection open until then.
 */
function toStream(source: AsyncGenerator<Buffer>, runs: Runs): Readable {
  return new Readable({
    read() {
      source.next().then(
        ({ done, value }) => this.push(done ? null : value),
        (error: Error) => this.destroy(error),
      );
    },
    destroy(error, callback) {
      for (const run of runs) run?.destroy();
      callback(error);
    },
  });
}
