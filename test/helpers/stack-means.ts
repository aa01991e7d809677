import { openActionMeans } from '../../source/commands/action-means.ts';
import { watchOf } from '../../source/commands/drill/ground.ts';
import { connectEngine } from '../../source/engine/connect.ts';
import { createMonitor } from '../../source/monitor/monitor.ts';
import { openProbe } from '../../source/monitor/probes.ts';
import { survey } from '../../source/systems/find/survey.ts';
import type { ActionMeans } from '../../source/systems/kit/types.ts';
import { cli } from './pty.ts';
import { project as ours } from './stack.ts';

/** Opens the dependencies of actions for the real stack or another project, and closes them after `use` finishes. */
export async function withMeans<T>(use: (means: ActionMeans) => Promise<T>, project = ours): Promise<T> {
  const { env } = process;
  const { means, close } = await openActionMeans({
    host: null,
    env,
    project,
    cluster: null,
    composeFile: null,
    program: [process.execPath, cli],
    openWatch: async () => {
      const watch = watchOf(
        createMonitor({
          connect: () => connectEngine({ host: null, env }),
          survey: (engine, details) => survey(engine, details, { project }),
          openProbe: async (...question) => openProbe(...question),
          intervalMs: 500,
          deadlineMs: 900,
          now: Date.now,
        }),
      );
      await watch.refresh();
      return watch;
    },
  });
  try {
    return await use(means);
  } finally {
    await close();
  }
}
