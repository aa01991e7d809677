/**
 * Reads the parameters of a Bind message, to tell whether two executions of a statement have the same. The message does
 * not name their types, so a binary value is not interpreted, unless it can be a time near the present.
 */
import { findStringEnd, headerBytes } from './wire.ts';

const maxParameters = 256;
/** A binary timestamp counts microseconds from this time (src/include/datatype/timestamp.h). */
const postgresEpochMs = Date.UTC(2000, 0, 1);
const plausibleTimeMs = 10 * 365 * 86_400_000;
const uuidBytes = 16;

function decodeBinary(bytes: Buffer): string {
  const timeMs = bytes.length === 8 ? postgresEpochMs + Number(bytes.readBigInt64BE() / 1_000n) : 0;
  if (Math.abs(timeMs - Date.now()) < plausibleTimeMs) return new Date(timeMs).toISOString();
  return bytes.toString(bytes.length <= uuidBytes ? 'hex' : 'latin1');
}

/**
 * `bind` may be only the beginning of the message. Its body has the portal's name, the statement's name, a count and a
 * list of format codes (2 bytes each; 1 is binary), and a count and a list of values, each after its length (4 bytes;
 * -1 is null).
 */
export function readParameters(bind: Buffer): readonly string[] {
  const portalEnd = findStringEnd(bind, headerBytes);
  const formatsAt = findStringEnd(bind, portalEnd + 1) + 1;
  const readCount = (at: number): number => (at + 2 <= bind.length ? bind.readUInt16BE(at) : 0);
  const formats = readCount(formatsAt);
  const isBinary = (index: number): boolean =>
    formats > 0 && readCount(formatsAt + 2 + 2 * Math.min(index, formats - 1)) === 1;

  const countAt = formatsAt + 2 + 2 * formats;
  const count = Math.min(readCount(countAt), maxParameters);
  const parameters: string[] = [];
  for (let at = countAt + 2; parameters.length < count && at + 4 <= bind.length;) {
    const length = bind.readInt32BE(at);
    const bytes = bind.subarray(at + 4, at + 4 + Math.max(0, length));
    if (length < 0) parameters.push('null');
    else parameters.push(isBinary(parameters.length) ? decodeBinary(bytes) : bytes.toString());
    at += 4 + bytes.length;
  }
  return parameters;
}
