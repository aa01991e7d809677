/** Lets an action wait until a member, or its whole system, has recovered from what the action did. */
import type { SystemName } from '../../../base/topology.ts';
import { problemsOf } from '../../../model/finding.ts';
import type { StackState } from '../../../model/view.ts';
import type { SystemOperations } from './operations.ts';
import { containerRowOfTarget, listedMemberOfTarget, memberOfTarget } from './targets.ts';
import type { ActionRunContext, ActionTarget } from './types.ts';

/** Time allowed for a started member to become healthy. */
export const healthyTimeoutMs = 120_000;
/** Time allowed for a system's remaining members to stabilise. */
const settleTimeoutMs = 60_000;

/** Masks the numbers in a reason, so that `out of space (…)` counts as the same reason at 15M and at 8M. */
const maskNumbers = (text: string): string => text.replace(/\d[\d.,]*/g, '…');

const collectMaskedReasons = ({ report }: StackState): ReadonlySet<string> =>
  new Set(report.verdict.reasons.map(({ text }) => maskNumbers(text)));

/** Whether the container, if any, is healthy and the member has responded after `since` (epoch ms) with no new problem. */
function isHealthy(
  target: ActionTarget,
  state: StackState,
  since: number,
  earlierReasons: ReadonlySet<string>,
): boolean {
  const row = containerRowOfTarget(target, state);
  const memberWithoutContainer = listedMemberOfTarget(target);
  const isContainerHealthy = row?.state === 'running' && row.health !== 'starting' && row.health !== 'unhealthy';
  if (memberWithoutContainer === null && !isContainerHealthy) return false;

  const member = memberOfTarget(target, state);
  // The container holds no monitored member, so a fresh snapshot of its own health is enough.
  if (member === null) return state.snapshot.at >= since;

  const probed = state.snapshot[member.system]?.find(({ name }) => name === member.name);
  if (probed?.reading.status !== 'ok' || (probed.reading.at ?? 0) < since) return false;

  return !problemsOf(state.report.verdict).some(
    ({ system, member: name, text }) =>
      system === member.system && name === member.name && !earlierReasons.has(maskNumbers(text)),
  );
}

/** Waits until the target is healthy, ignoring problems that it already had in `before`. @throws StackError `timeout` */
export async function waitUntilHealthy(
  { dependencies, signal }: ActionRunContext,
  target: ActionTarget,
  since: number,
  before?: StackState,
): Promise<StackState> {
  const earlierReasons = before === undefined ? new Set<string>() : collectMaskedReasons(before);
  return dependencies.waitUntil((state) => isHealthy(target, state, since, earlierReasons), {
    timeoutMs: healthyTimeoutMs,
    what: `${target.name} is healthy again`,
    signal,
  });
}

/** Returns the problems that concern a system as a whole rather than one member. */
export const clusterWideReasonTexts = (system: SystemName, { report }: StackState): readonly string[] =>
  problemsOf(report.verdict)
    .filter((reason) => reason.system === system && reason.member === undefined)
    .map(({ text }) => text);

/** Waits until the system as a whole has no problems other than those it had before. @throws StackError `timeout` */
export async function waitUntilSystemStable(
  { dependencies, signal }: ActionRunContext,
  system: SystemName,
  options: { readonly before: StackState; readonly since: number; readonly isStable?: SystemOperations['isStable'] },
): Promise<StackState> {
  const { before, since, isStable = () => true } = options;
  const earlierReasons = new Set(clusterWideReasonTexts(system, before).map(maskNumbers));

  const isSettled = (state: StackState): boolean =>
    state.snapshot.at >= since &&
    clusterWideReasonTexts(system, state).every((text) => earlierReasons.has(maskNumbers(text))) &&
    isStable(before, state, since);

  return dependencies.waitUntil(isSettled, { timeoutMs: settleTimeoutMs, what: `${system} is stable`, signal });
}
