import { join } from 'node:path';
import { type ComposeProject, loadComposeProject } from '../compose.ts';
import { type ComposeFilePaths, findComposeFiles, listComposePaths } from '../compose-files.ts';
import { type ProjectEngine, readTemplates, type Templates } from './config.ts';
import { isModifiedSince } from './file-times.ts';
import { omitDeletedFiles } from './find.ts';

/**
 * Which files apply to an existing container. `labels`: its own, and a default override that was written since.
 * `folder`: its own, and any default override. `given`: those of the project, whatever the labels say.
 */
export type FileChoice = 'labels' | 'folder' | 'given';

export type Definition = Templates & { readonly project: ComposeProject };

/** Returns a function that loads each set of files once. `since` is when those files were last applied. */
export function createDefinitionLoader(engine: ProjectEngine, found: ComposeProject, fileChoice: FileChoice) {
  const { env, mayFetch } = engine;
  const definitions = new Map<string, Definition>();
  const defaultsByFolder = new Map<string, ComposeFilePaths | null>();

  async function chooseFiles(files: ComposeFilePaths, since: number): Promise<ComposeFilePaths> {
    if (fileChoice === 'given') return found;
    if (!defaultsByFolder.has(files.folder))
      defaultsByFolder.set(files.folder, await findComposeFiles(files.folder, env));
    const defaults = defaultsByFolder.get(files.folder);
    if (defaults?.path !== files.path || files.overrides.some((path) => !defaults.overrides.includes(path)))
      return files;

    const applies = (path: string): boolean =>
      fileChoice === 'folder' || files.overrides.includes(path) || isModifiedSince(path, since);
    return { ...files, overrides: defaults.overrides.filter(applies) };
  }

  return async (recorded: ComposeFilePaths, since: number): Promise<Definition> => {
    const composeFile = await chooseFiles(omitDeletedFiles(recorded), since);
    const key = identifyFiles(composeFile);
    const known = definitions.get(key);
    if (known !== undefined) return known;

    const project =
      key === identifyFiles(found)
        ? found
        : await loadComposeProject({ project: found.name, composeFile, env, mayFetch });
    const definition = {
      project: { ...project, notices: found.notices ?? [] },
      ...(await readTemplates(engine, project)),
    };
    definitions.set(key, definition);
    return definition;
  };
}

/** The default `.env` counts the same, whether or not it was named. */
export function identifyFiles(files: ComposeFilePaths): string {
  const envFiles = (files.envFiles ?? []).filter((path) => path !== join(files.folder, '.env'));
  return JSON.stringify([files.folder, listComposePaths(files), envFiles]);
}
