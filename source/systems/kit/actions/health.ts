import type { SystemName } from '../../../base/topology.ts';
import type { ActionRunContext, ActionTarget, StackState } from '../types.ts';
import type { SystemOperations } from './operations.ts';
import { containerRow, memberOfTarget } from './targets.ts';

/** Time allowed for a started member to become healthy, in ms. */
export const healthyTimeoutMs = 120_000;
/** Time allowed for a system's remaining members to stabilise, in ms. */
const settleTimeoutMs = 60_000;

/** Masks the numbers in a reason, so that `out of space (…)` counts as the same reason at 15M and at 8M. */
const maskNumbers = (text: string): string => text.replace(/\d[\d.,]*/g, '…');

const maskedReasonsOf = ({ report }: StackState): ReadonlySet<string> =>
  new Set(report.verdict.reasons.map(({ text }) => maskNumbers(text)));

/** Whether the container is healthy and its member has responded after `since` (epoch ms) with only `known` problems. */
function isHealthy(target: ActionTarget, seen: StackState, since: number, known: ReadonlySet<string>): boolean {
  const row = containerRow(target, seen);
  if (row?.state !== 'running' || row.health === 'starting' || row.health === 'unhealthy') return false;
  const member = memberOfTarget(target, seen);
  if (member === null) return seen.snapshot.at >= since;
  const probed = seen.snapshot[member.system]?.find(({ name }) => name === member.name);
  if (probed?.reading.status !== 'ok' || (probed.reading.at ?? 0) < since) return false;
  return !seen.report.verdict.reasons.some(
    ({ system, member: name, text }) =>
      system === member.system && name === member.name && !known.has(maskNumbers(text)),
  );
}

/** Waits until the target is healthy, ignoring problems that it already had in `before`. @throws StackError `timeout` */
export async function waitUntilHealthy(
  { dependencies, signal }: ActionRunContext,
  target: ActionTarget,
  since: number,
  before?: StackState,
): Promise<StackState> {
  const known = before === undefined ? new Set<string>() : maskedReasonsOf(before);
  return dependencies.waitUntil((seen) => isHealthy(target, seen, since, known), {
    timeoutMs: healthyTimeoutMs,
    what: `${target.name} is healthy again`,
    signal,
  });
}

/** Returns the reasons that concern a system as a whole rather than one member. */
export const clusterReasons = (system: SystemName, { report }: StackState): readonly string[] =>
  report.verdict.reasons
    .filter((reason) => reason.system === system && reason.member === undefined)
    .map(({ text }) => text);

/** Waits until the system as a whole has no problems other than those it had before. @throws StackError `timeout` */
export async function waitUntilSystemStable(
  { dependencies, signal }: ActionRunContext,
  system: SystemName,
  options: { readonly before: StackState; readonly since: number; readonly isStable?: SystemOperations['isStable'] },
): Promise<StackState> {
  const { before, since, isStable = () => true } = options;
  const known = new Set(clusterReasons(system, before).map(maskNumbers));
  const fulfilled = (seen: StackState): boolean =>
    seen.snapshot.at >= since &&
    clusterReasons(system, seen).every((text) => known.has(maskNumbers(text))) &&
    isStable(before, seen, since);
  return dependencies.waitUntil(fulfilled, { timeoutMs: settleTimeoutMs, what: `${system} is stable`, signal });
}
