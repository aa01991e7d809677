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
 * Which files apply to an existing container. `labels`: its own, and a default override that was written since.
 * `folder`: its own, and any default override. `given`: those of the project, whatever the labels say.
 * The project's explicit files apply in every case.
 */
export type FileChoice = 'labels' | 'folder' | 'given';

export type Definition = Templates & { readonly project: ComposeProject };

/** Returns a function that loads each set of files once. `since` is when those files were last applied. */
export function createDefinitionLoader(engine: ProjectEngine, found: ComposeProject, fileChoice: FileChoice) {
  const { env, mayFetch } = engine;
  const { explicit = {}, notices = [] } = found;
  // These settings are meant for the selected project, and have become `explicit` if this is the one.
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
    return applyExplicitFiles(addDefaultOverrides(files, defaults, fileChoice === 'folder' ? 0 : since), explicit);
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

export const identifyFiles = (files: ComposeFilePaths): string =>
  JSON.stringify([files.folder, listComposePaths(files), listNamedEnvFiles(files)]);
