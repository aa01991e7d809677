import type { TarHeader } from './tar.ts';

/** A file with the beginning of its content, or a folder. */
export type FileEntry = TarHeader & {
  readonly head: Buffer;
  readonly isEmpty: boolean;
  /** In bytes; 0 for a folder. */
  readonly size: number;
  /** `head` is all of the file. */
  readonly isWhole: boolean;
  /** In epoch ms, rounded to a second. */
  readonly modifiedAt: number;
};

/** Gets a file's content piece by piece, and may stop early. If the read is repeated, it is called again from the start. */
export type ScanFile = (chunks: AsyncIterable<Buffer>) => Promise<void>;
/** How many bytes to keep as `head`, or a function that gets the content instead, so that a large file is never kept. */
export type FileReading = number | ScanFile;

/** A file at `subpath` of the volume or the host's folder `source`, which a container mounts at `target`. */
export type StoredFile = Readonly<Record<'type' | 'source' | 'subpath' | 'target', string>>;
export type HelperImage = { readonly id: string; readonly volumes: readonly string[] };

/** Looks at files without running a program, so the container may be stopped. Each call throws StackError. */
export type FileInspector = {
  /** Follows symbolic links, and returns null if the path is missing. It cannot see into a tmpfs, /dev, /proc or /sys. */
  readEntry(containerId: string, path: string, reading?: FileReading): Promise<FileEntry | null>;
  /** Returns those of the paths that an image has. It creates a container, and removes it without starting it. */
  findInImage(imageId: string, paths: readonly string[]): Promise<readonly string[]>;
  /** Like `readEntry`, in a temporary container. A string is a path in the image. A file whose mount is missing gives null. */
  readInStorage(
    image: HelperImage,
    files: readonly (StoredFile | string)[],
    reading: FileReading,
  ): Promise<readonly (FileEntry | null)[]>;
  /** Returns the engine's CPU architecture, such as `amd64`. */
  readArchitecture(): Promise<string>;
};
