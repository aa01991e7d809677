/** Tolerance is the largest k such that the system stays or becomes writable after any k members fail at once. */

export const majorityOf = (size: number): number => Math.floor(size / 2) + 1;

/** Returns how many votes can be lost before fewer than `needed` remain. */
export const spareVotes = (healthy: number, needed: number): number => Math.max(0, healthy - needed);

/**
 * The fields of a cluster's report. If the tolerance depends on something that was not read, `unread` names that, `canLose`
 * is the 0 that is certain, and `canLoseAtBest` is what the members alone would allow.
 */
export type Tolerance = { readonly canLose: number; readonly canLoseAtBest?: number; readonly unread?: string };

export const describeTolerance = (canLose: number, unread: string | undefined): Tolerance =>
  canLose > 0 && unread ? { canLose: 0, canLoseAtBest: canLose, unread } : { canLose };

export const findKnownTolerance = ({ canLose, unread }: Tolerance): number | null =>
  unread === undefined ? canLose : null;
