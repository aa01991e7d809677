/** Reads and writes tar archives. The library is loaded on first use, because most runs read no archive. */
import type { Readable } from 'node:stream';
import type { Header } from 'tar-stream';
import { StackError } from '../base/errors.ts';

export type TarHeader = {
  /** A `link` is a symbolic link. Hard links, devices and pipes count as files. */
  readonly kind: 'file' | 'folder' | 'link';
  readonly mode: number;
  readonly uid: number;
  readonly gid: number;
};

export type TarEntry = Readonly<Pick<Header, 'name' | 'type' | 'linkname' | 'size'>> & {
  readonly header: TarHeader & { readonly modifiedAt: number };
  /** Shorter than `size` if the archive is truncated. */
  readonly content: Buffer;
};

export type NewTarEntry = TarHeader & { readonly name: string; readonly content?: Buffer };

const loadLibrary = () => import('./tar-library.ts');

const headerBytes = 512;
/** The library neither writes a larger id by itself, nor applies the PAX header that holds one. */
const maxPlainId = 0o777777;

/** Reads an archive, or the beginning of one. @throws StackError `garbage` */
export async function readTarEntries(archive: Buffer): Promise<readonly TarEntry[]> {
  const { extract } = await loadLibrary();
  const entries: TarEntry[] = [];
  const reader = extract();
  reader.on('entry', (header, source, next) => {
    // The stream of a truncated entry may fail before it has passed on its data.
    entries.push(toEntry(header, archive.subarray(source.offset + headerBytes)));
    source.on('end', next).resume();
  });

  const cause = await new Promise<Error | undefined>((resolve) => {
    reader.on('error', resolve).on('finish', () => resolve(undefined));
    reader.end(archive);
  });
  if (cause === undefined || cause.message === 'Unexpected end of data') return entries;
  throw new StackError('garbage', `the engine sent an invalid archive: ${cause.message}`, { cause });
}

/**
 * Passes the content of an archive's first entry to `scan`, if that is a file. Returns that entry, or else the first two,
 * without content. Closes the stream.
 */
export async function scanTarArchive(
  archive: Readable,
  scan: (chunks: AsyncIterable<Buffer>) => Promise<void>,
): Promise<readonly TarEntry[]> {
  // An error while the library loads must not go unhandled.
  const failure = new Promise<Error>((resolve) => archive.on('error', resolve));
  try {
    const reader = (await loadLibrary()).extract();
    void failure.then((error) => reader.destroy(error));
    archive.pipe(reader);

    const entries: TarEntry[] = [];
    for await (const source of reader) {
      entries.push(toEntry(source.header, Buffer.alloc(0)));
      const isFirstFile = entries.length === 1 && source.header.type === 'file';
      if (isFirstFile) await scan(source as AsyncIterable<Buffer>);
      if (isFirstFile || entries.length === 2) break;
      source.resume();
    }
    return entries;
  } finally {
    archive.destroy();
  }
}

function toEntry({ name, type, linkname, size, mode, mtime, ...header }: Header, rest: Buffer): TarEntry {
  const { uid = header.uid, gid = header.gid } = (header.pax ?? {}) as Readonly<Record<string, string>>;
  const kind = type === 'directory' ? 'folder' : type === 'symlink' ? 'link' : 'file';
  return {
    name,
    type,
    linkname,
    size,
    header: { kind, mode, uid: Number(uid), gid: Number(gid), modifiedAt: mtime.getTime() },
    content: rest.subarray(0, size),
  };
}

export async function createTarArchive(entries: readonly NewTarEntry[]): Promise<Buffer> {
  const { pack } = await loadLibrary();
  const archive = pack();
  for (const { kind, name, mode, uid, gid, content = '' } of entries) {
    const pax = Math.max(uid, gid) > maxPlainId ? { uid, gid } : null;
    archive.entry({ name, mode, uid, gid, pax, type: kind === 'folder' ? 'directory' : 'file' }, content);
  }
  archive.finalize();

  const chunks: Buffer[] = [];
  for await (const chunk of archive as AsyncIterable<Buffer>) chunks.push(chunk);
  return Buffer.concat(chunks);
}
