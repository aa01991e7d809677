import { discoverApps } from '../../application/discover-apps.ts';
import type { HealthCheckedApp } from '../../base/app.ts';
import type { StackScope } from '../../drills/plan/scope.ts';
import { narrowStateToScope } from '../../drills/plan/scope.ts';
import { createDrillRunner, type DrillRunner, type DrillRunnerOptions } from '../../drills/runner.ts';
import type { MemberAccess } from '../../model/access.ts';
import type { Allowance } from '../../model/guard.ts';
import type { StackState } from '../../model/view.ts';
import { connectPlatform } from '../../platform/connect.ts';
import type { DrillContext, DrillMonitor } from '../../systems/contract/drills/types.ts';
import { loadStackProjectFile } from '../../systems/find/project-config.ts';
import { runStackDiscovery } from '../../systems/find/stack-discovery.ts';
import { filterConnectionsByCluster } from '../cluster-connections.ts';
import { requireDrillIds } from './app-flags.ts';

export type OpenDrillContextOptions = {
  /** The value of `--host`; null to auto-detect the engine. */
  readonly host: string | null;
  readonly env: NodeJS.ProcessEnv;
  readonly project: string;
  /** The value of `--cluster`; null if the stack has one cluster per system. */
  readonly cluster: string | null;
  readonly containers?: readonly string[] | undefined;
  readonly stackState: () => StackState | null;
  /** Opens a monitor that polls faster than the UI's. */
  readonly openDrillMonitor: (scope?: StackScope) => Promise<DrillMonitor>;
  /** The command line that starts another instance of this program. */
  readonly program: readonly string[];
  readonly allowed?: readonly Allowance[];
  readonly findRefusal?: DrillContext['findRefusal'];
};

/** Connects to the platform and creates a drill runner for one stack. */
export async function openDrillContext(options: OpenDrillContextOptions): Promise<{
  readonly runner: DrillRunner;
  readonly runnerOptions: DrillRunnerOptions;
  /** Returns the options of a runner for only some of the plain containers. */
  readonly narrowRunnerOptions: (scope: StackScope) => DrillRunnerOptions;
  /** Returns the applications in the project's configuration, or else the auto-discovered ones. */
  readonly apps: () => Promise<readonly HealthCheckedApp[]>;
  /** Returns only the applications in the project's configuration. */
  readonly configuredApps: () => Promise<readonly HealthCheckedApp[]>;
  readonly close: () => void;
}> {
  const { host, env, project, cluster, containers, stackState, openDrillMonitor, program } = options;
  const platform = await connectPlatform({ host, env });

  const configuredApps = async (): Promise<readonly HealthCheckedApp[]> => {
    if (platform.membersFile !== undefined) return requireDrillIds(platform.membersFile);
    const all = await platform.list(project);
    const stackContainers = all.filter(({ container }) => container.project === project);
    const projectFile = await loadStackProjectFile(stackContainers, all, process.cwd(), ['app']);
    return projectFile === null ? [] : requireDrillIds(projectFile);
  };

  async function findMembers(plainContainers: readonly string[] | undefined): Promise<readonly MemberAccess[]> {
    const { access } = await runStackDiscovery(platform, await platform.list(plainContainers ?? project), {
      project,
      plainContainers,
    });
    return access;
  }

  const runnerOptions: DrillRunnerOptions = {
    context: {
      platform,
      openMonitor: openDrillMonitor,
      apps: configuredApps,
      findRefusal: options.findRefusal,
      project,
      ...(containers && { containers }),
      host,
      env,
      discoverMembers: async () => filterConnectionsByCluster(cluster, await findMembers(containers), stackState()),
    },
    watchdogArgv: [...program, 'heal', '--dead-man'],
    allowed: options.allowed ?? [],
  };

  function narrowRunnerOptions(scope: StackScope): DrillRunnerOptions {
    if (scope.containers === undefined) return runnerOptions;

    async function discoverMembers(): Promise<readonly MemberAccess[]> {
      const access = await findMembers(scope.containers);
      const state = stackState();
      return filterConnectionsByCluster(scope.cluster ?? null, access, state && narrowStateToScope(state, scope));
    }

    const narrowed = { containers: scope.containers, openMonitor: () => openDrillMonitor(scope), discoverMembers };
    return { ...runnerOptions, context: { ...runnerOptions.context, ...narrowed } };
  }

  return {
    runner: createDrillRunner(runnerOptions),
    runnerOptions,
    narrowRunnerOptions,
    configuredApps,
    async apps() {
      const configured = await configuredApps();
      const state = stackState();
      return configured.length > 0 || state === null ? configured : discoverApps(state, platform);
    },
    close: () => platform.close(),
  };
}
