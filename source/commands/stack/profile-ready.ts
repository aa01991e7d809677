import { isSettling, readProfileFacts } from '../../actions/profile/facts.ts';
import { planProfile } from '../../actions/profile/plan.ts';
import type { ProfilePlan } from '../../actions/profile/types.ts';
import type { ActionDependencies } from '../../systems/kit/types.ts';

/** Returns the profile plan as soon as nothing blocks it, or the latest plan once `patienceMs` has elapsed. */
export async function waitForReadyPlan(
  means: ActionDependencies,
  wanted: string,
  {
    patienceMs,
    signal,
    say,
  }: {
    readonly patienceMs: number;
    readonly signal: AbortSignal;
    /** Called at most once, with the reason for waiting. */
    readonly say: (text: string) => void;
  },
): Promise<ProfilePlan> {
  let hasPrintedReason = false;
  const deadline = performance.now() + patienceMs;
  for (;;) {
    const facts = await readProfileFacts(means, wanted);
    const plan = planProfile(facts, wanted);
    const settled = plan.missing.length === 0 && facts.seen?.report.verdict.level !== 'unknown' && !isSettling(facts);
    if (settled || performance.now() > deadline || signal.aborted) return plan;
    if (!hasPrintedReason && plan.missing[0] !== undefined)
      say(`not yet: ${plan.missing[0]} (${patienceMs / 1_000} s at most)`);
    hasPrintedReason ||= plan.missing.length > 0;
    const before = means.seen();
    await means.until((state) => state !== before, { deadlineMs: 2_000, what: 'another look', signal }).catch(() => {});
  }
}
