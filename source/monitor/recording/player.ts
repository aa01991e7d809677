import { toProblem } from '../../base/errors.ts';
import type { StackEvent } from '../../base/events.ts';
import type { Incident } from '../../model/incident.ts';
import type { MetricHistory, StackView } from '../../model/view.ts';
import { assessSnapshot } from '../../stack/assess.ts';
import { deriveIncidents } from '../../stack/incidents.ts';
import { createStore } from '../store.ts';
import {
  adjacentTime,
  countAtOrBefore,
  eventObservedAt,
  firstSnapshotTimeFrom,
  isSnapshotTooOldAt,
} from '../time-steps.ts';
import type { SnapshotHistory, TimeTravel } from '../types.ts';

export type PlayerOptions = {
  readonly name: string;
  readonly past: SnapshotHistory;
  /** All events of the recording, in the order they were logged. */
  readonly events: readonly StackEvent[];
  /** Returns the metric history up to `at` (epoch ms), once per frame. `onLoaded` is called when more detail has loaded. */
  readonly historyAt: (at: number, onLoaded: () => void) => MetricHistory;
  /** The start position in epoch ms, clamped to the recording; null starts at the beginning. */
  readonly at: number | null;
  readonly speed: number;
  /** An optional one-sentence warning to show when the recording opens. */
  readonly warning?: string | undefined;
  /** A monotonic real-time clock, in ms. */
  readonly clock: { now(): number; after(ms: number, callback: () => void): () => void };
};

export type Player = TimeTravel & {
  /** Shows the first frame and starts playback. */
  start(): void;
  close(): void;
};

export const minPlaybackSpeed = 0.25;
export const maxPlaybackSpeed = 600;
/** Minimum time per frame, about what the eye can follow. Faster playback skips the snapshots in between. */
const frameMs = 100;
/** Playback skips a gap in the recording, such as a night when the machine was suspended, after at most this long. */
const maxGapWaitMs = 1_000;
/** The same limit as the live event log. */
const maxEvents = 2_000;

