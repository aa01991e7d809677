import { ignoreError } from '../../../base/debug.ts';
import type { ActionDependencies } from '../../../systems/contract/actions/types.ts';
import { type PreparedProfileChange, prepareProfileChange } from './plan.ts';
import type { ProfileRequest } from './selection.ts';

/** Returns the profile plan as soon as nothing blocks it, or the latest plan once `timeoutMs` has elapsed. */
export async function waitForUnblockedProfilePlan(
  dependencies: ActionDependencies,
  profile: ProfileRequest,
  options: { readonly timeoutMs: number; readonly signal: AbortSignal; readonly print: (reason: string) => void },
): Promise<PreparedProfileChange> {
  const { timeoutMs, signal, print } = options;
  let hasPrintedReason = false;
  const deadline = performance.now() + timeoutMs;
  for (;;) {
    const change = await prepareProfileChange(dependencies, profile);
    const { plan } = change;
    // `missing` lists the blockers. Settled means that the verdict is known, and earlier changes have taken effect.
    const isReady = plan.missing.length === 0 && change.isSettled;
    // Waiting helps only with members, and with another process that is changing the stack.
    const isFinal = !plan.changesMembers && !plan.missingCodes.includes('precondition.busy');
    if (isReady || isFinal || performance.now() > deadline || signal.aborted) return change;

    const [blocker] = plan.missing;
    if (!hasPrintedReason && blocker !== undefined) {
      print(`waiting up to ${timeoutMs / 1_000} s: ${blocker}`);
      hasPrintedReason = true;
    }

    const before = dependencies.stackState();
    const nextPoll = { timeoutMs: 2_000, what: 'the next poll completes', signal };
    await dependencies.waitUntil((state) => state !== before, nextPoll).catch(ignoreError('wait for the next poll'));
  }
}
