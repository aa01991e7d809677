import { createWriteStream } from 'node:fs';
import { mkdir, open, readdir, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { finished } from 'node:stream/promises';
import { constants, createGzip, type Gzip } from 'node:zlib';
import { ignoreError } from '../../base/debug.ts';
import type { LogLine } from '../types.ts';
import {
  type ArchiveHeader,
  compareArchiveFiles,
  formatArchiveFileName,
  formatArchiveHeader,
  formatLogTimestamp,
  parseArchiveFileName,
} from './archive-format.ts';

export type ArchiveWriterOptions = {
  readonly dir: string;
  /** Maximum total size of the archive files, in bytes. */
  readonly limit: number;
  readonly sourceOf: (source: number) => ArchiveHeader;
  /** Prints a one-line notice about files that were removed to stay below the limit. */
  readonly print: (line: string) => void;
  /** A file is rotated after this many uncompressed bytes or this many ms. Defaults: 8 MiB, 1 h. */
  readonly rotateBytes?: number;
  readonly rotateMs?: number;
  readonly now?: () => number;
};

export type ArchiveWriter = {
  /** Copies the line. Returns false if the write backlog is full; `written` resolves once it has drained. */
  add(line: LogLine): boolean;
  written(): Promise<void>;
  /**
   * Writes all buffered lines to disk so that they survive a process exit, rotates the files that are due, and removes
   * the oldest files beyond the size limit. Call it once per second.
   */
  flush(): Promise<void>;
  close(): Promise<void>;
};

type OpenArchiveFile = Readonly<{ name: string; gzip: Gzip; closed: Promise<void>; openedAt: number }>;

/** One source's lines collect in `pending`, and are then queued for writing to its `current` file. */
type SourceOutput = {
  readonly header: ArchiveHeader;
  /** Formatted lines waiting to be written, in bytes 0 to `pendingBytes`. */
  pending: Buffer;
  pendingBytes: number;
  /** Timestamp of the first pending line, in epoch ms. */
  pendingSince: number;
  current: OpenArchiveFile | null;
  /** How much was written to the current file. */
  uncompressedBytes: number;
};

const pendingBufferBytes = 64 * 1024;
/** Size of the write backlog at which `add` signals backpressure. */
const maxBacklogBytes = 8 * 2 ** 20;

/** Creates the directory and returns a writer that stores each source's lines in a series of gzip files. */
export async function openArchiveWriter(options: ArchiveWriterOptions): Promise<ArchiveWriter> {
  await mkdir(options.dir, { recursive: true, mode: 0o700 });
  return new GzipArchiveWriter(options);
}

class GzipArchiveWriter implements ArchiveWriter {
  readonly #options: ArchiveWriterOptions;
  readonly #now: () => number;
  readonly #outputs = new Map<number, SourceOutput>();
  #backlogBytes = 0;
  #failure: unknown = null;
  /** The end of the queue in which the file operations of all sources run, one at a time. */
  #work: Promise<void> = Promise.resolve();

  constructor(options: ArchiveWriterOptions) {
    this.#options = options;
    this.#now = options.now ?? Date.now;
  }

  add({ source, kind, at, text, cut }: LogLine): boolean {
    const output = this.#getOrCreateOutput(source);
    const head = `${formatLogTimestamp(at)} ${kind} `;
    const tail = cut === 0 ? '\n' : ` … ${cut} bytes left out\n`;
    const length = head.length + text.length + Buffer.byteLength(tail);
    if (output.pendingBytes + length > output.pending.length) {
      this.#submitPending(output);
      if (length > output.pending.length) output.pending = Buffer.allocUnsafeSlow(length);
    }

    if (output.pendingBytes === 0) output.pendingSince = at.ms;
    output.pendingBytes += output.pending.write(head, output.pendingBytes, 'latin1');
    output.pending.set(text, output.pendingBytes);
    output.pendingBytes += text.length;
    output.pendingBytes += output.pending.write(tail, output.pendingBytes);
    return this.#backlogBytes < maxBacklogBytes;
  }

  async written(): Promise<void> {
    await this.#work;
    if (this.#failure !== null) throw this.#failure;
  }

  flush(): Promise<void> {
    return this.#flushOutputs((output) => (this.#isOld(output) ? this.#closeFile(output) : syncFile(output)));
  }

  close(): Promise<void> {
    return this.#flushOutputs((output) => this.#closeFile(output));
  }

  /** The size at which a file is rotated. Open files cannot be deleted, so together they must stay well below the limit. */
  #maxUncompressedBytes(): number {
    const { limit, rotateBytes = 8 * 2 ** 20 } = this.#options;
    return Math.min(rotateBytes, Math.max(64 * 1024, limit / (2 * this.#outputs.size)));
  }

  #isOld({ current }: SourceOutput): boolean {
    const { rotateMs = 3_600_000 } = this.#options;
    return current !== null && this.#now() - current.openedAt >= rotateMs;
  }

  #getOrCreateOutput(source: number): SourceOutput {
    const existing = this.#outputs.get(source);
    if (existing !== undefined) return existing;

    const pending = Buffer.allocUnsafeSlow(pendingBufferBytes);
    const output: SourceOutput = {
      header: this.#options.sourceOf(source),
      pending,
      pendingBytes: 0,
      pendingSince: 0,
      current: null,
      uncompressedBytes: 0,
    };
    this.#outputs.set(source, output);
    return output;
  }

  /** Queues a write step. The first error is stored and later thrown by `written`, `flush` and `close`. */
  #enqueue(step: () => Promise<void>): Promise<void> {
    this.#work = this.#work.then(step).catch((error: unknown) => {
      this.#failure ??= error;
    });
    return this.#work;
  }

  #submitPending(output: SourceOutput): void {
    if (output.pendingBytes === 0) return;

    const bytes = output.pending.subarray(0, output.pendingBytes);
    const { pendingSince } = output;
    output.pending = Buffer.allocUnsafeSlow(pendingBufferBytes);
    output.pendingBytes = 0;
    this.#backlogBytes += bytes.length;

    void this.#enqueue(async () => {
      try {
        output.current ??= await this.#openFile(output.header, pendingSince);
        output.uncompressedBytes += bytes.length;
        await new Promise<void>((resolve, reject) => {
          output.current?.gzip.write(bytes, (error) => (error ? reject(error) : resolve()));
        });
        if (output.uncompressedBytes >= this.#maxUncompressedBytes()) await this.#closeFile(output);
      } finally {
        this.#backlogBytes -= bytes.length;
      }
    });
  }

  /** Creates a file, and never overwrites one: if its name is taken, the next copy number is tried. */
  async #openFile(header: ArchiveHeader, startedAt: number): Promise<OpenArchiveFile> {
    for (let copy = 0; ; copy++) {
      const name = formatArchiveFileName(header.service, startedAt, copy);
      try {
        const file = await open(join(this.#options.dir, name), 'wx', 0o600);
        const gzip = createGzip();
        const closed = finished(gzip.pipe(createWriteStream('', { fd: file })));
        closed.catch((error: unknown) => {
          this.#failure ??= error;
          gzip.destroy();
        });
        gzip.write(formatArchiveHeader(header));
        return { name, gzip, closed, openedAt: this.#now() };
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error;
      }
    }
  }

  async #closeFile(output: SourceOutput): Promise<void> {
    const { current } = output;
    output.current = null;
    output.uncompressedBytes = 0;
    current?.gzip.end();
    await current?.closed;
  }

  /** Closes the open files that someone has deleted, and removes the oldest files until the archive fits its limit. */
  async #prune(): Promise<void> {
    const { dir, limit, print } = this.#options;
    const names = await readdir(dir);
    for (const output of this.#outputs.values()) {
      const { current } = output;
      if (current === null || names.includes(current.name)) continue;
      print(`${current.name} was deleted while it was being written; continuing in a new file`);
      await this.#closeFile(output);
    }

    const files = names.map(parseArchiveFileName).filter((file) => file !== null);
    const sized = await Promise.all(
      files.map(async (file) => {
        const stats = await stat(join(dir, file.name)).catch(ignoreError('read the size of an archive file', null));
        return { file, bytes: stats?.size ?? 0 };
      }),
    );

    let excessBytes = sized.reduce((sum, { bytes }) => sum + bytes, 0) - limit;
    const openNames = new Set([...this.#outputs.values()].map(({ current }) => current?.name));
    const removal = { count: 0, bytes: 0, lastStartedAt: 0 };

    for (const { file, bytes } of sized.sort((a, b) => compareArchiveFiles(a.file, b.file))) {
      if (excessBytes <= 0) break;
      if (openNames.has(file.name)) continue;

      await rm(join(dir, file.name), { force: true });
      excessBytes -= bytes;
      removal.bytes += bytes;
      removal.count += 1;
      removal.lastStartedAt = file.startedAt;
    }

    if (removal.count > 0) print(describeRemoval(removal, limit));
  }

  /** Writes all pending lines, runs `step` for each source, and then prunes the archive. */
  async #flushOutputs(step: (output: SourceOutput) => Promise<void>): Promise<void> {
    for (const output of this.#outputs.values()) this.#submitPending(output);
    await this.#enqueue(async () => {
      for (const output of this.#outputs.values()) await step(output);
      await this.#prune();
    });
    if (this.#failure !== null) throw this.#failure;
  }
}

async function syncFile({ current }: SourceOutput): Promise<void> {
  if (current === null) return;
  await new Promise<void>((resolve) => current.gzip.flush(constants.Z_SYNC_FLUSH, resolve));
}

type Removal = Readonly<{ count: number; bytes: number; lastStartedAt: number }>;

function describeRemoval({ count, bytes, lastStartedAt }: Removal, limit: number): string {
  const files = count === 1 ? 'the oldest file' : `the ${count} oldest files`;
  const details = `${formatMebibytes(bytes)}, the last one started at ${new Date(lastStartedAt).toISOString()}`;
  return `removed ${files} (${details}) to stay within the limit of ${formatMebibytes(limit)}`;
}

function formatMebibytes(bytes: number): string {
  const mebibytes = bytes / 2 ** 20;
  const decimals = mebibytes < 10 ? 1 : 0;
  return `${mebibytes.toFixed(decimals)} MiB`;
}
