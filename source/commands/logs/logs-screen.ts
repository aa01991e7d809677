import { setCancellableTimeout } from '../../base/wait.ts';
import { createLogPipeline } from '../../logs/logs.ts';
import { createMuteStore } from '../../logs/mutes.ts';
import type { LogPipeline } from '../../logs/types.ts';
import type { ScreenFlags } from '../flags.ts';

/** Creates the UI's log pipeline, which connects to the engine only when the logs are first viewed. */
export function createScreenLogPipeline(
  { host, logLines, logBytes }: ScreenFlags,
  env: NodeJS.ProcessEnv,
  project: () => string | null,
): LogPipeline {
  return createLogPipeline({
    async connect() {
      const { connectPlatform } = await import('../../platform/connect.ts');
      return connectPlatform({ host: host ?? null, env });
    },
    project,
    bounds: { lines: logLines, bytes: logBytes },
    muteStore: createMuteStore(env, project),
    now: Date.now,
    after: setCancellableTimeout,
  });
}
