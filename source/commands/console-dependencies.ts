import type { ConsoleDependencies } from '../actions/consoles.ts';
import { connectEngine } from '../engine/connect.ts';
import { createEngineCliRunners } from '../engine/setup/setup.ts';
import type { Engine } from '../engine/types.ts';
import { runStackDiscovery } from '../systems/find/stack-discovery.ts';

/** Opens what consoles and connection strings need: a new engine connection and access to the engine's CLI. */
export async function openConsoleDependencies(options: {
  /** The value of `--host`; null to auto-detect the engine. */
  readonly host: string | null;
  readonly env: NodeJS.ProcessEnv;
  readonly project: () => string | null;
}): Promise<ConsoleDependencies & { readonly engine: Engine }> {
  const { host, env, project } = options;
  const engine = await connectEngine({ host, env });
  return {
    engine,
    toolsFor: (id) => createEngineCliRunners(engine.hosts?.of(id) ?? engine, { env }),
    async discover() {
      const containers = await engine.list();
      const { access } = await runStackDiscovery(engine, containers, { project: project() });
      return { access, containers };
    },
  };
}
