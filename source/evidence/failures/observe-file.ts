/** Looks at the file that an error names: in the container, behind its mounts, and on the host. */
import { existsSync, readdirSync, statSync } from 'node:fs';
import { posix } from 'node:path';
import { StackError } from '../../base/errors.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import type { FileEntry, FileInspector } from '../../platform/files.ts';
import { isWithinFolder } from '../../platform/storage.ts';
import type { FileSubject } from './types.ts';

export type Mount = NonNullable<ContainerDetails['mounts']>[number];
export type FoundFile = Omit<FileEntry, 'isWhole' | 'modifiedAt' | 'size'> & { readonly path: string };
export type UserIds = { readonly uid: number; readonly gid: number };

/** A complaint is what the error says about the file, such as `missing`. It decides which optional facts are read. */
export type FileFacts = {
  /** Where it was expected, the likeliest first. */
  readonly paths: readonly string[];
  readonly file: FoundFile | null;
  /** For `missing`: the paths that the image has, but that a mount covers; null if the image was not searched. */
  readonly hidden?: readonly string[] | null;
  /** For `denied`: the existing folders on the way to it, outermost first, and the container's user. */
  readonly parents?: readonly FoundFile[];
  readonly user?: UserIds | null;
  /** For `missing`, if the file exists after all: the interpreter or dynamic loader that the container lacks. */
  readonly missingInterpreter?: string | null;
  /** For `format`, as in "exec format error": the engine's CPU architecture. */
  readonly architecture?: string;
};

export type FileAccess = Omit<FileInspector, 'findInImage' | 'readInStorage'> & {
  readonly findInImage: (imageId: string, paths: readonly string[]) => Promise<readonly string[] | null>;
  /** Whether the sources of bind mounts are paths of this machine. */
  readonly sharesHostFiles: boolean;
};

type ReadFile = (path: string) => Promise<FoundFile | null>;

/** The engine's default (moby oci/defaults.go). */
const defaultPath = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';

export const findMount = ({ mounts = [] }: ContainerDetails, path: string): Mount | undefined =>
  mounts.findLast(({ destination }) => isWithinFolder(path, destination));

/** Returns null if the engine cannot show the file. @throws StackError */
export async function observeFile(
  subject: FileSubject,
  details: ContainerDetails,
  access: FileAccess,
): Promise<FileFacts | null> {
  const paths = listPaths(subject, details);
  const [first] = paths;
  const isInMemory = (path: string): boolean =>
    /^\/(?:dev|proc|sys)\//.test(path) || findMount(details, path)?.type === 'tmpfs';
  if (first === undefined || paths.some(isInMemory)) return null;
  // The start failed at a mount. The engine sets up all mounts to read a file too, so only the host can be examined.
  if (details.startError?.includes('to rootfs'))
    return access.sharesHostFiles ? observeMountSource(first, details) : null;
  if (access.sharesHostFiles) requireMountSources(details);

  const read: ReadFile = async (path) => {
    const entry = await access.readEntry(details.container.id, path);
    return entry && { ...entry, path };
  };
  const file = await findFirst(paths, read);
  // A script is only a suspect: it was running, but the error is not about it.
  if (subject.kind === 'script') return { paths, file };
  if (subject.complaint === 'denied') {
    const parents = await Promise.all(listParents(file?.path ?? first).map(read));
    return { paths, file, parents: parents.filter((parent) => parent !== null), user: await readUser(details, read) };
  }
  if (subject.complaint === 'format') return { paths, file, architecture: await access.readArchitecture() };
  if (subject.complaint !== 'missing') return { paths, file };
  if (file !== null) return { paths, file, missingInterpreter: await findMissingInterpreter(file, read) };

  const mounted = paths.filter((path) => findMount(details, path) !== undefined);
  return { paths, file, hidden: mounted.length === 0 ? [] : await access.findInImage(details.imageId ?? '', mounted) };
}

/** Lists where the shell, Node.js or Python would look for the subject. */
function listPaths({ kind, name }: FileSubject, details: ContainerDetails): readonly string[] {
  const { env, workingDirectory: folder = '/' } = details;
  const searchPath = (env.PATH ?? defaultPath).split(':');
  const resolve = (...parts: readonly string[]): string => posix.resolve(folder, ...parts);
  if (kind === 'package')
    return [folder, ...listParents(folder).toReversed()].map((parent) => resolve(parent, 'node_modules', name));
  if (kind === 'module') {
    // Without its virtual environment, the system's Python runs, which lacks the packages.
    const environments = searchPath.filter((path) => /venv\/bin/.test(path) && findMount(details, path));
    return [resolve(name), resolve(`${name}.py`), ...environments.map((path) => resolve(path, 'python'))];
  }
  if (kind === 'path' || name.includes('/')) return [resolve(name)];
  // Package managers add their folder to the PATH of a script.
  return [...new Set([...searchPath, 'node_modules/.bin', '.'].map((parent) => resolve(parent, name)))];
}

function listParents(path: string): readonly string[] {
  const parent = posix.dirname(path);
  return parent === path ? [] : [...listParents(parent), parent];
}

async function findFirst(paths: readonly string[], read: ReadFile): Promise<FoundFile | null> {
  for (const path of paths) {
    const file = await read(path);
    if (file !== null) return file;
  }
  return null;
}

/**
 * Throws if the source of a bind mount is missing. To read a file, the engine would create a folder in its place, as it
 * does for a start (moby volume/mounts, Setup), and so change the user's project.
 */
function requireMountSources({ mounts = [], origin: { folder } }: ContainerDetails): void {
  for (const { source } of mounts) {
    if (source && folder && isWithinFolder(source, folder) && !existsSync(source))
      throw new StackError('precondition', `the mounted ${source} no longer exists`);
  }
}

function observeMountSource(path: string, details: ContainerDetails): FileFacts | null {
  const source = findMount(details, path)?.source ?? '';
  const stats = statSync(source, { throwIfNoEntry: false });
  if (!stats?.isDirectory()) return null;

  const { mode, uid, gid } = stats;
  const isEmpty = readdirSync(source).length === 0;
  return { paths: [path], file: { path, kind: 'folder', mode, uid, gid, isEmpty, head: Buffer.alloc(0) } };
}

/**
 * Returns the IDs of the container's user, or null if they are unknown. That includes root: a program that starts as
 * root and is denied access has changed to another user.
 */
async function readUser({ user = '' }: ContainerDetails, read: ReadFile): Promise<UserIds | null> {
  const [name = '', group] = user.split(':');
  if (['', '0', 'root'].includes(name)) return null;

  const passwd = await read('/etc/passwd');
  const accounts = (passwd?.head.toString() ?? '').split('\n').map((line) => line.split(':'));
  const [, , uid = name, gid = '0'] = accounts.find(([login, , id]) => login === name || id === name) ?? [];
  const isNumeric = (text = ''): boolean => /^\d+$/.test(text);
  return isNumeric(uid) ? { uid: Number(uid), gid: Number(isNumeric(group) ? group : gid) } : null;
}

/** The kernel reports a missing interpreter or dynamic loader as if the program were missing (execve(2), ENOENT). */
async function findMissingInterpreter({ head }: FoundFile, read: ReadFile): Promise<string | null> {
  const text = head.toString('latin1', 0, 4_096);
  const pattern = text.startsWith('ELF', 1) ? /(\/lib\w*\/ld-[\w.-]+)/ : /^#! *(\/\S+)/;
  const interpreter = pattern.exec(text)?.[1];
  return interpreter !== undefined && (await read(interpreter)) === null ? interpreter : null;
}
