import { memberOfTarget } from '../systems/contract/actions/targets.ts';
import type { ActionRunContext, ActionTarget } from '../systems/contract/actions/types.ts';
import { createActionProgress } from './project/progress.ts';

/** Waits for an application's port, as `up` does. Returns at once for a member. @throws StackError */
export async function waitUntilServing(running: ActionRunContext, target: ActionTarget): Promise<void> {
  const state = running.dependencies.stackState() ?? running.stackState;
  if (memberOfTarget(target, state) !== null) return;

  const { platform, containers } = running.dependencies;
  const details = (await containers()).find(({ container }) => container.name === target.container);
  // An orchestrator may replace the container meanwhile, which the wait would take for a failure.
  if (details === undefined || details.origin.isReplaceable) return;

  const { waitForContainers } = await import('./project/readiness.ts');
  const awaited = { ...details.container, mustComplete: false };
  const isAccepted = async (): Promise<boolean> => state.snapshot.accepted?.includes('containers.not-serving') === true;
  await waitForContainers(platform, [awaited], createActionProgress(running), isAccepted);
}
