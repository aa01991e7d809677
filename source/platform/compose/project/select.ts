/**
 * Selects the Compose project and its files, for the screen and every command. manual/own-project.md describes the rule.
 * A *start* is the name, folder and files with which a project was brought up. It is read from its containers,
 * or is *remembered* in paws-top's state directory.
 */

import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { fallbackOnStackError } from '../../../base/errors.ts';
import { includedStackName } from '../../../base/topology.ts';
import { type ComposeFlags, readComposeFlags } from '../../../config/startup.ts';
import type { ContainerSummary } from '../../container.ts';
import { isSamePath } from '../../host-paths.ts';
import { readProjectName } from '../compose.ts';
import {
  applyExplicitFiles,
  areSamePaths,
  type ComposeChoice,
  type ComposeFilePaths,
  findDefaultChoice,
  listComposePaths,
  omitDeletedFiles,
  readComposeChoice,
} from '../compose-files.ts';
import { secretsFilePath } from '../secrets.ts';
import { isModifiedSince } from './file-times.ts';
import { isWithin, listScopes, type Scope } from './folders.ts';
import { listContainerStarts, listRememberedStarts, readRememberedStart, type Start } from './starts.ts';

export type SelectionQuery = {
  /** Null selects the folder's project. */
  readonly project: string | null;
  /** The containers of the named project, or of the whole engine. */
  readonly containers: readonly ContainerSummary[];
  readonly env: NodeJS.ProcessEnv;
  /** The value of `--compose-file`, which means this file alone, as `-f` does. */
  readonly composeFile?: string | null | undefined;
  /** The folder that the user named. Its files define the project under any name. */
  readonly folder?: string | null | undefined;
  /** Where to look if the user named no folder. */
  readonly cwd?: string;
};

export type Selection = {
  readonly name: string;
  /** Null if nothing says which files the name stands for. */
  readonly files: ComposeFilePaths | null;
  /** The parts of `files` that the user has set. */
  readonly explicit: Partial<ComposeFilePaths>;
  /** The project's existing containers, or else its remembered start; undefined if it has neither. */
  readonly start: Start | undefined;
  /** What Compose would use in the folder; null if it finds nothing, or if the project is not this folder's. */
  readonly composeFiles: ComposeFilePaths | null;
  /** Set if the project's containers were started from another folder, such as a Git worktree with the same project name. */
  readonly otherFolder: string | null;
  /** The other projects that match the folder equally well. */
  readonly rivals: readonly string[];
};

type Evidence = {
  readonly query: SelectionQuery;
  readonly folder: string;
  readonly flags: ComposeFlags;
  /** What `docker compose` would use in the folder. */
  readonly choice: ComposeChoice;
  /** The places from which the folder's project may have been started, the nearest first. */
  readonly scopes: readonly Scope[];
  /** The starts that existing containers show, one for each project and folder. */
  readonly starts: readonly Start[];
  /** Reads the name that Compose would use, which parses its files. */
  readonly readComposeName: () => Promise<string | null>;
};

/**
 * The name, the files and the env files each come from the first of these that has them: flags, variables and `.env`,
 * the folder's containers, its remembered start, and Compose's defaults. Returns null if the folder has no project.
 * Starts no process. @throws StackError `usage` for an invalid env file, if the user named it or its project
 */
export async function selectProject(query: SelectionQuery): Promise<Selection | null> {
  const evidence = await gatherEvidence(query);
  const [name, ...rivals] = query.project === null ? await selectNames(evidence) : [query.project];
  return name === undefined ? null : { name, rivals, ...(await selectFiles(name, evidence)) };
}

async function gatherEvidence(query: SelectionQuery): Promise<Evidence> {
  const { env, composeFile, project } = query;
  const folder = query.folder ?? query.cwd ?? process.cwd();
  const given = composeFile ? { composeFile: resolve(composeFile), project: project ?? undefined } : {};
  const flags = { ...readComposeFlags(env), ...given };
  const choice = await readComposeChoice(folder, env, flags).catch((error: unknown) => {
    if (query.folder || flags.composeFile || flags.envFiles) throw error;
    return fallbackOnStackError(findDefaultChoice(folder))(error);
  });

  const { files, explicitName } = choice;
  const containers = query.containers.filter(({ container }) => project === null || container.project === project);
  return {
    query,
    folder,
    flags,
    choice,
    scopes: listScopes(folder, files?.folder, env),
    starts: listContainerStarts(containers, env),
    readComposeName: async () => explicitName ?? (files && readProjectName(files, env)),
  };
}

