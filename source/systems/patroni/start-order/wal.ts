/**
 * Finds where a PostgreSQL server's write-ahead log (WAL) ends, as its recovery would. pg_control alone does not show
 * that: a crashed primary and every standby may have WAL beyond the positions in it.
 */
import type { FileEntry, ScanFile } from '../../../platform/files.ts';

/** Reads small files of a data directory whole, or passes a large one to `scan`. A missing one is null. @throws StackError */
export type ReadDataFiles = (
  paths: readonly string[],
  scan?: ScanFile,
) => Promise<readonly (Pick<FileEntry, 'head' | 'size'> | null)[]>;

/** `begin` is the position at which it branched off the timeline before it. */
export type Timeline = { readonly id: number; readonly begin: number };

export type Control = {
  readonly systemId: bigint;
  /** The server last ran as a primary. */
  readonly isPrimary: boolean;
  readonly isShutDown: boolean;
  /** The timeline of the latest checkpoint, and the position at which a recovery from it begins. */
  readonly timeline: number;
  readonly redo: number;
  /** The data files are consistent only with the WAL up to here. */
  readonly minimumEnd: number;
};

/** `timelines` ends with the one that has the last record. */
export type WalEnd = { readonly timelines: readonly Timeline[]; readonly end: number };

/** The defaults of initdb and of the build. Other sizes are not read. */
export const segmentBytes = 16 * 1_024 * 1_024;
const pageBytes = 8_192;

/** The offsets in ControlFileData since PostgreSQL 12, and the values of DBState (src/include/catalog/pg_control.h). */
const controlFields = { version: 8, state: 16, checkpoint: 32, redo: 40, timeline: 48 };
/**
 * The later offsets, by PG_CONTROL_VERSION. PostgreSQL 19 added logicalDecodingEnabled to the checkpoint, and
 * slru_pages_per_segment before the sizes (pg_control.h in REL_19_STABLE, which has the version 1905).
 */
const layouts = [
  { firstVersion: 1201, minRecoveryPoint: 136, pageBytes: 224, segmentBytes: 228 },
  { firstVersion: 1900, minRecoveryPoint: 144, pageBytes: 236, segmentBytes: 240 },
] as const;
const maxControlBytes = 512;
const states = { shutDown: 1, shutDownInRecovery: 2, inArchiveRecovery: 5 };
/** XLogPageHeaderData (src/include/access/xlog_internal.h). A segment's first page has the long header. */
const pageHeader = { address: 8, bytes: 24, longBytes: 40 };
/** XLogRecord (src/include/access/xlogrecord.h). */
const recordHeader = { previous: 8, info: 16, resourceManager: 17, checksum: 20, bytes: 24 };
/** This record of the resource manager 0 skips the rest of its segment. */
const xlogSwitch = 0x40;

const maxHoleBytes = 32 * pageBytes;

const crcTable = Int32Array.from({ length: 256 }, (_, byte) => {
  let crc = byte;
  for (let bit = 0; bit < 8; bit++) crc = crc & 1 ? (crc >>> 1) ^ 0x82f63b78 : crc >>> 1;
  return crc;
});

/** CRC-32C, which Node.js lacks. */
function computeChecksum(...parts: readonly Buffer[]): number {
  let crc = -1;
  for (const part of parts)
    for (let index = 0; index < part.length; index++)
      crc = (crcTable[(crc ^ (part[index] ?? 0)) & 0xff] ?? 0) ^ (crc >>> 8);
  return ~crc >>> 0;
}

const readPosition = (bytes: Buffer, offset: number): number => Number(bytes.readBigUInt64LE(offset));
const roundUp = (position: number, unit: number): number => Math.ceil(position / unit) * unit;
const roundDown = (position: number, unit: number): number => position - (position % unit);
const toHex = (value: number): string => value.toString(16).toUpperCase().padStart(8, '0');

/** The checksum follows the last field, whose offset differs between versions. */
function hasControlChecksum(file: Buffer): boolean {
  for (let offset = layouts[0].minRecoveryPoint; offset < maxControlBytes; offset += 4)
    if (file.readUInt32LE(offset) === computeChecksum(file.subarray(0, offset))) return true;
  return false;
}

