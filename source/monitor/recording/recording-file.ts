import { closeSync, constants, fstatSync, openSync, readSync } from 'node:fs';
import { crc32 } from 'node:zlib';
import { StackError } from '../../base/errors.ts';

/**
 * The file format: a header line, then little-endian records of `u32 length · u32 crc32 · u8 kind · f64 epoch ms ·
 * payload`. The checksum covers the rest of the record. The file is append-only, so a writer that dies loses only the
 * record it was writing.
 */
export const recordKinds = {
  /** The recording's metadata as JSON. A later record replaces an earlier one. */
  meta: 1,
  /** `key` is a full snapshot and `delta` is the change since the previous snapshot (see snapshot-codec.ts). */
  key: 2,
  delta: 3,
  /** Events in the order they were logged, as compressed JSON. */
  events: 4,
  /** A drill report, as compressed JSON. */
  drill: 5,
  /** The values of every metric in the minute that starts at the record's time, as compressed JSON (`MinuteMetrics`). */
  metrics: 6,
} as const;
export type RecordKind = (typeof recordKinds)[keyof typeof recordKinds];

const version = 1;
export const recordingHeaderLine = `paws-top recording ${version}\n`;
const headerBytes = 17;
const checksumOffset = 4;
const kindOffset = 8;
const timeOffset = 9;
/** The checksum covers the record from this offset on. */
const checkedFrom = kindOffset;
/** A record outside these limits is corrupt. Checking them before the checksum speeds up the search for a valid record. */
const maxPayloadBytes = 64 * 2 ** 20;
/** The search for the next valid record gives up after this many bytes, because it takes 0.2 s for each MiB. */
export const maxCorruptBytes = 4 * 2 ** 20;
const maxKind = 31;
const earliestTime = Date.UTC(1980);
const latestTime = Date.UTC(3000);

/** Encodes one record. `at` is in epoch ms. */
export function encodeRecord(kind: RecordKind, at: number, payload: Uint8Array): Buffer {
  const bytes = Buffer.allocUnsafe(headerBytes + payload.length);
  bytes.writeUInt32LE(payload.length, 0);
  bytes.writeUInt8(kind, kindOffset);
  bytes.writeDoubleLE(at, timeOffset);
  bytes.set(payload, headerBytes);
  bytes.writeUInt32LE(crc32(bytes.subarray(checkedFrom)), checksumOffset);
  return bytes;
}

/** `offset` and `length` locate the payload in the file. */
export type RecordLocation = Readonly<{ kind: number; at: number; offset: number; length: number }>;

/** A corrupt byte range that belongs to no record, either between two records or after the last one. */
export type CorruptRange = { readonly offset: number; readonly bytes: number; readonly atEnd: boolean };

/** The period that one `metrics` record covers. */
export const minuteMs = 60_000;

export type RecordingMeta = {
  /** The version of paws-top that wrote the recording. */
  readonly version: string;
  /** The stack's name; empty if no stack had been found yet. */
  readonly stack: string;
  readonly intervalMs: number;
  /** Epoch ms. */
  readonly startedAt: number;
};

export type RecordingFile = {
  /** Reports every record and corrupt range in file order. A payload is valid only until the next read. */
  scan(onRecord: (record: RecordLocation, payload: Buffer) => void, onCorrupt: (range: CorruptRange) => void): void;
  /** Reads a record's payload. @throws StackError if the file was truncated after it was opened */
  payload(record: Pick<RecordLocation, 'offset' | 'length'>): Buffer;
  close(): void;
};

/** @throws StackError if the file is missing, is not a recording, or has a newer format version */
export function openRecordingFile(path: string): RecordingFile {
  const descriptor = openRegularFile(path);
  try {
    const { size } = fstatSync(descriptor);
    const read = createBlockReader(descriptor, size);
    checkFirstLine(path, read(0, Math.min(size, 64)).toString('latin1'));

    return {
      scan: (onRecord, onCorrupt) => scan(read, size, onRecord, onCorrupt),
      payload({ offset, length }) {
        const bytes = Buffer.from(read(offset, length));
        if (bytes.length === length) return bytes;
        throw new StackError(
          'precondition.recording-truncated',
          `${path} was truncated after paws-top opened it; open it again`,
        );
      },
      close: () => closeSync(descriptor),
    };
  } catch (error) {
    closeSync(descriptor);
    throw error;
  }
}

