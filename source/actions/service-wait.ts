import { waitUntilHealthy } from '../systems/contract/actions/health.ts';
import { memberOfTarget } from '../systems/contract/actions/targets.ts';
import type { ActionRunContext, ActionTarget } from '../systems/contract/actions/types.ts';
import { createActionProgress } from './project/progress.ts';

/** Waits until the target is healthy, and then for an application's port, as `up` does. @throws StackError */
export async function waitUntilServing(running: ActionRunContext, target: ActionTarget, since: number): Promise<void> {
  const state = await waitUntilHealthy(running, target, since);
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
