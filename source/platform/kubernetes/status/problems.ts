/** The problems that Kubernetes objects show by themselves, without asking a member. */

import type { Condition } from '../../../base/codes/codes.ts';
import { formatBytes, formatList, plural } from '../../../base/format.ts';
import { shell } from '../../../base/quoting.ts';
import type { OrchestratorProblem } from '../../orchestrator.ts';
import {
  conditionOf,
  type DisruptionBudget,
  isSelected,
  type Pod,
  type PostgresCluster,
  parseQuantity,
} from '../objects.ts';
import { isHibernated } from '../operator-settings.ts';
import { findLayout, groupOf, isLeaderLabel } from '../operators.ts';
import { type Instance, isMissing, lastExitOf, stateOf } from '../pods.ts';

/** A container that runs again after an out-of-memory kill is reported for this long. */
const recentKillMs = 300_000;
/** The kubelet resets its back-off when a container has run for this long (kubernetes.io, "Pod Lifecycle"). */
const backOffResetMs = 600_000;

const degraded = (code: Condition<'containers'>, text: string): OrchestratorProblem => ({
  code: `containers.${code}`,
  level: 'degraded',
  text,
});

/** Shortens a message, and drops the scheduler's `preemption: …` suffix, which only repeats the reasons. */
const shorten = (message = ''): string =>
  message
    .replace(/\.? ?(no new claims to deallocate, )?preemption: .*/s, '')
    .trim()
    .slice(0, 300);

export function podProblems(pod: Pod): readonly OrchestratorProblem[] {
  const { name } = pod.metadata;
  const { phase, reason, message, initContainerStatuses = [] } = pod.status ?? {};
  if (phase === 'Failed' && reason !== undefined)
    return [degraded('pod-failed', `${name} failed (${reason}): ${shorten(message)}`)];
  if (phase !== 'Pending') return [];

  const scheduled = conditionOf(pod, 'PodScheduled');
  if (scheduled?.status === 'False')
    return [degraded('pending', `${name} is Pending: ${shorten(scheduled.message ?? scheduled.reason)}`)];

  const statuses = [...initContainerStatuses, ...(pod.status?.containerStatuses ?? [])];
  const stuck = statuses.find(({ state }) => {
    const isWaitingOnError = /Err|BackOff|Invalid/.test(state?.waiting?.reason ?? '');
    const exitCode = state?.terminated?.exitCode ?? 0;
    return isWaitingOnError || exitCode !== 0;
  });
  if (stuck === undefined) return [];

  const { waiting, terminated } = stuck.state ?? {};
  // The message of a crash loop only states the delay.
  const exit = waiting?.reason === 'CrashLoopBackOff' ? stuck.lastState?.terminated : terminated;
  const why =
    exit === undefined
      ? `${waiting?.reason}, ${shorten(waiting?.message)}`
      : `${exit.reason ?? 'Error'}, exit ${exit.exitCode}`;
  return [degraded('pending', `${name} is Pending, because its container ${stuck.name} cannot start: ${why}`)];
}

/** Returns a note if a pod runs a server that is not queried, so that OK is not taken for a claim about it. */
export function unwatchedNotes(pod: Pod): readonly OrchestratorProblem[] {
  const why = findLayout(pod)?.whyUnwatched;
  if (why === undefined) return [];
  return [{ code: 'containers.not-watched', level: 'ok', text: `${pod.metadata.name} is not checked: ${why}` }];
}

/** Whether a container keeps crashing. Between the restarts, the kubelet may report it as waiting or as terminated. */
function isCrashLooping({ status }: Instance): boolean {
  const { state, lastState, restartCount = 0 } = status ?? {};
  if (state?.waiting !== undefined) return restartCount > 0 && state.waiting.reason === 'CrashLoopBackOff';

  // Two exits in quick succession are a loop. A missing time gives NaN, which makes the comparison false.
  const lastExitAt = Date.parse(state?.terminated?.finishedAt ?? '');
  const previousExitAt = Date.parse(lastState?.terminated?.finishedAt ?? '');
  return restartCount > 0 && lastExitAt - previousExitAt < backOffResetMs;
}

export function containerProblems(instance: Instance, now: number): readonly OrchestratorProblem[] {
  const { name, spec, status, pod } = instance;
  const exit = lastExitOf(instance);
  if (exit === undefined || pod.metadata.deletionTimestamp !== undefined || pod.status?.reason === 'Evicted') return [];

  const restarts = status?.restartCount ?? 0;
  const isRunning = stateOf(instance) === 'running';
  const isExitRecent = now - Date.parse(exit.finishedAt ?? '') < recentKillMs;
  if (exit.reason === 'OOMKilled' && (!isRunning || isExitRecent)) {
    const limit = parseQuantity(spec.resources?.limits?.memory);
    const cause =
      limit === null
        ? 'its node ran out of memory; set a memory request'
        : `it exceeded its memory limit of ${formatBytes(limit)}; raise the limit`;
    return [degraded('oom-killed', `${name} was OOM-killed (${plural(restarts, 'restart')}): ${cause}`)];
  }

  const waiting = status?.state?.waiting;
  if (waiting !== undefined && /Err|ImagePull|Invalid/.test(waiting.reason ?? ''))
    return [degraded('crash-loop', `${name} cannot start again: ${waiting.reason}, ${shorten(waiting.message)}`)];
  if (!isCrashLooping(instance)) return [];

  const startError = exit.reason === 'StartError' ? `${shorten(exit.message)}, ` : '';
  const detail = `${startError}exit ${exit.exitCode}, ${plural(restarts, 'restart')}`;
  return [degraded('crash-loop', `${name} is in a crash loop (${detail}); see ${shell`paws-top logs ${name}`}`)];
}

