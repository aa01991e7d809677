/**
 * Finds the data of a store whose configuration file names another directory than its command and its variables do. It
 * looks at what the server has written, and so needs to know no format of such files.
 */
import { posix } from 'node:path';
import { fallbackOnStackError } from '../base/errors.ts';
import type { ContainerDetails } from '../platform/container.ts';
import type { Platform } from '../platform/platform.ts';
import { isWithinFolder } from '../platform/storage.ts';
import { findDataDirectory, isReproduciblePath, nameStore, needsOwnDirectory } from './directories.ts';
import { listMarkedDirectories } from './markers.ts';

/** Returns the directory that the command and the variables name; null unless it is a store's server that has run. */
function findDeclaredDirectory(details: ContainerDetails): string | null {
  const hasRunStore = nameStore(details) !== undefined && details.container.state !== 'created';
  return hasRunStore && needsOwnDirectory(details) ? findDataDirectory(details) : null;
}

/** Whether a store has run without leaving a file in its declared directory. So does one that has failed at once. */
export async function hasUnusedDirectory(platform: Platform, details: ContainerDetails): Promise<boolean> {
  const directory = findDeclaredDirectory(details);
  if (directory === null) return false;
  return (await platform.isFolderEmpty?.(details.container.id, directory).catch(fallbackOnStackError(false))) ?? false;
}

/** Lists the further data directories that a store has created outside its mounts. @throws StackError */
export async function listMovedDirectories(platform: Platform, details: ContainerDetails): Promise<readonly string[]> {
  const { container, mounts = [] } = details;
  const declared = findDeclaredDirectory(details);
  if (declared === null || platform.listWrittenPaths === undefined) return [];

  // The engine compares the whole container with its image, so the usual server is spared that. The files in the
  // declared directory may be from before the user added a configuration file, though.
  const mayHaveOwnFile =
    container.hasBuild ||
    mounts.some(({ type, destination }) => type === 'bind' && !isWithinFolder(declared, destination));
  if (!mayHaveOwnFile && !(await hasUnusedDirectory(platform, details))) return [];

  return listMarkedDirectories(nameStore(details) ?? '', await platform.listWrittenPaths(container.id))
    .map((directory) => posix.resolve('/', directory))
    .filter((directory) => !isWithinFolder(directory, declared) && !isReproduciblePath(directory));
}
