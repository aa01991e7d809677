import { isSettling, readProfileFacts } from '../../actions/profile/facts.ts';
import { planProfile } from '../../actions/profile/plan.ts';
import type { ProfilePlan } from '../../actions/profile/types.ts';
import type { ActionDependencies } from '../../systems/kit/types.ts';

/** Returns the profile plan as soon as nothing blocks it, or the latest plan once `patienceMs` has elapsed. */
export async function waitForReadyPlan(
  dependencies: ActionDependencies,
  wanted: string,
  options: { readonly patienceMs: number; readonly signal: AbortSignal; readonly say: (reason: string) => void },
): Promise<ProfilePlan> {
  const { patienceMs, signal, say } = options;
  let hasPrintedReason = false;
  const deadline = performance.now() + patienceMs;
  for (;;) {
    const facts = await readProfileFacts(dependencies, wanted);
    const plan = planProfile(facts, wanted);
    const settled = plan.missing.length === 0 && facts.seen?.report.verdict.level !== 'unknown' && !isSettling(facts);
    if (settled || performance.now() > deadline || signal.aborted) return plan;
    if (!hasPrintedReason && plan.missing[0] !== undefined)
      say(`waiting up to ${patienceMs / 1_000} s: ${plan.missing[0]}`);
    hasPrintedReason ||= plan.missing.length > 0;
    const before = dependencies.seen();
    const nextPoll = { deadlineMs: 2_000, what: 'the next poll completes', signal };
    await dependencies.until((state) => state !== before, nextPoll).catch(() => {});
  }
}
