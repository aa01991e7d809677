/** Reads a project's Compose files. The result is cached until they change, because reading runs Compose. */
import { existsSync } from 'node:fs';
import { StackError } from '../../../base/errors.ts';
import { type ComposeProject, loadComposeProject } from '../../../platform/compose/compose.ts';
import type { ComposeFilePaths } from '../../../platform/compose/compose-files.ts';
import { type FileTimes, haveFilesChanged, readFileTimes } from '../../../platform/compose/project/file-times.ts';

export type Definition = {
  /** The last version that could be read; null if there has been none. */
  readonly project: ComposeProject | null;
  /** Why the files cannot be read now. Null if they can, and also if they were deleted or are on another machine. */
  readonly problem: string | null;
  /** Set if only a missing Compose could read them. */
  readonly unchecked?: string;
  readonly times: FileTimes;
};

/** One reading of the files, which may still be in progress. Until `isDone`, `latest` is the previous reading's result. */
export type DefinitionLoad = {
  latest: Definition | null;
  isDone: boolean;
  readonly startedAt: number;
  readonly result: Promise<Definition>;
};

/** The cache is emptied when it has this many projects. */
const maxLoads = 20;
const loads = new Map<string, DefinitionLoad>();

/** Returns the current load, and starts a new one only if there is none, or if the files have changed since it ended. */
export function loadDefinition(files: ComposeFilePaths, name: string, env: NodeJS.ProcessEnv): DefinitionLoad {
  const key = JSON.stringify([files, name]);
  const known = loads.get(key);
  const previous = known?.latest ?? null;
  if (known !== undefined && (!known.isDone || previous === null || !haveFilesChanged(previous.times))) return known;

  const result = readDefinition(files, name, env, previous).then((definition) => {
    load.latest = definition;
    load.isDone = true;
    return definition;
  });
  result.catch(() => {}); // reported where it is awaited
  const load: DefinitionLoad = { latest: previous, isDone: false, startedAt: performance.now(), result };
  if (known === undefined && loads.size >= maxLoads) loads.clear();
  loads.set(key, load);
  return load;
}

async function readDefinition(
  files: ComposeFilePaths,
  name: string,
  env: NodeJS.ProcessEnv,
  previous: Definition | null,
): Promise<Definition> {
  // Read the modification times first, so that an edit during the load is noticed.
  const times = await readFileTimes(files);
  try {
    const project = await loadComposeProject({ project: name, composeFile: files, env });
    return { project, problem: null, times };
  } catch (error) {
    if (!(error instanceof StackError)) throw error;
    const project = previous?.project ?? null;
    if (error.code === 'precondition.no-compose')
      return { project, problem: null, unchecked: `missing services, because ${error.message}`, times };
    return { project, problem: existsSync(files.path) ? error.message : null, times };
  }
}
