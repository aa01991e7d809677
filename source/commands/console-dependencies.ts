import type { SessionDependencies } from '../actions/console-session.ts';
import type { ConsoleDependencies } from '../actions/consoles.ts';
import { createCleanupRegistry } from '../journal/cleanups.ts';
import { connectPlatform } from '../platform/connect.ts';
import { createEngineCliRunners } from '../platform/engine-cli.ts';
import type { Platform } from '../platform/platform.ts';
import { runStackDiscovery } from '../systems/find/stack-discovery.ts';

type Options = {
  /** The value of `--host`; null to auto-detect the engine. */
  readonly host: string | null;
  readonly env: NodeJS.ProcessEnv;
  /** The command line that starts another instance of this program. */
  readonly program: readonly string[];
  readonly project: () => string | null;
  /** Leaves out the containers that cannot be inspected, so that the others' consoles still open. */
  readonly omitsUninspected?: boolean;
};

export const createSessionDependencies = (
  platform: Platform,
  { host, env, program, project }: Options,
): SessionDependencies => ({
  platform,
  registerCleanup: createCleanupRegistry(env, program, () => ({
    project: project() ?? '',
    host,
    engine: platform.address,
  })),
  toolsFor: (id) => createEngineCliRunners(platform.hosts?.of(id) ?? platform, { env }),
});

/** Opens what consoles and connection strings need: a new engine connection and access to the engine's CLI. */
export async function openConsoleDependencies(
  options: Options,
): Promise<ConsoleDependencies & { readonly platform: Platform }> {
  const { env, project } = options;
  const platform = await connectPlatform(options);
  return {
    ...createSessionDependencies(platform, options),
    platform,
    env,
    async discover() {
      const containers = await platform.list(options.omitsUninspected ? [] : (project() ?? []));
      const { access } = await runStackDiscovery(platform, containers, { project: project() });
      return { access, containers };
    },
  };
}
