import type { TarHeader } from './tar.ts';

/** A file with the beginning of its content, or a folder. */
export type FileEntry = TarHeader & { readonly head: Buffer; readonly isEmpty: boolean };

/** Looks at files without running a program, so the container may be stopped. Each call throws StackError. */
export type FileInspector = {
  /** Follows symbolic links, and returns null if the path is missing. It cannot see into a tmpfs, /dev, /proc or /sys. */
  readEntry(containerId: string, path: string): Promise<FileEntry | null>;
  /** Returns those of the paths that an image has. It creates a container, and removes it without starting it. */
  findInImage(imageId: string, paths: readonly string[]): Promise<readonly string[]>;
  /** Returns the engine's processor, such as `amd64`. */
  readArchitecture(): Promise<string>;
};
