import { formatElapsed, sanitizeLine } from './format.ts';

/** The status of the heartbeat writes that paws-top sends once per second. Times are epoch ms. */
export type HeartbeatState = {
  /** The member that acknowledged the last write. */
  readonly member: string;
  /** When writes stopped being acknowledged; null while they are acknowledged. */
  readonly since: number | null;
  /** Why writes are not acknowledged, as a sentence fragment. Set before `since`, while the last write is overdue. */
  readonly why: string | null;
  /** Set if a single test write was refused only because of its login, its command or its key. */
  readonly isForbidden?: true;
  /** Set if the server answered a single test write with an error of its own resources, which waiting does not end. */
  readonly isRejected?: true;
};

/** After this long without an acknowledged write, the system counts as down. */
const downMs = 10_000;

/** Returns how long writes have gone unacknowledged; null if they are acknowledged or the heartbeat is off. */
const measureUnacknowledgedMs = (beat: HeartbeatState | undefined, at: number): number | null =>
  beat === undefined || beat.since === null ? null : Math.max(0, at - beat.since);

/** Returns the `unwrittenMs` field of a report, which is omitted while writes are acknowledged. */
export function unwrittenMsField(beat: HeartbeatState | undefined, at: number): { readonly unwrittenMs?: number } {
  const ms = measureUnacknowledgedMs(beat, at);
  return ms === null ? {} : { unwrittenMs: ms };
}

/** Describes a primary that does not acknowledge writes, as text to follow its name; null if it acknowledges them. */
export function describeUnacknowledgedWrites(
  beat: HeartbeatState | undefined,
  at: number,
): { readonly level: 'degraded' | 'down'; readonly text: string } | null {
  const ms = measureUnacknowledgedMs(beat, at);
  if (ms === null) return null;

  const why = beat?.why == null ? '' : `: ${sanitizeLine(beat.why)}`;
  if (beat?.isRejected) return { level: 'down', text: `rejected a test write${why}` };
  // Writes have been failing for less than a second, so there is no duration to report.
  if (ms < 1_000) return { level: 'degraded', text: `did not acknowledge a test write${why}` };

  const level = ms < downMs ? 'degraded' : 'down';
  return { level, text: `has not acknowledged a test write for ${formatElapsed(ms)}${why}` };
}
