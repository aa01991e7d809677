/** Which project do `up` and `down` mean? A folder, a file or a name selects the user's, and nothing the included stack. */
import { statSync } from 'node:fs';
import { resolve } from 'node:path';
import { fallbackOnStackError, StackError } from '../../base/errors.ts';
import { sanitizeLine } from '../../base/format.ts';
import { loadComposeProject } from '../../platform/compose/compose.ts';
import { findComposeFiles, pickComposeContainer, readComposeFileLabels } from '../../platform/compose/compose-files.ts';
import { findFolderProjectName, isSameFolder, listServiceContainers } from '../../platform/compose/project/find.ts';
import { isShippedFile } from '../../platform/compose/shipped.ts';
import type { ContainerDetails } from '../../platform/container.ts';

export type ProjectSelection = {
  readonly project: string | null;
  readonly composeFile: string | null;
  readonly folder?: string | null;
  readonly env: NodeJS.ProcessEnv;
};

export const meansIncludedStack = ({ project, composeFile, folder = null }: ProjectSelection): boolean =>
  project === null && composeFile === null && folder === null;

const isDirectory = (path: string): boolean => statSync(path, { throwIfNoEntry: false })?.isDirectory() === true;

/** @throws StackError if there is no such project, or if the name belongs to one that the user did not mean */
export async function selectProjectName(
  selection: ProjectSelection,
  all: readonly ContainerDetails[],
): Promise<string> {
  const { project, folder = null, env } = selection;
  if (folder !== null && !isDirectory(folder))
    throw new StackError(
      'usage.no-compose-file',
      `${folder} is not a folder; to name a Compose file, use --compose-file`,
    );
  if (project !== null) return project;
  if (folder !== null) return selectFolderProject(folder, all, env);

  const { name } = await loadComposeProject({ ...selection, mayFetch: true });
  const container = meansIncludedStack(selection) ? pickComposeContainer(listServiceContainers(all, name)) : undefined;
  const files = container && readComposeFileLabels(container);
  if (!files || isShippedFile(files.path)) return name;

  const hint = `to change it, add --project ${name}; for the included stack, choose another name`;
  throw new StackError(
    'precondition.foreign-project',
    sanitizeLine(`"${name}" is the project of ${files.path}, not the included stack; ${hint}`),
  );
}

async function selectFolderProject(
  folder: string,
  all: readonly ContainerDetails[],
  env: NodeJS.ProcessEnv,
): Promise<string> {
  const found = await findFolderProjectName(folder, all, env);
  if (found === null)
    throw new StackError(
      'usage.no-compose-file',
      `there is no Compose file in ${folder} or its parents; name one with --compose-file`,
    );

  // Compose would take over the containers and the volumes of a worktree whose project has the same name.
  const folders = listServiceContainers(all, found.name).map(({ origin }) => origin.folder);
  const other = folders.find((path) => path !== undefined && isDirectory(path));
  if (other === undefined || folders.some((path) => isSameFolder(path, found.folder))) return found.name;

  const hint = `to change that one, add --project ${found.name}; to run both, set COMPOSE_PROJECT_NAME in this folder's .env`;
  throw new StackError(
    'precondition.foreign-project',
    sanitizeLine(`the project "${found.name}" was started from ${other}; ${hint}`),
  );
}

/** Returns a line for a user who may have meant the project of the current folder, or ''. */
export async function suggestFolder(command: 'up' | 'down', selection: ProjectSelection): Promise<string> {
  if (!meansIncludedStack(selection) && (selection.composeFile === null || command === 'down')) return '';
  const given = selection.composeFile === null ? null : resolve(selection.composeFile);
  const files = await findComposeFiles(given === null ? process.cwd() : resolve(given, '..'), selection.env).catch(
    fallbackOnStackError(null),
  );
  if (files === null || isShippedFile(files.path)) return '';
  if (given === null)
    return `this means the included stack; for the project in this folder, run \`paws-top ${command} .\`\n`;

  const [override] = files.overrides;
  if (files.path !== given || override === undefined) return '';
  return `${sanitizeLine(`warning: like -f, --compose-file leaves out ${override}; to use it, run \`paws-top up .\` in its folder`)}\n`;
}
