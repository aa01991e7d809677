/** Which stack does a user mean who gave no --project? */
import { existsSync, realpathSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { debug } from '../../base/debug.ts';
import { fallbackOnStackError } from '../../base/errors.ts';
import { sanitizeLine } from '../../base/format.ts';
import { warnOnce } from '../../base/warnings.ts';
import { findComposeFiles } from '../../platform/compose/compose-files.ts';
import { readEnvFile } from '../../platform/compose/env-file.ts';
import { isShippedFile } from '../../platform/compose/shipped.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import type { Platform } from '../../platform/platform.ts';
import { chooseStack, listStacks } from './choose-stack.ts';
import { labelConfiguredMembers, readProjectFileIn } from './project-config.ts';

type Intent = { readonly project: string; readonly source: string };
type Containers = readonly ContainerDetails[];

/**
 * The one rule for all commands, which manual/discovery.md describes. The project need not be running. Null leaves the
 * choice to `chooseStack`. @throws StackError `usage` for an invalid project file
 */
export async function findIntendedProject(
  all: Containers,
  env: NodeJS.ProcessEnv = process.env,
  folder: string = process.cwd(),
): Promise<string | null> {
  if (ignoresFolder(all, env)) return null;
  return (await findOwnProject(all, env, folder)) ?? logIntent(await findDeclared(all, env, resolveLinks(folder)));
}

/** The files in this folder say nothing about a remote engine or a cluster on which their project does not exist. */
export function findIntendedProjectOn(
  { local, machine, hosts, status }: Platform,
  ...query: Parameters<typeof findIntendedProject>
): Promise<string | null> {
  const isOwnEngine = (local || machine.forwardsPorts === true) && hosts === undefined && status === undefined;
  return isOwnEngine ? findIntendedProject(...query) : findOwnProject(...query);
}

/**
 * The first part of that rule: the project that the user has named, or that has members and belongs to this folder. It is
 * never a stand-in. @throws StackError `usage` for an invalid project file
 */
export async function findOwnProject(
  all: Containers,
  env: NodeJS.ProcessEnv = process.env,
  folder: string = process.cwd(),
): Promise<string | null> {
  if (ignoresFolder(all, env)) return null;

  const path = resolveLinks(folder);
  const intent = findInEnvironment(all, env) ?? (await findInFolderOrParent(all, env, path));
  return logIntent(intent ?? (await findInRepository(all, env, path)));
}

/** Our own `npm start` shows the stack that it has just started, wherever the clone is. */
const ignoresFolder = (all: Containers, env: NodeJS.ProcessEnv): boolean =>
  (env.npm_package_name === 'paws-top' && env.npm_lifecycle_event === 'start') ||
  all.some(({ origin }) => origin.isNamespaced);

function logIntent(intent: Intent | null): string | null {
  if (intent !== null) debug?.writeIfNew('discovery', `${intent.source} selects the project "${intent.project}"`);
  return intent?.project ?? null;
}

/** Chooses between a folder's project that has no members, and the stacks that have some. */
async function findDeclared(all: Containers, env: NodeJS.ProcessEnv, folder: string): Promise<Intent | null> {
  const declared = await readDeclared(folder, env);
  // `docker stack deploy` takes the same files, and records no folder.
  if (declared === null || all.some(({ origin }) => origin.isReplaceable)) return null;
  // The databases of such a project are usually those of another.
  const running = listStacks(all).filter(({ containers }) => containers.some(({ details }) => isRunning(details)));
  if (!declared.mayHaveDatabase && running.length > 0) return null;

  const source = `the folder ${declared.folder}`;
  const startedHere = listStartedIn(declared.folder, all).filter(({ origin }) => !origin.isOneOff);
  const named = all.filter(({ container }) => container.project === declared.name);
  const live = named.find(isRunning) ?? startedHere.find(isRunning);
  const included = running.find(({ containers }) => containers.every(({ details }) => details.origin.isShipped));
  if (live === undefined && included !== undefined)
    return { project: included.name, source: `${source}, whose own project is down,` };

  const { findLastUsedName } = await import('../../platform/compose/project/find.ts');
  const existing = live ?? named[0] ?? startedHere[0];
  return { project: existing?.container.project ?? findLastUsedName(declared.name, declared.folder, env), source };
}

/** Reads the project that `docker compose` would use in this folder. */
async function readDeclared(folder: string, env: NodeJS.ProcessEnv) {
  const files = await findComposeFiles(folder, env).catch(fallbackOnStackError(null));
  if (files === null || isShippedFile(files.path)) return null;

  const { readFolderProject } = await import('./project/folder.ts');
  return { ...(await readFolderProject(files, env)), folder: files.folder };
}

/** Finds a project that was started from another folder of this Git repository, as with `-f docker/compose.yaml`. */
async function findInRepository(all: Containers, env: NodeJS.ProcessEnv, folder: string): Promise<Intent | null> {
  const root = findRepositoryRoot(folder);
  // A repository of dotfiles contains every folder of its user.
  if (root === null || root === env.HOME) return null;

  const isInRepository = (path: string): boolean =>
    findRepositoryRoot(resolveLinks(path)) === root && !isShippedFile(join(path, 'compose.yaml'));
  const inRepository = all.filter(({ origin }) => origin.folder !== undefined && isInRepository(origin.folder));
  const [stack] = [...listStacks(inRepository.filter(isRunning)), ...listStacks(inRepository)];
  if (stack === undefined || (await readDeclared(folder, env))?.mayHaveDatabase) return null;
  return { project: stack.name, source: `the repository ${root}` };
}

/** In a worktree, `.git` is a file. */
function findRepositoryRoot(folder: string): string | null {
  if (existsSync(join(folder, '.git'))) return folder;
  return dirname(folder) === folder ? null : findRepositoryRoot(dirname(folder));
}

/** A project without members gives way to the included stack and to plain containers, but not to the user's others. */
function findInEnvironment(all: Containers, { COMPOSE_PROJECT_NAME: project }: NodeJS.ProcessEnv): Intent | null {
  if (!project) return null;
  const isLargestTheUsers = chooseStack(all, null).containers.some(
    ({ details }) => details.container.project !== null && !details.origin.isShipped,
  );
  return hasMembers(all, project) || isLargestTheUsers ? { project, source: 'COMPOSE_PROJECT_NAME' } : null;
}

async function findInFolderOrParent(all: Containers, env: NodeJS.ProcessEnv, folder: string): Promise<Intent | null> {
  const file = await readProjectFileIn(folder, env);
  if (file?.project) return { project: file.project, source: file.path };

  const labelled = file === null ? all : labelConfiguredMembers(file, all);
  const project = await findComposeProjectOf(folder, labelled, env);
  if (project !== null) return { project, source: `the folder ${folder}` };
  return dirname(folder) === folder ? null : findInFolderOrParent(all, env, dirname(folder));
}

/**
 * Containers record the folder that they were started from, whichever way their project was named. The name that
 * Compose would use decides between several such projects, and finds the project of a folder that has moved.
 */
async function findComposeProjectOf(folder: string, all: Containers, env: NodeJS.ProcessEnv): Promise<string | null> {
  const startedHere = listStartedIn(folder, all);
  const projects = listStacks(startedHere).map(({ name }) => name);
  if (projects.length === 1) return projects[0] ?? null;
  if (listStacks(all).length === 0) return null;

  const name = await readComposeName(folder, env).catch(fallbackOnStackError(null));
  if (name !== null && hasMembers(projects.length === 0 ? all : startedHere, name)) return name;

  const [running, rival] = listStacks(startedHere.filter(isRunning));
  if (running !== undefined && rival !== undefined) {
    const problem = `several projects run from ${folder}, and no readable Compose file or .env names one of them`;
    warnOnce(sanitizeLine(`${problem}; using "${running.name}", select another with --project`));
  }
  return running?.name ?? projects[0] ?? null;
}

/** The variable precedes the file's `name`, then the folder's (docs.docker.com/compose/how-tos/project-name). */
async function readComposeName(folder: string, env: NodeJS.ProcessEnv): Promise<string | null> {
  const envFile = join(folder, '.env');
  const hasEnvFile = existsSync(envFile);
  // It may be a Python environment, or a password manager's pipe, which would block.
  if (hasEnvFile && !statSync(envFile).isFile()) return null;
  const variables = hasEnvFile ? await readEnvFile(envFile, env) : {};
  if (variables.COMPOSE_PROJECT_NAME) return variables.COMPOSE_PROJECT_NAME;

  const declared = await readDeclared(folder, env);
  // A parent's file has its turn after that parent's project file.
  const isListed = Boolean(env.COMPOSE_FILE ?? variables.COMPOSE_FILE);
  return declared !== null && (isListed || declared.folder === folder) ? declared.name : null;
}

function listStartedIn(folder: string, all: Containers): Containers {
  const recordedFolders = new Set(all.map(({ origin }) => origin.folder));
  const spellings = [...recordedFolders].filter((path) => path !== undefined && resolveLinks(path) === folder);
  return all.filter(({ container, origin }) => container.project !== null && spellings.includes(origin.folder));
}

const isRunning = ({ container }: ContainerDetails): boolean => container.startedAt !== null;

const hasMembers = (all: Containers, project: string): boolean =>
  listStacks(all.filter(({ container }) => container.project === project)).length > 0;

const resolveLinks = (path: string): string => (existsSync(path) ? realpathSync(path) : path);
