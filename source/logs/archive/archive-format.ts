/**
 * The format of the directory that `logs --archive` writes and `logs --from` reads. Each container has a series of gzip
 * files. A file has a header line, and then one line for each log line.
 */
import { logIgnoredError } from '../../base/debug.ts';
import { createTimestampReader } from '../timestamp.ts';
import type { LineKind, LogTimestamp } from '../types.ts';

export type ArchiveHeader = {
  readonly service: string;
  readonly container: string;
  /** The lines were masked when they were written. Without it, they are the originals. */
  readonly isMasked?: boolean | undefined;
};

export type ArchiveFile = {
  readonly name: string;
  readonly service: string;
  /** The time of the file's first line, in epoch ms. */
  readonly startedAt: number;
  /** Distinguishes files that started in the same millisecond. */
  readonly copy: number;
};

/** Matches `redis1.20261123T211057.123Z.log.gz`, with an optional copy number such as `-1` after the `Z`. */
const namePattern = /^(.+)\.(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d\.\d{3})Z(?:-(\d+))?\.log\.gz$/;

/** Builds a name like `redis1.20261123T211057.123Z.log.gz`. The service name is sanitized against path traversal. */
export function formatArchiveFileName(service: string, startedAt: number, copy: number): string {
  const start = new Date(startedAt).toISOString().replace(/[-:]/g, '');
  const name = service.replace(/[^\w.-]|^\./g, '_').slice(0, 100) || '_';
  const suffix = copy === 0 ? '' : `-${copy}`;
  return `${name}.${start}${suffix}.log.gz`;
}

/** Returns null if the name is not that of an archive file. */
export function parseArchiveFileName(name: string): ArchiveFile | null {
  const [, service, year, month, day, hour, minute, second, copy = '0'] = namePattern.exec(name) ?? [];
  const startedAt = Date.parse(`${year}-${month}-${day}T${hour}:${minute}:${second}Z`);
  return service === undefined || Number.isNaN(startedAt) ? null : { name, service, startedAt, copy: Number(copy) };
}

export function compareArchiveFiles(a: ArchiveFile, b: ArchiveFile): number {
  return a.startedAt - b.startedAt || a.copy - b.copy || (a.name < b.name ? -1 : 1);
}

/** Formats the header line of an archive file, which holds the details that do not fit in the file name. */
export function formatArchiveHeader({ service, container, isMasked }: ArchiveHeader): string {
  return `# paws-top archive 1 ${JSON.stringify({ service, container, isMasked })}\n`;
}

/** Returns null if the line is not an archive header. */
export function parseArchiveHeader(line: string): ArchiveHeader | null {
  if (!line.startsWith('# paws-top archive 1 {')) return null;
  try {
    const { service, container, isMasked } = JSON.parse(line.slice(line.indexOf('{'))) as Partial<ArchiveHeader>;
    if (typeof service !== 'string' || typeof container !== 'string') return null;
    return { service, container, isMasked: isMasked === true };
  } catch (error) {
    logIgnoredError('parse the header of an archive file', error);
    return null;
  }
}

/** The second that was formatted last, and its text. Consecutive lines mostly share it. */
let cachedSecond = Number.NaN;
let cachedPrefix = '';

/** Formats a timestamp as `2026-11-23T21:10:57.123456789Z`. */
export function formatLogTimestamp({ ms, ns }: LogTimestamp): string {
  const second = Math.floor(ms / 1_000);
  if (second !== cachedSecond) {
    cachedSecond = second;
    cachedPrefix = new Date(second * 1_000).toISOString().slice(0, 'YYYY-MM-DDTHH:MM:SS.'.length);
  }

  const nanoseconds = (ms - second * 1_000) * 1_000_000 + ns;
  return `${cachedPrefix}${String(nanoseconds).padStart(9, '0')}Z`;
}

/** Returns a parser for archive lines (`2026-11-23T21:10:57.123456789Z out text`). Malformed lines are skipped. */
export function createArchiveLineParser(
  onLine: (at: LogTimestamp, kind: LineKind, text: Uint8Array) => void,
): (bytes: Uint8Array, from: number, to: number) => void {
  const stamp = createTimestampReader();
  return (bytes, from, to) => {
    const kindStart = stamp.read(bytes, from, to);
    if (kindStart < 0) return;
    const kind = kinds[bytes[kindStart] ?? 0];
    if (kind === undefined) return;

    const kindEnd = kindStart + kind.length;
    if (bytes[kindEnd] !== space || kindEnd >= to) return;
    onLine({ ms: stamp.ms, ns: stamp.ns }, kind, bytes.subarray(kindEnd + 1, to));
  };
}

const space = 0x20;

/** Line kinds, keyed by the ASCII code of their first letter. */
const kinds: Readonly<Record<number, LineKind>> = { 111: 'out', 101: 'err', 110: 'note' };
