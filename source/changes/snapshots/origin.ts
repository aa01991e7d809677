/** Where a snapshot came from. Projects of one name share a store, even if their folders are unrelated. */
import { join, posix, resolve } from 'node:path';
import { StackError } from '../../base/errors.ts';
import { formatFullList, sanitizeLine } from '../../base/format.ts';
import { shell } from '../../base/quoting.ts';
import { askGit } from '../../platform/git.ts';
import { isSamePath } from '../../platform/host-paths.ts';
import { isWithinFolder } from '../../platform/storage.ts';

/** `repository` is the same in all worktrees: git's common folder, and the project's path below a worktree's top. */
export type Origin = { readonly folder: string; readonly repository: string | null };

type Named = { readonly name: string; readonly origin?: Origin | undefined };

export async function readOrigin(env: NodeJS.ProcessEnv, folder: string | undefined): Promise<Origin | undefined> {
  if (folder === undefined) return undefined;
  const [common, prefix = ''] = await askGit(env, folder, [
    'rev-parse',
    '--path-format=absolute',
    '--git-common-dir',
    '--show-prefix',
  ]);
  return { folder, repository: common === undefined ? null : join(common, prefix) };
}

/** Returns the folder of a snapshot that is another project's; null if it is this one's, or if it does not say. */
export function findForeignFolder({ origin }: Named, own: Origin | undefined): string | null {
  if (origin === undefined || isSamePath(own?.folder, origin.folder)) return null;
  return origin.repository !== null && isSamePath(own?.repository ?? undefined, origin.repository)
    ? null
    : origin.folder;
}

/** Returns the path that a host folder of another checkout has in this one. */
export function moveToOrigin(path: string, from: Origin | undefined, to: Origin | undefined): string {
  if (from === undefined || to === undefined || !isWithinFolder(path, from.folder)) return path;
  return posix.join(to.folder, path.slice(from.folder.length));
}

/** `savedIn` is the folder that the user has named, to choose among another project's snapshots. */
export type Selector = { readonly origin: Origin | undefined; readonly savedIn?: string | undefined };

export const selectSnapshots = <T extends Named>(
  snapshots: readonly T[],
  { origin, savedIn }: Selector,
): readonly T[] =>
  snapshots.filter((snapshot) =>
    savedIn === undefined
      ? findForeignFolder(snapshot, origin) === null
      : isSamePath(snapshot.origin?.folder, resolve(savedIn)),
  );

/** @throws StackError `usage` if there is none, `precondition` if only another folder has one */
export function findSnapshot<T extends Named>(
  snapshots: readonly T[],
  { verb, name, project }: Readonly<Record<'verb' | 'name' | 'project', string>>,
  selector: Selector,
): T {
  const own = selectSnapshots(snapshots, selector);
  const found = own.find((snapshot) => snapshot.name === name);
  if (found !== undefined) return found;

  const folder = snapshots.find((snapshot) => snapshot.name === name)?.origin?.folder;
  if (folder !== undefined) {
    const command = shell`paws-top snapshot ${verb} ${name} --saved-in ${folder}`;
    const message = `the snapshot ${name} was saved in another folder; if you mean it, run: ${command}`;
    throw new StackError('precondition.foreign-project', sanitizeLine(message));
  }
  const names = own.slice(0, 10).map((snapshot) => snapshot.name);
  const known = names.length === 0 ? 'it has none' : `the newest: ${formatFullList(names)}`;
  throw new StackError('usage.unknown-snapshot', sanitizeLine(`"${project}" has no snapshot "${name}"; ${known}`));
}