const hint = 'specify a file written by `paws-top record`';

function openRegularFile(path: string): number {
  let descriptor: number | null = null;
  try {
    // Without O_NONBLOCK, opening a named pipe would block until it has a writer.
    descriptor = openSync(path, constants.O_RDONLY | (constants.O_NONBLOCK ?? 0));
    if (fstatSync(descriptor).isFile()) return descriptor;
  } catch (cause) {
    const { code } = cause as NodeJS.ErrnoException;
    if (code === 'ENOENT') throw new StackError('usage.file-not-found', `cannot read ${path}: no such file; ${hint}`);
    const reason = code === 'EACCES' ? 'permission denied' : code;
    throw new StackError('usage.file-not-readable', `cannot read ${path}: ${reason}`);
  }

  closeSync(descriptor);
  throw new StackError('usage.not-a-file', `${path} is not a regular file; ${hint}`);
}

function checkFirstLine(path: string, start: string): void {
  if (start.startsWith(recordingHeaderLine)) return;
  if (start === '') throw new StackError('precondition.empty-recording', `${path} is empty: nothing was recorded`);

  const format = Number(/^paws-top recording (\d+)\n/.exec(start)?.[1] ?? 0);
  if (format <= version)
    throw new StackError('precondition.not-a-recording', `${path} is not a paws-top recording; ${hint}`);

  const message = `${path} uses recording format ${format}, but this version of paws-top supports only format ${version}`;
  throw new StackError('precondition.unsupported-recording', `${message}; update paws-top to read it`);
}

type Read = (offset: number, length: number) => Buffer;

/** Returns a reader that caches large blocks. A read past the end of the file returns fewer bytes. */
function createBlockReader(descriptor: number, size: number): Read {
  const blockBytes = Math.min(size, 4 * 2 ** 20);
  let block = Buffer.alloc(0);
  let from = 0;

  return (offset, length) => {
    if (offset < from || offset + length > from + block.length) {
      const bytesLeft = Math.max(0, size - offset);
      const wanted = Math.min(Math.max(blockBytes, length), bytesLeft);
      const target = Buffer.allocUnsafeSlow(wanted);
      let filled = 0;
      while (filled < wanted) {
        const bytesRead = readSync(descriptor, target, filled, wanted - filled, offset + filled);
        if (bytesRead === 0) break;
        filled += bytesRead;
      }

      block = target.subarray(0, filled);
      from = offset;
    }
    return block.subarray(offset - from, offset - from + length);
  };
}

/** Returns the valid record that starts at `offset`, or null. */
function recordAt(read: Read, offset: number, size: number): RecordLocation | null {
  if (offset + headerBytes > size) return null;

  const header = read(offset, headerBytes);
  if (header.length < headerBytes) return null;

  const length = header.readUInt32LE(0);
  const kind = header.readUInt8(kindOffset);
  const at = header.readDoubleLE(timeOffset);
  if (kind > maxKind || !(at > earliestTime && at < latestTime)) return null;
  if (length > maxPayloadBytes || offset + headerBytes + length > size) return null;

  const checksum = header.readUInt32LE(checksumOffset);
  const checked = read(offset + checkedFrom, headerBytes - checkedFrom + length);
  if (crc32(checked) !== checksum) return null;
  return { kind, at, offset: offset + headerBytes, length };
}

function scan(read: Read, size: number, ...[onRecord, onCorrupt]: Parameters<RecordingFile['scan']>): void {
  let offset = recordingHeaderLine.length;
  let corruptFrom: number | null = null;
  while (offset < size) {
    const record = recordAt(read, offset, size);
    if (record === null) {
      // The length field itself may be corrupt, so search for the next record byte by byte.
      corruptFrom ??= offset;
      if (offset - corruptFrom >= maxCorruptBytes) break;
      offset += 1;
      continue;
    }

    if (corruptFrom !== null) onCorrupt({ offset: corruptFrom, bytes: offset - corruptFrom, atEnd: false });
    corruptFrom = null;
    onRecord(record, read(record.offset, record.length));
    offset = record.offset + record.length;
  }
  if (corruptFrom !== null) onCorrupt({ offset: corruptFrom, bytes: size - corruptFrom, atEnd: true });
}