/** Parses global/pg_control. `unknown` is a sound file of a server whose WAL cannot be read here. */
export function parseControl(file: Buffer): Control | 'damaged' | 'unknown' {
  if (file.length < maxControlBytes || !hasControlChecksum(file)) return 'damaged';
  const layout = layouts.findLast(({ firstVersion }) => file.readUInt32LE(controlFields.version) >= firstVersion);
  // The sizes also show that a later version has not moved the fields before them.
  const isSupported =
    layout !== undefined &&
    file.readUInt32LE(layout.pageBytes) === pageBytes &&
    file.readUInt32LE(layout.segmentBytes) === segmentBytes;
  if (!isSupported) return 'unknown';

  const state = file.readUInt32LE(controlFields.state);
  const checkpointEnd = readPosition(file, controlFields.checkpoint) + recordHeader.bytes;
  return {
    systemId: file.readBigUInt64LE(0),
    isPrimary: state !== states.shutDownInRecovery && state !== states.inArchiveRecovery,
    isShutDown: state === states.shutDown || state === states.shutDownInRecovery,
    timeline: file.readUInt32LE(controlFields.timeline),
    redo: readPosition(file, controlFields.redo),
    minimumEnd: Math.max(checkpointEnd, readPosition(file, layout.minRecoveryPoint)),
  };
}

/**
 * Lists the newest timeline that the server knows, after its ancestors. It may be later than the checkpoint's. Each line
 * of its history file has an ancestor and the position at which that ended (src/backend/access/transam/timeline.c).
 */
export async function readTimelines(read: ReadDataFiles, { timeline }: Control): Promise<readonly Timeline[]> {
  const name = (id: number): string => `pg_wal/${toHex(id)}.history`;
  let newest = timeline;
  let [history, next] = await read([name(newest), name(newest + 1)]);
  while (next) {
    history = next;
    newest += 1;
    [next] = await read([name(newest + 1)]);
  }

  const timelines: Timeline[] = [];
  let begin = 0;
  for (const [, id, high = '', low = ''] of (history?.head.toString() ?? '').matchAll(/^(\d+)\t(\w+)\/(\w+)/gm)) {
    timelines.push({ id: Number(id), begin });
    begin = Number.parseInt(high, 16) * 2 ** 32 + Number.parseInt(low, 16);
  }
  return [...timelines, { id: newest, begin }];
}

/** `timeline` is that of its segment. */
type Page = { readonly start: number; readonly timeline: number; readonly bytes: Buffer };
/** The segment of the page must be of this timeline or a later one. */
type PageRequest = { readonly start: number; readonly timeline: number };
/** Asks for pages in ascending order, so that a segment is read as a stream. A missing page is answered with null. */
type Parser<Result> = Generator<PageRequest, Result, Page | null>;

type Cursor = {
  position: number;
  /** Where the last record began, once one has been read. */
  previous?: number;
  /** The page that was read last. */
  page: Page | null;
  load(start: number): Parser<Page | null>;
};

/** Returns the first position from this one on that is not in a page's header. */
function skipPageHeader(position: number): number {
  if (position % pageBytes !== 0) return position;
  return position + (position % segmentBytes === 0 ? pageHeader.longBytes : pageHeader.bytes);
}

/** Reads across pages and segments, without their headers. Returns null where the WAL ends. */
function* readBytes(cursor: Cursor, count: number): Parser<Buffer | null> {
  const parts: Buffer[] = [];
  for (let missing = count; missing > 0;) {
    const start = roundDown(cursor.position, pageBytes);
    if (cursor.page?.start !== start) cursor.page = yield* cursor.load(start);
    if (cursor.page === null) return null;

    const { bytes } = cursor.page;
    // A recycled segment still has the pages of its earlier position.
    if (cursor.position === start && readPosition(bytes, pageHeader.address) !== start) return null;
    const offset = skipPageHeader(cursor.position) - start;
    const length = Math.min(missing, pageBytes - offset);
    parts.push(bytes.subarray(offset, offset + length));
    cursor.position = start + offset + length;
    missing -= length;
  }
  return parts.length === 1 ? (parts[0] ?? null) : Buffer.concat(parts);
}

/** Moves the cursor past one record. Returns false if there is no valid one (xlogreader.c, XLogDecodeNextRecord). */
function* skipRecord(cursor: Cursor): Parser<boolean> {
  const start = skipPageHeader(cursor.position);
  const header = yield* readBytes(cursor, recordHeader.bytes);
  if (header === null || header.readUInt32LE(0) < recordHeader.bytes) return false;
  // A standby writes only the bytes that it receives, so its last page may go on with a recycled segment's old records.
  if (cursor.previous !== undefined && readPosition(header, recordHeader.previous) !== cursor.previous) return false;
  const body = yield* readBytes(cursor, header.readUInt32LE(0) - recordHeader.bytes);
  const checksum = body && computeChecksum(body, header.subarray(0, recordHeader.checksum));
  if (checksum !== header.readUInt32LE(recordHeader.checksum)) return false;

  const isSwitch =
    header.readUInt8(recordHeader.resourceManager) === 0 && (header.readUInt8(recordHeader.info) & 0xf0) === xlogSwitch;
  cursor.position = roundUp(cursor.position, isSwitch ? segmentBytes : 8);
  cursor.previous = start;
  return true;
}

