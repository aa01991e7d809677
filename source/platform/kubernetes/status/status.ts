/** Collects what Kubernetes itself says about the stack: its problems, its routes to the leader, and its nodes and zones. */
import { formatList } from '../../../base/format.ts';
import type { OrchestratorProblem, OrchestratorStatus } from '../../orchestrator.ts';
import { statusCodeOf } from '../client/api.ts';
import { isRefusal } from '../client/watch.ts';
import { type Namespace, valuesOf } from '../namespace.ts';
import { labelsOf, type Node, type Pod, type Taint } from '../objects.ts';
import { labelRoutes, serviceRoutes } from './leader-routes.ts';
import { budgetProblems, containerProblems, podProblems, postgresClusterProblems, unwatchedNotes } from './problems.ts';

const zoneOf = (node: Node | undefined): string | undefined => node && labelsOf(node)['topology.kubernetes.io/zone'];

const tolerates = ({ spec: { tolerations = [] } }: Pod, taint: Taint): boolean =>
  taint.effect === 'PreferNoSchedule' ||
  tolerations.some(
    ({ key, operator, value = '', effect }) =>
      (!key || key === taint.key) &&
      (!effect || effect === taint.effect) &&
      (operator === 'Exists' || value === (taint.value ?? '')),
  );

/** Whether the node has no taints, or one of these pods tolerates them all, as on a node that is reserved for databases. */
const isSchedulable = ({ spec: { taints = [] } }: Node, pods: readonly Pod[]): boolean =>
  taints.length === 0 || pods.some((pod) => taints.every((taint) => tolerates(pod, taint)));

const withMember = (member: string, problems: readonly OrchestratorProblem[]): readonly OrchestratorProblem[] =>
  problems.map((problem) => ({ ...problem, member }));

function nodeProblem(namespace: Namespace, node: string): OrchestratorProblem {
  const podNames = valuesOf(namespace.pods)
    .filter(({ spec }) => spec.nodeName === node)
    .map(({ metadata }) => metadata.name);
  const state = namespace.isNodeDown(node) ? 'is not ready' : 'does not answer the API server';
  return {
    code: 'engine.node-lost',
    level: 'degraded',
    text: `node ${node} ${state}, so ${formatList(podNames)} cannot be reached`,
  };
}

/** Names the checks that missing permissions prevent. Nodes are optional, because they need a role for the whole cluster. */
function uncheckedProblems(namespace: Namespace, canForward: boolean): readonly OrchestratorProblem[] {
  const { sets, services, slices, budgets, api } = namespace;
  const collections = { statefulsets: sets, services, endpointslices: slices, poddisruptionbudgets: budgets };
  const unreadable = Object.entries(collections)
    .filter(([, { problem }]) => statusCodeOf(problem) === 403)
    .map(([name]) => name);

  const notPermitted = (what: string, effect: string, role: string): OrchestratorProblem => ({
    code: 'engine.not-permitted',
    level: 'unknown',
    text: `user "${api.target.user.name}" may not ${what}, so ${effect}; bind the role paws-top-${role}`,
  });

  const problems: OrchestratorProblem[] = [];
  if (unreadable.length > 0)
    problems.push(notPermitted(`watch ${formatList(unreadable)}`, 'they are not checked', 'view'));
  if (!canForward)
    problems.push(notPermitted('forward ports', 'PostgreSQL, Redis and etcd are not queried', 'connect'));
  return problems;
}

/** Reports failed watches. Their data is empty or outdated, so a missing pod or a misdirected Service would go unnoticed. */
function failedWatchProblems(namespace: Namespace): readonly OrchestratorProblem[] {
  const { sets, services, slices, budgets, nodes } = namespace;
  const problems = {
    statefulsets: sets.problem,
    services: services.problem,
    endpointslices: slices.problem,
    poddisruptionbudgets: budgets.problem,
    nodes: nodes.problem,
    clusters: namespace.postgresClustersProblem(),
  };
  const failed = Object.entries(problems).filter(([, problem]) => problem !== null && !isRefusal(problem));
  const [first] = failed;
  if (first === undefined) return [];

  const text = `cannot watch ${formatList(failed.map(([name]) => name))}, so they are not checked: ${first[1]?.message}`;
  return [{ code: 'engine.watch-failed', level: 'unknown', text }];
}

export function readStatus(namespace: Namespace, canForward: boolean): OrchestratorStatus {
  const { nodes, services, slices } = namespace;
  const pods = valuesOf(namespace.pods);
  const hosts = [...new Set(pods.map(({ spec }) => spec.nodeName).filter((node) => node != null))];
  const unreachableHosts = hosts.filter((host) => namespace.isNodeUnreachable(host));
  const usableNodes = nodes.problem === null ? valuesOf(nodes).filter((node) => isSchedulable(node, pods)) : null;
  const areServicesKnown = services.problem === null && slices.problem === null;
  const podsAndPlaceholders = [...new Set(namespace.instances().map(({ pod }) => pod))];

  return {
    name: 'Kubernetes',
    problems: [
      ...unreachableHosts.map((node) => nodeProblem(namespace, node)),
      ...uncheckedProblems(namespace, canForward),
      ...failedWatchProblems(namespace),
      ...pods.flatMap((pod) => withMember(pod.metadata.name, podProblems(pod))),
      ...pods.flatMap(unwatchedNotes),
      ...namespace
        .instances()
        .flatMap((instance) => withMember(instance.name, containerProblems(instance, Date.now()))),
      ...budgetProblems(valuesOf(namespace.budgets), podsAndPlaceholders),
      ...namespace.postgresClusters().flatMap(postgresClusterProblems),
    ],
    leaderRoutes: [
      ...(areServicesKnown ? serviceRoutes(valuesOf(services), valuesOf(slices), pods) : []),
      ...labelRoutes(pods),
    ],
    unreachableHosts,
    hostCount: usableNodes?.length ?? null,
    zoneCount: usableNodes && new Set(usableNodes.map(zoneOf).filter((zone) => zone != null)).size,
    zones: findZones(namespace, hosts),
  };
}

function findZones({ nodes }: Namespace, hosts: readonly string[]): Record<string, string> {
  const zones: Record<string, string> = {};
  for (const host of hosts) {
    const zone = zoneOf(nodes.items.get(host));
    if (zone != null) zones[host] = zone;
  }
  return zones;
}
