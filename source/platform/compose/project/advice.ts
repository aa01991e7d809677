/** Builds hints about other Compose files or projects that the user could select, with commands for the current folder. */
import { existsSync } from 'node:fs';
import { basename, relative } from 'node:path';
import { fallbackOnStackError, StackError } from '../../../base/errors.ts';
import { isUnknownRecord } from '../../../base/fields.ts';
import { formatFullList, sanitizeLine } from '../../../base/format.ts';
import { quoteForShell, shell } from '../../../base/quoting.ts';
import { normalizeName } from '../../../base/topology.ts';
import { readComposeFlags } from '../../../config/startup.ts';
import { readText } from '../../../config/text-file.ts';
import { parseYamlMapping } from '../../../config/yaml.ts';
import { isSamePath } from '../../host-paths.ts';
import { readProjectName } from '../compose.ts';
import {
  areSameFiles,
  type ComposeFilePaths,
  listComposePaths,
  listNamedEnvFiles,
  readComposeChoice,
} from '../compose-files.ts';
import { isShippedFile } from '../shipped.ts';
import { findCandidateFiles, isWithin } from './folders.ts';
import { type Selection, type SelectionQuery, selectProject } from './select.ts';

export function formatPath(path: string): string {
  const relativePath = relative(process.cwd(), path) || '.';
  const isFarAway = relativePath.startsWith('../..');
  // Without its folder, a name that begins with a dash would be an option.
  return quoteForShell(isFarAway ? path : relativePath.replace(/^-/, './-'));
}

function describeFiles(files: ComposeFilePaths, name: string | null): string {
  const paths = formatFullList([...listComposePaths(files), ...listNamedEnvFiles(files)].map(formatPath));
  return name === null ? paths : `${paths} for the project "${sanitizeLine(name)}"`;
}

const formatEnvFileFlags = (env: NodeJS.ProcessEnv): readonly string[] =>
  (readComposeFlags(env).envFiles ?? []).map((path) => `--vars-file ${formatPath(path)}`);

/**
 * Says where the selected `files` and `name` differ from the `composeFiles` and name that Compose would use in the
 * folder. A project without an earlier `start` gets no notice.
 */
export async function listNotices(selection: Selection, { env, folder }: SelectionQuery): Promise<readonly string[]> {
  const { name, files, start, composeFiles, otherFolder } = selection;
  if (files === null || composeFiles === null || start === undefined) return [];
  if (otherFolder !== null)
    return [
      sanitizeLine(
        `The project "${name}" was started from ${otherFolder}, and these files take over its containers and volumes. To run both, choose another name with --project.`,
      ),
    ];

  const { project } = readComposeFlags(env);
  const composeName = project ?? (await readProjectName(composeFiles, env));
  const isRenamed = name !== composeName;
  if (!isRenamed && areSameFiles(files, composeFiles)) return [];

  const used = describeFiles(files, isRenamed ? name : null);
  const source = start.state === 'remembered' ? 'as at the last start that paws-top saw' : 'as its containers do';
  const alternative = describeFiles(composeFiles, isRenamed ? composeName : null);
  const target = !folder || isSamePath(folder, process.cwd()) ? '.' : quoteForShell(folder.replace(/^-/, './-'));
  const flags = [...(project === undefined ? [] : [formatProjectFlag(project)]), ...formatEnvFileFlags(env)];
  const command = ['paws-top up', target, ...flags, '--reset-files'].join(' ');
  return [
    `Uses ${used}, ${source}, but docker compose would use ${alternative}.`,
    `To get Compose's choice, run \`${command}\`.`,
  ];
}

const formatProjectFlag = (name: string): string => shell`--project ${name}`;

/** Returns the `up` command that selects this project. `containers` are those of the whole engine. */
export async function formatUpCommand(
  name: string,
  query: Pick<SelectionQuery, 'containers' | 'env'>,
): Promise<string> {
  const { composeFile } = readComposeFlags(query.env);
  const here = await selectProject({ ...query, project: null });
  const isSelectedByFolder = here?.name === name && here.rivals.length === 0 && here.otherFolder === null;
  const words = isSelectedByFolder ? [] : [formatProjectFlag(name)];
  if (composeFile !== undefined) words.push(`--compose-file ${formatPath(composeFile)}`);
  return ['paws-top up', words.join(' ') || '.', ...formatEnvFileFlags(query.env)].join(' ');
}

