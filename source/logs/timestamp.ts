/** Parses the timestamp that the engine prefixes to container output. */
export type TimestampReader = {
  /** Parses a timestamp at `from` into `ms` and `ns`. Returns the offset of the text after it, or -1 if there is none. */
  read(bytes: Uint8Array, from: number, to: number): number;
  ms: number;
  ns: number;
};

/** Length of `2026-11-23T21:24:36`, the prefix shared by all lines within one second. */
const secondLength = 19;
const offsetLength = '+02:00'.length;

// ASCII codes
const colon = 58;
const letterT = 84;
const zero = 48;
const nine = 57;
const dot = 46;
const letterZ = 90;
const space = 32;
const plus = 43;
const minus = 45;

/**
 * Parses RFC 3339 with a fraction of any length. Docker always writes nine digits and Z (moby
 * api/types/time/timestamp.go, RFC3339NanoFixed); Podman may write the local UTC offset. The digits are parsed by hand
 * and the last second is cached, because a Date per line would cost more than all other processing.
 */
export function createTimestampReader(): TimestampReader {
  const cachedPrefix = new Uint8Array(secondLength);
  /** The time that `cachedPrefix` stands for, in epoch ms. */
  let cachedSecondMs = 0;
  /** The fraction of a second that `readFraction` read last, in ns. */
  let fraction = 0;

  /** Parses the whole-second part at `from` into the cache. Returns false if it is invalid. */
  function cacheSecond(bytes: Uint8Array, from: number): boolean {
    // Compare from the end, where timestamps differ first.
    let at = secondLength - 1;
    while (at >= 0 && bytes[from + at] === cachedPrefix[at]) at--;
    if (at < 0) return true;

    const secondMs = parseSecond(bytes, from);
    if (Number.isNaN(secondMs)) return false;

    cachedSecondMs = secondMs;
    cachedPrefix.set(bytes.subarray(from, from + secondLength));
    return true;
  }

  /** Parses the optional fraction at `from` into `fraction`, and returns the offset after it. */
  function readFraction(bytes: Uint8Array, from: number, to: number): number {
    fraction = 0;
    if (bytes[from] !== dot) return from;

    let value = 0;
    let places = 0;
    let at = from + 1;
    for (; at < to; at++) {
      const byte = bytes[at] as number;
      if (byte < zero || byte > nine) break;
      if (places < 9) value = value * 10 + byte - zero;
      places++;
    }

    for (; places < 9; places++) value *= 10;
    fraction = value;
    return at;
  }

  const reader: TimestampReader = {
    ms: 0,
    ns: 0,
    read(bytes, from, to) {
      // The shortest timestamp has only `Z` and a space after the seconds.
      if (to - from < secondLength + 2 || !cacheSecond(bytes, from)) return -1;
      let at = readFraction(bytes, from + secondLength, to);

      let offset = 0;
      const zone = bytes[at];
      if (zone === letterZ) at++;
      else if (zone === plus || zone === minus) {
        offset = parseOffset(bytes, at, to) * (zone === plus ? 1 : -1);
        if (Number.isNaN(offset)) return -1;
        at += offsetLength;
      } else return -1;
      if (at >= to || bytes[at] !== space) return -1;

      const ms = (fraction / 1e6) | 0;
      reader.ms = cachedSecondMs + ms - offset;
      reader.ns = fraction - ms * 1e6;
      return at + 1;
    },
  };
  return reader;
}

/** Parses the whole-second part as epoch ms. Returns NaN if it is invalid. */
function parseSecond(bytes: Uint8Array, from: number): number {
  if (bytes[from + 4] !== minus || bytes[from + 7] !== minus || bytes[from + 10] !== letterT) return Number.NaN;
  if (bytes[from + 13] !== colon || bytes[from + 16] !== colon) return Number.NaN;
  const part = (at: number, length: number) => parseDigits(bytes, from + at, length);
  return Date.UTC(part(0, 4), part(5, 2) - 1, part(8, 2), part(11, 2), part(14, 2), part(17, 2));
}

/** Parses a UTC offset such as `+02:00` as unsigned ms. Returns NaN if it is invalid. */
function parseOffset(bytes: Uint8Array, at: number, to: number): number {
  if (to - at < offsetLength || bytes[at + 3] !== colon) return Number.NaN;
  return (parseDigits(bytes, at + 1, 2) * 60 + parseDigits(bytes, at + 4, 2)) * 60_000;
}

function parseDigits(bytes: Uint8Array, from: number, length: number): number {
  let value = 0;
  for (let at = from; at < from + length; at++) {
    const digit = (bytes[at] as number) - zero;
    if (!(digit >= 0 && digit <= 9)) return Number.NaN;
    value = value * 10 + digit;
  }
  return value;
}
