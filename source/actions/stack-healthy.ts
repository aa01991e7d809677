/**
 * Waits until the verdict is ok after a change. The wait can fail early on a *lasting cause*, which is a problem that more
 * waiting will not end.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { StackError } from '../base/errors.ts';
import { createObstacleReporter } from '../base/wait.ts';
import { type Finding, serverProblemsOf } from '../model/finding.ts';
import type { StackState } from '../model/view.ts';
import { orderByCause } from '../stack/causes/groups.ts';
import { mayHaveLastingCause } from '../stack/causes/lasting.ts';
import type { ActionDependencies, ActionRunContext } from '../systems/contract/actions/types.ts';
import { loadSystemOperations } from './operable-systems.ts';
import { type Diagnosis, describeCause, lastingSummary, scheduleDiagnoses, toDiagnosis } from './project/diagnosis.ts';
import { OutputError } from './project/progress.ts';

/** Long enough to start the containers, elect a leader, resume replication and outlast Sentinel's 30 s TILT mode. */
const healthyTimeoutMs = 180_000;
const checkIntervalMs = 2_000;

type Context = Pick<ActionRunContext, 'dependencies' | 'signal'> & Partial<Pick<ActionRunContext, 'log'>>;

/**
 * Waits for an ok verdict on a snapshot taken after `since` (epoch ms).
 * @throws StackError with the causes and their fixes, on timeout or as soon as waiting cannot help
 */
export const waitForStackHealthy = (context: Context, since: number): Promise<void> =>
  waitUnlessLasting(context, (signal) => waitForOkVerdict({ ...context, signal }, since));

/**
 * Like `waitForStackHealthy`, but does not look for lasting causes.
 * @throws StackError with the causes on timeout, or at once if a project file is not trusted
 */
export async function waitForOkVerdict(
  { dependencies, signal, log = () => {} }: Context,
  since: number,
): Promise<void> {
  const recoveryChecks = (await loadSystemOperations()).flatMap(({ pauseImpact }) => pauseImpact?.isRecovering ?? []);
  const isHealthy = ({ snapshot, report }: StackState): boolean =>
    snapshot.at >= since &&
    serverProblemsOf(report.verdict).length === 0 &&
    !recoveryChecks.some((isRecovering) => isRecovering(report));
  const reportObstacle = createObstacleReporter(log);
  // This is not among the lasting causes of `stack/causes`, because the wait of `up PROFILE` ignores such a file.
  let untrusted: readonly Finding[] = [];
  function check(state: StackState): boolean {
    untrusted = state.report.verdict.reasons.filter(({ code }) => code === 'engine.untrusted-file');
    if (untrusted.length > 0) return true;

    const [problem] = orderByCause(serverProblemsOf(state.report.verdict));
    if (problem !== undefined) reportObstacle(problem.text);
    return isHealthy(state);
  }
  try {
    await dependencies.waitUntil(check, { timeoutMs: healthyTimeoutMs, what: 'the stack is healthy', signal });
  } catch (error) {
    if (!(error instanceof StackError) || error.kind !== 'timeout') throw error;
    const causes = diagnose(dependencies)?.causes ?? [];
    if (causes[0] === undefined) throw error;
    throw new OutputError(error.code, `${error.message}: ${causes[0].text}`, causes.flatMap(describeCause).slice(1));
  }
  if (untrusted.length > 0)
    throw new OutputError('precondition.lasting-cause', lastingSummary, untrusted.flatMap(describeCause));
}

/** Runs a wait, and aborts its signal as soon as there is a cause that waiting will not end. @throws StackError */
export async function waitUnlessLasting(
  { dependencies, signal }: Context,
  wait: (signal: AbortSignal) => Promise<unknown>,
): Promise<void> {
  const ended = new AbortController();
  const waiting = wait(AbortSignal.any([signal, ended.signal]));
  await Promise.race([waiting, failOnLastingCause(dependencies, ended.signal)]).finally(() => ended.abort());
}

function diagnose(dependencies: ActionDependencies): Diagnosis | null {
  const state = dependencies.stackState();
  return state === null ? null : toDiagnosis(serverProblemsOf(state.report.verdict), state);
}

/** Watches until the signal is aborted. @throws StackError once there is a cause that waiting will not end */
async function failOnLastingCause(dependencies: ActionDependencies, signal: AbortSignal): Promise<never> {
  // An inspection's findings stay in the verdict until the next inspection. So once there was one, more must follow.
  let hasInspected = false;
  const assertNoLastingCause = scheduleDiagnoses(async () => {
    // The snapshot may be older than the start of a container.
    await dependencies.refresh();
    await dependencies.inspect?.();
    hasInspected = true;
    return diagnose(dependencies);
  });
  for (;;) {
    await sleep(checkIntervalMs, undefined, { signal });
    const state = dependencies.stackState();
    if (state === null) continue;

    const isSuspect = hasInspected || mayHaveLastingCause(serverProblemsOf(state.report.verdict), state.snapshot);
    await assertNoLastingCause(isSuspect);
  }
}
