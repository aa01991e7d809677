import { existsSync } from 'node:fs';
import { dirname, isAbsolute, join, resolve } from 'node:path';
import { readEnvFile } from '../env-file.ts';
import { readText } from '../text-file.ts';
import type { ContainerDetails } from '../types.ts';
import { composeDir } from './compose-dir.ts';
import { isShipped } from './shipped.ts';

/** Generated compose files can be much larger than files written by hand. */
const maxComposeBytes = 4 * 2 ** 20;

/** The files of a project. */
export type ComposeFiles = {
  readonly path: string;
  /** Files that are merged into it, in their order. */
  readonly overrides: readonly string[];
  /** What the paths in them start from. */
  readonly folder: string;
  /** null: the `.env` in the folder, if there is one. */
  readonly envFiles: readonly string[] | null;
};

/**
 * Everything that a container was made from, by Compose's labels; null where they don't say. Made anew from less it would
 * lose the volumes and ports of an override.
 */
export function filesBehind(labels: ContainerDetails['labels']): ComposeFiles | null {
  const label = (name: string) => labels[`com.docker.compose.project.${name}`] || null;
  const folder = label('working_dir');
  // podman-compose writes them as they were typed.
  const paths = (name: string) =>
    label(name)
      ?.split(',')
      .map((path) => (folder === null ? path : resolve(folder, path))) ?? null;
  const [path, ...overrides] = paths('config_files') ?? [];
  // Ours, wherever its copy of the file lies or lay.
  if (isShipped(labels)) return { ...shippedFiles(composeDir()), overrides };
  if (path === undefined || !isAbsolute(path)) return null;
  return { path, overrides, folder: folder ?? dirname(path), envFiles: paths('environment_file') };
}

export const filesAt = (path: string): ComposeFiles => ({
  path,
  overrides: [],
  folder: dirname(path),
  envFiles: null,
});
export const shippedFiles = (folder: string): ComposeFiles => filesAt(join(folder, 'compose.yaml'));

/** Their text, and what their variables stand for where the environment does not say. @throws StackError `usage` */
export async function readComposeFiles(
  { path, overrides, folder, envFiles }: ComposeFiles,
  env: NodeJS.ProcessEnv,
): Promise<{
  readonly texts: readonly string[];
  readonly envFiles: readonly string[];
  readonly defaults: Readonly<Record<string, string | undefined>>;
}> {
  const found = envFiles ?? [join(folder, '.env')].filter((at) => existsSync(at));
  const texts = await Promise.all([path, ...overrides].map((each) => readText(each, maxComposeBytes)));
  const defaults = await Promise.all(found.map((at) => readEnvFile(at, env)));
  return { texts, envFiles: found, defaults: Object.assign({}, ...defaults) };
}
