import type { StackState } from '../../model/view.ts';
import { isWaitingForAnswers, maxLateAnswerMs, slowResponseMs } from '../../stack/late-members.ts';
import type { DrillMonitor, DrillPlan } from '../../systems/contract/drills/types.ts';
import { involvedSystems } from './precondition.ts';

/**
 * Resolves with the first state that is ready, or with null after `timeoutMs`. While the plan's members are merely
 * late, it waits longer: a timeout is no reason to refuse. Rejects when aborted.
 */
export async function waitUntilReady(
  { monitor, plan, signal }: Readonly<{ monitor: DrillMonitor; plan: DrillPlan; signal: AbortSignal }>,
  isReady: (state: StackState) => boolean,
  timeoutMs = slowResponseMs,
): Promise<StackState | null> {
  const deadline = performance.now() + maxLateAnswerMs;
  let wasLate = false;
  function check(state: StackState): boolean {
    wasLate ||= isWaitingForAnswers(state.snapshot, involvedSystems(plan.drill, plan.breaks, state));
    return isReady(state);
  }

  let ready = await monitor.until(check, timeoutMs, signal);
  // The verdict may need another poll after the late answer, so only a whole period without one ends the wait.
  while (ready === null && wasLate && performance.now() < deadline) {
    wasLate = false;
    ready = await monitor.until(check, slowResponseMs, signal);
  }
  return ready;
}
