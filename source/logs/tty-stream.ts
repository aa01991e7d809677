import type { LogMessageCallback } from '../platform/frames.ts';
import { createTimestampReader } from './timestamp.ts';

/** Docker splits longer lines into parts of this many bytes (moby daemon/logger/copier.go, defaultBufSize). */
export const dockerLogMessageBytes = 16 * 1024;
const maxTimestampLength = 40;
/** Offset of the last fractional digit in a timestamp; engines write nine digits. */
const lastFractionDigit = 28;
const lineFeed = 10;
const letterZ = 90;
/** A timestamp that is further in the future is the program's own, such as an expiry. */
const maxSkewMs = 60_000;

/**
 * Splits the log stream of a container with a TTY into the engine's messages, each a timestamp and some text. The
 * stream has no frames, so a message ends in one of three ways:
 * - At a newline.
 * - After 16 KiB of a long line, where a new timestamp follows.
 * - Directly before the next timestamp, if the process died or Podman sent a partial line. The engine's timestamp is told
 *   from one that the program has logged by having nine fractional digits, and being no older than the previous one.
 */
export function createTtyStreamReader(onMessage: LogMessageCallback): { push(chunk: Uint8Array): void; end(): void } {
  /** `stamp.read` leaves the time in `stamp`, and returns the offset of the text after it; -1 without a timestamp. */
  const stamp = createTimestampReader();
  /** Holds the incomplete message from earlier chunks, in its first `carryLength` bytes. */
  const carry = new Uint8Array(dockerLogMessageBytes + maxTimestampLength);
  let carryLength = 0;

  /** Maximum length of a message that starts at `from`, including its timestamp. */
  function maxMessageLength(bytes: Uint8Array, from: number, to: number): number {
    const textStart = stamp.read(bytes, from, Math.min(to, from + maxTimestampLength));
    const timestampLength = Math.max(0, textStart - from);
    return timestampLength + dockerLogMessageBytes;
  }

  function flush(): void {
    if (carryLength > 0) onMessage('out', carry, 0, carryLength, 0);
    carryLength = 0;
  }

  /** Whether the chunk starts a new message rather than continuing the current one. */
  function startsNewMessage(chunk: Uint8Array): boolean {
    const hasNineDigits = isDigit(chunk[lastFractionDigit]) && !isDigit(chunk[lastFractionDigit + 1]);
    if (!hasNineDigits) return false;
    if (stamp.read(chunk, 0, Math.min(chunk.length, maxTimestampLength)) < 0) return false;
    const { ms: chunkMs, ns: chunkNs } = stamp;

    // This overwrites `stamp` with the timestamp of the incomplete message.
    const textStart = stamp.read(carry, 0, Math.min(carryLength, maxTimestampLength));
    if (textStart < 0) return true;

    const isInOrder = stamp.ms < chunkMs || (stamp.ms === chunkMs && stamp.ns <= chunkNs);
    const hasText = textStart < carryLength;
    return hasText && isInOrder;
  }

  /** Adds `chunk[from, end)` to the incomplete message, as far as it fits. Returns the offset of the first unused byte. */
  function continueMessage(chunk: Uint8Array, from: number, end: number, endsLine: boolean): number {
    const taken = Math.min(end - from, carry.length - carryLength);
    const at = from + taken;
    carry.set(chunk.subarray(from, at), carryLength);
    carryLength += taken;

    // The limit is known only once the timestamp is complete. Bytes copied beyond it belong to the next message.
    const excess = carryLength - maxMessageLength(carry, 0, carryLength);
    if (excess > 0) {
      carryLength -= excess;
      flush();
      return at - excess;
    }

    if (at === end && endsLine) flush();
    return at;
  }

  /** Emits the message that starts at `at`, or keeps it if it is incomplete. Returns the offset of the first unused byte. */
  function startMessage(chunk: Uint8Array, at: number, end: number, endsLine: boolean): number {
    const limit = at + maxMessageLength(chunk, at, end);
    if (end > limit) {
      onMessage('out', chunk, at, limit, 0);
      return limit;
    }

    if (endsLine) {
      onMessage('out', chunk, at, end, 0);
    } else {
      carry.set(chunk.subarray(at, end));
      carryLength = end - at;
    }
    return end;
  }

  /** Node.js joins the HTTP chunks that arrive together, so this cuts them apart before each timestamp inside a line. */
  function push(chunk: Uint8Array): void {
    let from = 0;
    const latestMs = Date.now() + maxSkewMs;
    for (let zone = chunk.indexOf(letterZ); zone >= 0; zone = chunk.indexOf(letterZ, zone + 1)) {
      const start = zone - lastFractionDigit - 1;
      if (start <= from || chunk[start - 1] === lineFeed) continue;
      if (stamp.read(chunk, start, Math.min(chunk.length, start + maxTimestampLength)) < 0 || stamp.ms > latestMs)
        continue;
      pushPiece(chunk.subarray(from, start));
      from = start;
    }
    pushPiece(chunk.subarray(from));
  }

  function pushPiece(chunk: Uint8Array): void {
    if (carryLength > 0 && startsNewMessage(chunk)) flush();

    let at = 0;
    while (at < chunk.length) {
      const newline = chunk.indexOf(lineFeed, at);
      const end = newline < 0 ? chunk.length : newline + 1;
      if (carryLength > 0) at = continueMessage(chunk, at, end, newline >= 0);
      else at = startMessage(chunk, at, end, newline >= 0);
    }
  }

  return { push, end: flush };
}

const isDigit = (byte: number | undefined): boolean => byte !== undefined && byte >= 48 && byte <= 57;
