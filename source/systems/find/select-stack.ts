/** Decides which stack the user means, for the screen and every command. manual/own-project.md states the rule. */

import { existsSync } from 'node:fs';
import { debug } from '../../base/debug.ts';
import { fallbackOnStackError, StackError } from '../../base/errors.ts';
import { formatFullList, sanitizeLine } from '../../base/format.ts';
import { shell } from '../../base/quoting.ts';
import { includedStackName } from '../../base/topology.ts';
import { warnOnce } from '../../base/warnings.ts';
import { readComposeFlags, startupEnvVarNames } from '../../config/startup.ts';
import { isWithin, listAncestors } from '../../platform/compose/project/folders.ts';
import type { Selection } from '../../platform/compose/project/select.ts';
import { isFromShippedFolder } from '../../platform/compose/shipped.ts';
import type { PartlyListedContainer } from '../../platform/container.ts';
import { isSamePath } from '../../platform/host-paths.ts';
import { readProjectFileIn } from './project-config.ts';
import { listStackNames } from './stacks.ts';

export type StackQuery = {
  /**
   * `change` also covers the commands that print passwords or copy data. `start` is the purpose of `up`, which outside
   * any project means the included stack, and `delete` that of `down --volumes`.
   */
  readonly purpose: 'watch' | 'change' | 'start' | 'delete';
  /** The values of `--project` and `--compose-file`. */
  readonly project: string | null;
  readonly composeFile?: string | null | undefined;
  /** The folder that the user has named, as in `up DIR`. */
  readonly folder?: string | null | undefined;
  readonly cwd?: string;
  readonly env: NodeJS.ProcessEnv;
  readonly warn?: (text: string) => void;
};

export type SelectedStack = {
  readonly name: string;
  /** The folder whose Compose project this is; null if the stack was selected in another way. */
  readonly folder: string | null;
  /** Nothing has selected a stack, so `name` is the included stack's, which need not exist. */
  readonly isDefault?: true;
};

/**
 * `all` lists the containers of the whole engine. Where the rule does not decide, the error has the code
 * `usage.ambiguous-stack`, and a person may then be asked. @throws StackError `usage`, `precondition`
 */
export async function selectStack(all: readonly PartlyListedContainer[], query: StackQuery): Promise<SelectedStack> {
  if (query.project !== null) return { name: query.project, folder: query.folder ?? null };

  // A namespace's containers come from no folder.
  const isNamespace = all.some(({ origin }) => origin.isNamespaced);
  const selected = (isNamespace ? null : await selectInFolder(all, query)) ?? selectOutsideProject(all, query);
  debug?.writeIfNew('discovery', `selected the stack "${selected.name}", folder: ${selected.folder ?? 'none'}`);
  return selected;
}

/**
 * Returns a function that finds the folder from which a watched stack was started, if a command here would refuse to
 * change that stack; otherwise it returns null. It selects again only when the answer may differ, as that reads files.
 */
export function createOtherFolderFinder(env: NodeJS.ProcessEnv, cwd: string = process.cwd()) {
  let last: { readonly key: string; readonly folder: string | null } | null = null;

  return async (all: readonly PartlyListedContainer[], name: string): Promise<string | null> => {
    const started = all.filter((listed) => listed.container.project === name && !isFromShippedFolder(listed));
    const folders = [...new Set(started.flatMap(({ origin }) => origin.folder ?? []))].sort();
    const other = folders.find((folder) => !isSamePath(folder, cwd));
    if (other === undefined) return null;

    const key = JSON.stringify([name, folders, existsSync(other), readComposeFlags(env)]);
    if (last?.key !== key) {
      const query = { purpose: 'change', project: null, env, cwd } as const;
      const selected = await selectStack(all, query).catch(fallbackOnStackError(null));
      last = { key, folder: selected?.name === name ? null : other };
    }
    return last.folder;
  };
}

