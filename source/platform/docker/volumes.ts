/** Requests about a container's volumes and the files in them. */
import { posix } from 'node:path';
import type Docker from 'dockerode';
import { StackError } from '../../base/errors.ts';
import type { ScanFile } from '../files.ts';
import { isNotFoundError } from '../platform.ts';
import { createTarArchive, readTarEntries, scanTarArchive, type TarEntry, type TarHeader } from '../tar.ts';
import { getBytes, getJson, getStream, withEngineTimeout } from './request.ts';

const timeoutMs = 5_000;
/** Deleting a large database takes a while. */
const deleteTimeoutMs = 120_000;
/** The engine walks through all files of the image. */
const compareTimeoutMs = 60_000;
/** Includes the work on the file's content. */
const scanTimeoutMs = 30_000;
/** Enough for the first entries of an archive. */
export const headBytes = 8_192;

export async function isVolumeInMemory(docker: Docker, name: string): Promise<boolean> {
  const call = { operation: 'inspect volume', path: `/volumes/${encodeURIComponent(name)}`, timeoutMs };
  const { Options } = (await getJson(docker, call)) as { Options?: Readonly<Record<string, string>> | null };
  return Options?.type === 'tmpfs' || Options?.type === 'ramfs';
}

const toArchiveCall = (id: string, path: string) => ({
  operation: 'list folder',
  path: `/containers/${encodeURIComponent(id)}/archive`,
  query: { path },
  timeoutMs,
});

function nullIfMissing(error: unknown): null {
  if (isNotFoundError(error)) return null;
  throw error;
}

/** Returns the beginning of a path's archive; null if the path is missing. */
export function readArchiveHead(
  docker: Docker,
  id: string,
  path: string,
  maxBytes = headBytes,
): Promise<Buffer | null> {
  return getBytes(docker, toArchiveCall(id, path), maxBytes).catch(nullIfMissing);
}

/** Passes a file's content to `scan`, and returns the archive's first entries; null if the path is missing. */
export function scanArchive(
  docker: Docker,
  id: string,
  path: string,
  scan: ScanFile,
): Promise<readonly TarEntry[] | null> {
  const call = toArchiveCall(id, path);
  const read = async (signal: AbortSignal) => scanTarArchive(await getStream(docker, call, signal), scan);
  return withEngineTimeout(call.operation, scanTimeoutMs, read).catch(nullIfMissing);
}

/** Returns the path's own entry and the first of those below it; none if it is missing. */
async function readFirstEntries(docker: Docker, id: string, path: string): Promise<readonly TarHeader[]> {
  const archive = await readArchiveHead(docker, id, path);
  return archive === null ? [] : (await readTarEntries(archive)).map(({ header }) => header);
}

/** Whether a folder has no files. Subfolders and links do not count, because a new volume may get them from its image. */
export async function isFolderEmpty(docker: Docker, id: string, path: string): Promise<boolean> {
  const archive = await readArchiveHead(docker, id, path);
  if (archive === null) return true;

  const [root, ...contents] = await readTarEntries(archive);
  const isWholeArchive = archive.length < headBytes;
  return isWholeArchive && root?.header.kind === 'folder' && contents.every(({ header }) => header.kind !== 'file');
}

/** `Kind` 2 is a deleted path, and the answer is null if nothing has changed (Engine API, ContainerChanges). */
export async function listWrittenPaths(docker: Docker, id: string): Promise<readonly string[]> {
  const path = `/containers/${encodeURIComponent(id)}/changes`;
  const changes = await getJson(docker, { operation: 'list written files', path, timeoutMs: compareTimeoutMs });
  return ((changes ?? []) as readonly { Path: string; Kind: number }[])
    .filter(({ Kind }) => Kind !== 2)
    .map(({ Path }) => Path);
}

/**
 * Empties a folder by uploading a file of the same name over it, and then a folder with the old owner and mode. The API
 * cannot delete files, but an extracted file replaces a folder with all its contents (moby pkg/archive, Unpack).
 */
export async function emptyFolder(docker: Docker, id: string, path: string): Promise<void> {
  const [folder] = await readFirstEntries(docker, id, path);
  if (folder === undefined) return;
  if (folder.kind === 'link')
    throw new StackError('precondition.not-emptied', `cannot empty ${path}: it is a symbolic link; empty it yourself`);

  for (const kind of ['file', 'folder'] as const) {
    const archive = await createTarArchive([{ ...folder, kind, name: posix.basename(path) }]);
    await withEngineTimeout(`empty ${path}`, deleteTimeoutMs, () =>
      docker.getContainer(id).putArchive(archive, { path: posix.dirname(path) }),
    );
  }

  const left = await readFirstEntries(docker, id, path);
  if (left.length !== 1 || left[0]?.kind !== 'folder')
    throw new StackError('rejected.not-emptied', `the engine did not empty ${path}; empty it yourself`);
}