/** Lists the folder's files that `--compose-file` can start, apart from those that are in use. */
export async function listOfferedFiles(
  folder: string,
  env: NodeJS.ProcessEnv,
  used: ComposeFilePaths | null = null,
): Promise<readonly string[]> {
  const usedPaths = used === null ? [] : listComposePaths(used);
  const offered: string[] = [];
  for (const path of findCandidateFiles(folder, env)?.paths ?? []) {
    const isUsed = usedPaths.some((other) => isSamePath(other, path));
    if (!isUsed && !isShippedFile(path) && (await canStandAlone(path))) offered.push(path);
  }
  return offered;
}

/** Whether a file can be started by itself. An override file cannot, because it has services without an image or build. */
async function canStandAlone(path: string): Promise<boolean> {
  const tree = parseYamlMapping(await readText(path).catch(fallbackOnStackError('')), { maxAliasCount: 10_000 });
  if (tree?.include !== undefined) return true;

  const services = Object.values(isUnknownRecord(tree?.services) ? tree.services : {});
  const keys = ['image', 'build', 'extends', 'provider'];
  return (
    services.length > 0 && services.every((service) => isUnknownRecord(service) && keys.some((key) => key in service))
  );
}

/** Names the project of a folder whose Compose file the user has yet to choose; null if the folder has no such files. */
export async function nameUnchosenProject(folder: string, env: NodeJS.ProcessEnv): Promise<string | null> {
  const offered = await listOfferedFiles(folder, env);
  return offered.length === 0 ? null : normalizeName(basename(folder)) || null;
}

const formatFileFlags = (paths: readonly string[]): string =>
  paths.map((path) => `\`--compose-file ${formatPath(path)}\``).join(' or ');

export async function suggestOtherFiles(env: NodeJS.ProcessEnv): Promise<string | null> {
  const selection = await selectProject({ project: null, containers: [], env });
  const offered = await listOfferedFiles(process.cwd(), env, selection?.files);
  const what = selection?.files ? "another of this folder's files" : "this folder's project";
  return offered.length === 0 ? null : `to start ${what}, run \`paws-top up\` with ${formatFileFlags(offered)}`;
}

export async function createNoFileError(folder: string, env: NodeJS.ProcessEnv): Promise<StackError> {
  const offered = await listOfferedFiles(folder, env);
  const where = `${sanitizeLine(folder)} or its parents`;
  const message =
    offered.length === 0
      ? `there is no Compose file in ${where}; name one with --compose-file`
      : `there is no Compose file with a default name in ${where}; add ${formatFileFlags(offered)}`;
  return new StackError('usage.no-compose-file', message);
}

/**
 * Refuses to change a project that was started neither from the folder, nor above or below it.
 * @throws StackError `precondition`
 */
export async function assertStartedFromFolder(
  { name, otherFolder, start, explicit, composeFiles }: Selection,
  {
    folder,
    env,
    deletesData,
  }: { readonly folder: string; readonly env: NodeJS.ProcessEnv; readonly deletesData: boolean },
): Promise<void> {
  const startFolder = start?.folder;
  // If the project was never started, or its folder is gone, there is no other folder that it could belong to.
  if (startFolder === undefined || !existsSync(startFolder)) return;
  // If this folder has Compose files of its own, a project in a subfolder may not be the one whose data is meant.
  const isInSubfolder = isWithin(startFolder, folder) && !(deletesData && composeFiles !== null);
  // If the user has chosen the Compose file, as with COMPOSE_FILE, the project is not a guess.
  const isOwn = explicit.path !== undefined || isWithin(folder, startFolder) || isInSubfolder;
  if (isOwn && otherFolder === null) return;

  const lines = [
    `the project "${name}" was started from ${startFolder}; if you mean it, add ${formatProjectFlag(name)}`,
  ];
  // The name is taken by an unrelated folder, such as another Git worktree. Compose would take over its containers.
  if (otherFolder !== null) {
    const { adviseSecondCopy } = await import('../clash-advice.ts');
    const choice = await readComposeChoice(folder, env, readComposeFlags(env)).catch(fallbackOnStackError(null));
    lines.push(...(await adviseSecondCopy(choice?.files ?? null, env)));
  }
  throw new StackError('precondition.foreign-project', lines.map(sanitizeLine).join('\n'));
}
