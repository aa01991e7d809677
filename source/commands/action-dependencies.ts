import { StackError } from '../base/errors.ts';
import { openActionJournal } from '../journal/action-journal.ts';
import type { ComposeProject } from '../platform/compose/compose.ts';
import { createNoFileError, nameUnchosenProject } from '../platform/compose/project/advice.ts';
import { openProjectEngine } from '../platform/compose/project/config.ts';
import { findComposeProject } from '../platform/compose/project/find.ts';
import { connectPlatform } from '../platform/connect.ts';
import type { ContainerSummary } from '../platform/container.ts';
import { createDetailsNeededError, omitUninspected } from '../platform/listing.ts';
import type { ActionDependencies } from '../systems/contract/actions/types.ts';
import type { DrillMonitor } from '../systems/contract/drills/types.ts';
import { startsStatefulServer } from '../systems/find/recognise.ts';
import { runStackDiscovery } from '../systems/find/stack-discovery.ts';
import { filterConnectionsByCluster, listClientConnections } from './cluster-connections.ts';
import { createHealDependencies } from './stack/heal-dependencies.ts';

export type ActionDependenciesOptions = {
  /** The value of `--host`; null to auto-detect the engine. */
  readonly host: string | null;
  readonly env: NodeJS.ProcessEnv;
  readonly project: string;
  /** The value of `--cluster`; null if the stack has one cluster per system. */
  readonly cluster: string | null;
  /** The value of `--compose-file`; null to look the project's files up. */
  readonly composeFile: string | null;
  /** Leaves out containers that cannot be inspected instead of failing. Set by `--allow-data-loss`. */
  readonly omitsUninspected?: boolean;
  readonly selectComposeFile?: ActionDependencies['selectComposeFile'];
  readonly assertMayChange: ActionDependencies['assertMayChange'];
  /** The command line that starts another instance of this program. */
  readonly program: readonly string[];
  /** Opens the monitor. It is stopped when the action dependencies are closed. */
  readonly openDrillMonitor: () => Promise<DrillMonitor>;
};

/** Opens a new engine connection and monitor, and returns the dependencies that actions need. */
export async function openActionDependencies(
  options: ActionDependenciesOptions,
): Promise<{ readonly dependencies: ActionDependencies; readonly close: () => Promise<void> }> {
  const { host, env, project, cluster, openDrillMonitor, program } = options;
  const connected = await connectPlatform({ host, env });
  const platform = options.omitsUninspected ? await omitUninspected(connected, project) : connected;
  const monitor = await openDrillMonitor();
  const engine = openProjectEngine(platform, { env, mayFetch: true, startsServer: startsStatefulServer });
  const containers = async () =>
    (await platform.list(project)).filter(({ container }) => container.project === project);

  async function findProject(all: readonly ContainerSummary[]): Promise<ComposeProject> {
    const { omitted = [] } = platform;
    const found = await findComposeProject({ ...options, containers: all, mayFetch: true });
    // Changing the included stack ends by waiting for a healthy verdict, which needs every container's details.
    if (found.isShipped && omitted.length > 0) throw createDetailsNeededError(omitted);
    // Do not let the included stack stand in for this folder's project, whose Compose file the user has yet to choose.
    const isIncludedStackFallback = found.isShipped && !all.some(({ container }) => container.project === project);
    if (isIncludedStackFallback && project === (await nameUnchosenProject(process.cwd(), env)))
      throw await createNoFileError(process.cwd(), env);
    return found;
  }

  const dependencies: ActionDependencies = {
    platform,
    env,
    project,
    engine,
    cli: engine.cli,
    async access() {
      const stack = await runStackDiscovery(platform, await platform.list(project), { project });
      return filterConnectionsByCluster(cluster, listClientConnections(stack), monitor.latest());
    },
    containers,
    selectComposeFile: options.selectComposeFile,
    assertMayChange: options.assertMayChange,
    stackState: () => monitor.latest(),
    refresh: () => monitor.refresh(),
    inspect: async () => monitor.inspect?.(),
    async waitUntil(predicate, { timeoutMs, what, signal }) {
      const state = await monitor.until(predicate, timeoutMs, signal);
      if (state !== null) return state;
      throw new StackError('timeout.condition', `timed out after ${timeoutMs / 1_000} s waiting until ${what}`);
    },
    async compose() {
      const all = await platform.list(project);
      const found = await findProject([...all, ...(platform.omitted ?? [])]);
      return { project: found, containers: all, files: options.composeFile === null ? 'labels' : 'given' };
    },
    composeProject: async () => findProject(await (platform.listPartly?.(() => false) ?? platform.list(project))),
    ...openActionJournal({ env, project, host, engine: platform.address, program, ...createHealDependencies(env) }),
  };
  return {
    dependencies,
    async close() {
      platform.close();
      await monitor.stop();
    },
  };
}
