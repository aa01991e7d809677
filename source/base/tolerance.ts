/** Tolerance is the largest k such that the system stays or becomes writable after any k members fail at once. */

export const majorityOf = (size: number): number => Math.floor(size / 2) + 1;

/** Returns how many votes can be lost before fewer than `needed` remain. */
export const spareVotes = (healthy: number, needed: number): number => Math.max(0, healthy - needed);
