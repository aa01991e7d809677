/** Stops a project's containers while their files are replaced or copied, and starts the same ones again. */
import { fallbackOnStackError } from '../../base/errors.ts';
import { formatList } from '../../base/format.ts';
import { needsOwnDirectory } from '../../guard/directories.ts';
import type { StackState } from '../../model/view.ts';
import { requireCapability } from '../../platform/platform.ts';
import { isReady, membersGoal, waitUntilReady } from '../../systems/contract/actions/ready.ts';
import { waitUnlessFailing } from '../project/readiness.ts';
import { startInOrder } from '../start-in-order.ts';
import {
  findRules,
  type LiveContainer,
  type SnapshotContext,
  saveMemory,
  toAwaited,
  toStep,
  waitFor,
  withUndo,
} from './halt.ts';
import { listLeaders, type SavePlan } from './save.ts';

const isServer = ({ details, access }: LiveContainer): boolean => access !== undefined || needsOwnDirectory(details);
/** A client that ignores SIGTERM would cost its whole grace period, and has no data of its own to save. */
const clientGraceS = 2;

/** Returns the reason why these containers cannot be stopped and started again; null if they can. */
export function findStopObstacle(containers: readonly LiveContainer[]): string | null {
  const temporary = containers.filter(({ details }) => details.isAutoRemoved || details.origin.isOneOff);
  if (temporary.length === 0) return null;
  return `${formatList(temporary.map(({ name }) => name))} would not survive a stop; end it first`;
}

export const listStartSteps = (containers: readonly LiveContainer[]) =>
  [...containers.filter(isServer), ...containers.filter((other) => !isServer(other))].map((container) =>
    toStep('start' as const, container),
  );

/** Stops the clients, and then the servers. @throws StackError */
export async function stopAll(
  { dependencies, log }: SnapshotContext,
  containers: readonly LiveContainer[],
): Promise<void> {
  if (containers.length === 0) return;
  log(`stopping ${formatList(containers.map(({ name }) => name))}`);
  const control = requireCapability(dependencies.platform, 'control');
  const stop = (container: LiveContainer) =>
    control.stop(container.details.container.id, isServer(container) || container.writes ? undefined : clientGraceS);
  await Promise.all(containers.filter((container) => !isServer(container)).map(stop));
  await saveMemory(containers);
  await Promise.all(containers.filter(isServer).map(stop));
}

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

/** A server starts from a copy of its running files as it would after a crash. If that discards data, a save must stop it. */
export async function planStop(containers: readonly LiveContainer[]): Promise<SavePlan['stop']> {
  const reasons = containers.map(async (container) => {
    const { name, access } = container;
    const unknown = 'may discard data, and it cannot be asked';
    const loss =
      access && (await findRules(container)?.describeCrashLoss?.(access).catch(fallbackOnStackError(unknown)));
    return loss ? `a crash of ${name} ${loss}` : null;
  });
  const reason = (await Promise.all(reasons)).find((found) => found !== null);
  if (reason === undefined) return null;

  async function whileStopped(context: SnapshotContext, work: () => Promise<unknown>): Promise<void> {
    const { dependencies } = context;
    const before = { wereSound: areServersSound(dependencies.stackState()), leaders: listLeaders(dependencies) };
    await withUndo(context, 'stop for a snapshot', listStartSteps(containers), async () => {
      await stopAll(context, containers);
      await work();
      await startAll(context, containers, before);
    });
  }
  return { reason, obstacle: findStopObstacle(containers), whileStopped };
}