const wasStartedIn = (scope: Scope, { folder }: Start): boolean => folder !== undefined && scope(folder);

/** Returns several names if the evidence does not decide between them. */
async function selectNames(evidence: Evidence): Promise<readonly string[]> {
  const { choice, flags, readComposeName } = evidence;
  // Earlier starts are ignored if the user names a file or a project, or asks for Compose's choice (`--reset-files`).
  const isExplicit = flags.composeFile !== undefined || flags.resetFiles || choice.explicitName !== null;
  const starts = isExplicit ? [] : findNearestStarts(evidence);
  const [first] = starts;
  if (first !== undefined && starts.length === 1) return [await applyEnvFilesToName(first, evidence)];

  const name = await readComposeName();
  if (first === undefined) return name === null ? [] : [name];
  // Of several starts, the one with Compose's own name wins. Of several remembered ones, the first is the newest.
  if (name !== null && starts.some((start) => start.name === name)) return [name];
  if (first.state === 'remembered') return [first.name];
  return [...new Set(prefer(starts, isRunning).map((start) => start.name))];
}

/** Finds the projects started nearest to the folder. Remembered ones count too, because their volumes outlive `down`. */
function findNearestStarts({ query, folder, choice, scopes, starts }: Evidence): readonly Start[] {
  const wanted = choice.hasExplicitFiles ? choice.files : null;
  const hasWantedFiles = ({ files }: Start): boolean =>
    wanted === null || (files !== null && areSamePaths(listComposePaths(files), listComposePaths(wanted)));
  const wasStartedHereOrAbove = (start: Start): boolean => wasStartedIn((path) => isWithin(folder, path), start);

  let remembered: readonly Start[] | undefined;
  for (const scope of scopes) {
    const existing = starts.filter((start) => wasStartedIn(scope, start) && hasWantedFiles(start));
    const runningOrAll = prefer(existing, isRunning);
    const best = prefer(runningOrAll, wasStartedHereOrAbove);
    // Every project that was started in the same folder as one of `best` is a candidate too, even if it is stopped.
    const isFolderOfBest: Scope = (path) => best.some((other) => isSamePath(other.folder, path));
    if (best.length > 0) return existing.filter((start) => wasStartedIn(isFolderOfBest, start));

    remembered ??= listRememberedStarts(query.env);
    // If a remembered project's file is gone, keep the project only if Compose finds another file in the same folder.
    const usable = remembered.filter(
      (start) => start.files !== null || wasStartedIn((path) => isSamePath(choice.files?.folder, path), start),
    );
    const earlier = usable.filter((start) => wasStartedIn(scope, start) && hasWantedFiles(start));
    if (earlier.length > 0) return earlier;
  }
  return [];
}

const isRunning = ({ state }: Start): boolean => state === 'running';

/** Keeps only the better starts, or all if none is better. */
const prefer = (starts: readonly Start[], isBetter: (start: Start) => boolean): readonly Start[] =>
  starts.some(isBetter) ? starts.filter(isBetter) : starts;

/** Returns the project's name under the env files that the user has named. The file's `name` may use their variables. */
async function applyEnvFilesToName({ name, files }: Start, { choice, query }: Evidence): Promise<string> {
  if (files === null || choice.explicitEnvFiles === null) return name;

  const existing = omitDeletedFiles(files);
  const previous = await readProjectName(existing, query.env);
  const current = await readProjectName({ ...existing, envFiles: choice.explicitEnvFiles }, query.env);
  return current === previous ? name : current;
}

