/**
 * Reads the parameters of a Bind message as text. The message does not name their types, so those of binary values are
 * guessed. That is enough to compare two executions of one statement.
 */
import { findStringEnd, headerBytes } from './wire.ts';

const maxParameters = 256;
/** A binary timestamp counts microseconds from this time (src/include/datatype/timestamp.h). */
const postgresEpochMs = Date.UTC(2000, 0, 1);
const plausibleTimeMs = 10 * 365 * 86_400_000;
const negativeSign = 0x4000;

/** The header has the number of digits, the weight of the first, and the sign. The base is 10,000 (numeric_send). */
function decodeNumeric(bytes: Buffer): string {
  let value = 0;
  const weight = bytes.readInt16BE(2);
  for (let digit = 0; digit < bytes.readUInt16BE(0); digit++)
    value += bytes.readUInt16BE(8 + 2 * digit) * 10_000 ** (weight - digit);
  return String(bytes.readUInt16BE(4) === negativeSign ? -value : value);
}

function decodeBinary(bytes: Buffer): string {
  const { length } = bytes;
  if (length === 2 || length === 4) return String(bytes.readIntBE(0, length));
  if (length === 8) {
    const number = bytes.readBigInt64BE();
    const timeMs = postgresEpochMs + Number(number / 1_000n);
    return Math.abs(timeMs - Date.now()) < plausibleTimeMs ? new Date(timeMs).toISOString() : String(number);
  }
  if (length > 8 && length === 8 + 2 * bytes.readUInt16BE(0)) return decodeNumeric(bytes);
  const isUuid = length === 16;
  return bytes.toString(isUuid ? 'hex' : 'latin1');
}

/** `bind` may be only the beginning of the message. */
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
  for (let at = countAt + 2; parameters.length < count && at + 4 <= bind.length; ) {
    const length = bind.readInt32BE(at);
    const bytes = bind.subarray(at + 4, at + 4 + Math.max(0, length));
    if (length < 0) parameters.push('null');
    else parameters.push(isBinary(parameters.length) ? decodeBinary(bytes) : bytes.toString());
    at += 4 + bytes.length;
  }
  return parameters;
}
