import type { Snapshot } from '../../source/model/snapshot.ts';
import type { SnapshotHistory } from '../../source/monitor/types.ts';

/** Builds a snapshot history from exactly these snapshots, oldest first. The array may grow afterwards. */
export function snapshotHistoryOf(taken: readonly Snapshot[]): SnapshotHistory {
  return {
    get range() {
      const [first, last] = [taken[0], taken.at(-1)];
      return first === undefined || last === undefined ? null : { from: first.at, to: last.at };
    },
    snapshotAt: (at) => taken.findLast((snapshot) => snapshot.at <= at) ?? null,
    adjacentTime: (at, by) =>
      (by === 1 ? taken.find((snapshot) => snapshot.at > at) : taken.findLast((snapshot) => snapshot.at < at))?.at ??
      null,
  };
}
