import { StackError } from '../base/errors.ts';
import { serverProblemsOf } from '../model/finding.ts';
import type { StackState } from '../model/view.ts';
import type { ActionRunContext } from '../systems/contract/actions/types.ts';
import { loadSystemOperations } from './operable-systems.ts';

/** Long enough to start the containers, elect a leader, resume replication and outlast Sentinel's 30 s TILT mode. */
const healthyTimeoutMs = 180_000;

/** Waits for an ok verdict on a snapshot taken after `since` (epoch ms). @throws StackError `timeout`, with the reason */
export async function waitForStackHealthy(
  { dependencies, signal }: Pick<ActionRunContext, 'dependencies' | 'signal'>,
  since: number,
): Promise<void> {
  const recoveryChecks = (await loadSystemOperations()).flatMap(({ pauseImpact }) => pauseImpact?.isRecovering ?? []);
  const isHealthy = ({ snapshot, report }: StackState): boolean =>
    snapshot.at >= since &&
    serverProblemsOf(report.verdict).length === 0 &&
    !recoveryChecks.some((check) => check(report));
  try {
    await dependencies.waitUntil(isHealthy, { timeoutMs: healthyTimeoutMs, what: 'the stack is healthy', signal });
  } catch (error) {
    const reason = dependencies.stackState()?.report.verdict.reasons[0]?.text;
    if (!(error instanceof StackError) || error.kind !== 'timeout' || reason === undefined) throw error;
    throw new StackError(error.code, `${error.message}: ${reason}`, { cause: error });
  }
}
