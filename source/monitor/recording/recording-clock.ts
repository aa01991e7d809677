import type { StackEvent } from '../../base/events.ts';
import type { Snapshot } from '../../model/snapshot.ts';

const minuteMs = 60_000;
/** A backward step up to this size is a routine clock correction and is ignored. */
const clockToleranceMs = 1_000;
/** Any number in a snapshot that lies in this range is treated as epoch ms (years 2001 to 5138). No metric is as large. */
const minTimestamp = 1e12;
const maxTimestamp = 1e14;

/**
 * The playback clock of a recording, which follows the machine's clock while that moves forward. After the clock was
 * set back, all times are shifted later by whole minutes so that they do not overlap earlier ones. The shift shrinks
 * again when the clock is corrected or the recording has a gap.
 */
export function createPlaybackClock(onClockSetBack: (from: number, to: number, shiftMs: number) => void) {
  /** The last record's time as it was recorded, and as it is played. */
  let previousAt = Number.NEGATIVE_INFINITY;
  let playbackAt = Number.NEGATIVE_INFINITY;
  let shiftMs = 0;
  let previousShiftMs = 0;

  return {
    /** The current shift relative to the machine's clock. */
    get shiftMs() {
      return shiftMs;
    },
    /** Advances to the next record's time. Returns its playback time, which is never before that of an earlier record. */
    advance(at: number): number {
      const isSetBack = at < previousAt - clockToleranceMs;
      const isAfterGap = at > previousAt + minuteMs;
      if (isSetBack || isAfterGap) {
        previousShiftMs = shiftMs;
        // Choose the smallest shift that puts this record after the previous one.
        const overlapMinutes = Math.floor((playbackAt - at) / minuteMs) + 1;
        shiftMs = Math.max(0, minuteMs * overlapMinutes);
      }
      if (isSetBack) onClockSetBack(previousAt, at, shiftMs);
      previousAt = at;
      playbackAt = Math.max(playbackAt, at + shiftMs);
      return playbackAt;
    },
    /** Shifts an event to playback time. An event observed before the clock was set back gets the previous shift. */
    shiftEvent(event: StackEvent): StackEvent {
      const isFromBeforeSetBack = event.seenAt > previousAt + clockToleranceMs;
      const ms = isFromBeforeSetBack ? previousShiftMs : shiftMs;
      return ms === 0 ? event : { ...event, at: event.at + ms, seenAt: event.seenAt + ms };
    },
  };
}

/** Shifts every timestamp in a snapshot by `ms`, which leaves ages unchanged. */
export const shiftSnapshotTimes = (snapshot: Snapshot, ms: number): Snapshot =>
  ms === 0 ? snapshot : (shiftTimes(snapshot, ms) as Snapshot);

function shiftTimes(value: unknown, ms: number): unknown {
  if (typeof value === 'number') return value > minTimestamp && value < maxTimestamp ? value + ms : value;
  if (Array.isArray(value)) return value.map((item) => shiftTimes(item, ms));
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([key, inner]) => [key, shiftTimes(inner, ms)]));
}
