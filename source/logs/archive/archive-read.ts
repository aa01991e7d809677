import { createReadStream } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { constants, createGunzip } from 'node:zlib';
import { StackError } from '../../base/errors.ts';
import type { LineKind, LogTimestamp } from '../types.ts';
import {
  type ArchiveFile,
  type ArchiveHeader,
  compareArchiveFiles,
  createArchiveLineParser,
  parseArchiveFileName,
  parseArchiveHeader,
} from './archive-format.ts';

/** The archive files of one container, oldest first. `isMasked` is true if it is true of them all. */
export type ArchivedSource = ArchiveHeader & { readonly files: readonly ArchiveFile[] };

export type LogArchive = {
  readonly dir: string;
  /** Sorted by service, then by container. */
  readonly sources: readonly ArchivedSource[];
  /** Names of the files in the directory that are not log archive files. */
  readonly otherFiles: readonly string[];
};

/** Lists the log archive in a directory. Throws StackError `precondition` if the directory cannot be read. */
export async function listLogArchive(dir: string): Promise<LogArchive> {
  const entries = await readdir(dir, { withFileTypes: true }).catch((cause: unknown) => {
    const message = `cannot read ${dir}: --from requires a directory written by --archive`;
    throw new StackError('precondition.cannot-read', message, { cause });
  });
  const sources = new Map<string, ArchiveHeader & { files: ArchiveFile[] }>();
  const otherFiles: string[] = [];

  for (const { name } of entries.filter((entry) => entry.isFile())) {
    const file = parseArchiveFileName(name);
    const header = file === null ? null : await readHeader(join(dir, name));
    if (header === 'empty') continue;
    if (file === null || header === null) {
      otherFiles.push(name);
      continue;
    }

    const key = `${header.service} ${header.container}`;
    const { files = [], isMasked = true } = sources.get(key) ?? {};
    files.push(file);
    sources.set(key, { ...header, files, isMasked: isMasked && header.isMasked });
  }

  for (const { files } of sources.values()) files.sort(compareArchiveFiles);
  const ordered = [...sources].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, source]) => source);
  return { dir, sources: ordered, otherFiles: otherFiles.sort() };
}

/** Returns a file's header, null if it is not an archive file, or 'empty' if no line has been written to it. */
async function readHeader(path: string): Promise<ArchiveHeader | null | 'empty'> {
  let header: ArchiveHeader | null | 'empty' = 'empty';
  const readError = await readLines(path, (bytes, from, to) => {
    header = parseArchiveHeader(Buffer.from(bytes.subarray(from, to)).toString());
    return false;
  });
  return readError === null ? header : null;
}

export type ArchiveReadOptions = {
  readonly dir: string;
  readonly files: readonly ArchiveFile[];
  readonly since: LogTimestamp | null;
  /** Reads only the last N lines; null reads all. */
  readonly tail: number | null;
  readonly line: (at: LogTimestamp, kind: LineKind, text: Uint8Array) => void;
  /** Awaited after each chunk. It resolves when the consumer can take more lines. */
  readonly ready: () => Promise<void>;
  /** Prints a one-line warning about a file that cannot be read to its end. */
  readonly print: (line: string) => void;
  readonly signal: AbortSignal;
};

/** Reads the archived lines of one container in the order they were written, oldest first. */
export async function readArchivedLines(options: ArchiveReadOptions): Promise<void> {
  const { dir, since, tail, line, ready, print, signal } = options;
  const files = options.files.filter((_, index) => {
    // Skip a file if the next one starts before `since`. The extra second allows for lines that are out of order.
    const next = options.files[index + 1];
    return since === null || next === undefined || next.startedAt + 1_000 >= since.ms;
  });
  const isInRange = (at: LogTimestamp): boolean =>
    since === null || at.ms > since.ms || (at.ms === since.ms && at.ns >= since.ns);

  let firstFile = 0;
  let linesToSkip = 0;
  if (tail !== null) {
    if (tail === 0) return;

    // Go back from the newest file until the files hold enough lines.
    let available = 0;
    firstFile = files.length;
    while (firstFile > 0 && available < tail) {
      firstFile -= 1;
      available += await countLines(files[firstFile]?.name ?? '');
    }
    linesToSkip = Math.max(0, available - tail);
  }

  const read = createArchiveLineParser((at, kind, text) => {
    if (!isInRange(at)) return;
    if (linesToSkip > 0) linesToSkip -= 1;
    else line(at, kind, text);
  });
  for (const { name } of files.slice(firstFile)) {
    if (signal.aborted) return;
    const readError = await readFile(name, read, ready);
    if (readError !== null) print(`${name} is damaged (${readError}); skipping the rest of the file`);
  }

  function readFile(name: string, reader: typeof read, onChunk?: typeof ready): Promise<string | null> {
    const onLine = (bytes: Uint8Array, from: number, to: number): boolean => {
      reader(bytes, from, to);
      return !signal.aborted;
    };
    return readLines(join(dir, name), onLine, onChunk);
  }

  async function countLines(name: string): Promise<number> {
    let lines = 0;
    const reader = createArchiveLineParser((at) => {
      if (isInRange(at)) lines += 1;
    });
    await readFile(name, reader);
    return lines;
  }
}

/** Far larger than the longest line that the archive writer produces. */
const maxLineBytes = 8 * 2 ** 20;
const lineFeed = 10;

/**
 * Calls `onLine` for each line of a gzip file, without the newline, until it returns false. A file truncated by a killed
 * writer is not an error; an unterminated last line is ignored. Resolves with the read error's message, or null.
 */
async function readLines(
  path: string,
  onLine: (bytes: Uint8Array, from: number, to: number) => boolean,
  ready: () => Promise<void> = async () => {},
): Promise<string | null> {
  // The pieces of an unfinished line are joined once, so that a long line takes linear time.
  const pieces: Uint8Array[] = [];
  let pendingBytes = 0;
  const file = createReadStream(path);
  const gunzip = createGunzip({ finishFlush: constants.Z_SYNC_FLUSH });
  file.on('error', (error) => gunzip.destroy(error));

  try {
    for await (const chunk of file.pipe(gunzip) as AsyncIterable<Buffer>) {
      let start = 0;
      for (let end = chunk.indexOf(lineFeed); end >= 0; end = chunk.indexOf(lineFeed, start)) {
        const whole = pieces.length === 0 ? null : Buffer.concat([...pieces.splice(0), chunk.subarray(start, end)]);
        pendingBytes = 0;
        const shouldContinue = whole === null ? onLine(chunk, start, end) : onLine(whole, 0, whole.length);
        if (!shouldContinue) return null;
        start = end + 1;
      }

      pieces.push(chunk.subarray(start));
      pendingBytes += chunk.length - start;
      if (pendingBytes > maxLineBytes) return `a line is longer than ${maxLineBytes / 2 ** 20} MiB`;
      await ready();
    }
    return null;
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  } finally {
    file.destroy();
  }
}
