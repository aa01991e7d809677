import { StackError } from '../../../base/errors.ts';
import type { ActionRunContext, StackState } from '../types.ts';
import type { Leadership, SwitchoverContext } from './operations.ts';

/** Patroni needs one or two loops to make another replica the synchronous standby. */
const candidateTimeoutMs = 45_000;
export const takeoverTimeoutMs = 45_000;

/** Performs a switchover and waits until the leader has changed. Does nothing if there is no leader. @throws StackError */
export async function handOver(
  running: SwitchoverContext & Pick<ActionRunContext, 'seen'>,
  leadership: Leadership,
  /** A null `to` selects the best candidate. Members listed in `without` are excluded. */
  { to = null, without = [] }: { readonly to?: string | null; readonly without?: readonly string[] } = {},
): Promise<void> {
  const { means, say, signal } = running;
  const leader = leadership.leader((means.seen() ?? running.seen).report);
  if (leader === null) return;
  const candidate = to ?? (await waitForCandidate(running, leadership, without));
  say(`switching over from ${leader} to ${candidate}`);
  await leadership.move(running, { leader, candidate });
  const what = `${candidate} has taken over from ${leader}`;
  const hasNewLeader = ({ report }: StackState) => ![null, leader].includes(leadership.leader(report));
  await means.until(hasNewLeader, { deadlineMs: takeoverTimeoutMs, what, signal });
  say(what);
}

async function waitForCandidate(
  { means, signal }: SwitchoverContext,
  { heirs }: Leadership,
  without: readonly string[],
): Promise<string> {
  const seen = await means.until((now) => heirs(now, without).length > 0, {
    deadlineMs: candidateTimeoutMs,
    what: 'a failover candidate is available',
    signal,
  });
  const [best] = heirs(seen, without);
  if (best === undefined) throw new StackError('precondition.no-candidate', 'no failover candidate is available');
  return best;
}