/** Returns null outside any project. The code for Compose is loaded on first use, because addresses never need it. */
async function selectInFolder(all: readonly PartlyListedContainer[], query: StackQuery): Promise<SelectedStack | null> {
  const { env, purpose, cwd = process.cwd(), warn = warnOnce } = query;
  const folder = query.folder ?? cwd;
  const { selectProject } = await import('../../platform/compose/project/select.ts');
  const selection = await selectProject({ ...query, containers: all });

  const named = query.folder ? null : await findGivenName(all, selection, query);
  if (named !== null) return { name: named, folder: null };

  if (selection === null) {
    const { createNoFileError, nameUnchosenProject } = await import('../../platform/compose/project/advice.ts');
    const name = await nameUnchosenProject(folder, env);
    if (query.folder || (name !== null && purpose !== 'watch')) throw await createNoFileError(folder, env);
    return name === null ? null : { name, folder };
  }

  const { name, rivals } = selection;
  if (rivals.length > 0) throw createAmbiguityError('several projects belong to this folder', [name, ...rivals].sort());
  if (purpose === 'watch') {
    // Compose too shows the containers of a folder with the same name.
    if (selection.otherFolder !== null)
      warn(sanitizeLine(`the project "${name}" was started from ${selection.otherFolder}, not from this folder`));
  } else {
    const { assertStartedFromFolder } = await import('../../platform/compose/project/advice.ts');
    await assertStartedFromFolder(selection, { folder, env, deletesData: purpose === 'delete' });
  }
  return { name, folder };
}

/** Returns the name that `--compose-file`, `COMPOSE_PROJECT_NAME` or the nearest project file gives, or null. */
async function findGivenName(
  all: readonly PartlyListedContainer[],
  selection: Selection | null,
  query: StackQuery,
): Promise<string | null> {
  const { env, composeFile, cwd = process.cwd() } = query;
  if (selection !== null && (composeFile || readComposeFlags(env).composeFile || env.COMPOSE_PROJECT_NAME))
    return selection.name;

  for (const parent of listAncestors(cwd, selection?.start?.folder ?? selection?.files?.folder)) {
    const name = (await readProjectFileIn(parent, env))?.project;
    if (name) return checkFoundName(all, { name, folder: parent }, query);
  }
  return null;
}

/**
 * A file that paws-top has found may come from anyone, so its word is not enough to change another folder's project, or to
 * print its passwords. `folder` is the file's. @throws StackError `precondition`
 */
function checkFoundName(
  all: readonly PartlyListedContainer[],
  { name, folder }: { readonly name: string; readonly folder: string | null },
  { purpose, env }: StackQuery,
): string {
  // The user has named the file with `--config`, or trusted it with its hosts.
  if (purpose === 'watch' || env[startupEnvVarNames.configFile] || env[startupEnvVarNames.hostsFile]) return name;
  const isElsewhere = (start: string): boolean => existsSync(start) && (folder === null || !isWithin(start, folder));
  const foreign = all
    .filter((listed) => listed.container.project === name && !isFromShippedFolder(listed))
    .flatMap(({ origin }) => origin.folder ?? [])
    .find(isElsewhere);
  if (foreign === undefined) return name;
  const message = `the project "${name}" was started from ${foreign}; if you mean it, add ${shell`--project ${name}`}`;
  throw new StackError('precondition.foreign-project', sanitizeLine(message));
}

function selectOutsideProject(all: readonly PartlyListedContainer[], query: StackQuery): SelectedStack {
  const { purpose, env } = query;
  // The variable may come from `./.env`.
  if (env.PAWS_PROJECT)
    return { name: checkFoundName(all, { name: includedStackName(env), folder: null }, query), folder: null };

  const names = purpose === 'start' ? [] : listStackNames(all);
  if (names.length > 1) throw createAmbiguityError('this folder has no project, and there are several stacks', names);

  const name = names[0] ?? includedStackName(env);
  const isOfOtherFolder = all.some(
    (listed) => listed.container.project === name && listed.origin.folder !== undefined && !isFromShippedFolder(listed),
  );
  // If this folder's project file lists the hosts, their only stack is the one that it describes.
  if (isOfOtherFolder && purpose !== 'watch' && env[startupEnvVarNames.hostsFile] === undefined)
    throw createAmbiguityError("this folder has no project, and this one is another folder's", [name]);
  return names.length === 0 ? { name, folder: null, isDefault: true } : { name, folder: null };
}

const createAmbiguityError = (problem: string, names: readonly string[]): StackError =>
  new StackError(
    'usage.ambiguous-stack',
    sanitizeLine(`${problem}: ${formatFullList(names)}; name the one that you mean with --project`),
  );
