import type { Message } from './frames.ts';
import { stampReader } from './stamp.ts';

/** Docker splits longer lines into parts of this many bytes (moby daemon/logger/copier.go, defaultBufSize). */
export const partLength = 16 * 1024;
const longestStamp = 40;
/** Offset of the last fractional digit in a timestamp; engines write nine digits. */
const nanosecond = 28;

/**
 * Splits the log stream of a container with a TTY into messages. The stream has no frames: a newline ends a message,
 * and within a long line a new timestamp follows every 16 KiB. An unterminated line (the process died, or Podman sent a
 * partial line) is followed directly by the next timestamp. That is detected when a chunk starts with one, because
 * engines send each message in its own chunk. In a flood, chunks can start anywhere, even at a time that the program
 * itself logged, but that rarely has nine digits and is older than the engine's preceding timestamp.
 */
export function plainReader(message: Message): { push(chunk: Uint8Array): void; end(): void } {
  const stamp = stampReader();
  const carry = new Uint8Array(partLength + longestStamp);
  let have = 0;

  /** Maximum length of a message that starts at `from`, including its timestamp. */
  const longest = (bytes: Uint8Array, from: number, to: number) =>
    Math.max(0, stamp.read(bytes, from, Math.min(to, from + longestStamp)) - from) + partLength;

  function flush(): void {
    if (have > 0) message('out', carry, 0, have, 0);
    have = 0;
  }

  /** Whether the chunk starts a new message rather than continuing the current one. */
  function begins(chunk: Uint8Array): boolean {
    if (!isDigit(chunk[nanosecond]) || isDigit(chunk[nanosecond + 1])) return false;
    if (stamp.read(chunk, 0, Math.min(chunk.length, longestStamp)) < 0) return false;
    const { ms, ns } = stamp;
    const text = stamp.read(carry, 0, Math.min(have, longestStamp));
    return text < 0 || (text < have && (stamp.ms < ms || (stamp.ms === ms && stamp.ns <= ns)));
  }

  function push(chunk: Uint8Array): void {
    if (have > 0 && begins(chunk)) flush();
    let at = 0;
    while (at < chunk.length) {
      const newline = chunk.indexOf(10, at);
      const end = newline < 0 ? chunk.length : newline + 1;
      if (have > 0) {
        const taken = Math.min(end - at, carry.length - have);
        carry.set(chunk.subarray(at, at + taken), have);
        have += taken;
        at += taken;
        const beyond = have - longest(carry, 0, have);
        if (beyond > 0) {
          have -= beyond;
          at -= beyond;
          flush();
        } else if (at === end && newline >= 0) flush();
        continue;
      }
      const limit = at + longest(chunk, at, end);
      if (end > limit) {
        message('out', chunk, at, limit, 0);
        at = limit;
      } else if (newline >= 0) {
        message('out', chunk, at, end, 0);
        at = end;
      } else {
        carry.set(chunk.subarray(at, end));
        have = end - at;
        at = end;
      }
    }
  }

  return { push, end: flush };
}

const isDigit = (byte: number | undefined): boolean => byte !== undefined && byte >= 48 && byte <= 57;
