import { openActionDependencies } from '../../source/commands/action-dependencies.ts';
import { startDrillMonitor } from '../../source/commands/drill/drill-monitor.ts';
import { createMonitor } from '../../source/monitor/monitor.ts';
import { openProbe } from '../../source/monitor/probes.ts';
import { connectPlatform } from '../../source/platform/connect.ts';
import type { ActionDependencies } from '../../source/systems/contract/actions/types.ts';
import { runStackDiscovery } from '../../source/systems/find/stack-discovery.ts';
import { cli } from './pty.ts';
import { project as ours } from './stack.ts';

/** Opens the dependencies of actions for the real stack or another project, and closes them after `use` finishes. */
export async function withActionDependencies<T>(
  use: (dependencies: ActionDependencies) => Promise<T>,
  project = ours,
): Promise<T> {
  const { env } = process;
  const { dependencies, close } = await openActionDependencies({
    host: null,
    env,
    project,
    cluster: null,
    composeFile: null,
    assertMayChange: async () => {},
    program: [process.execPath, cli],
    openDrillMonitor: async () => {
      const watch = startDrillMonitor(
        createMonitor({
          connect: () => connectPlatform({ host: null, env }),
          discover: (engine, details) => runStackDiscovery(engine, details, { project }),
          openProbe: async (...args) => openProbe(...args),
          mayPollFast: false,
          intervalMs: 500,
          timeoutMs: 900,
          now: Date.now,
        }),
      );
      await watch.refresh();
      return watch;
    },
  });
  try {
    return await use(dependencies);
  } finally {
    await close();
  }
}
