import { type BlockingTreeSession, type SessionRow, sessionKeyOf } from '../systems/kit/sessions.ts';

const ranks: Readonly<Record<string, number>> = {
  active: 0,
  'idle in transaction': 1,
  'idle in transaction (aborted)': 1,
};
const rankOf = ({ state }: SessionRow): number => ranks[state] ?? 2;

/**
 * Sorts sessions into a lock tree: blockers first, each with its waiters beneath it, then active and
 * idle-in-transaction sessions, longest first. A session with several blockers goes under one that is itself blocked,
 * because that blocker finishes last.
 */
export function toBlockingTree(rows: readonly SessionRow[]): readonly BlockingTreeSession[] {
  const byKey = new Map(rows.map((row) => [row.key, row]));
  const blockersOf = (row: SessionRow): readonly SessionRow[] =>
    row.blockedBy.flatMap((id) => byKey.get(sessionKeyOf(row, id)) ?? []);
  const parentOf = new Map<SessionRow, SessionRow>();
  for (const row of rows) {
    const blockers = blockersOf(row);
    const blocker = blockers.find(({ blockedBy }) => blockedBy.length > 0) ?? blockers[0];
    // In a deadlock, which lasts until PostgreSQL aborts one side, the later row becomes the root.
    if (blocker !== undefined && !isDescendantOf(parentOf, blocker, row)) parentOf.set(row, blocker);
  }
  const waitersOf = Map.groupBy(parentOf.keys(), (row) => parentOf.get(row));
  const flattenSubtree = (row: SessionRow, depth: number): readonly BlockingTreeSession[] => {
    const waiters = (waitersOf.get(row) ?? []).toSorted(longestFirst);
    const waiting = waiters.flatMap((waiter) => flattenSubtree(waiter, depth + 1));
    return [{ ...row, depth, blockedCount: waiting.length }, ...waiting];
  };
  return rows
    .filter((row) => !parentOf.has(row))
    .map((row) => flattenSubtree(row, 0))
    .toSorted(([a], [b]) => {
      if (a === undefined || b === undefined) return 0;
      return b.blockedCount - a.blockedCount || rankOf(a) - rankOf(b) || longestFirst(a, b);
    })
    .flat();
}

/** Sorts by duration. Idle sessions are sorted by key instead, because their durations reset with every query. */
const longestFirst = (a: SessionRow, b: SessionRow): number =>
  (a.state === 'idle' && b.state === 'idle' ? 0 : b.sinceMs - a.sinceMs) || (a.key < b.key ? -1 : 1);

function isDescendantOf(parentOf: ReadonlyMap<SessionRow, SessionRow>, from: SessionRow, to: SessionRow): boolean {
  for (let at: SessionRow | undefined = from; at !== undefined; at = parentOf.get(at)) if (at === to) return true;
  return false;
}