/**
 * Counts the further pods that a budget will cover once they are healthy. They belong to the same cluster (`groupOf`) as
 * a `covered` pod, and are either missing, or not ready and therefore still without a role label.
 */
function countAbsentPeers(covered: readonly Pod[], pods: readonly Pod[]): number {
  const groups = new Set(covered.map(groupOf));
  const isAbsent = (pod: Pod): boolean =>
    isMissing(pod) || (!covered.includes(pod) && conditionOf(pod, 'Ready')?.status !== 'True');
  return pods.filter((pod) => groups.has(groupOf(pod)) && isAbsent(pod)).length;
}

const covers = ({ spec: { selector } }: DisruptionBudget, pod: Pod): boolean =>
  selector !== undefined && isSelected(pod, selector);

function selectsOnlyLeader({ spec }: DisruptionBudget): boolean {
  const { matchLabels = {}, matchExpressions = [] } = spec.selector ?? {};
  if (Object.entries(matchLabels).some(isLeaderLabel)) return true;
  return matchExpressions.some(
    ({ key, operator, values }) => operator === 'In' && values?.every((value) => isLeaderLabel([key, value])),
  );
}

/**
 * Reports a budget that forbids every eviction even when all its pods are healthy. A budget for the leader alone is
 * deliberate: its operator switches over when the node is cordoned, if there is a standby.
 */
function checkBudgetAllowsDrain(budget: DisruptionBudget, pods: readonly Pod[]): OrchestratorProblem | null {
  const { metadata, spec, status } = budget;
  const isForLeader = selectsOnlyLeader(budget);
  const covered = pods.filter((pod) => covers(budget, pod));
  const hasPeers = pods.some((pod) => covered.some((other) => other !== pod && groupOf(other) === groupOf(pod)));
  if (isForLeader && hasPeers) return null;
  if (!status?.expectedPods || covered.length === 0) return null;

  // With a number in `minAvailable`, `expectedPods` counts only the pods that match right now.
  const absent = typeof spec.minAvailable === 'number' ? countAbsentPeers(covered, pods) : 0;
  const allowsEviction = status.desiredHealthy < status.expectedPods + absent;
  if (allowsEviction) return null;

  const why = isForLeader
    ? 'it protects the leader, and no standby can take over; add a standby'
    : `it requires ${status.desiredHealthy} of ${plural(status.expectedPods, 'pod')}; set maxUnavailable to 1`;
  return degraded('drain-blocked', `the disruption budget ${metadata.name} blocks every drain: ${why}`);
}

/** `pods` includes the placeholders of missing pods. */
export function budgetProblems(
  budgets: readonly DisruptionBudget[],
  pods: readonly Pod[],
): readonly OrchestratorProblem[] {
  const tooStrict = budgets.map((budget) => checkBudgetAllowsDrain(budget, pods)).filter((problem) => problem !== null);

  // The eviction API refuses a pod that has several budgets (kubernetes.io, "API-initiated Eviction").
  const budgetNamesByPod = pods.map((pod) =>
    budgets.filter((budget) => covers(budget, pod)).map(({ metadata }) => metadata.name),
  );
  const distinct = new Set(budgetNamesByPod.filter((names) => names.length > 1).map(formatList));
  const overlapping = [...distinct].map((names) =>
    degraded('drain-blocked', `the disruption budgets ${names} cover the same pod, which blocks every drain; keep one`),
  );
  return [...tooStrict, ...overlapping];
}

export function postgresClusterProblems(cluster: PostgresCluster): readonly OrchestratorProblem[] {
  const { metadata, status } = cluster;
  if (isHibernated(cluster)) {
    const text = `the CloudNativePG cluster ${metadata.name} is set to hibernate, so no pods are expected`;
    return [{ code: 'containers.hibernated', level: 'ok', text }];
  }

  // The annotation holds a JSON list of names, or `*` (CloudNativePG manual, "Fencing").
  const fenced: readonly string[] = metadata.annotations?.['cnpg.io/fencedInstances']?.match(/[\w*.-]+/g) ?? [];
  const { currentPrimary, targetPrimary } = status ?? {};
  const names = fenced.includes('*') ? 'all instances' : formatList(fenced);
  const problems: OrchestratorProblem[] = [];

  if (fenced.length > 0) {
    const text = `CloudNativePG has fenced ${names} of ${metadata.name}`;
    problems.push(degraded('fenced', text));
  }
  if (currentPrimary && targetPrimary && currentPrimary !== targetPrimary) {
    const text = `CloudNativePG is replacing the primary ${currentPrimary} (target: ${targetPrimary})`;
    problems.push(degraded('primary-changing', text));
  }
  return problems;
}
