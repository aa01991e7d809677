import { StackError } from '../../../base/errors.ts';
import type { StackState } from '../../../model/view.ts';
import type { LeadershipOperations, SwitchoverContext } from './operations.ts';
import type { ActionRunContext } from './types.ts';

/** Patroni needs one or two `loop_wait` cycles to make another replica the synchronous standby. */
const candidateTimeoutMs = 45_000;
export const takeoverTimeoutMs = 45_000;

/** Performs a switchover and waits until the leader has changed. Does nothing if there is no leader. @throws StackError */
export async function performSwitchover(
  context: SwitchoverContext & Pick<ActionRunContext, 'stackState'>,
  leadership: LeadershipOperations,
  /** A null `to` selects the best candidate. Members listed in `without` are excluded. */
  { to = null, without = [] }: { readonly to?: string | null; readonly without?: readonly string[] } = {},
): Promise<void> {
  const { dependencies, log, signal } = context;
  const state = dependencies.stackState() ?? context.stackState;
  const leader = leadership.leader(state.report);
  if (leader === null) return;

  const candidate = to ?? (await waitForCandidate(context, leadership, without));
  log(`switching over from ${leader} to ${candidate}`);
  await leadership.switchover(context, { leader, candidate });

  const what = `${candidate} has taken over from ${leader}`;
  const hasNewLeader = ({ report }: StackState): boolean => {
    const currentLeader = leadership.leader(report);
    return currentLeader !== null && currentLeader !== leader;
  };
  await dependencies.waitUntil(hasNewLeader, { timeoutMs: takeoverTimeoutMs, what, signal });
  log(what);
}

async function waitForCandidate(
  { dependencies, signal }: SwitchoverContext,
  { candidates }: LeadershipOperations,
  without: readonly string[],
): Promise<string> {
  const state = await dependencies.waitUntil((now) => candidates(now, without).length > 0, {
    timeoutMs: candidateTimeoutMs,
    what: 'a failover candidate is available',
    signal,
  });
  const [best] = candidates(state, without);
  if (best === undefined) throw new StackError('precondition.no-candidate', 'no failover candidate is available');
  return best;
}
