import type { Moment } from '../types.ts';

/** Maximum lines remembered. The engine repeats at most what it read from a file in one pass. */
const most = 65_536;
const atFirst = 256;
/** Number of bytes hashed at each end of a line. */
const looked = 24;

/** Returns whether the engine has already sent this line in the same stream. Use one each for stdout and stderr. */
export type Repeats = (at: Moment, text: Uint8Array) => boolean;

/**
 * In Docker up to 20.10, a log reader that moves to the next file after rotation mistakes the shorter file for a
 * truncated one and rereads it from the start (moby daemon/logger/loggerutils/logfile.go, followLogs, handleDecodeErr;
 * `docker logs -f` duplicates the same lines). Timestamps increase within stdout or stderr, so a line that is not newer
 * than the last one is either such a duplicate, with an identical timestamp, or the clock was set back.
 */
export function repeatsOf(): Repeats {
  let seen = new Int32Array(atFirst);
  let count = 0;
  let newest: Moment = { ms: Number.NEGATIVE_INFINITY, ns: 0 };
  let repeats = false;

  function remember(mark: number): void {
    if (count === seen.length && count < most) {
      const larger = new Int32Array(4 * count);
      larger.set(seen);
      seen = larger;
    }
    seen[count % seen.length] = mark;
    count++;
  }

  return (at, text) => {
    const mark = markOf(at, text);
    const age = at.ms - newest.ms || at.ns - newest.ns;
    if (age > 0) repeats = false;
    else if (repeats || seen.subarray(0, count).includes(mark)) {
      // Stop at the last duplicate: a new line may have the same timestamp and text.
      repeats = age < 0;
      return true;
    } else if (age < 0) count = 0; // clock set back: forget the hashes, to avoid a search for each line
    newest = at;
    remember(mark);
    return false;
  };
}

/** Hashes the timestamp and both ends of the text, where sequence numbers usually appear. */
function markOf({ ms, ns }: Moment, text: Uint8Array): number {
  const { length } = text;
  let mark = (Math.imul(ms % 0x7fffffff, 31) + ns) ^ length;
  for (let at = 0; at < length; at++) {
    if (at === looked && length > 2 * looked) at = length - looked;
    mark = Math.imul(mark ^ (text[at] as number), 0x01000193);
  }
  return mark;
}
