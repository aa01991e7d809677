/** Finds a folder's Git branch. The files are described in gitrepository-layout(5). */
import { readFileSync, realpathSync, statSync } from 'node:fs';
import { join, resolve, sep } from 'node:path';
import { logIgnoredError } from '../base/debug.ts';
import { sanitizeLine } from '../base/format.ts';
import { createSubprocessRunner } from '../base/process/run.ts';
import { findRepositoryRoot } from './compose/project/folders.ts';

/** Returns the lines of git's output; none outside a repository, or without git. */
export async function askGit(
  env: NodeJS.ProcessEnv,
  folder: string,
  args: readonly string[],
): Promise<readonly string[]> {
  const { exitCode, stdout } = await createSubprocessRunner(env)(['git', '-C', folder, ...args], { timeoutMs: 5_000 });
  return exitCode === 0 ? stdout.split('\n') : [];
}

const maxFileBytes = 8_192;

/** Returns '' for all but a small regular file, because the folder may come from anyone, and a pipe would block. */
function readSmallFile(path: string): string {
  const stats = statSync(path, { throwIfNoEntry: false });
  return stats?.isFile() && stats.size <= maxFileBytes ? readFileSync(path, 'utf8').trim() : '';
}

/** `tables` lists the files of a repository in the reftable format, and changes with each of its references. */
type Head = { readonly root: string; readonly head: string; readonly tables: string };

/** Null outside a repository, or if it cannot be read. */
function readHead(env: NodeJS.ProcessEnv, folder: string): Head | null {
  try {
    const root = findRepositoryRoot(realpathSync(folder), env);
    if (root === undefined) return null;
    // In a further worktree or a submodule, `.git` is a file that names the real folder.
    const gitFolder = resolve(root, /^gitdir: (.+)/.exec(readSmallFile(join(root, '.git')))?.[1] ?? '.git');
    const tables = readSmallFile(join(gitFolder, 'reftable', 'tables.list'));
    return { root, head: readSmallFile(join(gitFolder, 'HEAD')), tables };
  } catch (error) {
    logIgnoredError("read a repository's HEAD", error);
    return null;
  }
}

/** Returns a text that changes whenever the branch may have. It starts no process. */
export const readHeadStamp = (env: NodeJS.ProcessEnv, folder: string): string => JSON.stringify(readHead(env, folder));

/** Also null with a detached HEAD. */
export async function readBranch(env: NodeJS.ProcessEnv, folder: string | undefined): Promise<string | null> {
  if (folder === undefined) return null;
  const written = /^ref: refs\/heads\/(.+)/.exec(readHead(env, folder)?.head ?? '')?.[1];
  // With reftables, the file HEAD is a stand-in, and the real one is in a binary table (git's technical/reftable.adoc).
  const [branch] =
    written === '.invalid' ? await askGit(env, folder, ['symbolic-ref', '--quiet', '--short', 'HEAD']) : [written];
  return branch === undefined ? null : sanitizeLine(branch.trim());
}

/** Returns the top of the folder's worktree, which tells checkouts apart, or else the folder. `~` is the home folder. */
export function nameCheckout(env: NodeJS.ProcessEnv, folder: string): string {
  const path = readHead(env, folder)?.root ?? folder;
  return env.HOME && path.startsWith(env.HOME + sep) ? `~${path.slice(env.HOME.length)}` : path;
}
