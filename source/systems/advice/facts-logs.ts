import type { Container } from '../../base/topology.ts';

/** After three restarts, an uptime below this counts as a crash loop. The restart delay can reach 1 min (moby restartmanager). */
export const crashLoopWindowMs = 120_000;
/** After this uptime the engine considers a start successful and resets the restart delay (moby restartmanager). */
const stableAfterMs = 10_000;

/** Whether a container is in a crash loop: it is restarting now, or has just been restarted and not for the first time. */
export function isCrashLooping(
  { state, restarts, startedAt }: Pick<Container, 'state' | 'restarts' | 'startedAt'>,
  now: number,
): boolean {
  if (state === 'restarting') return true;
  if (state !== 'running' || startedAt === null) return false;

  const uptimeMs = now - startedAt;
  if (restarts >= 3) return uptimeMs < crashLoopWindowMs;
  // With fewer than two restarts, there is no loop.
  return uptimeMs < (restarts === 2 ? stableAfterMs : 0);
}
