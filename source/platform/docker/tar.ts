/** Reads the tar archives in which the engine returns a container's files. */
import { type TarField, type TarHeader, tarBlockBytes, tarFields, tarTypes } from '../tar.ts';

export type TarEntry =
  | { readonly kind: 'file'; readonly content: Buffer; readonly size: number }
  | { readonly kind: 'link'; readonly target: string };

type RawEntry = {
  readonly header: Buffer;
  readonly type: string;
  readonly size: number;
  readonly contentOffset: number;
};

const fileAndLinkTypes = [tarTypes.file, tarTypes.legacyFile, tarTypes.hardLink, tarTypes.symbolicLink];
/** pax headers, and GNU's long names. */
const extensionTypes = ['x', 'g', 'L', 'K'];

/** Returns the first file or symbolic link (POSIX ustar), or null. A truncated archive gives incomplete content. */
export function firstTarEntry(archive: Buffer): TarEntry | null {
  for (const { header, type, size, contentOffset } of readEntries(archive)) {
    if (type === tarTypes.symbolicLink) return { kind: 'link', target: readField(header, tarFields.linkTarget) };
    if (type === tarTypes.file || type === tarTypes.legacyFile)
      return { kind: 'file', content: archive.subarray(contentOffset, contentOffset + size), size };
  }
  return null;
}

/** The files and links directly inside the folder that was archived. */
export function listFilesInTarFolder(archive: Buffer): readonly string[] {
  const directChild = /^[^/]+\/([^/]+)$/; // FOLDER/NAME
  return [...readEntries(archive)]
    .filter(({ type }) => fileAndLinkTypes.includes(type))
    .map(({ header }) => directChild.exec(readField(header, tarFields.name))?.[1])
    .filter((name) => name !== undefined);
}

/** Leaves out the headers that only extend the next one. */
export function readTarHeaders(archive: Buffer): readonly (TarHeader & { readonly modifiedAt: number })[] {
  const readOctal = (header: Buffer, field: TarField): number => Number.parseInt(readField(header, field), 8);
  return [...readEntries(archive)]
    .filter(({ type }) => !extensionTypes.includes(type))
    .map(({ header, type }) => ({
      kind: toEntryKind(type),
      mode: readOctal(header, tarFields.mode),
      uid: readOctal(header, tarFields.uid),
      gid: readOctal(header, tarFields.gid),
      modifiedAt: readOctal(header, tarFields.modifiedAt) * 1_000,
    }));
}

function* readEntries(archive: Buffer): Generator<RawEntry> {
  let offset = 0;
  // A block of zeros marks the end of the archive.
  while (offset + tarBlockBytes <= archive.length && archive[offset] !== 0) {
    const header = archive.subarray(offset, offset + tarBlockBytes);
    const size = Number.parseInt(readField(header, tarFields.size).trim() || '0', 8);
    const type = String.fromCharCode(header[tarFields.type.offset] ?? 0);
    yield { header, type, size, contentOffset: offset + tarBlockBytes };
    offset += tarBlockBytes + Math.ceil(size / tarBlockBytes) * tarBlockBytes;
  }
}

function readField(header: Buffer, { offset, length }: TarField): string {
  const field = header.subarray(offset, offset + length);
  const end = field.indexOf(0);
  return field.subarray(0, end === -1 ? length : end).toString();
}

function toEntryKind(type: string): 'folder' | 'link' | 'file' {
  if (type === tarTypes.folder) return 'folder';
  return type === tarTypes.symbolicLink ? 'link' : 'file';
}
