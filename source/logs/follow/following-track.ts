import { toProblem } from '../../base/errors.ts';
import type { ContainerDetails, ContainerEvent } from '../../platform/container.ts';
import type { Platform } from '../../platform/platform.ts';
import { isNotFoundError } from '../../platform/platform.ts';
import type { LogSink, LogSource, LogSourceState } from '../types.ts';
import {
  type ContainerLogFollower,
  createContainerLogFollower,
  type InitialLogRange,
  type MultilineEntryTracker,
  type ReadThrottle,
} from './follow.ts';
import {
  createLogNoteInserter,
  describeContainerExit,
  formatExitNote,
  type LogNoteInserter,
  toLogTimestamp,
} from './following-notes.ts';

export type LogSourceReaderOptions = {
  readonly follow: boolean;
  readonly initialRange: () => InitialLogRange;
  /** Returns the source's name, which changes when its service is scaled up. */
  readonly name: () => string;
  readonly sink: LogSink;
  readonly createEntryTracker: () => MultilineEntryTracker;
  readonly throttle: ReadThrottle;
  readonly now: () => number;
  readonly after: (ms: number, callback: () => void) => () => void;
  /** Called when `state` or `error` changes. */
  readonly onChange: () => void;
};

/** Initial retry delay for a log that ends immediately or cannot be read. It doubles with each attempt. */
const minRetryDelayMs = 50;
const maxRetryDelayMs = 5_000;
/** A stream that lasted longer than this resets the retry delay. */
const stableStreamMs = 1_000;
/** The existing log counts as fully read once no line has arrived for this long. */
const quietMs = 100;
/** How long to wait for a replaced container's log stream to end before aborting it. */
const oldLogTimeoutMs = 2_000;
const sigkill = 9;

/**
 * Follows one log source while its container stops, restarts or is recreated under the same name. `readLoop` reads the
 * log. `handleEvent` and `update` tell it what happens to the container, and add notes about that to the log.
 */
export class LogSourceReader {
  readonly source: LogSource;
  readonly #options: LogSourceReaderOptions;
  readonly #notes: LogNoteInserter;
  /** SIGKILL and OOM events since the container started. */
  readonly #killEvents = new Set<string>();
  #id: string;
  #isRunning: boolean;
  /** Last start time in epoch ms, or the finish time if only that is known. 0: never started. */
  #startedAt: number;
  /**
   * `reading` the existing log, `following` new lines, `waiting` while there is nothing to read, or `lost` on error.
   */
  #state: LogSourceState['state'] = 'waiting';
  #readError: string | null = null;
  #isRejected = false;
  /** Reads the current container's log and remembers its position. It is reset when the container is replaced. */
  #follower: ContainerLogFollower | null = null;
  /** The ID of a container that started while being followed. All its output is new, so it is read from the beginning. */
  #readFromStartId: string | null = null;
  /** Aborts the latest read. */
  #currentRead: AbortController | null = null;
  #isPaused = false;
  #isInReadLoop = false;
  #retryDelayMs = minRetryDelayMs;
  #cancelOldLogTimeout = () => {};
  /** Incremented on every container update, so that the result of an earlier inspect call can be discarded as stale. */
  #updateCount = 0;
  /** Resolves at the next container update, which ends any `#wait` of the read loop. */
  #nextUpdate = Promise.withResolvers<void>();

  constructor(source: LogSource, details: ContainerDetails, options: LogSourceReaderOptions) {
    this.source = source;
    this.#options = options;
    this.#notes = createLogNoteInserter({ source: source.index, sink: options.sink, after: options.after });
    this.#id = details.container.id;
    this.#isRunning = isRunning(details);
    this.#startedAt = details.container.startedAt ?? details.container.finishedAt ?? 0;
  }

  get id(): string {
    return this.#id;
  }

  get state(): LogSourceState['state'] {
    return this.#state;
  }

  /** Why the log cannot be read although the engine is reachable; null if it can be read. */
  get error(): string | null {
    return this.#readError;
  }

  /** True while the engine rejects requests for this log, so that no more lines are to be expected. */
  get isRejected(): boolean {
    return this.#isRejected;
  }

