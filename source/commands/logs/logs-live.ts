/**
 * Reads the containers' logs from the engine for `paws-top logs`, and feeds them to the printer. A *source* is one
 * container's log, and a *pass* is one request for a time range of all sources.
 */
import { setCancellableTimeout } from '../../base/wait.ts';
import { createStackLogFollower, type HeadlessLogFollower } from '../../logs/follow/following.ts';
import { isLogSourceSelected, type LogOrigin } from '../../logs/source-names.ts';
import type { LogTimestamp } from '../../logs/types.ts';
import type { Platform } from '../../platform/platform.ts';
import { createLogErrorReporter, type LogErrorReporter } from './logs-errors.ts';
import type { LogPrinter } from './logs-printer.ts';
import { reuseFirstConnection } from './logs-sources.ts';

export type LiveLogOptions = {
  readonly connect: () => Promise<Platform>;
  readonly project: string | null;
  /** null selects all services. */
  readonly services: readonly string[] | null;
  readonly since: LogTimestamp | null;
  /** The number of past lines per source; null for all. */
  readonly tail: number | null;
  readonly follow: boolean;
  readonly isRaw: boolean;
  readonly printer: LogPrinter;
  /** Returns a container's source number, which is stable for the whole run. */
  readonly sourceOf: (origin: LogOrigin) => number;
  /** Prints a one-line message about the engine. */
  readonly print: (line: string) => void;
  readonly signal: AbortSignal;
};

export type LogReadHandle = {
  /** Resolves at the end of the logs, with true if all of them could be read. Never resolves while following. */
  readonly done: Promise<boolean>;
  setPaused(source: number, isPaused: boolean): void;
};

/** A line that is at least this old has certainly been written to the engine's log file. */
const settledMs = 2_000;
/**
 * A source counts as caught up once no source at all has sent a past line for this long. The limit depends on whether
 * the source has already sent a line (`nextLine`), has not (`firstLine`), or is not being followed yet (`unfollowed`).
 */
const quietMs = { nextLine: 250, firstLine: 500, unfollowed: 3_000 } as const;
const checkIntervalMs = 50;
const epochStart: LogTimestamp = { ms: 0, ns: 0 };

/**
 * Reads all past lines up to a boundary in exact order, then follows from that boundary, so no line is read twice. With
 * `tail` it follows immediately, since only the engine knows which lines are the last.
 */
export async function readLiveLogs(options: LiveLogOptions): Promise<LogReadHandle> {
  const { services, since, tail, follow, print, signal, connect } = options;
  const platform = await connect();
  const { ms: clockSkewMs } = await platform.skew();
  const engineNow = Math.round(Date.now() + clockSkewMs);
  const reconnect = reuseFirstConnection(platform, connect);
  const errorReporter = createLogErrorReporter(print, follow);
  let currentPass: Pass | null = null;
  const openedAt = performance.now();

  const read = (range: Omit<ReadRange, 'startedAt' | 'rescanMs'>): Promise<boolean> => {
    const timing = { startedAt: Date.now() + clockSkewMs, rescanMs: performance.now() - openedAt };
    currentPass = startPass(options, reconnect, { ...range, ...timing }, errorReporter);
    currentPass.follower.select(services);
    return currentPass.done;
  };

  signal.addEventListener('abort', () => currentPass?.follower.stop(), { once: true });

  async function run(): Promise<boolean> {
    const from = since ?? epochStart;
    if (tail !== null) return read({ since: from, tail, follow });
    if (!follow) return read({ since: from, follow: false });

    const boundary = { ms: engineNow - settledMs, ns: 0 };
    if (from.ms > boundary.ms) return read({ since: from, follow: true });

    const isComplete = await read({ since: from, until: boundary, follow: false });
    // The second pass begins one nanosecond after the first one ends.
    return signal.aborted ? isComplete : read({ since: { ms: boundary.ms, ns: 1 }, follow: true });
  }

  const done = Promise.race([errorReporter.timedOut, run()]).finally(errorReporter.stop);
  return { done, setPaused: (source, isPaused) => currentPass?.setPaused(source, isPaused) };
}

type ReadRange = {
  readonly since?: LogTimestamp;
  readonly until?: LogTimestamp;
  readonly tail?: number;
  readonly follow: boolean;
  /** Start of this pass by the engine's clock, epoch ms. Newer lines are live, not backlog. */
  readonly startedAt: number;
  /** How long the earlier lines took to read. The engine scans them again, without output, before sending newer lines. */
  readonly rescanMs: number;
};

type Pass = LogReadHandle & { readonly follower: HeadlessLogFollower };

