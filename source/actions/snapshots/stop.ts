/** Stops a project's containers while their files are replaced or copied, once the guard has agreed. */
import { StackError } from '../../base/errors.ts';
import { formatList } from '../../base/format.ts';
import { describeRefusal, guardChanges, harmCodes } from '../../guard/guard.ts';
import { readStackStorage } from '../../guard/storage.ts';
import type { Danger, GuardAnswer } from '../../model/guard.ts';
import { requireCapability } from '../../platform/platform.ts';
import type { ActionDependencies } from '../../systems/contract/actions/types.ts';
import { type LiveContainer, type SnapshotContext, toStep } from './halt.ts';

export const isServer = ({ server, access }: LiveContainer): boolean => access !== undefined || server !== undefined;
/** A client that ignores SIGTERM would cost its whole grace period, and has no data of its own to save. */
const clientGraceS = 2;

/** Returns the reason why these containers cannot be stopped and started again; null if they can. */
function findStopObstacle(containers: readonly LiveContainer[]): string | null {
  const temporary = containers.filter(({ details }) => details.isAutoRemoved || details.origin.isOneOff);
  if (temporary.length === 0) return null;
  return `${formatList(temporary.map(({ name }) => name))} would not survive a stop; end it first`;
}

export type StopPlan = {
  readonly stopped: readonly LiveContainer[];
  /** Why they cannot stop; null if they can. */
  readonly obstacle: string | null;
  readonly answer: GuardAnswer;
};

/**
 * Plans to stop the containers, except the servers whose data is not copied, and asks the guard. It need not judge those
 * whose data `isSaved` just before. @throws StackError
 */
export async function planStop(
  { platform }: ActionDependencies,
  containers: readonly LiveContainer[],
  isSaved: (container: LiveContainer) => boolean,
): Promise<StopPlan> {
  const stopped = containers.filter(({ server, writes }) => writes || server === undefined);
  const judged = stopped.filter((container) => !isSaved(container));
  const storage = await readStackStorage(
    platform,
    judged.map(({ details }) => details),
    judged.flatMap(({ access }) => access ?? []),
  );
  const changes = judged.map(({ details }) => ({ container: details.container.name, disruption: 'stop' as const }));
  // Without a state, the guard counts on no replica, which is right while they all stop.
  return {
    stopped,
    obstacle: findStopObstacle(stopped),
    answer: guardChanges([{ containers: changes }], null, storage),
  };
}

/** @throws StackError `precondition` unless the user has accepted each danger */
export function assertAccepted({ isAccepted }: Pick<SnapshotContext, 'isAccepted'>, dangers: readonly Danger[]): void {
  const refused = dangers.filter((danger) => !isAccepted?.(danger));
  const lines = ['nothing was changed:', ...refused.map(describeRefusal)];
  if (refused.length > 0) throw new StackError(harmCodes['data-loss'], lines.join('\n'));
}

export const listStartSteps = (containers: readonly LiveContainer[]) =>
  [...containers.filter(isServer), ...containers.filter((other) => !isServer(other))].map((container) =>
    toStep('start' as const, container),
  );

/** Stops the clients, calls `saveMemory`, and then stops the servers. @throws StackError */
export async function stopAll(
  { dependencies, log }: SnapshotContext,
  containers: readonly LiveContainer[],
  saveMemory: () => Promise<void>,
): Promise<void> {
  if (containers.length > 0) log(`stopping ${formatList(containers.map(({ name }) => name))}`);
  const control = requireCapability(dependencies.platform, 'control');
  const stop = (container: LiveContainer) =>
    control.stop(container.details.container.id, isServer(container) || container.writes ? undefined : clientGraceS);
  await Promise.all(containers.filter((container) => !isServer(container)).map(stop));
  await saveMemory();
  await Promise.all(containers.filter(isServer).map(stop));
}