  /** Updates the state from a container listing, and adds notes for restarts and exits that no event reported. */
  update({ container }: ContainerDetails): void {
    const wasRunning = this.#isRunning;
    const isReplacement = container.id !== this.#id;
    this.#isRunning = isRunning({ container });
    if (isReplacement) this.#replace(container.id);

    const hasNewerStart = (container.startedAt ?? 0) > this.#startedAt;
    if (this.#isRunning && (isReplacement || hasNewerStart)) {
      const since = container.startedAt ?? this.#options.now();
      if (isReplacement) this.#notes.add('recreated', toLogTimestamp(since));
      else if (this.#startedAt > 0) this.#notes.add('restarted', toLogTimestamp(since));
      this.#startedAt = since;
      this.#killEvents.clear();
    } else if (wasRunning && !this.#isRunning && !isReplacement) {
      this.#notes.addExit(
        formatExitNote(container.exitCode),
        toLogTimestamp(container.finishedAt ?? this.#options.now()),
      );
    }
    this.#announceUpdate();
  }

  /** Handles an engine event for this container or its replacement. */
  handleEvent(event: ContainerEvent): void {
    if (event.type !== 'started' && event.containerId !== this.#id) return;

    const at = toLogTimestamp(event.at);
    switch (event.type) {
      case 'started':
        this.#handleStart(event);
        break;
      case 'exited':
        this.#notes.addExit(describeContainerExit(event, this.#killEvents), at);
        this.#isRunning = false;
        break;
      case 'removed':
        this.#isRunning = false;
        break;
      case 'signalled':
        if (event.signal === sigkill) this.#killEvents.add('SIGKILL');
        break;
      case 'out-of-memory':
        this.#killEvents.add('oom');
        break;
      case 'paused':
        this.#notes.add('paused', at);
        break;
      case 'resumed':
        this.#notes.add('unpaused', at);
        break;
    }
    this.#announceUpdate();
  }

  /** Resumes reading until the signal aborts or, without `follow`, until the log ends. Never throws. */
  async readLoop(platform: Platform, signal: AbortSignal): Promise<void> {
    this.#isInReadLoop = true;
    this.#notes.setFollowed(true);
    this.#retryDelayMs = minRetryDelayMs;

    while (!signal.aborted) {
      const outcome = await this.#attemptRead(platform, signal);
      if (outcome === 'read-again') continue;
      if (outcome === 'stop' || !this.#options.follow) break;
      while (!this.#isRunning && !signal.aborted) await this.#wait(signal);
    }

    this.#cancelOldLogTimeout();
    this.#isInReadLoop = false;
    this.#notes.setFollowed(false);
    if (this.#state !== 'lost') this.#setState('waiting');
  }

  /** Marks the source as lost because the engine is unreachable. */
  markLost(): void {
    this.#setState('lost');
  }

  setPaused(isPaused: boolean): void {
    this.#isPaused = isPaused;
    this.#follower?.setPaused(isPaused);
  }

  #handleStart({ containerId, at }: ContainerEvent): void {
    if (containerId !== this.#id) {
      if (this.#isInReadLoop) this.#readFromStartId = containerId;
      this.#replace(containerId);
      this.#notes.addStart('recreated', toLogTimestamp(at));
    } else if (this.#startedAt > 0) {
      this.#notes.addStart('restarted', toLogTimestamp(at));
    }

    this.#startedAt = at;
    this.#killEvents.clear();
    this.#isRunning = true;
  }

  /** Reads the log until its stream ends or fails, and waits before a retry if necessary. */
  async #attemptRead(platform: Platform, signal: AbortSignal): Promise<'read-again' | 'log-ended' | 'stop'> {
    const { follow, now } = this.#options;
    const follower = this.#prepareFollower();
    const wasReplaced = (): boolean => this.#follower !== follower;
    const isLive = follow && this.#isRunning;
    const beganAt = now();
    // Keep reporting the previous error during a retry, so that the state does not flap.
    this.#setState(this.#readError === null ? 'reading' : 'lost', this.#readError);

    try {
      await this.#read(platform, follower, isLive, signal);
      this.#isRejected = false;
      if (signal.aborted) return 'stop';

      if (isLive && !wasReplaced()) await this.#refreshRunningState(platform);

      const wasStable = now() - beganAt > stableStreamMs;
      if (wasStable) this.#retryDelayMs = minRetryDelayMs;
      else if (isLive && this.#isRunning) await this.#backOff(signal);

      // After an exit, read once more to get the last lines. If the container was replaced, read the new one.
      if (isLive || wasReplaced()) return 'read-again';

      this.#setState('waiting');
      return 'log-ended';
    } catch (error) {
      if (signal.aborted) return 'stop';
      if (isNotFoundError(error)) {
        this.#setState('waiting');
        this.#isRunning = false;
        return 'log-ended';
      }

      this.#reportReadError(error);
      if (!follow && this.#isRejected) return 'stop';
      await this.#backOff(signal);
      return 'read-again';
    }
  }

  #reportReadError(error: unknown): void {
    const { kind, message } = toProblem(error);
    this.#isRejected = kind === 'rejected';
    this.#setState('lost', `cannot read the log of ${this.#options.name()}: ${message}`);
  }

  /** Returns the follower of the current container, and creates it on first use. */
  #prepareFollower(): ContainerLogFollower {
    const { createEntryTracker, throttle, now, initialRange } = this.#options;
    this.#follower ??= createContainerLogFollower({
      id: this.#id,
      source: this.source.index,
      sink: this.#notes.sink,
      createEntryTracker,
      throttle,
      now,
      initialRange: this.#readFromStartId === this.#id ? {} : initialRange(),
    });
    this.#follower.setPaused(this.#isPaused);
    return this.#follower;
  }

  async #backOff(signal: AbortSignal): Promise<void> {
    await this.#wait(signal, this.#retryDelayMs);
    this.#retryDelayMs = Math.min(2 * this.#retryDelayMs, maxRetryDelayMs);
  }

  #setState(next: LogSourceState['state'], problem: string | null = null): void {
    if (this.#state === next && this.#readError === problem) return;
    this.#state = next;
    this.#readError = problem;
    this.#options.onChange();
  }

  #announceUpdate(): void {
    this.#updateCount++;
    this.#nextUpdate.resolve();
    this.#nextUpdate = Promise.withResolvers();
  }

