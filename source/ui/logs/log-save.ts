import { accessSync, constants } from 'node:fs';
import { type FileHandle, lstat, open } from 'node:fs/promises';
import { dirname, extname, isAbsolute, join } from 'node:path';
import { formatDate, formatTimeOfDay } from '../../base/format.ts';
import { formatLogTimestamp } from '../../logs/archive/archive-format.ts';
import { toJsonLogLine } from '../../logs/json-line.ts';
import { maskBytes } from '../../logs/mask.ts';
import { formatLogSourceName } from '../../logs/source-names.ts';
import type { LineKind, LogBuffer, LogLevel, LogSource, LogTimestamp } from '../../logs/types.ts';

/** The maximum time for which saving may block the event loop before it yields. */
const sliceMs = 4;
const chunkBytes = 256 * 1024;
const maxNameAttempts = 100;

/** A copy of the lines to save. It is needed because the buffer may evict the lines while they are being written. */
export type LogLinesSnapshot = { readonly lines: readonly LineCopy[]; readonly text: Buffer };
type LineCopy = {
  readonly at: LogTimestamp;
  readonly kind: LineKind;
  /** Set only when saving as JSON. */
  readonly level: LogLevel | null;
  /** The number of bytes that were dropped from the end because the line was too long. */
  readonly cut: number;
  readonly source: number;
  /** Start offset of the line in the copy's `text`. */
  readonly from: number;
  readonly to: number;
};

/** Suggests `paws-logs-20261123-210411.log` in `folder`, or in the temporary directory if `folder` is not writable. */
export function defaultLogFilePath(now: number, folder: string, temporary: string): string {
  const timestamp = `${formatDate(now).replaceAll('-', '')}-${formatTimeOfDay(now).replaceAll(':', '')}`;
  return join(isWritable(folder) ? folder : temporary, `paws-logs-${timestamp}.log`);
}

function isWritable(folder: string): boolean {
  try {
    accessSync(folder, constants.W_OK);
    return true;
  } catch {
    return false;
  }
}

/** Resolves a typed path to an absolute one, expanding `~` to the home directory. */
export function resolveTypedPath(typed: string, folder: string, home: string): string {
  const text = typed.trim();
  if (text === '~' || text.startsWith('~/')) return join(home, text.slice(1));
  return isAbsolute(text) ? text : join(folder, text);
}

/** Copies these slots for saving to `path`. It is synchronous so that no line is evicted (100,000 lines take about 30 ms). */
export function snapshotLogLines(
  slots: Int32Array | readonly number[],
  buffer: LogBuffer,
  path: string,
): LogLinesSnapshot {
  const needsLevels = isJson(path);
  let length = 0;
  for (const slot of slots) length += buffer.shared.length[slot] ?? 0;
  const text = Buffer.allocUnsafe(length);
  const lines: LineCopy[] = [];
  let from = 0;

  for (const slot of slots) {
    const to = from + buffer.bytes(slot).copy(text, from);
    lines.push({
      at: { ms: buffer.ms(slot), ns: buffer.ns(slot) },
      kind: buffer.kind(slot),
      level: needsLevels ? buffer.level(slot) : null,
      cut: buffer.cut(slot),
      source: buffer.source(slot),
      from,
      to,
    });
    from = to;
  }
  return { lines, text };
}

const isJson = (path: string): boolean => /\.(json|jsonl|ndjson)$/.test(path);

/**
 * Writes lines to a new file that only its owner can read, yielding every few ms. A name ending in `.json` gets one
 * JSON object per line. An existing file is never overwritten; a number is added to the name instead. Resolves with the
 * path used. Throws file system errors.
 */
export async function saveLogLines(
  path: string,
  { lines, text }: LogLinesSnapshot,
  sources: readonly LogSource[],
  mask: (line: string) => string,
): Promise<string> {
  const { file, path: opened } = await createUniqueFile(path);
  const formatLine = isJson(path) ? formatJsonLine : formatPlainLine;
  const byIndex = new Map(sources.map((source) => [source.index, source]));
  try {
    for (let next = 0; next < lines.length;) {
      const until = performance.now() + sliceMs;
      const chunk: Buffer[] = [];
      for (let size = 0; size < chunkBytes && performance.now() < until; next += 1) {
        const line = lines[next];
        if (line === undefined) break;
        const masked = maskBytes(text.subarray(line.from, line.to), mask);
        const formatted = formatLine(line, masked, byIndex.get(line.source) ?? null);
        chunk.push(formatted);
        size += formatted.length;
      }

      // Unlike `write`, `appendFile` writes everything or throws; it never does a partial write silently.
      await file.appendFile(Buffer.concat(chunk));
    }
  } finally {
    await file.close();
  }
  return opened;
}

async function createUniqueFile(path: string): Promise<{ file: FileHandle; path: string }> {
  const extension = extname(path);
  const name = path.slice(0, path.length - extension.length);
  for (let number = 0; ; number += 1) {
    const numbered = number === 0 ? path : `${name}-${number}${extension}`;
    try {
      return { file: await open(numbered, 'wx', 0o600), path: numbered };
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EEXIST' || number >= maxNameAttempts) throw error;
      if (number === 0 && (await lstat(path)).isDirectory()) throw Object.assign(new Error(), { code: 'EISDIR' });
    }
  }
}

const newline = Buffer.from('\n');

/** Formats a line as `2026-11-23T21:04:11.123456789Z etcd1 | text`. */
function formatPlainLine({ at, cut }: LineCopy, text: Buffer, source: LogSource | null): Buffer {
  const before = `${formatLogTimestamp(at)} ${source === null ? '-' : formatLogSourceName(source)} | `;
  const after = cut > 0 ? Buffer.from(` … ${cut} bytes truncated\n`) : newline;
  return Buffer.concat([Buffer.from(before), text, after]);
}

const formatJsonLine = (line: LineCopy, text: Buffer, source: LogSource | null): Buffer =>
  Buffer.from(`${JSON.stringify(toJsonLogLine({ ...line, text: text.toString() }, source))}\n`);

export function describeSaveError(error: unknown, path: string): string {
  const code = (error as NodeJS.ErrnoException | null)?.code ?? '';
  if (code === 'ENOENT') return `cannot save the log: directory ${dirname(path)} not found`;
  const message = error instanceof Error ? error.message : String(error);
  return `cannot save to ${path}: ${reasons[code] ?? message}`;
}

const reasons: Readonly<Record<string, string>> = {
  EACCES: 'permission denied',
  EPERM: 'operation not permitted',
  EROFS: 'read-only file system',
  ENOSPC: 'no space left on device',
  EDQUOT: 'disk quota exceeded',
  EISDIR: 'is a directory',
  ENOTDIR: 'part of the path is not a directory',
  EEXIST: `the file and ${maxNameAttempts} numbered copies already exist`,
  ENAMETOOLONG: 'file name too long',
};
