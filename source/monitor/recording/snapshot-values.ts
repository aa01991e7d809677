/**
 * Encodes one changed value of a snapshot. Most values change only a little between polls, so a number is stored as its
 * difference from the previous one, and a string that was written before as its index.
 */
import type { ByteReader, ByteWriter } from './snapshot-bytes.ts';
import type { Json } from './snapshot-diff.ts';

/** The value encodings. These numbers are stored in files, so their meanings must never change. */
const kinds = {
  json: 0,
  null: 1,
  true: 2,
  false: 3,
  /** An integer, as the difference from the previous value. */
  integer: 4,
  /** An integer, as the difference from the previous value in units of 4096 bytes (memory pages). */
  pages: 5,
  /** A timestamp, stored as `value - previous value - elapsed time`. */
  timestamp: 6,
  /** Numbers with one to three decimals, as the difference in that unit: from 1.2 to 1.5 is 3 tenths. */
  tenths: 7,
  hundredths: 8,
  thousandths: 9,
  float: 10,
  text: 11,
  /** A reference to a string already written since the last keyframe. */
  repeatedText: 12,
} as const;

const pageBytes = 4_096;
/** Larger numbers are encoded as epoch ms (2001 onwards). A metric this large would still decode correctly. */
const minTimestamp = 1e12;
const scales = [
  [kinds.tenths, 10],
  [kinds.hundredths, 100],
  [kinds.thousandths, 1_000],
] as const;

/**
 * Returns a function that writes a value, given the value `before` it and the time between the two snapshots. The
 * function returns the value's kind, which is stored apart from its bytes because it rarely changes.
 */
export function createValueWriter() {
  const texts = new Map<string, number>();

  function writeText(value: string, writer: ByteWriter): number {
    if (!value.isWellFormed()) return writeJson(value, writer); // UTF-8 cannot encode a lone surrogate

    const index = texts.get(value);
    if (index !== undefined) {
      writer.varint(index);
      return kinds.repeatedText;
    }

    texts.set(value, texts.size);
    writer.text(value);
    return kinds.text;
  }

  return (before: Json, value: Json, elapsedMs: number, writer: ByteWriter): number => {
    if (value === null) return kinds.null;
    if (typeof value === 'boolean') return value ? kinds.true : kinds.false;
    if (typeof value === 'string') return writeText(value, writer);
    if (typeof value === 'number')
      return writeNumber(typeof before === 'number' ? before : 0, value, elapsedMs, writer);
    return writeJson(value, writer);
  };
}

function writeJson(value: Json, writer: ByteWriter): number {
  writer.text(JSON.stringify(value));
  return kinds.json;
}

/** Writes a number in the first encoding that restores it exactly, and returns that kind. */
function writeNumber(before: number, value: number, elapsedMs: number, writer: ByteWriter): number {
  if (Number.isSafeInteger(value)) {
    const difference = value - integerOrZero(before);
    if (value > minTimestamp && before > minTimestamp && isEncodable(difference - elapsedMs)) {
      writer.signed(difference - elapsedMs);
      return kinds.timestamp;
    }
    if (isEncodable(difference)) {
      const inPages = difference % pageBytes === 0;
      writer.signed(inPages ? difference / pageBytes : difference);
      return inPages ? kinds.pages : kinds.integer;
    }
  }

  for (const [kind, scale] of scales) {
    const scaled = Math.round(value * scale);
    const difference = scaled - scaledOrZero(before, scale);
    if (scaled / scale !== value || !isEncodable(difference)) continue;
    writer.signed(difference);
    return kind;
  }

  writer.float(value);
  return kinds.float;
}

/** Whether the difference is still a safe integer after zigzag encoding doubles it. */
const isEncodable = (difference: number): boolean => Number.isInteger(difference) && Math.abs(difference) < 2 ** 51;
/** The base of a difference: the previous value, or 0 if that is unsuitable. Writer and reader must agree on it. */
const integerOrZero = (before: number): number => (Number.isSafeInteger(before) && isEncodable(before) ? before : 0);

function scaledOrZero(before: number, scale: number): number {
  const scaled = Math.round(before * scale);
  return isEncodable(scaled) ? scaled : 0;
}

/** Reads the output of `createValueWriter`. @throws Error on an unknown kind */
export function createValueReader() {
  const texts: string[] = [];
  const scaleByKind = new Map<number, number>(scales);

  function readText(kind: number, reader: ByteReader): string {
    if (kind === kinds.text) {
      const text = reader.text();
      texts.push(text);
      return text;
    }

    const repeatedText = kind === kinds.repeatedText ? texts[reader.varint()] : undefined;
    if (repeatedText === undefined) throw new Error(`invalid value of kind ${kind}`);
    return repeatedText;
  }

  return (kind: number, before: Json, elapsedMs: number, reader: ByteReader): Json => {
    const previous = typeof before === 'number' ? before : 0;
    const scale = scaleByKind.get(kind);
    // This never yields negative zero, which JSON does not preserve either.
    if (scale !== undefined) return (scaledOrZero(previous, scale) + reader.signed()) / scale;

    switch (kind) {
      case kinds.null:
        return null;
      case kinds.true:
        return true;
      case kinds.false:
        return false;
      case kinds.integer:
        return integerOrZero(previous) + reader.signed();
      case kinds.pages:
        return integerOrZero(previous) + pageBytes * reader.signed();
      case kinds.timestamp:
        return integerOrZero(previous) + reader.signed() + elapsedMs;
      case kinds.float:
        return reader.float();
      case kinds.json:
        return JSON.parse(reader.text()) as Json;
      default:
        return readText(kind, reader);
    }
  };
}
