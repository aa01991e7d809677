/** Lets an action wait until a member, or its whole system, has recovered from what the action did. */

import { levelRanks } from '../../../base/levels.ts';
import type { SystemName } from '../../../base/topology.ts';
import { type Finding, problemsOf } from '../../../model/finding.ts';
import { isSameFinding } from '../../../model/member-reasons.ts';
import type { StackState } from '../../../model/view.ts';
import type { SystemOperations } from './operations.ts';
import { containerRowOfTarget, listedMemberOfTarget, memberOfTarget } from './targets.ts';
import type { ActionRunContext, ActionTarget } from './types.ts';

/** Time allowed for a started member to become healthy. */
export const healthyTimeoutMs = 120_000;
/** Time allowed for a system's remaining members to stabilise. */
const settleTimeoutMs = 60_000;

/** Lists the problems of a member, or without one those of the system as a whole. */
const listProblems = (system: SystemName, member: string | undefined, { report }: StackState): readonly Finding[] =>
  problemsOf(report.verdict).filter((problem) => problem.system === system && problem.member === member);

/** An action did not cause a problem that was there before it, unless that has become worse. */
function hasNewProblem(system: SystemName, member: string | undefined, before: StackState, now: StackState): boolean {
  const earlier = listProblems(system, member, before);
  return listProblems(system, member, now).some(
    (problem) =>
      !earlier.some((other) => isSameFinding(other, problem) && levelRanks[other.level] >= levelRanks[problem.level]),
  );
}

/** Whether the container, if any, is healthy and the member has responded after `since` (epoch ms) with no new problem. */
function isHealthy(target: ActionTarget, state: StackState, since: number, before: StackState): boolean {
  const row = containerRowOfTarget(target, state);
  const memberWithoutContainer = listedMemberOfTarget(target);
  const isContainerHealthy = row?.state === 'running' && row.health !== 'starting' && row.health !== 'unhealthy';
  if (memberWithoutContainer === null && !isContainerHealthy) return false;

  const member = memberOfTarget(target, state);
  // The container holds no monitored member, so a fresh snapshot of its own health is enough.
  if (member === null) return state.snapshot.at >= since;

  const probed = state.snapshot[member.system]?.find(({ name }) => name === member.name);
  if (probed?.reading.status !== 'ok' || (probed.reading.at ?? 0) < since) return false;

  return !hasNewProblem(member.system, member.name, before, state);
}

/** Waits until the target has no problems but those that it had in `before`, and logs those. @throws StackError `timeout` */
export async function waitUntilHealthy(
  { dependencies, signal, log, stackState }: ActionRunContext,
  target: ActionTarget,
  since: number,
  before = stackState,
): Promise<StackState> {
  const after = await dependencies.waitUntil((state) => isHealthy(target, state, since, before), {
    timeoutMs: healthyTimeoutMs,
    what: `${target.name} is healthy again`,
    signal,
  });
  const member = memberOfTarget(target, after);
  for (const { text } of member === null ? [] : listProblems(member.system, member.name, after))
    log(`as before: ${text}`);
  return after;
}

/** Returns the problems that concern a system as a whole rather than one member. */
export const clusterWideReasonTexts = (system: SystemName, state: StackState): readonly string[] =>
  listProblems(system, undefined, state).map(({ text }) => text);

/** Waits until the system as a whole has no problems other than those it had before. @throws StackError `timeout` */
export async function waitUntilSystemStable(
  { dependencies, signal }: ActionRunContext,
  system: SystemName,
  options: { readonly before: StackState; readonly since: number; readonly isStable?: SystemOperations['isStable'] },
): Promise<StackState> {
  const { before, since, isStable = () => true } = options;
  const isSettled = (state: StackState): boolean =>
    state.snapshot.at >= since && !hasNewProblem(system, undefined, before, state) && isStable(before, state, since);

  return dependencies.waitUntil(isSettled, { timeoutMs: settleTimeoutMs, what: `${system} is stable`, signal });
}
