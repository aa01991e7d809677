/** Opens, scans and streams the file of a restore, which may be SQL or an archive, with or without gzip. */
import { createReadStream } from 'node:fs';
import { open, stat } from 'node:fs/promises';
import type { Readable } from 'node:stream';
import { createGunzip } from 'node:zlib';
import { StackError } from '../../../base/errors.ts';
import { type ConversionOptions, convertArchive, convertArchiveSchema } from './dump-archive.ts';
import { DumpScanner, type DumpSummary } from './dump-summary.ts';
import type { PsqlTarget } from './restore-psql.ts';

const gzipMagicNumber = 0x1f8b;
const chunkBytes = 256 * 1024;
/** About how much larger the SQL is than a compressed archive. */
const archiveExpansion = 5;

/** Receives the number of the file's bytes that have been read so far, before any decompression. */
type OnRead = (bytes: number) => void;

/** Opens a dump for reading, and decompresses it if it has a gzip header, regardless of the file name. */
async function openDump(path: string, onRead: OnRead | undefined): Promise<Readable> {
  const head = Buffer.alloc(2);
  const handle = await open(path);
  await handle.read(head, 0, 2, 0).finally(() => handle.close());

  const file = createReadStream(path, { highWaterMark: chunkBytes });
  // Pause the stream, or this listener would start it flowing before there is a consumer.
  file.pause().on('data', () => onRead?.(file.bytesRead));
  if (head.readUInt16BE() !== gzipMagicNumber) return file;

  const gunzip = createGunzip({ chunkSize: chunkBytes });
  file.on('error', (error) => gunzip.destroy(error));
  gunzip.once('close', () => file.destroy());
  return file.pipe(gunzip);
}

/** `fileVersion` changes when the file changes. */
type FileFacts = { readonly fileVersion: string; readonly fileBytes: number };

/** @throws StackError `precondition` */
export async function inspectFile(path: string): Promise<FileFacts> {
  const file = await stat(path).catch((error: unknown) => {
    throw new StackError('precondition.unreadable-file', `cannot read ${path}`, { cause: error });
  });
  if (file.isDirectory())
    throw new StackError(
      'precondition.not-a-file',
      `${path} is a folder; pg_restore --file=FILE turns a dump's folder into a file`,
    );
  if (!file.isFile())
    throw new StackError('precondition.not-a-file', `${path} must be a regular file, because it is read twice`);
  return { fileVersion: [path, file.ino, file.size, file.mtimeMs].join(), fileBytes: file.size };
}

export type ScannedDump = DumpSummary & FileFacts & { readonly path: string };

/** Caches the scans of the last file, because the preview and the restore both check the same, possibly large, file. */
const scans = new Map<'file' | 'schema' | 'archive', ScannedDump>();

/** Scans `chunks`, unless this kind of scan is cached for the unchanged file. */
async function scanCached(
  kind: 'file' | 'schema' | 'archive',
  path: string,
  chunks: AsyncIterable<Buffer>,
  signal: AbortSignal | undefined,
): Promise<ScannedDump> {
  const { fileVersion, fileBytes } = await inspectFile(path);
  const cached = scans.get(kind);
  if (cached?.fileVersion === fileVersion) return cached;

  const scanner = new DumpScanner();
  for await (const chunk of chunks) {
    if (signal?.aborted) throw new StackError('precondition.interrupted', 'interrupted: nothing was changed');
    if (!scanner.push(chunk)) break;
  }
  scanner.end();

  const scanned = { ...scanner.summary(), path, fileVersion, fileBytes };
  scans.set(kind, scanned);
  return scanned;
}

/**
 * Scans a dump up to its end or first problem. For an archive, it only detects the format.
 * @throws StackError `precondition` on a read error or interruption
 */
export const scanDumpFile = (path: string, signal?: AbortSignal): Promise<ScannedDump> =>
  scanCached('file', path, readDumpChunks(path), signal);

/** With `isSchemaOnly`, the size is an estimate, and damaged rows go unnoticed. @throws StackError */
export async function scanArchive(server: PsqlTarget, path: string, options: ConversionOptions): Promise<ScannedDump> {
  const { isSchemaOnly, signal } = options;
  const chunks = isSchemaOnly
    ? convertArchiveSchema(server, readDumpChunks(path), signal)
    : readArchiveSql(server, path, signal);
  const dump = await scanCached(isSchemaOnly ? 'schema' : 'archive', path, chunks, signal);
  const bytes = isSchemaOnly ? archiveExpansion * dump.fileBytes : dump.bytes;
  return { ...dump, format: 'archive', bytes };
}

/**
 * Removes the carriage return that Windows or `docker exec -t` has put before each newline of a dump. Only one is
 * removed per newline, so a carriage return in the data survives.
 */
async function* withUnixLineEndings(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  // The header in the first chunk decides for the whole file.
  let hasCarriageReturns: boolean | undefined;
  let heldBack = '';
  for await (const chunk of chunks) {
    hasCarriageReturns ??= /^[^\0]*-- PostgreSQL database (cluster )?dump\r\n/.test(chunk.toString('latin1', 0, 100));
    if (!hasCarriageReturns) {
      yield chunk;
      continue;
    }
    const text = heldBack + chunk.toString('latin1');
    heldBack = text.endsWith('\r') ? '\r' : '';
    yield Buffer.from(text.replace(/\r(?=\n|$)/g, ''), 'latin1');
  }
}

export async function* readDumpChunks(path: string, onRead?: OnRead): AsyncGenerator<Buffer> {
  try {
    yield* withUnixLineEndings(await openDump(path, onRead));
  } catch (error) {
    throw new StackError('precondition.unreadable-file', `cannot read ${path} to the end`, { cause: error });
  }
}

export const readArchiveSql = (
  server: PsqlTarget,
  path: string,
  signal?: AbortSignal,
  onRead?: OnRead,
): AsyncGenerator<Buffer> => convertArchive(server, readDumpChunks(path, onRead), { signal });

/** Returns why the dump cannot be restored on this server version, or null. `server` is `server_version_num`. */
export function restoreVersionProblem(path: string, dump: Pick<DumpSummary, 'version'>, server: number): string | null {
  if (server < 130_000) return 'restore requires PostgreSQL 13 or newer';
  const serverMajor = Math.floor(server / 10_000);
  const isNewer = Number.parseInt(dump.version ?? '0', 10) > serverMajor;
  return isNewer ? `${path} is from PostgreSQL ${dump.version}, which is newer than the server (${serverMajor})` : null;
}
