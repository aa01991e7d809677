import type { StackEvent } from '../../base/events.ts';
import { formatDuration, plural } from '../../base/format.ts';
import { createPlaybackClock } from './recording-clock.ts';
import { decompressJson } from './recording-compression.ts';
import {
  type CorruptRange,
  maxCorruptBytes,
  minuteMs,
  type RecordingFile,
  type RecordingMeta,
  type RecordLocation,
  recordKinds,
} from './recording-file.ts';

export type SnapshotIndexEntry = {
  /** The playback time in epoch ms; never earlier than that of the previous snapshot. */
  readonly at: number;
  /** How much later `at` is than the original time, because the clock was set back earlier in the recording. */
  readonly shiftMs: number;
  /** Whether it is a keyframe, which holds a full snapshot. The others are deltas from the previous snapshot. */
  readonly key: boolean;
  readonly offset: number;
  readonly length: number;
};

/** The contents of a recording, except for the snapshot data itself. */
export type RecordingIndex = {
  readonly meta: RecordingMeta | null;
  /** The snapshots in file order. Each is decoded starting from the last keyframe at or before it. */
  readonly snapshots: readonly SnapshotIndexEntry[];
  readonly events: readonly StackEvent[];
  readonly drills: readonly unknown[];
  /** The location of each minute's metrics. Minutes are numbered from the epoch. */
  readonly metrics: ReadonlyMap<number, Pick<SnapshotIndexEntry, 'offset' | 'length'>>;
  /** User-facing notes about unreadable data and shifted times. */
  readonly notes: readonly string[];
};

/** The corrupt bytes since the last readable snapshot, and the snapshots that were skipped because of them. */
type CorruptStretch = { readonly bytes: number; snapshots: number };

/** Scans the whole file without decoding its snapshots. */
export function indexRecording(file: RecordingFile): RecordingIndex {
  let meta: RecordingMeta | null = null;
  const snapshots: SnapshotIndexEntry[] = [];
  const events: StackEvent[] = [];
  const drills: unknown[] = [];
  const metrics = new Map<number, Pick<SnapshotIndexEntry, 'offset' | 'length'>>();
  const notes: string[] = [];

  /** Set after corruption: the deltas up to the next keyframe depend on unreadable data and are skipped. */
  let corrupt: CorruptStretch | null = null;
  /** The playback time of the last readable snapshot; 0 before the first. */
  let previousAt = 0;
  const clock = createPlaybackClock((from, to, laterMs) => notes.push(describeClockSetBack(from, to, laterMs)));

  const endCorruptStretch = (until: string): void => {
    if (corrupt !== null) notes.push(describeCorruption(corrupt, previousAt, until));
    corrupt = null;
  };

  /**
   * Indexes a snapshot, unless it is a delta that cannot be decoded: after corruption, or before the first keyframe.
   */
  function addSnapshot({ kind, at, offset, length }: RecordLocation): void {
    const key = kind === recordKinds.key;
    const playbackAt = clock.advance(at);
    if (key) endCorruptStretch(toIsoTime(playbackAt));
    if (corrupt !== null) corrupt.snapshots += 1;
    else if (key || snapshots.length > 0) {
      previousAt = playbackAt;
      snapshots.push({ at: playbackAt, shiftMs: clock.shiftMs, key, offset, length });
    }
  }

  function addRecord(record: RecordLocation, payload: Buffer): void {
    const { kind, at, offset, length } = record;
    if (kind === recordKinds.key || kind === recordKinds.delta) {
      addSnapshot(record);
    } else if (kind === recordKinds.meta) {
      meta = JSON.parse(payload.toString('utf8')) as RecordingMeta;
    } else if (kind === recordKinds.events) {
      clock.advance(at);
      for (const event of decompressJson(payload) as readonly StackEvent[]) events.push(clock.shiftEvent(event));
    } else if (kind === recordKinds.drill) {
      drills.push(decompressJson(payload));
    } else if (kind === recordKinds.metrics) {
      metrics.set(Math.floor((at + clock.shiftMs) / minuteMs), { offset, length });
    }
  }

  function addCorruptRange(damage: CorruptRange): void {
    if (damage.atEnd) notes.push(describeTruncation(damage.bytes));
    else corrupt = { bytes: damage.bytes + (corrupt?.bytes ?? 0), snapshots: corrupt?.snapshots ?? 0 };
  }

  file.scan(addRecord, addCorruptRange);
  endCorruptStretch('the end');
  return { meta, snapshots, events, drills, metrics, notes };
}

const toIsoTime = (at: number): string => new Date(at).toISOString();

function describeCorruption({ bytes, snapshots }: CorruptStretch, previousAt: number, until: string): string {
  const skipped = plural(bytes, 'corrupt byte') + (snapshots === 0 ? '' : ` and ${plural(snapshots, 'snapshot')}`);
  const from = previousAt === 0 ? 'the start' : toIsoTime(previousAt);
  return `Skipped ${skipped}: the recording has no data from ${from} to ${until}.`;
}

const describeClockSetBack = (previousAt: number, at: number, laterMs: number): string =>
  `The clock was set back from ${toIsoTime(previousAt)} to ${toIsoTime(at)} during the recording, so ${formatDuration(laterMs)} is added to all times shown after that point.`;

function describeTruncation(count: number): string {
  const reason =
    count > maxCorruptBytes
      ? `the first ${maxCorruptBytes / 2 ** 20} MiB of them are corrupt, so the rest was not searched`
      : 'the recorder was interrupted while writing';
  return `Skipped ${plural(count, 'byte')} at the end of the recording: ${reason}.`;
}
