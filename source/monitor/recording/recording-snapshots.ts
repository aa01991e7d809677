import { StackError } from '../../base/errors.ts';
import { migrateSnapshot } from '../../migration/migrate.ts';
import type { Snapshot } from '../../model/snapshot.ts';
import { countAtOrBefore } from '../time-steps.ts';
import type { SnapshotHistory } from '../types.ts';
import { shiftSnapshotTimes } from './recording-clock.ts';
import { createFrameDecompressor } from './recording-compression.ts';
import type { RecordingFile } from './recording-file.ts';
import type { SnapshotIndexEntry } from './recording-index.ts';
import { createSnapshotDecoder } from './snapshot-codec.ts';

/** Size of the LRU cache of decoded minutes. Each takes about 3 MB with 13 members. */
const maxCachedMinutes = 3;

export type RecordedSnapshotReader = SnapshotHistory & {
  /** Yields the snapshots in (from, to], oldest first. */
  between(from: number, to: number): Iterable<Snapshot>;
  /** Returns the times of the keyframes in (from, to]. There is about one per minute. */
  keyframesBetween(from: number, to: number): readonly number[];
};

/** Reads snapshots from a recording. Each is decoded on demand, starting from the keyframe that precedes it. */
export function createRecordedSnapshotReader(
  file: RecordingFile,
  entries: readonly SnapshotIndexEntry[],
): RecordedSnapshotReader {
  /** Decoders by their keyframe's index. A "minute" is a keyframe and the deltas that follow it. */
  const minutes = new Map<number, (nth: number) => Snapshot>();
  const first = entries[0];
  const last = entries.at(-1);

  const countAt = (at: number): number => countAtOrBefore(entries, at, (entry) => entry.at);

  function getMinuteDecoder(keyframeIndex: number): (nth: number) => Snapshot {
    const minute = minutes.get(keyframeIndex) ?? openMinute(file, entries, keyframeIndex);
    // Inserting the minute again makes it the most recently used.
    minutes.delete(keyframeIndex);
    minutes.set(keyframeIndex, minute);
    const oldest = minutes.keys().next().value;
    if (minutes.size > maxCachedMinutes && oldest !== undefined) minutes.delete(oldest);
    return minute;
  }

  function readSnapshot(index: number): Snapshot {
    let keyframeIndex = index;
    while (entries[keyframeIndex]?.key === false) keyframeIndex -= 1;

    const decode = getMinuteDecoder(keyframeIndex);
    return decode(index - keyframeIndex);
  }

  return {
    range: first === undefined || last === undefined ? null : { from: first.at, to: last.at },
    snapshotAt(at) {
      const count = countAt(at);
      return count === 0 ? null : readSnapshot(count - 1);
    },
    adjacentTime(at, by) {
      if (by === 1) return entries[countAt(at)]?.at ?? null;
      // Going back, skip the snapshots taken exactly at `at`; there may be several.
      let index = countAt(at) - 1;
      while (entries[index]?.at === at) index -= 1;
      return entries[index]?.at ?? null;
    },
    *between(from, to) {
      for (let index = countAt(from); index < countAt(to); index++) yield readSnapshot(index);
    },
    keyframesBetween: (from, to) =>
      entries
        .slice(countAt(from), countAt(to))
        .filter(({ key }) => key)
        .map(({ at }) => at),
  };
}

/** Returns a function that decodes the nth snapshot after the keyframe at index `first`. */
function openMinute(file: RecordingFile, entries: readonly SnapshotIndexEntry[], first: number) {
  const decoded: Snapshot[] = [];
  const decompress = createFrameDecompressor();
  const decoder = createSnapshotDecoder();

  return (nth: number): Snapshot => {
    for (let index = decoded.length; index <= nth; index++) {
      const entry = entries[first + index];
      if (entry === undefined) throw new Error('snapshot index out of range');

      const packed = file.payload(entry);
      try {
        const snapshot = migrateSnapshot(decoder.decode(decompress(entry.key, packed)));
        decoded.push(shiftSnapshotTimes(snapshot, entry.shiftMs));
      } catch (cause) {
        const message = `the snapshot recorded at ${new Date(entry.at).toISOString()} is corrupt; choose another time`;
        throw new StackError('garbage.corrupt-snapshot', message, { cause });
      }
    }
    return decoded[nth] as Snapshot;
  };
}