/** Plays a recording, showing a frame whenever a snapshot is due. Stepping or reaching the end pauses playback. */
export function createPlayer(options: PlayerOptions): Player {
  const { name, past, clock, historyAt } = options;
  const store = createStore();
  const log = createPlayedLog(options.events);
  const clampToRecording = (at: number): number => Math.min(Math.max(at, past.range?.from ?? at), past.range?.to ?? at);

  /** The displayed recording time. */
  let position = clampToRecording(options.at ?? past.range?.from ?? 0);
  /** The real time at which playback from `position` began; null if paused. */
  let playingSince: number | null = null;
  let speed = clampSpeed(options.speed);
  let cancelNextFrame = (): void => {};
  let warning = options.warning === undefined ? null : { text: options.warning };

  /** Returns the recording time that playback has reached, which runs ahead of `position` between frames. */
  function playbackTime(): number {
    return playingSince === null ? position : clampToRecording(position + (clock.now() - playingSince) * speed);
  }

  function seek(to: number, shouldPlay: boolean): void {
    pauseOnError(() => {
      cancelNextFrame();
      position = clampToRecording(to);
      // This is the time of the next snapshot. It is null when paused, or at the end of the recording.
      const next = shouldPlay ? past.adjacentTime(position, 1) : null;
      playingSince = next === null ? null : clock.now();
      if (next === null && shouldPlay && past.range !== null) position = past.range.to;
      show();
      if (next !== null) scheduleFrame(next);
    });
  }

  function scheduleFrame(next: number): void {
    const dueInMs = (next - position) / speed;
    const shown = store.get()?.snapshot;
    const isGap = shown !== undefined && isSnapshotTooOldAt(shown, next);
    const delayMs = Math.max(frameMs, isGap ? Math.min(maxGapWaitMs, dueInMs) : dueInMs);
    // A timer may fire slightly early, so go at least as far as the next snapshot.
    cancelNextFrame = clock.after(delayMs, () => seek(isGap ? next : Math.max(playbackTime(), next), true));
  }

  /** Runs a seek. If the recording cannot be read, pauses on the last displayed frame and reports the error. */
  function pauseOnError(move: () => void): void {
    const shown = position;
    try {
      move();
    } catch (error) {
      if (store.get() === null) throw error; // there is no frame yet to pause on
      cancelNextFrame();
      position = shown;
      playingSince = null;
      warning = { text: toProblem(error).message };
      republish();
    }
  }

  function show(): void {
    const snapshot = past.snapshotAt(position);
    if (snapshot === null) return;
    const shown = store.get();
    const report = shown?.snapshot === snapshot ? shown.report : assessSnapshot(snapshot);
    store.publish({
      snapshot,
      report,
      ...log.until(position),
      history: historyAt(position, republish),
    } satisfies StackView);
  }

  /** Notifies the listeners without changing the frame, so that they pick up a new warning or more history. */
  function republish(): void {
    const shown = store.get();
    if (shown !== null) store.publish({ ...shown });
  }

  return {
    store,
    position: () => ({ at: playbackTime(), range: past.range, isAdvancing: playingSince !== null }),
    step(unit, by) {
      pauseOnError(() => {
        const to = adjacentTime({ past, ...log.all() }, playbackTime(), unit, by);
        if (to !== null) seek(to, false);
      });
    },
    goTo: (to) => seek(firstSnapshotTimeFrom(to, past), false),
    toNow: () => seek(playbackTime(), true),
    play: {
      name,
      get speed() {
        return speed;
      },
      get warning() {
        return warning;
      },
      toggle() {
        const hasEnded = playingSince === null && past.adjacentTime(position, 1) === null;
        seek(hasEnded ? (past.range?.from ?? position) : playbackTime(), playingSince === null);
      },
      changeSpeed(by) {
        const shouldPlay = playingSince !== null;
        const to = playbackTime();
        speed = clampSpeed(nextSpeed(speed, by));
        seek(to, shouldPlay);
      },
    },
    start: () => seek(position, true),
    close: () => cancelNextFrame(),
  };
}

/** Steps to the adjacent power of two, so that any speed can get back to 1. */
const nextSpeed = (speed: number, by: 1 | -1): number =>
  2 ** (by === 1 ? Math.floor(Math.log2(speed)) + 1 : Math.ceil(Math.log2(speed)) - 1);

const clampSpeed = (speed: number): number => Math.min(Math.max(speed, minPlaybackSpeed), maxPlaybackSpeed);

/** Provides the recorded events that had been seen by a given time, and the incidents derived from them. */
function createPlayedLog(recorded: readonly StackEvent[]) {
  /** Observation times, made non-decreasing so that a clock that was set back does not reorder the events. */
  const observedTimes = recorded.map(eventObservedAt);
  for (const [index, time] of observedTimes.entries())
    observedTimes[index] = Math.max(time, observedTimes[index - 1] ?? 0);
  let playedCount = 0;
  let events: readonly StackEvent[] = [];
  let incidents: readonly Incident[] = [];
  let allIncidents: readonly Incident[] | null = null;

  return {
    until(at: number): Pick<StackView, 'events' | 'incidents'> {
      const count = countAtOrBefore(observedTimes, at, (time) => time);
      if (count !== playedCount) {
        const isRewound = count < playedCount;
        if (isRewound) incidents = [];
        incidents = deriveIncidents(recorded.slice(0, count), { after: incidents, from: isRewound ? 0 : playedCount });
        playedCount = count;
        events = recorded.slice(Math.max(0, count - maxEvents), count);
      }
      return { events, incidents };
    },
    all(): Pick<StackView, 'events' | 'incidents'> {
      allIncidents ??= deriveIncidents(recorded);
      return { events: recorded, incidents: allIncidents };
    },
  };
}
