/** Which files define a project? It exists whether or not it runs. */

import { existsSync, realpathSync, statSync } from 'node:fs';
import { basename, join } from 'node:path';
import { fallbackOnStackError, StackError } from '../../../base/errors.ts';
import { readTextOrNull } from '../../address.ts';
import type { ContainerDetails } from '../../container.ts';
import { type ComposeProject, loadComposeProject, normalizeName } from '../compose.ts';
import {
  type ComposeFilePaths,
  findComposeFiles,
  pickComposeContainer,
  readComposeFileLabels,
} from '../compose-files.ts';
import { secretsFilePath } from '../secrets.ts';
import { findLastStartedIn, readLastStart } from './last-start.ts';

export type ProjectQuery = {
  readonly project: string;
  /** The containers of the project, or of the whole engine. */
  readonly containers: readonly ContainerDetails[];
  readonly env: NodeJS.ProcessEnv;
  /** The value of `--compose-file`, which means this file alone, as `-f` does. */
  readonly composeFile?: string | null | undefined;
  /** The folder that the user named. Its files define the project under any name. */
  readonly folder?: string | null | undefined;
  readonly mayFetch?: boolean | undefined;
};

/**
 * Finds a project's definition: in the flag, its containers' labels, its last start, or the folder, in this order.
 * Only a name that none of these knows stands for the included stack. @throws StackError `precondition`, `usage`
 */
export async function findComposeProject(query: ProjectQuery): Promise<ComposeProject> {
  const { project, env, mayFetch, composeFile = null } = query;
  const containers = listServiceContainers(query.containers, project);
  // A replaceable container belongs to an orchestrator, not to Compose.
  if (containers.some(({ origin }) => origin.isReplaceable))
    throw new StackError('precondition.swarm-stack', `"${project}" is a Swarm stack, so Compose cannot change it`);
  if (composeFile !== null) return loadComposeProject({ project, env, mayFetch, composeFile });

  const files = await findProjectFiles(query);
  if (files === null && query.folder)
    throw new StackError(
      'usage.no-compose-file',
      `there is no Compose file in ${query.folder} or its parents; name one with --compose-file`,
    );
  return loadComposeProject({ project, env, mayFetch, composeFile: files }).catch((error: unknown) => {
    if (!(error instanceof StackError)) throw error;
    throw new StackError('precondition.invalid-compose-file', error.message, { cause: error });
  });
}

/** Finds the files without loading them. Returns null for a name that nothing knows. @throws StackError */
export async function findProjectFiles(query: ProjectQuery): Promise<ComposeFilePaths | null> {
  const containers = listServiceContainers(query.containers, query.project);
  return containers.length > 0 ? readLabelledFiles(query, containers) : findFilesWithoutContainers(query);
}

/**
 * Returns the name of a folder's project, and the folder of its files; null if it has none. A project that was started
 * there with `-p` or `-f` counts, unless the one that Compose would choose has containers too. @throws StackError `usage`
 */
export async function findFolderProjectName(
  start: string,
  all: readonly ContainerDetails[],
  env: NodeJS.ProcessEnv,
): Promise<{ readonly name: string; readonly folder: string } | null> {
  const files = await findComposeFiles(start, env);
  const listStartedIn = (path: string): readonly string[] => {
    const containers = all.filter(({ origin }) => !origin.isOneOff && isSameFolder(origin.folder, path));
    return [...new Set(containers.map(({ container }) => container.project ?? ''))];
  };
  const folder = files === null || listStartedIn(start).length > 0 ? start : files.folder;
  const started = listStartedIn(folder);
  const declared = env.COMPOSE_PROJECT_NAME || (files && (await readProjectName(files, env)));
  if (declared && (started.includes(declared) || isNamedByVariable(folder, env))) return { name: declared, folder };
  if (declared && started.length === 0) return { name: findLastUsedName(declared, folder, env), folder };
  if (started.length > 1)
    throw new StackError(
      'usage.missing-argument',
      `several projects run from ${folder}: ${started.toSorted().join(', ')}; name one with --project`,
    );

  const name = started[0] ?? findLastStartedIn(env, folder);
  return name === null ? null : { name, folder };
}

