/** Chooses and loads the Compose files that define a container. One project's containers can come from different files. */
import { type ComposeProject, loadComposeProject } from '../compose.ts';
import {
  applyExplicitFiles,
  type ComposeFilePaths,
  listComposePaths,
  listNamedEnvFiles,
  readComposeChoice,
} from '../compose-files.ts';
import { type ProjectEngine, readTemplates, type Templates } from './config.ts';
import { addDefaultOverrides } from './select.ts';

/**
 * Which Compose files to use for an existing container.
 * - `labels`: the files in its labels, plus a default override file that was written after the container was created.
 * - `folder`: the files in its labels, plus any default override file.
 * - `given`: the project's files, whatever the labels say.
 * Files that the user has named explicitly apply in every case.
 */
export type FileChoice = 'labels' | 'folder' | 'given';

/** One set of Compose files, both parsed (`project`) and before interpolation. */
export type Definition = Templates & { readonly project: ComposeProject };

/** Returns a function that loads each set of files once. `since` is when those files were last applied. */
export function createDefinitionLoader(engine: ProjectEngine, found: ComposeProject, fileChoice: FileChoice) {
  const { env, mayFetch } = engine;
  const { explicit = {}, notices = [] } = found;
  // Drop the COMPOSE_* variables. They describe the selected project only, and `explicit` already holds their effect.
  const neutralEnv = Object.fromEntries(Object.entries(env).filter(([name]) => !name.startsWith('COMPOSE_')));
  const definitions = new Map<string, Definition>();
  const defaultsByFolder = new Map<string, ComposeFilePaths | null>();

  async function chooseFiles(files: ComposeFilePaths, since: number): Promise<ComposeFilePaths> {
    if (fileChoice === 'given') return found;
    if (!defaultsByFolder.has(files.folder)) {
      const choice = await readComposeChoice(files.folder, neutralEnv, { envFiles: explicit.envFiles ?? undefined });
      defaultsByFolder.set(files.folder, choice.files);
    }
    const defaults = defaultsByFolder.get(files.folder) ?? null;
    const withOverrides = addDefaultOverrides(files, defaults, fileChoice === 'folder' ? 0 : since);
    return applyExplicitFiles(withOverrides, explicit);
  }

  return async (recorded: ComposeFilePaths, since: number): Promise<Definition> => {
    const composeFile = await chooseFiles(recorded, since);
    const key = identifyFiles(composeFile);
    const known = definitions.get(key);
    if (known !== undefined) return known;

    const project =
      key === identifyFiles(found)
        ? found
        : await loadComposeProject({ project: found.name, composeFile, env, mayFetch });
    const definition = {
      project: { ...project, explicit, notices },
      ...(await readTemplates(engine, project)),
    };
    definitions.set(key, definition);
    return definition;
  };
}

/** Returns a key that is the same for the same set of files. */
export const identifyFiles = (files: ComposeFilePaths): string =>
  JSON.stringify([files.folder, listComposePaths(files), listNamedEnvFiles(files)]);
