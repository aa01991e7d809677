/** Faults that remove pods, which their controller then replaces: deletion, eviction, and the drain of a node. */

import { StackError } from '../../../base/errors.ts';
import { formatList } from '../../../base/format.ts';
import { waitUntil } from '../../../base/wait.ts';
import type { FaultRequest } from '../../faults/injector.ts';
import type { DrainUndo } from '../../faults/undo-steps.ts';
import { type Call, nullIfStatus } from '../client/api.ts';
import { type Namespace, requireInstance, valuesOf } from '../namespace.ts';
import { conditionOf, controllerOf, type DisruptionBudget, isSelected, type Pod } from '../objects.ts';
import { isWatchedPod } from '../operators.ts';
import type { Instance } from '../pods.ts';
import {
  checkHelperPod,
  createHelperName,
  fetchPod,
  helperPod,
  imageOf,
  removeHelperPod,
  rethrowAsRefusal,
  shellCommand,
  startHelperPod,
} from './helper-pods.ts';
import type { PreparedPodFault } from './kinds.ts';

type Removal = 'delete' | 'evict';

/** Builds the request that removes a pod. It names the pod's UID, so that a late request cannot remove its replacement. */
function removalCall({ api }: Namespace, kind: Removal, pod: Pod, { isDryRun = false } = {}): Call {
  const { name, uid } = pod.metadata;
  const options = { preconditions: { uid }, ...(isDryRun && { dryRun: ['All'] }) };
  const path = api.pathOf(`pods/${name}`);
  if (kind === 'delete') return { method: 'DELETE', path, body: options };

  return {
    method: 'POST',
    path: `${path}/eviction`,
    body: { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name }, deleteOptions: options },
  };
}

async function checkRemoval(namespace: Namespace, kind: Removal, pod: Pod): Promise<void> {
  const { name } = pod.metadata;
  if (controllerOf(pod) === undefined)
    throw new StackError(
      'precondition.no-controller',
      `the pod ${name} has no controller, so nothing would replace it`,
    );

  const dryRun = removalCall(namespace, kind, pod, { isDryRun: true });
  await namespace.api.json(dryRun).catch(rethrowAsRefusal(`this would ${kind} ${name}`));
}

const defaultGraceSeconds = 30;
const removalMarginSeconds = 30;

async function waitUntilGone({ pods }: Namespace, { metadata: { name, uid }, spec }: Pod): Promise<void> {
  const graceSeconds = spec.terminationGracePeriodSeconds ?? defaultGraceSeconds;
  const timeoutMs = (graceSeconds + removalMarginSeconds) * 1_000;
  const isGone = (): boolean => pods.items.get(name)?.metadata.uid !== uid;
  if (await waitUntil(isGone, { intervalMs: 100, timeoutMs })) return;

  throw new StackError(
    'rejected.fault-ineffective',
    `the pod ${name} still exists after ${timeoutMs / 1_000} s; check its finalizers and its node`,
  );
}

/** Resolves once the removals are accepted. `at` is when they were requested, and `confirmed` resolves when the pods are gone. */
async function remove(namespace: Namespace, kind: Removal, pods: readonly Pod[]) {
  const at = Date.now();
  await Promise.all(pods.map((pod) => namespace.api.json(removalCall(namespace, kind, pod))));
  const allGone = Promise.all(pods.map((pod) => waitUntilGone(namespace, pod)));
  return { at, confirmed: allGone.then(() => {}) };
}

export async function prepareRemoval(
  namespace: Namespace,
  kind: Removal,
  { pod }: Instance,
): Promise<PreparedPodFault> {
  await checkRemoval(namespace, kind, pod);
  return { undo: null, inject: () => remove(namespace, kind, [pod]) };
}

export async function replacePod(namespace: Namespace, id: string): Promise<void> {
  const { inject } = await prepareRemoval(namespace, 'delete', requireInstance(namespace, id));
  const { confirmed } = await inject();
  await confirmed;
}

/** Longer than the readiness probes of the usual charts take to pass after a start. */
const budgetTimeoutMs = 60_000;

/**
 * Waits until the pods' disruption budgets allow evictions, which a budget refuses until a restarted pod is ready.
 * Without this wait, a suite would skip the drills that follow a restart, as if a policy forbade them.
 */
