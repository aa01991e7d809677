import { dumped } from '../../actions/operated.ts';
import { StackError } from '../../base/errors.ts';
import { openComposeProject } from '../../engine/compose/compose.ts';
import { whichCluster } from '../../stack/clusters.ts';
import { requireValidFiles } from '../../stack/valid-files.ts';
import type { ActionMeans } from '../../systems/kit/types.ts';
import { openActionMeans } from '../action-means.ts';
import type { CommandMeans } from '../command-means.ts';
import { untilAborted } from '../until-aborted.ts';

/**
 * Opens the selected stack's action dependencies for a backup or restore, runs `use`, then closes them. Returns the
 * exit code of `use`; if interrupted, prints the reason and returns 130. @throws StackError `usage`, `no-engine`
 */
export async function withProject(
  given: CommandMeans,
  signal: AbortSignal,
  use: (means: ActionMeans) => Promise<number>,
): Promise<number> {
  let close: () => unknown = () => {};
  try {
    const opened = await untilAborted(signal, async () => openMeans(given, await projectOf(given)));
    close = opened.close;
    const seen = opened.means.seen();
    if (seen !== null) requireValidFiles(seen.snapshot);
    const several = seen === null ? null : whichCluster(seen.report, [(await dumped()).system]);
    if (several !== null) throw new StackError('precondition', several);
    return await use(opened.means);
  } catch (error) {
    if (!signal.aborted) throw error;
    given.stderr.write(`${error instanceof StackError ? error.message : 'interrupted'}\n`);
    return 130;
  } finally {
    await close();
  }
}

/** Opens a project's action dependencies, after polling its members once. @throws StackError `no-engine` */
export function openMeans(given: CommandMeans, project: string): ReturnType<typeof openActionMeans> {
  const { flags, env, program } = given;
  return openActionMeans({
    host: flags.host ?? null,
    env,
    project,
    cluster: flags.cluster ?? null,
    composeFile: flags.composeFile ?? null,
    program,
    openWatch: async () => {
      const watch = await given.openWatch(project);
      await watch.refresh();
      return watch;
    },
  });
}

/** Returns the project named by flags or environment, else the monitored stack (the one with the most members). */
export async function projectOf({ flags, env, openWatch }: CommandMeans): Promise<string> {
  if (flags.project !== undefined) return flags.project;
  if (flags.composeFile !== undefined) {
    return (await openComposeProject({ project: null, composeFile: flags.composeFile, env })).name;
  }
  if (env.PAWS_PROJECT) return env.PAWS_PROJECT;
  const watch = await openWatch();
  await watch.refresh();
  const stack = watch.latest()?.snapshot.stack;
  await watch.stop();
  return stack || 'paws';
}
