import { createListeners } from '../monitor/store.ts';
import { createLogBuffer, defaultLogBufferBounds } from './buffer.ts';
import { createMuteTest, createSelectorTest } from './entry/selectors.ts';
import { createLogFinder } from './finder/finder.ts';
import { isEarlierTimestamp } from './follow/follow-bookmark.ts';
import { createStackLogFollower, type StackLogFollowerOptions } from './follow/following.ts';
import { toLogTimestamp } from './follow/following-notes.ts';
import type { MuteStore } from './mutes.ts';
import { withoutOwnStatements } from './own-statements.ts';
import { createLogSieve } from './sieve.ts';
import type {
  LogBuffer,
  LogBufferBounds,
  LogLine,
  LogPipeline,
  LogSink,
  LogTimestamp,
  StackLogFollower,
} from './types.ts';

/** Minimum interval between notifications to subscribers. */
const notifyIntervalMs = 100;
/** Log levels are computed in slices of this duration, so that a key press is never delayed for longer. */
const levelSliceMs = 3;
const linesPerClockCheck = 100;
/** Levels are computed unasked once this many lines lack one, unless a frame still brings many: that is a flood. */
const levelScanLines = { backlog: 5_000, quietFrame: 100 };

export type LogPipelineOptions = Pick<StackLogFollowerOptions, 'connect' | 'project' | 'now' | 'after'> & {
  readonly bounds?: LogBufferBounds;
  /** Without it, mutes last only as long as the pipeline. */
  readonly muteStore?: MuteStore;
  /** Creates the source of log lines. Default: the engine's containers. */
  readonly follow?: (sink: LogSink) => StackLogFollower;
};

/** Combines log streams, buffer and search. The engine connection and the search worker are created only when needed. */
export function createLogPipeline(options: LogPipelineOptions): LogPipeline {
  const { connect, project, bounds = defaultLogBufferBounds, now, after, follow, muteStore } = options;
  const buffer = createLogBuffer(bounds);
  const finder = createLogFinder(buffer);
  const listeners = createListeners();

  /** There is an update of which the listeners have not been told, and which no `settle` has picked up. */
  let needsNotification = false;
  /** The search or a source's state has changed since the last `settle`. */
  let hasStatusChanged = false;
  let settledVersion = buffer.version;
  let notifiedAt = Number.NEGATIVE_INFINITY;
  let cancelNotification: (() => void) | null = null;
  let newestEntry: LogTimestamp = { ms: 0, ns: 0 };
  const levels = createLevelScan(buffer, after);

  const notifyListeners = () => {
    cancelNotification = null;
    if (!needsNotification) return;
    needsNotification = false;
    notifiedAt = now();
    listeners.notify();
  };

  // Always defers the notification, because this runs in a stream's event handler for every line.
  const scheduleNotification = () => {
    needsNotification = true;
    if (cancelNotification !== null) return;

    const dueInMs = Math.max(0, notifiedAt + notifyIntervalMs - now());
    // Cap the delay, so that a clock that was set back does not stall notifications.
    cancelNotification = after(Math.min(notifyIntervalMs, dueInMs), notifyListeners);
  };

  const onStatusChange = () => {
    hasStatusChanged = true;
    scheduleNotification();
  };

  const add = (line: LogLine) => {
    buffer.add(line);
    if (isEarlierTimestamp(newestEntry, line.entry)) newestEntry = line.entry;
    scheduleNotification();
  };

  /** Sorts the new lines into the buffer and passes them to the search. Returns whether the screen needs an update. */
  const settle = () => {
    updateMutes();
    const heads = buffer.settle().map(buffer.head);
    if (heads.length > 0) for (const consumer of [finder, focused, muted]) consumer.test(heads);
    levels.noteNewLines(heads.length);
    const isNew = hasStatusChanged || buffer.version !== settledVersion;
    needsNotification = false;
    hasStatusChanged = false;
    settledVersion = buffer.version;
    return isNew;
  };

  const follower =
    follow?.(add) ??
    createStackLogFollower({
      connect,
      project,
      sink: withoutOwnStatements(add),
      isRaw: true,
      maxLines: bounds.lines,
      includesOneOffs: true,
      now,
      after,
    });

  const sieveOptions = { mask: follower.mask, after, onProgress: onStatusChange };
  const focused = createLogSieve(buffer, createSelectorTest, sieveOptions);
  const muted = createLogSieve(buffer, createMuteTest, sieveOptions);
  const unsubscribers = [finder.subscribe(onStatusChange), follower.subscribe(onStatusChange)];
  const updateMutes = loadMutes(options, muted);

  return {
    buffer,
    finder,
    follower,
    focused,
    muted,
    async setMutes(next) {
      muted.set(next.length === 0 ? null : next);
      await muteStore?.save(next);
    },
    mark(text) {
      // The engine's clock may be ahead of ours, but a marker must sort after all existing lines.
      const localTime = toLogTimestamp(now());
      const at = isEarlierTimestamp(newestEntry, localTime) ? localTime : nextTimestamp(newestEntry);
      add({ source: -1, kind: 'note', at, entry: at, text: Buffer.from(text), cut: 0 });
    },
    findLevels: levels.start,
    settle,
    subscribe: listeners.subscribe,
    close() {
      for (const unsubscribe of unsubscribers) unsubscribe();
      follower.stop();
      finder.close();
      focused.set(null);
      muted.set(null);
      listeners.clear();
      cancelNotification?.();
      levels.stop();
    },
  };
}

/** Returns a function that loads them again for another project: the log can open before the first poll has named it. */
function loadMutes({ project, muteStore }: LogPipelineOptions, muted: LogPipeline['muted']): () => void {
  let loadedFor: string | null | undefined;
  function load(): void {
    if (loadedFor !== project()) muted.set(muteStore?.load() ?? null);
    loadedFor = project();
  }
  load();
  return load;
}

function createLevelScan(buffer: LogBuffer, after: LogPipelineOptions['after']) {
  let cancelNextLevelSlice: (() => void) | null = null;
  let unscannedLines = 0;

  /** Caches the levels of the lines before `position`, newest first, so that a key need not parse them. */
  const computeLevelsBefore = (position: number) => {
    cancelNextLevelSlice = null;
    const until = performance.now() + levelSliceMs;
    // Evictions between slices shift the positions, so some lines are visited twice, which is cheap.
    let remaining = Math.min(position, buffer.size);
    while (remaining > 0 && performance.now() < until) {
      for (let count = 0; count < linesPerClockCheck && remaining > 0; count += 1) {
        remaining -= 1;
        buffer.level(buffer.slotAt(remaining)); // caches the level
      }
    }
    if (remaining > 0) cancelNextLevelSlice = after(1, () => computeLevelsBefore(remaining));
  };

  function start(): void {
    unscannedLines = 0;
    if (cancelNextLevelSlice === null) computeLevelsBefore(buffer.size);
  }

  return {
    start,
    noteNewLines(count: number) {
      unscannedLines += count;
      if (unscannedLines >= levelScanLines.backlog && count < levelScanLines.quietFrame) start();
    },
    stop: () => cancelNextLevelSlice?.(),
  };
}

const nextTimestamp = ({ ms, ns }: LogTimestamp): LogTimestamp =>
  ns < 999_999 ? { ms, ns: ns + 1 } : { ms: ms + 1, ns: 0 };