export async function waitForBudgets(
  { budgets }: Pick<Namespace, 'budgets'>,
  pods: readonly Pod[],
  signal: AbortSignal | undefined,
): Promise<void> {
  // A caller allows the wait by passing a signal.
  if (signal === undefined) return;

  const awaitsReadiness = (budget: DisruptionBudget): boolean => {
    const { disruptionsAllowed = 0, currentHealthy = 0, expectedPods = 0 } = budget.status ?? {};
    return disruptionsAllowed < countCovered(budget, pods) && currentHealthy < expectedPods;
  };
  const isSettled = (): boolean => !valuesOf(budgets).some(awaitsReadiness);
  await waitUntil(isSettled, { intervalMs: 100, timeoutMs: budgetTimeoutMs, signal });
}

const countCovered = ({ spec: { selector } }: DisruptionBudget, pods: readonly Pod[]): number =>
  pods.filter((pod) => selector !== undefined && isSelected(pod, selector)).length;

/** Checks that the disruption budgets allow all these evictions together, which a dry run of each one does not show. */
function checkBudgets({ budgets }: Namespace, pods: readonly Pod[]): void {
  for (const budget of valuesOf(budgets)) {
    const { metadata, status } = budget;
    const needed = countCovered(budget, pods);
    const allowed = status?.disruptionsAllowed ?? 0;
    if (needed <= allowed) continue;

    throw new StackError(
      'precondition.refused',
      `the disruption budget ${metadata.name} allows ${allowed} of the ${needed} evictions that this drain needs`,
    );
  }
}

/**
 * Evicts the members' pods from a node and keeps them off it. A cordon would outlast a dead paws-top, so a helper pod
 * repels the namespace's pods instead: the scheduler honours the anti-affinity of running pods (kubernetes.io,
 * "Assigning Pods to Nodes").
 */
export async function prepareDrain(
  namespace: Namespace,
  instance: Instance,
  { maxMs, hostTargets, dataTargets = hostTargets, waitSignal }: FaultRequest,
): Promise<PreparedPodFault> {
  const { nodeName = '' } = instance.pod.spec;
  const pods = [...new Set([instance.pod, ...hostTargets.map((id) => requireInstance(namespace, id).pod)])];
  await waitForBudgets(namespace, pods, waitSignal);
  checkBudgets(namespace, pods);

  const name = createHelperName('drain');
  const body = buildRepellingHelper(name, instance, maxMs);
  await Promise.all([
    checkHelperPod(namespace, body, 'a drain needs a helper pod'),
    ...pods.map((pod) => checkRemoval(namespace, 'evict', pod)),
  ]);

  // The undo may evict pods again to spread them over the nodes, but only those of ReplicaSets that store no data.
  const podsWithData = dataTargets.map((id) => requireInstance(namespace, id).pod.metadata.name);
  const withoutData = pods.filter(({ metadata }) => !podsWithData.includes(metadata.name));
  const replicaSets = withoutData.map(replicaSetOf).filter((set) => set !== null);

  return {
    undo: { action: 'drain', helper: name, node: nodeName, ...(replicaSets.length > 0 && { replicaSets }) },
    async inject() {
      await startHelperPod(namespace, name, body);
      const { at, confirmed } = await remove(namespace, 'evict', pods);
      return { at, confirmed: confirmed.then(() => checkNoneReturned(namespace, pods, nodeName)) };
    },
  };
}

function buildRepellingHelper(name: string, instance: Instance, maxMs: number): object {
  const seconds = Math.ceil(maxMs / 1_000);
  const anyPodOnNode = { labelSelector: {}, topologyKey: 'kubernetes.io/hostname' };
  return helperPod({
    name,
    beside: instance.pod,
    image: imageOf(instance),
    seconds: seconds + 5,
    command: shellCommand(`trap exit TERM; sleep ${seconds} & wait`),
    spec: { affinity: { podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [anyPodOnNode] } } },
  });
}

function checkNoneReturned(namespace: Namespace, evicted: readonly Pod[], nodeName: string): void {
  const evictedNames = evicted.map(({ metadata }) => metadata.name);
  const returned = valuesOf(namespace.pods).find(
    ({ metadata, spec }) => spec.nodeName === nodeName && evictedNames.includes(metadata.name),
  );
  if (returned === undefined) return;

  throw new StackError(
    'rejected.fault-ineffective',
    `${returned.metadata.name} was scheduled on ${nodeName} during the drain`,
  );
}

