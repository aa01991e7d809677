/** Folds the changes of several readings into the net change of each row. It is pure. */
import { isDeepStrictEqual } from 'node:util';
import type { Row } from '../../systems/contract/relay/rows.ts';
import { type StoredChange, toTableId } from './types.ts';

/** Pairing compares each removed row with each added one. */
const maxComparisons = 250_000;

/** Joins successive changes of one row. They stay apart if another request has changed the row between them. */
function joinChanges(changes: readonly StoredChange[]): StoredChange[] {
  const joined: StoredChange[] = [];
  for (const change of changes) {
    const last = joined.at(-1);
    if (last && isDeepStrictEqual(last.after, change.before)) joined.splice(-1, 1, { ...change, before: last.before });
    else joined.push(change);
  }
  return joined;
}

const countEqualColumns = (a: Row | null, b: Row | null): number =>
  Object.entries(a ?? {}).filter(([column, value]) => b?.[column] === value).length;

/**
 * Without a primary key, an update appears as a removal and an addition. A removed and an added row that are equal
 * cancel out. Each remaining removal is paired with the most similar addition, and counts as one update.
 */
function pairRows(changes: readonly StoredChange[]): StoredChange[] {
  const removed: StoredChange[] = [];
  const added: StoredChange[] = [];
  for (const equal of Map.groupBy(changes, ({ before, after }) => JSON.stringify(before ?? after)).values()) {
    const removals = equal.filter(({ after }) => after === null);
    const additions = equal.filter(({ after }) => after !== null);
    removed.push(...removals.slice(additions.length));
    added.push(...additions.slice(removals.length));
  }
  if (removed.length * added.length > maxComparisons) return [...removed, ...added];

  const paired = removed.map((removal) => {
    const likeness = added.map(({ after }) => countEqualColumns(removal.before, after));
    const [best] = added.splice(likeness.indexOf(Math.max(...likeness)), 1);
    return { ...removal, after: best?.after ?? null };
  });
  return [...paired, ...added];
}

export function listNetChanges(changes: readonly StoredChange[]): StoredChange[] {
  const rows = Map.groupBy(changes, (change) => JSON.stringify([toTableId(change), change.key]));
  return [...rows.values()]
    .flatMap((group) => (group[0]?.key === null ? pairRows(group) : joinChanges(group)))
    .filter(({ before, after }) => !isDeepStrictEqual(before, after));
}
