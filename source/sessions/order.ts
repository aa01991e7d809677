import {
  type BlockingTreeSession,
  buildWaitTrees,
  type SessionRow,
  sessionKeyOf,
  type WaitTree,
} from '../systems/contract/sessions.ts';

const ranks: Readonly<Record<string, number>> = {
  active: 0,
  'idle in transaction': 1,
  'idle in transaction (aborted)': 1,
};
const rankOf = ({ state }: SessionRow): number => ranks[state] ?? 2;

/**
 * Sorts sessions into a lock tree: blockers first, each with its waiters beneath it, then active and
 * idle-in-transaction sessions, longest first.
 */
export function toBlockingTree(rows: readonly SessionRow[]): readonly BlockingTreeSession[] {
  const byKey = new Map(rows.map((row) => [row.key, row]));
  const findBlockers = (row: SessionRow): readonly SessionRow[] =>
    row.blockedBy.map((id) => byKey.get(sessionKeyOf(row, id))).filter((blocker) => blocker !== undefined);

  const trees = buildWaitTrees(rows, findBlockers).map((tree) => toIndentedRows(tree, 0));
  return trees.toSorted((a, b) => compareRoots(a[0], b[0])).flat();
}

function compareRoots(a: BlockingTreeSession | undefined, b: BlockingTreeSession | undefined): number {
  if (a === undefined || b === undefined) return 0;
  return b.blockedCount - a.blockedCount || rankOf(a) - rankOf(b) || longestFirst(a, b);
}

/** Sorts by duration. Idle sessions are sorted by key instead, because their durations reset with every query. */
function longestFirst(a: SessionRow, b: SessionRow): number {
  const byKey = a.key < b.key ? -1 : 1;
  if (a.state === 'idle' && b.state === 'idle') return byKey;
  return b.sinceMs - a.sinceMs || byKey;
}

function toIndentedRows({ node, waiters }: WaitTree<SessionRow>, depth: number): readonly BlockingTreeSession[] {
  const sorted = waiters.toSorted((a, b) => longestFirst(a.node, b.node));
  const waiting = sorted.flatMap((waiter) => toIndentedRows(waiter, depth + 1));
  return [{ ...node, depth, blockedCount: waiting.length }, ...waiting];
}
