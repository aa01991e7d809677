import { StackError } from '../base/errors.ts';
import type { ContainerDetails } from '../platform/container.ts';
import { containerRowOfTarget, memberOfTarget } from '../systems/contract/actions/targets.ts';
import type { ActionContext, ActionRunContext, ActionTarget } from '../systems/contract/actions/types.ts';
import { createActionProgress } from './project/progress.ts';

/** Returns the target's container, if it has an application whose port can be awaited. @throws StackError */
export async function findAwaitedApplication(
  { dependencies, stackState }: ActionContext,
  target: ActionTarget,
): Promise<ContainerDetails | null> {
  if (memberOfTarget(target, dependencies.stackState() ?? stackState) !== null) return null;

  const containers = await dependencies.containers();
  const details = containers.find(({ container }) => container.name === target.container);
  // An orchestrator may replace the container meanwhile, which the wait would take for a failure.
  return details === undefined || details.origin.isReplaceable ? null : details;
}

/** Waits for an application's port, as `up` does. Returns at once for a member. @throws StackError */
export async function waitUntilServing(running: ActionRunContext, target: ActionTarget): Promise<void> {
  const details = await findAwaitedApplication(running, target);
  if (details === null) return;

  const { platform } = running.dependencies;
  const state = running.dependencies.stackState() ?? running.stackState;
  const { waitForContainers } = await import('./project/readiness.ts');
  const awaited = { ...details.container, mustComplete: false };
  // The project file can accept an application that does not serve, and then a closed port does not fail the wait.
  const acceptsClosedPorts = async (): Promise<boolean> =>
    state.snapshot.accepted?.includes('containers.not-serving') === true;
  await waitForContainers(platform, [awaited], createActionProgress(running), acceptsClosedPorts);
}

/**
 * Returns the wait that follows each of several restarts. An application that does not serve may need one of the `later`
 * targets, so it is checked again after the last restart. But if the next target is a replica of the same service, the
 * wait fails at once, so that this replica, which may still serve, is not restarted too.
 */
export function createRestartWait(
  running: ActionRunContext,
): (target: ActionTarget, later: readonly ActionTarget[]) => Promise<void> {
  const serviceOf = (target: ActionTarget): string =>
    containerRowOfTarget(target, running.stackState)?.service ?? target.name;
  const postponed: ActionTarget[] = [];

  return async (target, later) => {
    try {
      await waitUntilServing(running, target);
    } catch (error) {
      const [next] = later;
      const mayGoOn = next !== undefined && serviceOf(next) !== serviceOf(target);
      if (!mayGoOn || running.signal.aborted || !(error instanceof StackError)) throw error;
      postponed.push(target);
    }
    if (later.length === 0) for (const earlier of postponed) await waitUntilServing(running, earlier);
  };
}
