/**
 * Splits a stream into messages in bounded memory. The parsers of pg and ioredis do not fit: they read only answers,
 * keep a whole message, and do not say at which byte it ends.
 */
import { StackError } from '../../../base/errors.ts';

/** A message is held back until this much of it has arrived. A job queue's Lua scripts fit. */
export const maxHeadBytes = 131_072;
/** The relay reads this many bytes of a statement's text. The server still gets all of it. */
export const maxStatementLength = 8_192;
/** The answers to further statements in one pipeline are forwarded without being observed. */
export const maxPendingStatements = 1_000;
/** A connection that imitates a replica has its answers rewritten. It is closed if this many rewrites are pending. */
export const maxPendingChanges = 100_000;

/** Consumes `chunk` from `start`. Returns the index after the current message, or -1 if that continues. */
export type FindMessageEnd = (chunk: Buffer, start: number) => number;

export const malformedMessageError = (problem: string): StackError =>
  new StackError('garbage', `malformed message: ${problem}`);

/**
 * Returns a function that takes a stream's chunks. `handleHead` gets the beginning of each message, up to
 * `maxHeadBytes`, and returns what to forward in its place. The rest follows unchanged. With null, the whole message is
 * dropped.
 */
export function createMessageFilter(
  findEnd: FindMessageEnd,
  handleHead: (head: Buffer) => Buffer | null,
  forward: (bytes: Buffer) => void,
): (chunk: Buffer) => void {
  let parts: Buffer[] = [];
  let heldBytes = 0;
  let state: 'head' | 'forwarding' | 'dropping' = 'head';

  function collectHead(part: Buffer, isLast: boolean): void {
    if (!isLast && heldBytes + part.length < maxHeadBytes) {
      parts.push(part);
      heldBytes += part.length;
      return;
    }

    const bytes = heldBytes === 0 ? part : Buffer.concat([...parts, part]);
    parts = [];
    heldBytes = 0;
    const isLong = bytes.length > maxHeadBytes;
    const head = handleHead(isLong ? bytes.subarray(0, maxHeadBytes) : bytes);
    state = head === null ? 'dropping' : 'forwarding';
    if (head === null) return;
    forward(head);
    if (isLong) forward(bytes.subarray(maxHeadBytes));
  }

  return (chunk) => {
    for (let start = 0; start < chunk.length;) {
      const end = findEnd(chunk, start);
      const isWholeChunk = start === 0 && end === chunk.length;
      const part = isWholeChunk ? chunk : chunk.subarray(start, end < 0 ? chunk.length : end);
      if (state === 'head') collectHead(part, end >= 0);
      else if (state === 'forwarding') forward(part);
      if (end >= 0) state = 'head';
      start += part.length;
    }
  };
}
