import { existsSync, statSync } from 'node:fs';
import { delimiter, dirname, isAbsolute, join, resolve } from 'node:path';
import { readText } from '../../config/text-file.ts';
import type { ContainerDetails } from '../container.ts';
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
}: Pick<ContainerDetails, 'labels' | 'origin'>): ComposeFilePaths | null {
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
export function pickComposeContainer(containers: readonly ContainerDetails[]): ContainerDetails | undefined {
  const described: { details: ContainerDetails; files: ComposeFilePaths }[] = [];
  for (const details of containers) {
    const files = readComposeFileLabels(details);
    if (files !== null) described.push({ details, files });
  }

  const byMainFile = Map.groupBy(described, ({ files }) => files.path);
  const countUsers = ({ path }: ComposeFilePaths): number => byMainFile.get(path)?.length ?? 0;
  const [best] = described.toSorted(
    (a, b) =>
      countUsers(b.files) - countUsers(a.files) ||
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

/** `.env` may also be a Python environment, or a password manager's pipe, which would block. */
const isFile = (path: string): boolean => existsSync(path) && statSync(path).isFile();

/**
 * Finds the files that `docker compose` would use in a folder: those of COMPOSE_FILE, or else the default names there or
 * in the nearest parent. Returns null if there are none. @throws StackError `usage` for an invalid env file
 */
export async function findComposeFiles(folder: string, env: NodeJS.ProcessEnv): Promise<ComposeFilePaths | null> {
  const namedEnvFiles = env.COMPOSE_ENV_FILES
    ? env.COMPOSE_ENV_FILES.split(',').map((path) => resolve(folder, path))
    : null;
  const localEnvFiles = namedEnvFiles ?? [join(folder, '.env')].filter(isFile);
  const defaults = await Promise.all(localEnvFiles.map((path) => readEnvFile(path, env)));
  const variables: ComposeVariables = Object.assign({}, ...defaults, env);

  const listed = variables.COMPOSE_FILE
    ? variables.COMPOSE_FILE.split(variables.COMPOSE_PATH_SEPARATOR || delimiter)
    : null;
  const [path, ...overrides] = listed?.map((name) => resolve(folder, name)) ?? findDefaultFiles(folder);
  if (path === undefined) return null;

  const files = { path, overrides, folder: dirname(path), envFiles: namedEnvFiles };
  if (namedEnvFiles !== null || localEnvFiles.length === 0 || files.folder === folder) return files;
  // The `.env` of the current folder precedes the project's (docs.docker.com/compose/how-tos/environment-variables).
  return { ...files, envFiles: [join(files.folder, '.env'), ...localEnvFiles].filter(isFile) };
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
  const envFilePaths = envFiles ?? [join(folder, '.env')].filter(isFile);
  const texts = await Promise.all([path, ...overrides].map((file) => readText(file, maxComposeBytes)));
  const defaults = await Promise.all(envFilePaths.map((file) => readEnvFile(file, env)));
  return { texts, envFiles: envFilePaths, defaults: Object.assign({}, ...defaults) };
}
