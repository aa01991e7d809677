/** Reads files from containers, images and volumes through the engine's archive API, without running a program. */
import { posix } from 'node:path';
import type Docker from 'dockerode';
import { StackError } from '../../base/errors.ts';
import type { FileEntry, FileInspector, FileReading, HelperImage, StoredFile } from '../files.ts';
import { readTarEntries } from '../tar.ts';
import { createdAtLabel, removeHelper, removeOrphanedHelpers } from './control.ts';
import { helperContainerLabel } from './details.ts';
import { getJson, sendMutatingRequest } from './request.ts';
import { headBytes, isVolumeInMemory, readArchiveHead, scanArchive } from './volumes.ts';

const timeoutMs = 10_000;
const maxLinks = 8;
/** Labels our helpers instead of a project name, so that a drill does not remove them as its own orphaned helpers. */
const helperOwner = 'paws-top.image-files';
/** Only a helper older than this is removed as an orphan, because another process may still be reading from a newer one. */
const helperLifetimeMs = 3 * timeoutMs;

export function createFileInspector(docker: Docker): FileInspector {
  return {
    readEntry: (id, path, reading = headBytes) => readEntry(docker, id, path, reading),
    findInImage: (imageId, paths) => findInImage(docker, imageId, paths),
    readInStorage: (image, files, reading) => readInStorage(docker, image, files, reading),
    async readArchitecture() {
      const response = await getJson(docker, { operation: 'version', path: '/version', timeoutMs });
      return (response as { Arch?: string }).Arch ?? '';
    },
  };
}

/** Whether Docker or Podman reports that a mount's volume or folder does not exist, as before the first start. */
const isMissingSource = (error: unknown): boolean =>
  error instanceof StackError &&
  /no such volume|source path does not exist|statfs .*no such file/i.test(String(error.cause));

async function readArchive(docker: Docker, id: string, path: string, reading: FileReading) {
  if (typeof reading === 'function') {
    const entries = await scanArchive(docker, id, path, reading);
    return entries && { entries, isWhole: false };
  }
  const archive = await readArchiveHead(docker, id, path, reading);
  return archive && { entries: await readTarEntries(archive), isWhole: archive.length < reading };
}

async function readEntry(
  docker: Docker,
  id: string,
  path: string,
  reading: FileReading,
  linksLeft = maxLinks,
): Promise<FileEntry | null> {
  const archive = await readArchive(docker, id, path, reading);
  if (archive === null) return null;

  const { isWhole, entries } = archive;
  const [entry, child] = entries;
  if (entry?.type === 'directory')
    return { ...entry.header, isWhole, size: 0, head: Buffer.alloc(0), isEmpty: child === undefined };

  if (entry?.type === 'symlink' && linksLeft > 0)
    return readEntry(docker, id, posix.resolve(posix.dirname(path), entry.linkname), reading, linksLeft - 1);
  if (entry?.type !== 'file')
    throw new StackError('rejected.not-a-file', `${path} in the container is neither a file nor a folder`);
  return { ...entry.header, isWhole, size: entry.size, head: entry.content, isEmpty: entry.size === 0 };
}

async function findInImage(docker: Docker, imageId: string, paths: readonly string[]): Promise<readonly string[]> {
  const read = (id: string) => Promise.all(paths.map((path) => readArchiveHead(docker, id, path)));
  const archives = await withHelper(docker, imageId, [], read);
  return paths.filter((_, index) => archives[index] !== null);
}

/**
 * Reads files from volumes and bind mounts (`StoredFile`), and from the image (a string, which is the path). Each mount
 * gets its own helper container, because a single missing mount source makes creating the container fail.
 */
async function readInStorage(
  docker: Docker,
  image: HelperImage,
  files: readonly (StoredFile | string)[],
  reading: FileReading,
): Promise<readonly (FileEntry | null)[]> {
  const entries = new Map<StoredFile | string, FileEntry | null>();
  const byMount = Map.groupBy(files, (file) => (typeof file === 'string' ? null : file.target));
  for (const group of byMount.values()) {
    const found = await readInMount(docker, image, group, reading).catch((error: unknown) => {
      if (isMissingSource(error)) return [];
      throw error;
    });
    for (const [index, file] of group.entries()) entries.set(file, found[index] ?? null);
  }
  return files.map((file) => entries.get(file) ?? null);
}

/** All `files` are in one mount, or all are in the image. */
async function readInMount(
  docker: Docker,
  image: HelperImage,
  files: readonly (StoredFile | string)[],
  reading: FileReading,
): Promise<readonly (FileEntry | null)[]> {
  // Mount a tmpfs at each of the image's VOLUME paths, or the engine would create a volume there (moby daemon/create_unix.go).
  const mounts = new Map<string, object>(image.volumes.map((path) => [posix.resolve('/', path), { Type: 'tmpfs' }]));
  const [first] = files;
  const isInMount = typeof first === 'object';
  if (isInMount) {
    const { type, source, target } = first;
    // A volume in memory would be empty in the helper. The test also throws for a missing volume, which a mount would create.
    if (type === 'volume' && (await isVolumeInMemory(docker, source))) return files.map(() => null);
    const options = type === 'volume' ? { VolumeOptions: { NoCopy: true } } : {};
    mounts.set(target, { Type: type, Source: source, ReadOnly: true, ...options });
  }

  const specs = [...mounts].map(([target, mount]) => ({ ...mount, Target: target }));
  const paths = files.map((file) => (typeof file === 'string' ? file : posix.join(file.target, file.subpath)));
  const read = (id: string) => Promise.all(paths.map((path) => readEntry(docker, id, path, reading)));
  return withHelper(docker, image.id, specs, read);
}

/** Creates a temporary container for `read`, but never starts it. The API can read files only from a container. */
async function withHelper<Result>(
  docker: Docker,
  imageId: string,
  mounts: readonly object[],
  read: (id: string) => Promise<Result>,
): Promise<Result> {
  await removeOrphanedHelpers(docker, helperOwner, helperLifetimeMs);
  const body = {
    Image: imageId,
    Entrypoint: ['never-started'],
    // Clear the project label, which the helper would inherit from an image that Compose has built.
    Labels: {
      [helperContainerLabel]: helperOwner,
      [createdAtLabel]: `${Date.now()}`,
      'com.docker.compose.project': '',
    },
    HostConfig: { NetworkMode: 'none', AutoRemove: true, Mounts: mounts },
  };
  const call = { method: 'POST', operation: 'create helper', path: '/containers/create', body, timeoutMs } as const;
  const { Id } = (await sendMutatingRequest(docker, call)) as { Id: string };
  try {
    return await read(Id);
  } finally {
    await removeHelper(docker, `/containers/${Id}`);
  }
}