/**
 * Runs one read pass and forwards the states of its sources to the printer. To keep the order exact, the printer holds
 * lines back until every source (a container) has caught up, that is, sent its past lines. A followed stream does not
 * mark that point, so it is inferred from the first live line or from silence.
 */
function startPass(
  { project, services, isRaw, printer, sourceOf, signal }: LiveLogOptions,
  connect: () => Promise<Platform>,
  range: ReadRange,
  errorReporter: LogErrorReporter,
): Pass {
  /** Maps this pass's source indexes to the run-wide source numbers. */
  const numbers: number[] = [];
  const result = Promise.withResolvers<boolean>();
  const states = new Map<number, 'reading' | 'caught-up'>();
  /** The sources whose existing log has been read, according to the follower. */
  const followed = new Set<number>();
  const sourcesWithLines = new Set<number>();
  /** The sources that the printer has paused. Their silence does not mean that they have caught up. */
  const pausedSources = new Set<number>();
  let lastPastLineAt = performance.now();
  /** Set only while a pass with `follow` is still reading past lines. Undefined therefore means that this is over. */
  let catchUpTimer: NodeJS.Timeout | undefined;

  const follower = createStackLogFollower({
    connect,
    project: () => project,
    isRaw,
    sink(line) {
      const source = numbers[line.source] ?? line.source;
      printer.sink(source === line.source ? line : { ...line, source });
      if (catchUpTimer === undefined) return;
      sourcesWithLines.add(source);
      // A line from after the start of this pass shows that its source has sent all its past lines.
      if (line.at.ms < range.startedAt) lastPastLineAt = performance.now();
      else if (line.kind !== 'note') markCaughtUp(source);
    },
    maxLines: Number.POSITIVE_INFINITY,
    ...range,
    now: Date.now,
    after: setCancellableTimeout,
  });

  const markCaughtUp = (source: number): void => {
    if (states.get(source) === 'caught-up') return;
    states.set(source, 'caught-up');
    if (range.follow) printer.caughtUp(source);
    else printer.end(source);
  };

  /** Registers a new source. Marks a known source as caught up if its container is stopped or its log is refused. */
  const syncSourceState = ({ source, state }: HeadlessLogFollower['sources'][number]): void => {
    if (!isLogSourceSelected(source, services)) return;

    const number = sourceOf(source);
    numbers[source.index] = number;
    if (!states.has(number)) {
      printer.open(number);
      // A container that appears later has no backlog. Waiting for one would hold back the lines of all sources.
      if (range.follow && catchUpTimer === undefined) markCaughtUp(number);
      else if (state === 'reading') states.set(number, 'reading');
    } else if (state === 'waiting' || follower.isRejected(source.index)) markCaughtUp(number);
    else if (state === 'following') followed.add(number);
  };
  follower.subscribe(() => {
    for (const status of follower.sources) syncSourceState(status);
  });
  errorReporter.watch(follower, services);

  /** Marks the sources that have been silent for long enough as caught up, and stops the timer once all of them are. */
  const markQuietSources = (): void => {
    const silentMs = performance.now() - lastPastLineAt;
    numbers.forEach((number) => {
      const limitMs = quietLimitMs(range, followed.has(number), sourcesWithLines.has(number));
      if (silentMs >= limitMs && !pausedSources.has(number)) markCaughtUp(number);
    });
    if (silentMs < quietMs.unfollowed || states.size === 0) return;
    if ([...states.values()].every((state) => state === 'caught-up')) stopCatchingUp();
  };
  const stopCatchingUp = (): void => {
    clearInterval(catchUpTimer);
    catchUpTimer = undefined;
  };
  // setImmediate lets pending input be handled first, so that a source does not seem idle when this process is just busy.
  if (range.follow) catchUpTimer = setInterval(() => setImmediate(markQuietSources), checkIntervalMs);

  signal.addEventListener('abort', () => result.resolve(false), { once: true });
  void follower.done.then(() => {
    numbers.forEach(markCaughtUp);
    result.resolve(follower.error === null);
  });

  const done = result.promise.finally(() => {
    stopCatchingUp();
    follower.stop();
  });

  return {
    follower,
    done,
    setPaused(source, isPaused) {
      if (isPaused) pausedSources.add(source);
      else pausedSources.delete(source);
      follower.setPaused(numbers.indexOf(source), isPaused);
    },
  };
}

/** Returns how long no past line must arrive before a source counts as caught up. */
function quietLimitMs(range: ReadRange, isFollowed: boolean, hasSentLine: boolean): number {
  if (!isFollowed) return quietMs.unfollowed;
  if (hasSentLine) return quietMs.nextLine;
  return Math.min(quietMs.unfollowed, Math.max(quietMs.firstLine, range.rescanMs));
}
