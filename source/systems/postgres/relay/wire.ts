/**
 * PostgreSQL's messages: a type byte, a length that counts itself, and a body (its manual, "Message Formats"). A `head`
 * is the part of a message that the relay holds: all of it, or only the beginning of a very long one.
 */
import { type FindMessageEnd, malformedMessageError } from '../../contract/relay/messages.ts';

export const headerBytes = 5;
const lengthBytes = 4;
const maxLength = 2 ** 31 - 1;
export const maxStartupLength = 10_000;
/** The length and the code with which each first message begins. A request for encryption has nothing else. */
export const startBytes = 8;

/**
 * Returns a function that finds where each message ends, across chunks. A client's startup messages have no type byte.
 */
export function createEndFinder(isStartup: () => boolean): FindMessageEnd {
  let headerRead = 0;
  let length = 0;
  let bodyRead = 0;

  return (chunk, start) => {
    const typeBytes = isStartup() ? 0 : 1;
    let at = start;
    for (; headerRead < typeBytes + lengthBytes; headerRead++, at++) {
      if (at === chunk.length) return -1;
      if (headerRead >= typeBytes) length = length * 256 + (chunk[at] ?? 0);
    }
    const isValid =
      typeBytes === 0
        ? length >= startBytes && length <= maxStartupLength
        : length >= lengthBytes && length <= maxLength;
    if (!isValid) throw malformedMessageError('invalid length');

    const end = at + length - lengthBytes - bodyRead;
    if (end > chunk.length) {
      bodyRead += chunk.length - at;
      return -1;
    }
    headerRead = 0;
    length = 0;
    bodyRead = 0;
    return end;
  };
}

const readType = (head: Buffer): string => String.fromCharCode(head[0] ?? 0);

const requestTypes = {
  B: 'Bind',
  C: 'Close',
  E: 'Execute',
  F: 'FunctionCall',
  P: 'Parse',
  Q: 'Query',
  S: 'Sync',
  c: 'CopyDone',
  d: 'CopyData',
  f: 'CopyFail',
  p: 'Password',
} as const;
const answerTypes = {
  1: 'ParseComplete',
  2: 'BindComplete',
  3: 'CloseComplete',
  C: 'CommandComplete',
  D: 'DataRow',
  E: 'ErrorResponse',
  G: 'CopyInResponse',
  I: 'EmptyQueryResponse',
  R: 'Authentication',
  T: 'RowDescription',
  Z: 'ReadyForQuery',
  s: 'PortalSuspended',
} as const;

/** The relay forwards any `Other` message without reading it. */
function nameType<Name extends string>(names: Readonly<Record<string, Name>>, head: Buffer): Name | 'Other' {
  return names[readType(head)] ?? 'Other';
}

export const readRequestType = (head: Buffer) => nameType(requestTypes, head);
export const readAnswerType = (head: Buffer) => nameType(answerTypes, head);
export type AnswerType = ReturnType<typeof readAnswerType>;

/** Returns the index of the NUL that ends a string, or the end of a head that lacks it. */
export function findStringEnd(head: Buffer, start: number): number {
  const end = head.indexOf(0, start);
  return end < 0 ? head.length : end;
}

/** After its start, a startup message has names and values in turn, each ended by a NUL. The last value of a name counts. */
export function readStartupParameter(startup: Buffer, name: string): string | null {
  const fields = startup.toString('utf8', startBytes, startup.readUInt32BE(0)).split('\0');
  return fields.findLast((_, index) => index % 2 === 1 && fields[index - 1] === name) ?? null;
}

/** Each character of `body` is one byte. `restBytes` of the message follow separately. */
export function encodeMessage(type: string, body: string, restBytes = 0): Buffer {
  const message = Buffer.from(`${type}\0\0\0\0${body}`, 'latin1');
  message.writeUInt32BE(lengthBytes + body.length + restBytes, 1);
  return message;
}

/** Changes the beginning of a message's body. Latin-1 keeps the bytes of any client encoding. */
export function editBody(head: Buffer, edit: (body: string) => string): Buffer {
  const restBytes = 1 + head.readUInt32BE(1) - head.length;
  return encodeMessage(readType(head), edit(head.toString('latin1', headerBytes)), restBytes);
}
