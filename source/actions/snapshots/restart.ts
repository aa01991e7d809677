/** Starts the containers again that were stopped for a snapshot. */

import { formatList } from '../../base/format.ts';
import type { StackState } from '../../model/view.ts';
import { requireCapability } from '../../platform/platform.ts';
import { isReady, membersGoal, waitUntilReady } from '../../systems/contract/actions/ready.ts';
import { waitUnlessFailing } from '../project/readiness.ts';
import { startInOrder } from '../start-in-order.ts';
import { type LiveContainer, type SnapshotContext, toAwaited, waitFor } from './halt.ts';
import { isServer } from './stop.ts';

export const areServersSound = (state: StackState | null): boolean => state !== null && isReady(membersGoal, state);

async function waitUntilSound(context: SnapshotContext): Promise<void> {
  const since = Date.now();
  await context.dependencies.refresh();
  await waitUntilReady(context, membersGoal, { since });
}

/**
 * Starts the servers, and once they work, their clients. Unlike `up`, it runs no job, which would change the data again.
 * `wereSound`: the servers had no problem before they stopped, so none may remain. @throws StackError
 */
export async function startAll(
  context: SnapshotContext,
  containers: readonly LiveContainer[],
  { wereSound, leaders }: { readonly wereSound: boolean; readonly leaders: readonly string[] },
): Promise<void> {
  if (containers.length === 0) return;
  const servers = containers.filter(isServer);
  const clients = containers.filter((container) => !isServer(container));
  const quiet = { ...context, log: context.showOutput ?? (() => {}) };
  context.log(`starting ${formatList(containers.map(({ name }) => name))}`);

  await startInOrder(
    quiet,
    'start',
    servers.map(({ details }) => details.container.name),
    leaders,
  );
  const awaitsVerdict = wereSound && servers.some(({ access }) => access !== undefined);
  // Only the containers' check notices at once that a server has exited.
  const awaited = servers.map(toAwaited);
  if (awaitsVerdict)
    await waitUnlessFailing(
      context.dependencies.platform,
      awaited,
      async () => true,
      (failed) => waitUntilSound({ ...context, signal: AbortSignal.any([failed, context.signal]) }),
    );
  await waitFor(
    context,
    servers.filter(({ access }) => !awaitsVerdict || access === undefined),
  );

  const control = requireCapability(context.dependencies.platform, 'control');
  for (const { details } of clients) await control.start(details.container.id);
  await waitFor(context, containers);
}
