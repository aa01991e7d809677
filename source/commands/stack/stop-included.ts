import { StackError } from '../../base/errors.ts';
import { shell } from '../../base/quoting.ts';
import { withStackLock } from '../../journal/stack-lock.ts';
import type { ProjectEngine } from '../../platform/compose/project/config.ts';
import { readServiceContainers } from '../../platform/compose/project/find.ts';

/** Stops all containers at once, as `docker compose stop` would. Their start scripts expect that. @throws StackError */
export async function stopIncludedStack(
  { env, platform, cli }: ProjectEngine,
  name: string,
  signal: AbortSignal | undefined,
): Promise<void> {
  async function listRunning(): Promise<readonly string[]> {
    const containers = await readServiceContainers(platform, name);
    return containers.filter(({ container }) => container.startedAt !== null).map(({ container }) => container.id);
  }

  await withStackLock(env, name, async () => {
    const running = await listRunning();
    if (running.length > 0) await cli(['stop', ...running], { signal });
    if ((await listRunning()).length === 0) return;
    throw new StackError(
      'rejected.containers-remain',
      `could not stop the included stack; run \`${shell`paws-top down --project ${name}`}\``,
    );
  });
}
