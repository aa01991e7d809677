/** Loads the selected Compose project, whether or not it is running. */
import { StackError } from '../../../base/errors.ts';
import { retryOnce } from '../../../base/wait.ts';
import { readComposeFlags } from '../../../config/startup.ts';
import type { ContainerDetails, ContainerSummary } from '../../container.ts';
import type { Platform } from '../../platform.ts';
import { type ComposeProject, loadComposeProject } from '../compose.ts';
import { createNoFileError, listNotices } from './advice.ts';
import { type SelectionQuery, selectProject } from './select.ts';

export type ProjectQuery = SelectionQuery & { readonly project: string; readonly mayFetch?: boolean | undefined };

/** Falls back to the stack included with paws-top if no files are known. @throws StackError `precondition`, `usage` */
export async function findComposeProject(query: ProjectQuery): Promise<ComposeProject> {
  const { project, env, mayFetch } = query;
  const containers = listServiceContainers(query.containers, project);
  // A replaceable container belongs to an orchestrator, not to Compose.
  if (containers.some(({ origin }) => origin.isReplaceable))
    throw new StackError('precondition.swarm-stack', `"${project}" is a Swarm stack, so Compose cannot change it`);

  const selection = await selectProject(query);
  const files = selection?.files ?? null;
  if (files === null && containers.length > 0)
    throw new StackError('precondition.no-compose-file', `no compose file is recorded in the labels of "${project}"`);
  if (files === null && query.folder) throw await createNoFileError(query.folder, env);

  const loaded = await loadComposeProject({ project, env, mayFetch, composeFile: files }).catch((error: unknown) => {
    if (!(error instanceof StackError) || error.kind === 'timeout' || query.composeFile) throw error;
    throw new StackError('precondition.invalid-compose-file', error.message, { cause: error });
  });
  // The included stack takes its settings from `./.env`.
  if (loaded.isShipped && readComposeFlags(env).envFiles !== undefined)
    throw new StackError(
      'usage.unexpected-argument',
      '--vars-file is for your own project; run the command in its folder, or add --compose-file',
    );
  if (selection === null || loaded.isShipped) return loaded;
  return { ...loaded, explicit: selection.explicit, notices: await listNotices(selection, query) };
}

/** Leaves out other projects, and the containers of `docker compose run` and of hooks. */
export const listServiceContainers = <Listed extends ContainerSummary>(
  all: readonly Listed[],
  project: string,
): readonly Listed[] => all.filter(({ container, origin }) => container.project === project && !origin.isOneOff);

export const readServiceContainers = async (
  platform: Platform,
  project: string,
): Promise<readonly ContainerDetails[]> =>
  listServiceContainers(await retryOnce(() => platform.list(project)), project);
