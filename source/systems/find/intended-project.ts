/** Which stack does a user mean who gave no --project? */
import { existsSync, realpathSync, statSync } from 'node:fs';
import { delimiter, dirname, join, resolve } from 'node:path';
import { debug } from '../../base/debug.ts';
import { fallbackOnStackError } from '../../base/errors.ts';
import { sanitizeLine } from '../../base/format.ts';
import { warnOnce } from '../../base/warnings.ts';
import { readEnvFile } from '../../platform/compose/env-file.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import { chooseStack, listStacks } from './choose-stack.ts';
import { labelConfiguredMembers, readProjectFileIn } from './project-config.ts';

type Intent = { readonly project: string; readonly source: string };
type Containers = readonly ContainerDetails[];

/** In Compose's order (compose-go, cli/options.go). */
const composeFileNames = ['compose.yaml', 'compose.yml', 'docker-compose.yml', 'docker-compose.yaml'];
const overrideFileNames = [
  'compose.override.yml',
  'compose.override.yaml',
  'docker-compose.override.yml',
  'docker-compose.override.yaml',
];

/**
 * Returns the project that COMPOSE_PROJECT_NAME names, or else that of the nearest folder that has one. Returns null if
 * there is none, which leaves the choice to `chooseStack`. @throws StackError `usage` for an invalid project file
 */
export async function findIntendedProject(
  all: Containers,
  env: NodeJS.ProcessEnv = process.env,
  folder: string = process.cwd(),
): Promise<string | null> {
  // Our own `npm start` shows the stack that it has just started, wherever the clone is.
  if (env.npm_package_name === 'paws-top' && env.npm_lifecycle_event === 'start') return null;
  if (all.some(({ origin }) => origin.isNamespaced)) return null;

  const intent = findInEnvironment(all, env) ?? (await findInFolderOrParent(all, env, resolveLinks(folder)));
  if (intent !== null) debug?.writeIfNew('discovery', `${intent.source} selects the project "${intent.project}"`);
  return intent?.project ?? null;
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
  const recordedFolders = new Set(all.map(({ origin }) => origin.folder));
  const spellings = [...recordedFolders].filter((path) => path !== undefined && resolveLinks(path) === folder);
  const startedHere = all.filter(
    ({ container, origin }) => container.project !== null && spellings.includes(origin.folder),
  );
  const projects = listStacks(startedHere).map(({ name }) => name);
  if (projects.length === 1) return projects[0] ?? null;
  if (listStacks(all).length === 0) return null;

  const name = await readComposeName(folder, env).catch(fallbackOnStackError(null));
  if (name !== null && hasMembers(projects.length === 0 ? all : startedHere, name)) return name;

  const [running, rival] = listStacks(startedHere.filter(({ container }) => container.startedAt !== null));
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

  const [path, ...overrides] = listComposeFiles(folder, { ...variables, ...env });
  if (path === undefined) return null;
  const composeFile = { path, overrides, folder: dirname(path), envFiles: hasEnvFile ? [envFile] : null };
  const { loadComposeProject } = await import('../../platform/compose/compose.ts');
  const { name } = await loadComposeProject({ project: null, composeFile, env });
  return name;
}

/** Lists the files that Compose would merge in this folder. The last `name` among them counts. */
function listComposeFiles(folder: string, variables: NodeJS.ProcessEnv): readonly string[] {
  const { COMPOSE_FILE: list, COMPOSE_PATH_SEPARATOR: separator } = variables;
  if (list) return list.split(separator || delimiter).map((path) => resolve(folder, path));

  const main = findComposeFileIn(folder);
  if (main === undefined) return [];
  const override = overrideFileNames.map((name) => join(folder, name)).find(existsSync);
  return override === undefined ? [main] : [main, override];
}

const findComposeFileIn = (folder: string): string | undefined =>
  composeFileNames.map((name) => join(folder, name)).find(existsSync);

/** Returns the Compose file of this folder, or else of the nearest parent. */
export function findNearestComposeFile(folder: string): string | null {
  const parent = dirname(folder);
  return findComposeFileIn(folder) ?? (parent === folder ? null : findNearestComposeFile(parent));
}

const hasMembers = (all: Containers, project: string): boolean =>
  listStacks(all.filter(({ container }) => container.project === project)).length > 0;

const resolveLinks = (path: string): string => (existsSync(path) ? realpathSync(path) : path);