function isNamedByVariable(folder: string, env: NodeJS.ProcessEnv): boolean {
  const envFile = join(folder, '.env');
  const text = statSync(envFile, { throwIfNoEntry: false })?.isFile() ? readTextOrNull(envFile) : null;
  return Boolean(env.COMPOSE_PROJECT_NAME) || /^\s*(export\s+)?COMPOSE_PROJECT_NAME\b/m.test(text ?? '');
}

/** A project that was only ever started with `-p` keeps that name while it is down, because its volumes have it. */
export function findLastUsedName(name: string, folder: string, env: NodeJS.ProcessEnv): string {
  const isUsed = isNamedByVariable(folder, env) || isSameFolder(readLastStart(env, name)?.files.folder, folder);
  return isUsed ? name : (findLastStartedIn(env, folder) ?? name);
}

/** Leaves out other projects, and the containers of `docker compose run`. */
export const listServiceContainers = (all: readonly ContainerDetails[], project: string): readonly ContainerDetails[] =>
  all.filter(({ container, origin }) => container.project === project && !origin.isOneOff);

function readLabelledFiles(
  { project, folder }: ProjectQuery,
  containers: readonly ContainerDetails[],
): ComposeFilePaths {
  const startedHere = containers.filter(({ origin }) => isSameFolder(origin.folder, folder ?? process.cwd()));
  const container = pickComposeContainer(startedHere) ?? pickComposeContainer(containers);
  const files = container && readComposeFileLabels(container);
  if (files) return omitDeletedFiles(files);
  throw new StackError('precondition.no-compose-file', `no compose file is recorded in the labels of "${project}"`);
}

/** Returns null for the included stack. */
async function findFilesWithoutContainers({
  project,
  env,
  folder = null,
}: ProjectQuery): Promise<ComposeFilePaths | null> {
  const hasIncludedStack = project === (env.PAWS_PROJECT || 'paws') || existsSync(secretsFilePath(env, project));
  const remembered = readLastStart(env, project)?.files;
  const lastFiles = remembered !== undefined && existsSync(remembered.path) ? omitDeletedFiles(remembered) : null;
  if (folder === null && hasIncludedStack && lastFiles === null) return null;

  const local = await findComposeFiles(folder ?? process.cwd(), env);
  if (local === null || isSameFolder(lastFiles?.folder, local.folder)) return lastFiles;
  // Worktrees may share a name, so the folder precedes a last start from elsewhere.
  const isLocal = folder !== null || (await readProjectName(local, env)) === project;
  return isLocal ? local : lastFiles;
}

/** Wrappers generate temporary overrides, and users delete theirs. A plan names the files that it lacks. */
export function omitDeletedFiles(files: ComposeFilePaths): ComposeFilePaths {
  const envFiles = files.envFiles?.filter(existsSync) ?? [];
  return { ...files, overrides: files.overrides.filter(existsSync), envFiles: envFiles.length > 0 ? envFiles : null };
}

/** A broken file hides its `name`, so the last start or the folder's name stands in. */
async function readProjectName(files: ComposeFilePaths, env: NodeJS.ProcessEnv): Promise<string> {
  const loaded = await loadComposeProject({ project: null, composeFile: files, env }).catch(fallbackOnStackError(null));
  return loaded?.name ?? findLastStartedIn(env, files.folder) ?? normalizeName(basename(files.folder));
}

export const isSameFolder = (a: string | undefined, b: string): boolean =>
  a !== undefined && (a === b || resolveLinks(a) === resolveLinks(b));

const resolveLinks = (path: string): string => (existsSync(path) ? realpathSync(path) : path);
