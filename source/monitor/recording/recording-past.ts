import { StackError } from '../../base/errors.ts';
import type { Snapshot } from '../../stack/snapshot.ts';
import type { Past } from '../types.ts';
import { laterBy } from './recording-clock.ts';
import type { RecordingFile } from './recording-file.ts';
import type { Place } from './recording-index.ts';
import { createUnpacker } from './recording-pack.ts';
import { createSnapshotDecoder } from './snapshot-codec.ts';

/** Size of the LRU cache of decoded minutes. Each takes about 3 MB with 13 members. */
const keptMinutes = 3;

export type RecordedPast = Past & {
  /** Yields the snapshots in (from, to], oldest first. */
  between(from: number, to: number): Iterable<Snapshot>;
  /** Returns the times of the keyframes in (from, to]. There is about one per minute. */
  keysBetween(from: number, to: number): readonly number[];
};

/** Reads snapshots from a recording, decoding each one's minute from its keyframe only as far as needed. */
export function createRecordedPast(file: RecordingFile, places: readonly Place[]): RecordedPast {
  const minutes = new Map<number, (nth: number) => Snapshot>();
  const [first, last] = [places[0], places.at(-1)];

  /** Counts the snapshots at or before `at`. */
  function countUntil(at: number): number {
    let [low, high] = [0, places.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((places[middle]?.at ?? at) <= at) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  function minuteFrom(key: number): (nth: number) => Snapshot {
    const minute = minutes.get(key) ?? openMinute(file, places, key);
    minutes.delete(key);
    minutes.set(key, minute);
    const oldest = minutes.keys().next().value;
    if (minutes.size > keptMinutes && oldest !== undefined) minutes.delete(oldest);
    return minute;
  }

  function nth(index: number): Snapshot {
    let key = index;
    while (places[key]?.key === false) key -= 1;
    return minuteFrom(key)(index - key);
  }

  return {
    range: first === undefined || last === undefined ? null : { from: first.at, to: last.at },
    snapshotAt(at) {
      const count = countUntil(at);
      return count === 0 ? null : nth(count - 1);
    },
    beside(at, by) {
      if (by === 1) return places[countUntil(at)]?.at ?? null;
      let index = countUntil(at) - 1;
      while (places[index]?.at === at) index -= 1;
      return places[index]?.at ?? null;
    },
    *between(from, to) {
      for (let index = countUntil(from); index < countUntil(to); index++) yield nth(index);
    },
    keysBetween: (from, to) =>
      places
        .slice(countUntil(from), countUntil(to))
        .filter(({ key }) => key)
        .map(({ at }) => at),
  };
}

/** Returns a function that decodes the nth snapshot after the keyframe at index `first`. */
function openMinute(file: RecordingFile, places: readonly Place[], first: number): (nth: number) => Snapshot {
  /** The decoded snapshots, shifted to playback time. */
  const decoded: Snapshot[] = [];
  const unpack = createUnpacker();
  const decoder = createSnapshotDecoder();
  return (nth) => {
    for (let index = decoded.length; index <= nth; index++) {
      const place = places[first + index];
      if (place === undefined) throw new Error('beyond the end');
      const packed = file.payload(place);
      try {
        decoded.push(laterBy(decoder.decode(unpack(place.key, packed)), place.shiftMs));
      } catch (cause) {
        const when = new Date(place.at).toISOString();
        throw new StackError('garbage', `what was recorded at ${when} can't be read: show another moment`, { cause });
      }
    }
    return decoded[nth] as Snapshot;
  };
}