/**
 * Removes the helper, deletes the pods that it kept waiting, and evicts those that the drain crowded onto one node. The
 * scheduler of Kubernetes 1.34 does not notice that a pod with anti-affinity is gone, and retries only after five
 * minutes (--pod-max-in-unschedulable-pods-duration). The waiting pods have never run, so they can be replaced.
 */
export async function undoDrain(namespace: Namespace, undo: DrainUndo): Promise<string | null> {
  const { api } = namespace;
  const { helper, node } = undo;
  const { metadata, status } = (await fetchPod(namespace, helper)) ?? {};
  // Pods are moved back only if the helper still runs. One that has ended may be days old, and the pods may have moved
  // for other reasons since.
  const drainedAt = status?.phase === 'Running' ? metadata?.creationTimestamp : undefined;
  const hadHelper = await removeHelperPod(namespace, helper);

  // Ask the API server, because the helper repelled every pod of the namespace, and the watch has only the members.
  const query = { fieldSelector: 'status.phase=Pending' };
  const { items } = await api.json<{ items: readonly Pod[] }>({ path: api.pathOf('pods'), query });
  const repelled = items.filter(isRepelled);
  const replaceable = repelled.filter(isReplacedOnDeletion);
  // 404 and 409 mean that the pod is already gone, or has been replaced.
  await Promise.all(
    replaceable.map((pod) => api.json(removalCall(namespace, 'delete', pod)).catch(nullIfStatus(404, 409))),
  );

  // An eviction honours disruption budgets. If one refuses (429), the pod stays, and the verdict reports the shared node.
  const displaced = drainedAt === undefined ? [] : findDisplacedPods(valuesOf(namespace.pods), undo, drainedAt);
  for (const pod of displaced) await api.json(removalCall(namespace, 'evict', pod)).catch(nullIfStatus(404, 409, 429));

  if (!hadHelper && replaceable.length === 0) return null;
  const stillWaiting = repelled.filter((pod) => !isReplacedOnDeletion(pod)).map(({ metadata }) => metadata.name);
  const note =
    stillWaiting.length === 0 ? '' : `; the scheduler may take five minutes to place ${formatList(stillWaiting)}`;
  return `${node} accepts pods again${note}`;
}

/**
 * Kubernetes never moves a running pod back, so a drain can leave two of three Sentinels of a Deployment on one node.
 * Returns, for each ReplicaSet that has left the drained node, one pod that was made during the drain and shares a node.
 */
function findDisplacedPods(
  pods: readonly Pod[],
  { node, replicaSets = [] }: DrainUndo,
  drainedAt: string,
): readonly Pod[] {
  const placed = pods.filter(({ metadata, spec }) => spec.nodeName && metadata.deletionTimestamp === undefined);
  const displaced: Pod[] = [];
  for (const set of new Set(replicaSets)) {
    const replicas = placed.filter((pod) => replicaSetOf(pod) === set);
    const nodes = replicas.map(({ spec }) => spec.nodeName);
    if (nodes.includes(node)) continue;

    const newPods = replicas.filter(({ metadata }) => (metadata.creationTimestamp ?? '') >= drainedAt);
    const podSharingNode = newPods.find(({ spec }) => nodes.filter((name) => name === spec.nodeName).length > 1);
    if (podSharingNode !== undefined) displaced.push(podSharingNode);
  }

  return displaced;
}

function replicaSetOf(pod: Pod): string | null {
  const controller = controllerOf(pod);
  return controller?.kind === 'ReplicaSet' ? controller.name : null;
}

/** Whether the scheduler has found no node for a pod because of another pod's anti-affinity, such as the helper's. */
const isRepelled = (pod: Pod): boolean =>
  pod.spec.nodeName === undefined &&
  /existing pods anti-affinity/.test(conditionOf(pod, 'PodScheduled')?.message ?? '');

/**
 * Whether a pod can be deleted safely, because its controller simply replaces it. A Job counts a deleted pod as a failure
 * (kubernetes.io, "Jobs"), and an unknown controller might too.
 */
function isReplacedOnDeletion(pod: Pod): boolean {
  const kind = controllerOf(pod)?.kind;
  if (kind === undefined) return false;
  return isWatchedPod(pod) || ['ReplicaSet', 'StatefulSet', 'DaemonSet', 'ReplicationController'].includes(kind);
}
