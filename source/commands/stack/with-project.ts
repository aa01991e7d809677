import { errorCodeOf, StackError, shellExitCodes } from '../../base/errors.ts';
import { includedStackName } from '../../base/topology.ts';
import { loadDumpOperations } from '../../changes/operable-systems.ts';
import { assertValidProjectFiles, describeMissingStack } from '../../model/snapshot.ts';
import { ambiguousClusterMessage } from '../../stack/clusters.ts';
import { hasMonitoredTargets } from '../../stack/verdict.ts';
import type { ActionDependencies } from '../../systems/contract/actions/types.ts';
import { openActionDependencies } from '../action-dependencies.ts';
import { createPermit } from '../change/permit.ts';
import type { CommandDependencies } from '../command-dependencies.ts';
import { announceProject } from '../target/announce.ts';
import { selectStackName } from '../target/select.ts';
import { runUntilAborted } from '../until-aborted.ts';

/**
 * Opens the selected stack's action dependencies for a backup or restore, runs `use`, then closes them. Returns the
 * exit code of `use`; if interrupted, prints the reason and returns 130. @throws StackError `usage`, `no-engine`
 */
export async function runBackupOrRestore(
  context: CommandDependencies,
  signal: AbortSignal,
  use: (dependencies: ActionDependencies) => Promise<number>,
): Promise<number> {
  let close: () => unknown = () => {};
  try {
    const opened = await runUntilAborted(signal, () => openProjectDependencies(context));
    close = opened.close;
    const state = opened.dependencies.stackState();
    if (state !== null) {
      assertValidProjectFiles(state.snapshot);
      const { problem } = state.snapshot.engine;
      if (!hasMonitoredTargets(state.snapshot)) {
        const code = problem === null ? 'precondition.no-patroni' : errorCodeOf(problem);
        throw new StackError(code, describeMissingStack(state.snapshot));
      }
    }

    const { cluster } = context.flags;
    const dump = await loadDumpOperations(state, cluster);
    if (state !== null) {
      let ambiguity = ambiguousClusterMessage(state.report, [dump.system]);
      if (cluster === undefined) ambiguity ??= dump.describeAmbiguity?.(state) ?? null;
      if (ambiguity !== null) throw new StackError('precondition.ambiguous-cluster', ambiguity);
    }

    return await use(opened.dependencies);
  } catch (error) {
    if (!signal.aborted) throw error;
    context.stderr.write(`${error instanceof StackError ? error.message : 'interrupted'}\n`);
    return shellExitCodes.interrupted;
  } finally {
    await close();
  }
}

/** Opens the selected project's action dependencies, after polling its members once. @throws StackError `no-engine` */
export async function openProjectDependencies(context: CommandDependencies): ReturnType<typeof openActionDependencies> {
  const { flags, env, program } = context;
  const { host = null, cluster = null, composeFile = null } = flags;
  const project = (await selectStackName(context, 'change')) ?? (await readWatchedName(context));
  announceProject(context.stderr, project);

  const openDrillMonitor = async () => {
    const monitor = await context.openDrillMonitor(project);
    await monitor.refresh();
    return monitor;
  };

  const omitsUninspected = 'allowDataLoss' in flags && flags.allowDataLoss === true;
  return openActionDependencies({
    host,
    env,
    project,
    cluster,
    composeFile,
    program,
    omitsUninspected,
    openDrillMonitor,
    assertMayChange: createPermit(flags, project, () => selectStackName(context, 'change')),
  });
}

/** Servers that are given by address are named after their cluster. */
async function readWatchedName({ env, openDrillMonitor }: CommandDependencies): Promise<string> {
  const monitor = await openDrillMonitor();
  await monitor.refresh();
  const snapshot = monitor.latest()?.snapshot;
  await monitor.stop();
  if (snapshot?.stack) return snapshot.stack;

  // Fail instead of using the default name. If the next connection worked, the command would change the wrong stack.
  const problem = snapshot?.engine.problem ?? null;
  if (problem !== null) throw new StackError(errorCodeOf(problem), problem.message);
  return includedStackName(env);
}