async function selectFiles(name: string, evidence: Evidence): Promise<Omit<Selection, 'name' | 'rivals'>> {
  const { query, flags, choice, scopes } = evidence;
  const isHere = (start: Start): boolean => scopes.some((scope) => wasStartedIn(scope, start));
  const containerStarts = evidence.starts.filter((start) => start.name === name);
  const [containerStart] = prefer(containerStarts, isHere);
  const anyStart = containerStart ?? readRememberedStart(query.env, name);
  const startHere = anyStart !== undefined && isHere(anyStart) ? anyStart : undefined;
  const folderElsewhere = startHere === undefined ? containerStart?.folder : undefined;
  const otherFolder = folderElsewhere && existsSync(folderElsewhere) ? folderElsewhere : null;

  if (!(await belongsToFolder(name, { anyStart, startHere, otherFolder }, evidence))) {
    const explicit = flags.project === name && flags.envFiles ? { envFiles: flags.envFiles } : {};
    const files = anyStart?.files ? applyExplicitFiles(anyStart.files, explicit) : null;
    return { files, explicit, start: anyStart, composeFiles: null, otherFolder };
  }

  // Ignore a start that is remembered from another folder: it belongs to a different project with the same name.
  const start = containerStart ?? startHere;
  const explicit = listExplicitParts(evidence, startHere);
  const baseFiles = startHere?.files && existsSync(startHere.files.path) ? startHere.files : choice.files;
  if (baseFiles === null) return { files: start?.files ?? null, explicit, start, composeFiles: null, otherFolder };

  // If the user names the folder, every default override applies. Otherwise, only one written since the start does.
  const since = query.folder ? 0 : (startHere?.at ?? 0);
  const withOverrides = addDefaultOverrides(baseFiles, choice.files, since);
  const files = applyExplicitFiles(withOverrides, explicit);
  return { files, explicit, start, composeFiles: choice.files, otherFolder };
}

type ProjectStarts = Record<'anyStart' | 'startHere', Start | undefined> & Pick<Selection, 'otherFolder'>;

/** Whether the folder's files and settings apply to this project, as opposed to one that is only viewed from here. */
async function belongsToFolder(
  name: string,
  { anyStart, startHere, otherFolder }: ProjectStarts,
  { query, flags, choice, readComposeName }: Evidence,
): Promise<boolean> {
  if (flags.composeFile !== undefined) return name === (flags.project ?? (await readComposeName()));
  if (otherFolder !== null) return false;
  if (query.folder) return true;
  if (startHere !== undefined)
    return !choice.hasExplicitFiles || hasSameMainFile(startHere, choice) || name === (await readComposeName());
  // The project has containers whose folder is unknown or missing here. Their files may be on the engine's machine.
  if (anyStart !== undefined && anyStart.state !== 'remembered') return false;

  const { env, project } = query;
  if (project === null) return true;
  if (anyStart !== undefined) return name === (await readComposeName());
  // A new name stands for this folder's files, as with Compose's `-p`, unless it is a name of the included stack.
  return name !== includedStackName(env) && name !== 'paws' && !existsSync(secretsFilePath(env, name));
}

const hasSameMainFile = (start: Start | undefined, { files }: ComposeChoice): boolean =>
  files !== null && isSamePath(start?.files?.path, files.path);

/** Returns the paths that the user has set with flags or variables. They replace those of the earlier start. */
function listExplicitParts({ flags, choice }: Evidence, startHere: Start | undefined): Partial<ComposeFilePaths> {
  const { files, hasExplicitFiles, explicitEnvFiles } = choice;
  if (files === null || !(hasExplicitFiles || flags.resetFiles))
    return explicitEnvFiles === null ? {} : { envFiles: explicitEnvFiles };

  // COMPOSE_FILE says nothing about the env files with which its project was started.
  const keepsEnvFiles =
    !flags.composeFile && !flags.resetFiles && explicitEnvFiles === null && hasSameMainFile(startHere, choice);
  return keepsEnvFiles ? { overrides: files.overrides, path: files.path, folder: files.folder } : files;
}

/** Adds the overrides that Compose would use, if they were written after `since`, and no others were chosen instead. */
export function addDefaultOverrides(
  files: ComposeFilePaths,
  defaults: ComposeFilePaths | null,
  since: number,
): ComposeFilePaths {
  if (defaults === null || !isSamePath(defaults.path, files.path)) return files;

  const recorded = files.overrides.filter(existsSync);
  const findRecorded = (path: string): string | undefined => recorded.find((other) => isSamePath(other, path));
  const hasOtherOverrides = defaults.overrides.filter(findRecorded).length < recorded.length;
  if (hasOtherOverrides) return files;
  const overrides = defaults.overrides.filter((path) => findRecorded(path) || isModifiedSince(path, since));
  return { ...files, overrides: overrides.map((path) => findRecorded(path) ?? path) };
}
