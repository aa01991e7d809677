/**
 * Waits until the verdict is ok after a change. The wait can fail early on a *lasting cause*, which is a problem that more
 * waiting will not end.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { StackError } from '../../base/errors.ts';
import { serverProblemsOf } from '../../model/finding.ts';
import type { StackState } from '../../model/view.ts';
import { mayHaveLastingCause } from '../../stack/causes/lasting.ts';
import { type Goal, serversGoal, type WaitContext, waitUntilReady } from '../../systems/contract/actions/ready.ts';
import type { ActionDependencies } from '../../systems/contract/actions/types.ts';
import { loadSystemOperations } from '../operable-systems.ts';
import { OutputError } from '../progress.ts';
import { type Diagnosis, describeCause, lastingSummary, scheduleDiagnoses, toDiagnosis } from './diagnosis.ts';

const checkIntervalMs = 2_000;

/**
 * Waits for an ok verdict on a snapshot taken after `since` (epoch ms).
 * @throws StackError with the causes and their fixes, on timeout or as soon as waiting cannot help
 */
export const waitForStackHealthy = (context: WaitContext, since: number): Promise<void> =>
  waitUnlessLasting(context, (signal) => waitForOkVerdict({ ...context, signal }, since));

/**
 * Like `waitForStackHealthy`, but does not look for lasting causes.
 * @throws StackError with the causes on timeout, or at once if a project file is not trusted
 */
export async function waitForOkVerdict(context: WaitContext, since: number): Promise<void> {
  const recoveryChecks = (await loadSystemOperations()).flatMap(({ pauseImpact }) => pauseImpact?.isRecovering ?? []);
  // This is not among the lasting causes of `stack/causes`, because the wait of `up PROFILE` ignores such a file.
  const listUntrusted = ({ report }: StackState) =>
    report.verdict.reasons.filter(({ code }) => code === 'engine.untrusted-file');
  const goal: Goal = {
    ...serversGoal,
    listProblems: (state) => (listUntrusted(state).length > 0 ? [] : serversGoal.listProblems(state)),
    findMissing: ({ report }) =>
      recoveryChecks.some((isRecovering) => isRecovering(report)) ? 'a system is still recovering from a pause' : null,
  };

  const after = await waitUntilReady(context, goal, { since }).catch((error: unknown) => {
    if (!(error instanceof StackError) || error.kind !== 'timeout') throw error;
    const lines = diagnose(context.dependencies)?.causes.flatMap(describeCause) ?? [];
    throw lines.length === 0 ? error : new OutputError(error.code, error.message, lines);
  });
  const untrusted = listUntrusted(after);
  if (untrusted.length > 0)
    throw new OutputError('precondition.lasting-cause', lastingSummary, untrusted.flatMap(describeCause));
}

/** Runs a wait, and aborts its signal as soon as there is a cause that waiting will not end. @throws StackError */
export function waitUnlessLasting<Result>(
  { dependencies, signal }: WaitContext,
  wait: (signal: AbortSignal) => Promise<Result>,
): Promise<Result> {
  const ended = new AbortController();
  const waiting = wait(AbortSignal.any([signal, ended.signal]));
  return Promise.race([waiting, failOnLastingCause(dependencies, ended.signal)]).finally(() => ended.abort());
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