/** Whether a valid record follows soon after `end`. Recovery would take the damage before it for the end, and drop it. */
function* hasLaterRecord({ page: last, load }: Cursor, end: number): Parser<boolean> {
  if (last === null) return false;
  const segmentStart = roundDown(last.start, segmentBytes);
  const segmentEnd = segmentStart + segmentBytes;
  function* loadInSegment(start: number): Parser<Page | null> {
    return start < segmentEnd ? yield* load(start) : null;
  }

  const limit = Math.min(segmentEnd - recordHeader.bytes, end + maxHoleBytes);
  let page: Page | null = last;
  for (let position = Math.max(segmentStart, end); position < limit; position += 8) {
    const field = position + recordHeader.previous;
    if (page.start !== roundDown(field, pageBytes)) page = yield* load(roundDown(field, pageBytes));
    if (page === null) return false;
    // The records that a recycled segment still has refer to earlier positions.
    const previous = readPosition(page.bytes, field - page.start);
    if (previous >= end && previous < position && (yield* skipRecord({ position, page, load: loadInSegment })))
      return true;
  }
  return false;
}

/** Returns the end of the last record, and the timeline of its segment. Keeps only the pages from that end on. */
function* parseRecords(control: Control): Parser<{ readonly end: number; readonly timeline: number } | null> {
  let { timeline, redo: end } = control;
  const kept = new Map<number, Page | null>();
  function* load(start: number): Parser<Page | null> {
    for (const old of kept.keys()) if (old + pageBytes <= end) kept.delete(old);
    if (!kept.has(start)) kept.set(start, yield { start, timeline });
    return kept.get(start) ?? null;
  }

  const cursor: Cursor = { position: end, page: null, load };
  // Recovery checks the headers of the segment and of the page in which it begins (xlogreader.c, ReadPageInternal).
  for (const unit of [segmentBytes, pageBytes]) {
    cursor.position = roundDown(end, unit);
    if ((yield* readBytes(cursor, 1)) === null) return null;
  }
  cursor.position = end;
  while (yield* skipRecord(cursor)) {
    end = cursor.position;
    timeline = cursor.page?.timeline ?? timeline;
  }
  return end < control.minimumEnd || (yield* hasLaterRecord(cursor, end)) ? null : { end, timeline };
}

function nameSegment(timeline: number, start: number): string {
  return `pg_wal/${toHex(timeline)}${toHex(Math.floor(start / 2 ** 32))}${toHex((start % 2 ** 32) / segmentBytes)}`;
}

/** Returns null if the WAL has a hole, or ends too early for the server to start. @throws StackError */
export async function findWalEnd(read: ReadDataFiles, control: Control): Promise<WalEnd | null> {
  const known = await readTimelines(read, control);
  const parser = parseRecords(control);
  let step = parser.next();
  const findRequest = (segmentStart: number): PageRequest | null =>
    !step.done && roundDown(step.value.start, segmentBytes) === segmentStart ? step.value : null;

  /** Answers the parser for as long as it asks for pages of this segment. A read that is repeated resumes there. */
  async function passPages(chunks: AsyncIterable<Buffer>, segmentStart: number, timeline: number): Promise<void> {
    let chunkStart = segmentStart;
    let bytes = Buffer.alloc(pageBytes);
    for await (const chunk of chunks) {
      for (let request = findRequest(segmentStart); ; request = findRequest(segmentStart)) {
        if (request === null) return;
        // The offset is negative if the page began in an earlier chunk.
        const offset = request.start - chunkStart;
        if (offset < chunk.length) chunk.copy(bytes, Math.max(0, -offset), Math.max(0, offset));
        if (offset + pageBytes > chunk.length) break;
        step = parser.next({ start: request.start, timeline, bytes });
        bytes = Buffer.alloc(pageBytes);
      }
      chunkStart += chunk.length;
    }
  }

  /** Takes the segment from the newest of the timelines that has it (xlogrecovery.c, XLogFileReadAnyTLI). */
  async function readSegment(request: PageRequest): Promise<'read' | 'missing' | 'damaged'> {
    const start = roundDown(request.start, segmentBytes);
    const usable = known.filter(({ id, begin }) => id >= request.timeline && begin < start + segmentBytes);
    for (const { id } of usable.toReversed()) {
      const [file] = await read([nameSegment(id, start)], (chunks) => passPages(chunks, start, id));
      if (file) return file.size === segmentBytes && findRequest(start) === null ? 'read' : 'damaged';
    }
    return 'missing';
  }

  while (!step.done) {
    const outcome = await readSegment(step.value);
    if (outcome === 'damaged') return null;
    if (outcome === 'missing') step = parser.next(null);
  }
  if (step.value === null) return null;
  const { end, timeline } = step.value;
  return { timelines: known.filter(({ id }) => id <= timeline), end };
}
