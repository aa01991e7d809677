/** Finds and reads the Compose files and env files of a project: those that Compose would use, or those in its labels. */
import { existsSync, statSync } from 'node:fs';
import { delimiter, dirname, isAbsolute, join, resolve } from 'node:path';
import type { ComposeFlags } from '../../config/startup.ts';
import { readText } from '../../config/text-file.ts';
import type { ContainerSummary } from '../container.ts';
import { isSamePath } from '../host-paths.ts';
import type { ComposeVariables } from './compose-variables.ts';
import { readEnvFile } from './env-file.ts';
import { isShippedFile, shippedComposeDir } from './shipped.ts';

/** Generated compose files can be much larger than files written by hand. */
const maxComposeBytes = 4 * 2 ** 20;

export type ComposeFilePaths = {
  readonly path: string;
  /** Override files that are merged into `path`, in order. */
  readonly overrides: readonly string[];
  /** The base folder for relative paths in the files. */
  readonly folder: string;
  /** null means the `.env` file in `folder`, if it exists. */
  readonly envFiles: readonly string[] | null;
};

/**
 * Returns all files that a container was created from, according to its Compose labels; null if the labels are missing.
 * Recreating the container from fewer files would lose the volumes and ports of an override.
 */
export function readComposeFileLabels({
  labels,
  origin,
}: Pick<ContainerSummary, 'labels' | 'origin'>): ComposeFilePaths | null {
  const label = (name: string) => labels[`com.docker.compose.project.${name}`] || null;
  const folder = label('working_dir');

  // podman-compose stores the paths as typed, so they may be relative.
  const pathsInLabel = (name: string) =>
    label(name)
      ?.split(',')
      .map((path) => (folder === null ? path : resolve(folder, path))) ?? null;

  const [path, ...overrides] = pathsInLabel('config_files') ?? [];
  // For the included stack, use this installation's compose file, whichever copy created the container.
  const isIncluded = origin.isShipped && (path === undefined || isShippedFile(path));
  if (isIncluded) return { ...shippedComposeFiles(shippedComposeDir()), overrides };
  if (path === undefined || !isAbsolute(path)) return null;
  return { path, overrides, folder: folder ?? dirname(path), envFiles: pathsInLabel('environment_file') };
}

/**
 * Picks the container whose labels describe a project, whatever the order of the list. One project's containers can
 * come from different files. The main file with the most containers wins, and then the longest list of overrides,
 * because Compose does not relabel the containers that an override leaves unchanged.
 */
export function pickComposeContainer<Listed extends ContainerSummary>(
  containers: readonly Listed[],
  readFiles: (details: Listed) => ComposeFilePaths | null = readComposeFileLabels,
): Listed | undefined {
  const described: { details: Listed; files: ComposeFilePaths }[] = [];
  for (const details of containers) {
    const files = readFiles(details);
    if (files !== null) described.push({ details, files });
  }

  const byMainFile = Map.groupBy(described, ({ files }) => files.path);
  const countContainersFrom = ({ path }: ComposeFilePaths): number => byMainFile.get(path)?.length ?? 0;
  const [best] = described.toSorted(
    (a, b) =>
      countContainersFrom(b.files) - countContainersFrom(a.files) ||
      b.files.overrides.length - a.files.overrides.length ||
      a.details.container.name.localeCompare(b.details.container.name),
  );
  return best?.details;
}

/** In Compose's order (compose-go, cli/options.go). */
const mainFileNames = ['compose.yaml', 'compose.yml', 'docker-compose.yml', 'docker-compose.yaml'];
export const overrideFileNames = [
  'compose.override.yml',
  'compose.override.yaml',
  'docker-compose.override.yml',
  'docker-compose.override.yaml',
];

/** Whether a path is a regular file. `.env` may be a Python virtualenv, or a password manager's pipe that blocks reads. */
export const isFile = (path: string): boolean => existsSync(path) && statSync(path).isFile();

/** What `docker compose` would use, and which parts of that the user has set with a flag or a variable. */
export type ComposeChoice = {
  readonly files: ComposeFilePaths | null;
  readonly hasExplicitFiles: boolean;
  readonly explicitEnvFiles: readonly string[] | null;
  readonly explicitName: string | null;
};

/**
 * Finds the files that Compose would use (docker/compose, `toProjectOptions`). A flag wins over its variable; without
 * either, the default names are searched in the folder and then its parents. Compose reads COMPOSE_ENV_FILES only from
 * the shell. @throws StackError `usage` for an invalid env file
 */
