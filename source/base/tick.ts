/**
 * The tick on which recurring work is done, once a second. Waking an idle process costs more than most of that work, and
 * timers that expire together share one wake-up.
 */

export const tickMs = 1_000;
/** A timer may fire slightly before its tick, and must not be set for that tick again. */
const slackMs = 50;

/** The time of some tick, in monotonic ms. */
let origin = 0;

/**
 * Puts the ticks halfway between polls that come at `pollAt` and every second from then on. A poll that met our own test
 * write would report it as replication lag, and other work would lengthen the round trips that it times.
 */
export function placeTicksBetweenPolls(pollAt: number): void {
  origin = pollAt + tickMs / 2;
}

/** Shortens a delay so that it ends on a tick. A delay below a second ends on that fraction of a tick. */
export function shortenToTick(ms: number): number {
  const stepMs = Math.min(ms, tickMs);
  if (stepMs <= slackMs) return ms;
  const sinceOrigin = performance.now() - origin;
  const tickAt = Math.floor((sinceOrigin + ms + slackMs) / stepMs) * stepMs;
  return Math.min(ms, Math.round(tickAt - sinceOrigin));
}
