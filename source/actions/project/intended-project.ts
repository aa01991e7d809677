/** Finds the project that `up` and `down` mean: the user's if given a folder, file or name, else the included stack. */
import { statSync } from 'node:fs';
import { resolve } from 'node:path';
import { fallbackOnStackError, StackError } from '../../base/errors.ts';
import { sanitizeLine } from '../../base/format.ts';
import { readComposeFlags } from '../../config/startup.ts';
import { adviseSecondCopy } from '../../platform/compose/clash-advice.ts';
import { type ComposeProject, loadComposeProject } from '../../platform/compose/compose.ts';
import {
  findComposeFiles,
  pickComposeContainer,
  readComposeChoice,
  readComposeFileLabels,
} from '../../platform/compose/compose-files.ts';
import { createNoFileError, formatOffers, listOfferedFiles } from '../../platform/compose/project/advice.ts';
import { listServiceContainers, rejectEnvFiles } from '../../platform/compose/project/find.ts';
import { isWithin } from '../../platform/compose/project/folders.ts';
import { selectProject } from '../../platform/compose/project/select.ts';
import { isShippedFile } from '../../platform/compose/shipped.ts';
import type { ContainerSummary } from '../../platform/container.ts';

type Command = 'up' | 'down';

export type ProjectSelection = {
  readonly project: string | null;
  readonly composeFile: string | null;
  readonly folder?: string | null;
  /** Whether its volumes are to be deleted. Only `down` sets this. */
  readonly volumes?: boolean;
  readonly env: NodeJS.ProcessEnv;
};

export const meansIncludedStack = ({ project, composeFile, folder = null }: ProjectSelection): boolean =>
  project === null && composeFile === null && folder === null;

const isDirectory = (path: string): boolean => statSync(path, { throwIfNoEntry: false })?.isDirectory() === true;

/** Loads the file of `--compose-file`, or else the included stack's. Neither needs an engine. @throws StackError */
export async function loadGivenProject(selection: ProjectSelection): Promise<ComposeProject> {
  const { composeFile, env } = selection;
  if (meansIncludedStack(selection)) rejectEnvFiles(env);
  if (composeFile === null) return loadComposeProject(selection);

  const { files } = await readComposeChoice(process.cwd(), env, {
    ...readComposeFlags(env),
    composeFile: resolve(composeFile),
  });
  return loadComposeProject({ ...selection, composeFile: files, mayFetch: true });
}

/** @throws StackError if there is no such project, or if the name belongs to one that the user did not mean */
export async function selectProjectName(
  command: Command,
  selection: ProjectSelection,
  all: readonly ContainerSummary[],
): Promise<string> {
  const { project, folder = null } = selection;
  if (folder !== null && !isDirectory(folder))
    throw new StackError(
      'usage.no-compose-file',
      `${folder} is not a folder; to name a Compose file, use --compose-file`,
    );
  if (project !== null) return project;
  if (folder !== null) return selectFolderProject(command, folder, all, selection);

  const { name } = await loadGivenProject(selection);
  const container = meansIncludedStack(selection) ? pickComposeContainer(listServiceContainers(all, name)) : undefined;
  const files = container && readComposeFileLabels(container);
  if (!files || isShippedFile(files.path)) return name;

  const hint = `to change it, add --project ${name}; for the included stack, choose another name`;
  throw new StackError(
    'precondition.foreign-project',
    sanitizeLine(`"${name}" is the project of ${files.path}, not the included stack; ${hint}`),
  );
}

/** Returns the name of the folder's project. @throws StackError if the folder could mean another project too */
async function selectFolderProject(
  command: Command,
  folder: string,
  containers: readonly ContainerSummary[],
  { env, volumes }: ProjectSelection,
): Promise<string> {
  const selection = await selectProject({ project: null, folder, containers, env });
  if (selection === null) throw await createNoFileError(command, folder, env);

  const { name, rivals, otherFolder, start, composeFiles, explicit } = selection;
  if (rivals.length > 0) {
    const names = [name, ...rivals].sort().join(', ');
    throw new StackError(
      'usage.missing-argument',
      sanitizeLine(`several projects run from ${folder}: ${names}; name one with --project`),
    );
  }

  const startFolder = start?.folder;
  function refuse(hint: string, details: readonly string[] = []): StackError {
    const lines = [`the project "${name}" was started from ${startFolder}; ${hint}`, ...details];
    return new StackError('precondition.foreign-project', lines.map(sanitizeLine).join('\n'));
  }
  // The name is taken by the containers of an unrelated folder, such as another Git worktree. Compose would take over
  // those containers and their volumes.
  const isNameTaken = otherFolder !== null;
  if (isNameTaken) {
    const hint = `to change that one, add --project ${name}`;
    if (command === 'down') throw refuse(hint);
    const choice = await readComposeChoice(folder, env, readComposeFlags(env)).catch(fallbackOnStackError(null));
    throw refuse(hint, await adviseSecondCopy(choice?.files ?? null, env));
  }

  // If the user has chosen the Compose file, as with COMPOSE_FILE, the project is not a guess.
  if (explicit.path !== undefined) return name;
  // The project was never started, or its folder is gone, so there is no other folder that it could belong to.
  if (startFolder === undefined || !isDirectory(startFolder)) return name;
  // Compose itself looks for a project in this folder and above it.
  const wasStartedHereOrAbove = isWithin(folder, startFolder);
  if (wasStartedHereOrAbove) return name;

  // A project in a subfolder is accepted, unless volumes are to be deleted and this folder has Compose files of its own.
  const wasStartedInSubfolder = isWithin(startFolder, folder);
  const mayDeleteWrongVolumes = volumes && composeFiles !== null;
  if (wasStartedInSubfolder && !mayDeleteWrongVolumes) return name;
  throw refuse(`if you mean that project, add --project ${name}`);
}

/** Returns a hint for a user who may have meant the folder's project, or ''. */
export async function suggestFolder(command: Command, selection: ProjectSelection): Promise<string> {
  const { composeFile, env } = selection;
  if (meansIncludedStack(selection)) return suggestOwnProject(command, env);
  return command === 'up' && composeFile !== null ? warnOfOmittedOverride(resolve(composeFile), env) : '';
}

async function suggestOwnProject(command: Command, env: NodeJS.ProcessEnv): Promise<string> {
  const hint = 'this means the included stack; for the project in this folder, run';
  const files = await findComposeFiles(process.cwd(), env).catch(fallbackOnStackError(null));
  if (files !== null) return isShippedFile(files.path) ? '' : `${hint} \`paws-top ${command} .\`\n`;
  const offered = await listOfferedFiles(process.cwd(), env);
  return offered.length === 0 ? '' : `${hint} ${formatOffers(command, offered)}\n`;
}

async function warnOfOmittedOverride(composeFile: string, env: NodeJS.ProcessEnv): Promise<string> {
  const files = await findComposeFiles(resolve(composeFile, '..'), env).catch(fallbackOnStackError(null));
  if (files === null || isShippedFile(files.path)) return '';
  const [override] = files.overrides;
  if (files.path !== composeFile || override === undefined) return '';
  return `${sanitizeLine(`warning: like -f, --compose-file leaves out ${override}; to use it, run \`paws-top up .\` in its folder`)}\n`;
}