export async function readComposeChoice(
  folder: string,
  env: NodeJS.ProcessEnv,
  flags: ComposeFlags = {},
): Promise<ComposeChoice> {
  const splitPaths = (list: string | undefined, separator: string): readonly string[] | null =>
    list ? list.split(separator).map((path) => resolve(folder, path)) : null;
  const explicitEnvFiles = flags.envFiles ?? splitPaths(env.COMPOSE_ENV_FILES, ',');
  // The "local" env files are the named ones, or else the current folder's. They are read first, because they may set
  // COMPOSE_FILE, and with it the project's folder.
  const localEnvFiles = explicitEnvFiles ?? (flags.composeFile ? [] : findDefaultEnvFiles(folder));
  const local = { ...(await readEnvFiles(localEnvFiles, env)), ...env };
  const listed = flags.composeFile
    ? [flags.composeFile]
    : splitPaths(local.COMPOSE_FILE, local.COMPOSE_PATH_SEPARATOR || delimiter);
  const [path, ...overrides] = listed ?? findDefaultFiles(folder);

  // The `.env` of the current folder precedes the project's (docs.docker.com/compose/how-tos/environment-variables).
  const projectFolder = path === undefined ? folder : dirname(path);
  const envFiles = explicitEnvFiles ?? [...new Set([...findDefaultEnvFiles(projectFolder), ...localEnvFiles])];
  const hasOnlyLocalEnvFiles = envFiles.length === localEnvFiles.length;
  const variables = hasOnlyLocalEnvFiles ? local : { ...(await readEnvFiles(envFiles, env)), ...env };
  return {
    files:
      path === undefined
        ? null
        : { path, overrides, folder: projectFolder, envFiles: envFiles.length > 0 ? envFiles : null },
    hasExplicitFiles: listed !== null,
    explicitEnvFiles,
    explicitName: variables.COMPOSE_PROJECT_NAME || null,
  };
}

/** Finds the files by their default names alone, for use when the env file is unreadable. Loading them reports the error. */
export function findDefaultChoice(folder: string): ComposeChoice {
  const [path, ...overrides] = findDefaultFiles(folder);
  const files = path === undefined ? null : { ...toComposeFilePaths(path), overrides };
  return { files, hasExplicitFiles: false, explicitEnvFiles: null, explicitName: null };
}

/** @throws StackError `usage` for an invalid env file */
export const findComposeFiles = async (folder: string, env: NodeJS.ProcessEnv): Promise<ComposeFilePaths | null> =>
  (await readComposeChoice(folder, env)).files;

const findDefaultEnvFiles = (folder: string): readonly string[] => [join(folder, '.env')].filter(isFile);

/** A later file overrides the earlier ones, and may refer to their variables. */
async function readEnvFiles(paths: readonly string[], env: NodeJS.ProcessEnv): Promise<ComposeVariables> {
  const variables: Record<string, string> = {};
  for (const path of paths) Object.assign(variables, await readEnvFile(path, { ...variables, ...env }));
  return variables;
}

function findDefaultFiles(folder: string): readonly string[] {
  const findFirst = (names: readonly string[]) => names.map((name) => join(folder, name)).find(isFile);
  const main = findFirst(mainFileNames);
  if (main === undefined) return dirname(folder) === folder ? [] : findDefaultFiles(dirname(folder));
  const override = findFirst(overrideFileNames);
  return override === undefined ? [main] : [main, override];
}

export const listComposePaths = ({
  path,
  overrides,
}: Pick<ComposeFilePaths, 'path' | 'overrides'>): readonly string[] => [path, ...overrides];

/** Leaves out the default `.env` if it is the only one, because it then makes no difference whether it was named. */
export function listNamedEnvFiles({ folder, envFiles }: ComposeFilePaths): readonly string[] {
  return envFiles === null || areSamePaths(envFiles, [join(folder, '.env')]) ? [] : envFiles;
}

export const areSamePaths = (a: readonly string[], b: readonly string[]): boolean =>
  a.length === b.length && b.every((path, index) => isSamePath(a[index], path));

export function areSameFiles(a: ComposeFilePaths | null, b: ComposeFilePaths): boolean {
  const listAll = (files: ComposeFilePaths): readonly string[] => [
    files.folder,
    ...listComposePaths(files),
    ...listNamedEnvFiles(files),
  ];
  return a !== null && areSamePaths(listAll(a), listAll(b));
}

/** Drops the override and env files that no longer exist, such as a wrapper script's temporary override. */
export function omitDeletedFiles(files: ComposeFilePaths): ComposeFilePaths {
  const envFiles = files.envFiles?.filter(existsSync) ?? [];
  return { ...files, overrides: files.overrides.filter(existsSync), envFiles: envFiles.length > 0 ? envFiles : null };
}

export function toComposeFilePaths(path: string): ComposeFilePaths {
  return { path, overrides: [], folder: dirname(path), envFiles: null };
}

export const shippedComposeFiles = (folder: string): ComposeFilePaths =>
  toComposeFilePaths(join(folder, 'compose.yaml'));

/** Reads the compose files, and the env files that supply defaults for unset variables. @throws StackError `usage` */
export async function readComposeFiles(
  { path, overrides, folder, envFiles }: ComposeFilePaths,
  env: NodeJS.ProcessEnv,
): Promise<{
  readonly texts: readonly string[];
  readonly envFiles: readonly string[];
  readonly defaults: ComposeVariables;
}> {
  const envFilePaths = envFiles ?? findDefaultEnvFiles(folder);
  const texts = await Promise.all([path, ...overrides].map((file) => readText(file, maxComposeBytes)));
  return { texts, envFiles: envFilePaths, defaults: await readEnvFiles(envFilePaths, env) };
}

/**
 * Replaces the recorded files with those that the user has named. If both are the same files, the recorded paths are
 * kept, because Compose treats a differently spelled path as a change to every bind mount.
 */
export function applyExplicitFiles(recorded: ComposeFilePaths, explicit: Partial<ComposeFilePaths>): ComposeFilePaths {
  const existing = omitDeletedFiles(recorded);
  const wanted = { ...existing, ...explicit };
  return areSameFiles(existing, wanted) ? existing : wanted;
}
