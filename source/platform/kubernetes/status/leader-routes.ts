/**
 * Lists the ways in which Kubernetes sends clients to a leader: Services that are meant for it, and labels that mark it.
 * A route's `targets` are the members that it leads to now, and `among` are those that it could lead to.
 */
import type { LeaderRoute } from '../../orchestrator.ts';
import {
  addressesOf,
  type EndpointSlice,
  isSelected,
  labelsOf,
  type Pod,
  podNameLabel,
  type Service,
} from '../objects.ts';
import { groupOf, isLeaderLabel } from '../operators.ts';
import { listPodInstances } from '../pods.ts';

const leaderSuffix = /-(primary|master|leader|rw|ha)$/;

const listContainerNames = (pods: readonly Pod[]): readonly string[] =>
  pods.flatMap(listPodInstances).map(({ name }) => name);

/** Returns the pods among which a Service is meant to find the leader; none if it has another purpose. */
function findLeaderCandidates(service: Service, pods: readonly Pod[]): readonly Pod[] {
  const { metadata, spec } = service;
  const selector = Object.entries(spec.selector ?? {});
  // It is only a DNS alias and has no endpoints, like StackGres's `-primary`.
  if (spec.type === 'ExternalName') return [];

  // A Service such as `db` or `db-primary` is taken to belong to the cluster `db`.
  const names = [metadata.name, metadata.name.replace(leaderSuffix, '')];
  // `cluster-name` is Patroni's default `scope_label`.
  const clusterPods = pods.filter(
    (pod) => names.includes(groupOf(pod)) || labelsOf(pod)['cluster-name'] === metadata.name,
  );
  // With Endpoints as its DCS, Patroni fills those of the Service that is named after its scope (patroni/dcs/kubernetes.py).
  if (selector.length === 0) return clusterPods;

  const isLabelledAsLeader = Object.entries(labelsOf(service)).some(isLeaderLabel);
  const suggestsLeader = isLabelledAsLeader || selector.some(isLeaderLabel) || leaderSuffix.test(metadata.name);
  if (!suggestsLeader) return [];

  // Without the labels that single out one pod, the selector matches all candidates. If it has no such label, the
  // Service's name proves nothing: the chart redis-ha has a Service that ends in `-ha` and selects every pod.
  const sharedLabels = selector.filter(([key, value]) => !isLeaderLabel([key, value]) && key !== podNameLabel);
  const selectsEveryPod = sharedLabels.length === selector.length;
  if (selectsEveryPod && !isLabelledAsLeader) return [];
  if (sharedLabels.length === 0) return clusterPods;

  const matchLabels = Object.fromEntries(sharedLabels);
  const selected = pods.filter((pod) => isSelected(pod, { matchLabels }));
  return selected.length > 0 ? selected : clusterPods;
}

/** Lists the Services that should lead to a leader, with the pods that kube-proxy sends their clients to. */
export function serviceRoutes(
  services: readonly Service[],
  slices: readonly EndpointSlice[],
  pods: readonly Pod[],
): readonly LeaderRoute[] {
  return services.map((service) => findServiceRoute(service, slices, pods)).filter((route) => route !== null);
}

function findServiceRoute(
  service: Service,
  slices: readonly EndpointSlice[],
  pods: readonly Pod[],
): LeaderRoute | null {
  const { name } = service.metadata;
  const among = findLeaderCandidates(service, pods);
  if (among.length === 0) return null;

  const endpoints = slices
    .filter((slice) => labelsOf(slice)['kubernetes.io/service-name'] === name)
    .flatMap((slice) => slice.endpoints ?? []);
  const ready = endpoints.filter(({ conditions }) => conditions?.ready !== false);

  // Without a ready endpoint, kube-proxy uses those that are terminating but still serve.
  const used = ready.length > 0 ? ready : endpoints.filter(({ conditions }) => conditions?.serving);
  const addresses = used.flatMap((endpoint) => endpoint.addresses);
  const targets = pods.filter((pod) => addressesOf(pod).some((address) => addresses.includes(address)));
  const namesCandidate = used.some(({ targetRef }) => among.some(({ metadata }) => metadata.name === targetRef?.name));
  // Endpoints that match no pod's address may lead to another Service, as Crunchy's `-primary` does, or to a proxy
  // outside the stack, and cannot be judged. If they name one of the candidates, their address is merely outdated.
  if (targets.length === 0 && used.length > 0 && !namesCandidate) return null;
  return { kind: 'service', name, among: listContainerNames(among), targets: listContainerNames(targets) };
}

/** Lists the labels that mark a leader, with the pods that carry them. */
export function labelRoutes(pods: readonly Pod[]): readonly LeaderRoute[] {
  const podsByLabel = Map.groupBy(pods, (pod) => Object.entries(labelsOf(pod)).find(isLeaderLabel)?.join('='));
  const routes: LeaderRoute[] = [];
  for (const [name, labelledPods] of podsByLabel) {
    if (name === undefined) continue;
    const targets = listContainerNames(labelledPods);
    routes.push({ kind: 'label', name, among: targets, targets });
  }
  return routes;
}
