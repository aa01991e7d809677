/** Searches for Compose files in customary places that Compose itself does not search, such as `docker/`. */
import { existsSync, readdirSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { logIgnoredError } from '../../../base/debug.ts';
import { isSamePath } from '../../host-paths.ts';
import { isFile, overrideFileNames } from '../compose-files.ts';
import { isShippedFile } from '../shipped.ts';

/** Lists a folder and its parents, up to `top` if that is one of them. */
export function listAncestors(folder: string, top?: string): readonly string[] {
  const isLast = dirname(folder) === folder || isSamePath(top, folder);
  return isLast ? [folder] : [folder, ...listAncestors(dirname(folder), top)];
}

export function listEntries(folder: string): readonly string[] {
  try {
    // With the slash, a path that is not a folder does not exist.
    return existsSync(`${folder}/`) ? readdirSync(folder).sort() : [];
  } catch (error) {
    logIgnoredError('list a folder', error);
    return [];
  }
}

/** Finds the enclosing Git repository or worktree, unless that is the home folder (dotfiles), which holds every project. */
export function findRepositoryRoot(folder: string, env: NodeJS.ProcessEnv): string | undefined {
  const root = listAncestors(folder).find((path) => existsSync(join(path, '.git')));
  return root === undefined || isSamePath(env.HOME, root) ? undefined : root;
}

/** Lists the customary places for a folder's Compose files. `.devcontainer` may have a subfolder for each variant. */
function listDevelopmentFolders(folder: string): readonly string[] {
  const variants = listEntries(join(folder, '.devcontainer')).map((name) => join('.devcontainer', name));
  const paths = ['.devcontainer', ...variants, 'docker', '.docker', 'dev', 'development', 'local'].map((name) =>
    join(folder, name),
  );
  return paths.filter((path) => existsSync(`${path}/`) && !existsSync(join(path, '.git')));
}

function listComposeFilesIn(folder: string): readonly string[] {
  const paths = [folder, ...listDevelopmentFolders(folder)].flatMap((parent) =>
    listEntries(parent).map((name) => join(parent, name)),
  );
  // Matches names such as compose.yaml, compose.dev.yaml and docker-compose-test.yml.
  const isComposeName = (name: string): boolean =>
    /^(docker-)?compose([.-].+)?\.ya?ml$/.test(name) && !overrideFileNames.includes(name);
  return paths.filter((path) => isComposeName(basename(path)) && isFile(path));
}

/** Finds the nearest folder of the repository that has Compose files under any customary name. */
export function findCandidateFiles(
  start: string,
  env: NodeJS.ProcessEnv,
): { readonly folder: string; readonly paths: readonly string[] } | null {
  for (const folder of listAncestors(start, findRepositoryRoot(start, env) ?? start)) {
    const paths = listComposeFilesIn(folder);
    if (paths.length > 0) return { folder, paths };
  }
  return null;
}

/** Tells whether a project that was started from a folder is in this scope. */
export type Scope = (folder: string) => boolean;

/**
 * Lists where the project of `start` may have been started, the nearest first: there, in a parent, or else anywhere in
 * the repository. The search ends at a folder with Compose files, such as `composeFolder`, which Compose would use.
 */
export function listScopes(start: string, composeFolder: string | undefined, env: NodeJS.ProcessEnv): readonly Scope[] {
  const root = findRepositoryRoot(start, env);
  const top = composeFolder ?? findCandidateFiles(start, env)?.folder;
  const scopes = listAncestors(start, top).map((parent): Scope => {
    // Subfolders such as `docker` count only in `top`. In another parent, such as the home folder, they are unrelated.
    const folders = isSamePath(top, parent) ? [parent, ...listDevelopmentFolders(parent)] : [parent];
    return (folder) => folders.some((path) => isSamePath(folder, path));
  });
  if (composeFolder !== undefined) return [...scopes, (folder) => isSamePath(folder, composeFolder)];
  if (root === undefined) return scopes;

  const isInRepository: Scope = (folder) =>
    isSamePath(findRepositoryRoot(folder, env), root) &&
    isWithin(folder, top ?? root) &&
    !isShippedFile(join(folder, 'compose.yaml'));
  return [...scopes, isInRepository];
}

export const isWithin = (folder: string, parent: string): boolean =>
  listAncestors(folder).some((path) => isSamePath(path, parent));