  /** Switches to a new container with the same name. The old container's last lines may still be in transit. */
  #replace(newId: string): void {
    this.#id = newId;
    this.#follower = null;
    const old = this.#currentRead;
    this.#cancelOldLogTimeout();
    if (old !== null) this.#cancelOldLogTimeout = this.#options.after(oldLogTimeoutMs, () => old.abort());
  }

  /** Resolves after `ms`, when the signal aborts, or when the container's state is updated. */
  async #wait(signal: AbortSignal, ms?: number): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>();
    const stop = () => resolve();
    signal.addEventListener('abort', stop, { once: true });

    const cancel = ms === undefined ? () => {} : this.#options.after(ms, resolve);
    void this.#nextUpdate.promise.then(resolve);
    await promise;
    signal.removeEventListener('abort', stop);
    cancel();
  }

  /** Sets the state to 'following' once the existing log has been read. Returns a function that cancels the check. */
  #watchForHistoryEnd(follower: ContainerLogFollower): () => void {
    const beganAt = this.#options.now();
    let lastNewest = follower.newest;
    const checkProgress = (): void => {
      const { newest } = follower;
      const isReadingHistory = newest !== lastNewest && newest !== null && newest.ms < beganAt;
      // A paused stream delivers no lines either, but that does not mean it has been read.
      if (this.#isPaused || isReadingHistory) {
        lastNewest = newest;
        cancel = this.#options.after(quietMs, checkProgress);
      } else this.#setState('following');
    };

    let cancel = this.#options.after(quietMs, checkProgress);
    return () => cancel();
  }

  async #read(platform: Platform, follower: ContainerLogFollower, isLive: boolean, signal: AbortSignal): Promise<void> {
    this.#currentRead = new AbortController();
    const stopWatching = isLive ? this.#watchForHistoryEnd(follower) : () => {};
    try {
      await follower.attach(platform, { follow: isLive, signal: AbortSignal.any([signal, this.#currentRead.signal]) });
    } finally {
      stopWatching();
    }
  }

  /** Checks whether the container still runs, after its log has ended without an exit event. */
  async #refreshRunningState(platform: Platform): Promise<void> {
    const updatesAtRequest = this.#updateCount;
    const details = await platform.inspect(this.#id);
    if (this.#updateCount === updatesAtRequest) this.#isRunning = details !== null && isRunning(details);
  }
}

function isRunning({ container }: Pick<ContainerDetails, 'container'>): boolean {
  return container.state === 'running' || container.state === 'paused';
}
