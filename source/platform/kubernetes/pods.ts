/** Describes a pod's containers in the platform's terms. */

import { type ContainerHealth, type ContainerState, systemLabel } from '../../base/topology.ts';
import type { ContainerDetails } from '../container.ts';
import {
  addressesOf,
  type ContainerStatus,
  clusterAddressesOf,
  conditionOf,
  controllerOf,
  isSelected,
  isSelectedByService,
  labelsOf,
  type Pod,
  type PodContainer,
  type PostgresCluster,
  parseQuantity,
  podNameLabel,
  type Service,
  type StatefulSet,
} from './objects.ts';
import { isHibernated, readOperatorSettings } from './operator-settings.ts';
import { cnpgClusterLabel, findLayout, isWatchedPod, mayBeMember, shippedLabels } from './operators.ts';
import { outlivesPod } from './storage.ts';

/** One container of one pod. Its `id` survives a restart of the container, its `name` also a replacement of the pod. */
export type Instance = {
  readonly id: string;
  /** The pod's name for its main container, and `POD-CONTAINER` for the others. */
  readonly name: string;
  readonly pod: Pod;
  readonly spec: PodContainer;
  readonly status: ContainerStatus | undefined;
  /** The CloudNativePG Cluster that the pod belongs to. */
  readonly cluster?: PostgresCluster;
};

/** The phase of a placeholder for a pod that should exist. */
const missingPhase = 'Missing';
/** A container that has never been ready counts as starting for this long. */
const maxStartMs = 120_000;

export function listPodInstances(pod: Pod): readonly Instance[] {
  const { metadata, spec, status } = pod;
  // An init container that always restarts is a sidecar (kubernetes.io, "Sidecar Containers").
  const sidecars = (spec.initContainers ?? []).filter(({ restartPolicy }) => restartPolicy === 'Always');
  const containers = [...spec.containers, ...sidecars];
  const statuses = [...(status?.containerStatuses ?? []), ...(status?.initContainerStatuses ?? [])];

  // A layout describes the pods of a known operator or chart, and lists their main container first.
  const layoutNames = Object.keys(findLayout(pod)?.systems ?? {});
  const layoutContainers = layoutNames.flatMap((name) => containers.filter((container) => container.name === name));
  const main = layoutContainers[0] ?? containers.find(mayBeMember) ?? containers[0];

  return containers.map((container) => ({
    id: `${metadata.uid}.${container.name}`,
    name: container === main ? metadata.name : `${metadata.name}-${container.name}`,
    pod,
    spec: container,
    status: statuses.find(({ name }) => name === container.name),
  }));
}

export function attachCluster(instance: Instance, clusters: readonly PostgresCluster[]): Instance {
  const name = labelsOf(instance.pod)[cnpgClusterLabel];
  const cluster = clusters.find(({ metadata }) => metadata.name === name);
  return cluster === undefined ? instance : { ...instance, cluster };
}

/** Stands for a pod that should exist, so that its members are shown as missing while it does not. */
const placeholder = (name: string, labels: Pod['metadata']['labels'], spec: Pod['spec'], owner: string): Pod => ({
  metadata: {
    name,
    uid: `missing-${name}`,
    labels: labels ?? {},
    ownerReferences: [{ kind: '', name: owner, controller: true }],
  },
  spec,
  status: { phase: missingPhase },
});

export function listExpectedSetPods({ metadata, spec }: StatefulSet): readonly Pod[] {
  const { replicas = 1, ordinals, template, serviceName = '' } = spec;
  const count = metadata.deletionTimestamp === undefined ? replicas : 0;
  const firstOrdinal = ordinals?.start ?? 0;
  const pods = Array.from({ length: count }, (_, index) => {
    const name = `${metadata.name}-${firstOrdinal + index}`;
    // Sentinels may know a member by the Service that selects this label, also while its pod is missing.
    const labels = { ...template.metadata?.labels, [podNameLabel]: name };
    return placeholder(name, labels, { ...template.spec, subdomain: serviceName }, metadata.name);
  });
  return pods.filter(isWatchedPod);
}

/** Lists the pods that a CloudNativePG cluster should have. */
export function listExpectedClusterPods(cluster: PostgresCluster): readonly Pod[] {
  // A hibernated cluster has no pods, but still lists them, because `instanceNames` follows the volume claims
  // (cloudnative-pg, pkg/reconciler/persistentvolumeclaim/status.go).
  if (isHibernated(cluster)) return [];

  const { metadata, spec, status } = cluster;
  return (status?.instanceNames ?? []).map((name) => {
    const labels = { [cnpgClusterLabel]: metadata.name, 'cnpg.io/podRole': 'instance' };
    const containers = [{ name: 'postgres', image: spec.imageName ?? '' }];
    return placeholder(name, labels, { containers }, metadata.name);
  });
}

export const isMissing = ({ status }: Pod): boolean => status?.phase === missingPhase;

export function stateOf({ pod, status }: Instance): ContainerState {
  if (isMissing(pod)) return 'missing';
  if (status?.state?.running !== undefined) return 'running';
  if (status?.state?.terminated !== undefined) return 'exited';
  return status?.lastState?.terminated === undefined ? 'created' : 'restarting';
}

const parseTime = (text: string | undefined): number | null => Date.parse(text ?? '') || null;
export const startTimeOf = ({ status }: Instance): number | null => parseTime(status?.state?.running?.startedAt);
export const lastExitOf = ({ status }: Instance) => status?.state?.terminated ?? status?.lastState?.terminated;

export function healthOf(instance: Instance): ContainerHealth {
  const { pod, spec, status } = instance;
  const startedAt = startTimeOf(instance);
  if (startedAt === null) return 'none';
  if (status?.ready) return spec.readinessProbe === undefined ? 'none' : 'healthy';

  const readinessChangedAt = parseTime(conditionOf(pod, 'ContainersReady')?.lastTransitionTime) ?? 0;
  // The container is not ready now. If its pod's readiness changed after the start, it must have been ready in between.
  // The margin is needed because the API's times are in whole seconds.
  const wasReady = readinessChangedAt > startedAt + 2_000;
  return wasReady || Date.now() - startedAt > maxStartMs ? 'unhealthy' : 'starting';
}

/** The names and addresses under which other pods reach this one (kubernetes.io, "DNS for Services and Pods"). */
function listAliases(pod: Pod, namespace: string, services: readonly Service[]): readonly string[] {
  const { name } = pod.metadata;
  const { hostname = name, subdomain } = pod.spec;
  // A Service whose selector contains the pod's name leads to this pod alone, so it is another name for the pod.
  const ownServices = services.filter(
    (service) => isSelectedByService(pod, service) && Object.values(service.spec.selector ?? {}).includes(name),
  );
  const shortNames = ownServices.map(({ metadata }) => metadata.name);
  if (subdomain) shortNames.unshift(`${hostname}.${subdomain}`);
  const suffixes = ['', `.${namespace}`, `.${namespace}.svc`, `.${namespace}.svc.cluster.local`];

  return [
    name,
    ...shortNames.flatMap((shortName) => suffixes.map((suffix) => shortName + suffix)),
    ...ownServices.flatMap(clusterAddressesOf),
  ];
}

/**
 * Returns the system that labels assign to a container, `none` if it is not a member, or undefined if discovery has to
 * recognise it. A pod's own system label applies only to its main container, which has the pod's name.
 */
function declaredSystemOf({ pod, spec, name }: Instance): string | undefined {
  const declared = labelsOf(pod)[systemLabel];
  const layout = findLayout(pod);
  if (declared !== undefined && name === pod.metadata.name) return declared;
  if (layout !== null) return layout.systems[spec.name] ?? 'none';
  return mayBeMember(spec) ? undefined : 'none';
}

/** What a container was started with: its command line and its environment. */
export type Launch = Pick<ContainerDetails, 'argv' | 'env' | 'secretValues'>;

export function toContainerDetails(
  instance: Instance,
  launch: Launch,
  namespace: string,
  services: readonly Service[],
): ContainerDetails {
  const { id, name, pod, spec, status } = instance;
  const { nodeName, hostname = pod.metadata.name, subdomain, volumes = [] } = pod.spec;
  const state = stateOf(instance);
  const exit = lastExitOf(instance);
  const isRunning = state === 'running';
  const exitedAt = parseTime(exit?.finishedAt);
  const [address = null, ipv6] = addressesOf(pod);
  const durableVolumes = volumes.filter(outlivesPod);
  const manager = findLayout(pod)?.manager;

  return {
    container: {
      id,
      name,
      service: name,
      project: namespace,
      image: spec.image,
      state,
      health: healthOf(instance),
      restarts: status?.restartCount ?? 0,
      exitCode: isRunning ? null : (exit?.exitCode ?? null),
      startedAt: startTimeOf(instance),
      finishedAt: isRunning ? null : exitedAt,
      memoryLimitBytes: parseQuantity(spec.resources?.limits?.memory),
      ...(name !== pod.metadata.name && { network: `container:${pod.metadata.name}` }),
      ...(nodeName !== undefined && { host: nodeName }),
      ...(controllerOf(pod) !== undefined && { hasController: true }),
      ...(pod.spec.containers.some(({ lifecycle }) => lifecycle?.preStop) && { hasStopHook: true }),
    },
    ...launch,
    labels: labelsOf(pod),
    origin: {
      system: declaredSystemOf(instance),
      isShipped: isSelected(pod, { matchLabels: shippedLabels }),
      isReplaceable: true,
      isNamespaced: true,
      dnsName: subdomain ? `${hostname}.${subdomain}.${namespace}.svc` : (address ?? hostname),
      ...(manager !== undefined && { manager }),
      ...(cnpgClusterLabel in labelsOf(pod) && { operatorSettings: readOperatorSettings(instance.cluster) }),
    },
    hostname,
    ...(spec.workingDir !== undefined && { workingDirectory: spec.workingDir }),
    // The API does not tell the process ID. On a platform that is not local, it only shows that the container runs.
    pid: isRunning ? 1 : null,
    ...(!isRunning && exit?.reason === 'OOMKilled' && { oomKilled: true }),
    ...(isRunning && exitedAt !== null && { lastExitAt: exitedAt }),
    ports: tcpPortsOf(spec).map((port) => ({ port, hostIp: null, hostPort: null })),
    networks: [
      { name: 'pods', address, ...(ipv6 !== undefined && { ipv6 }), aliases: listAliases(pod, namespace, services) },
    ],
    mounts: (spec.volumeMounts ?? [])
      .filter((mount) => durableVolumes.some((volume) => volume.name === mount.name))
      .map((mount) => ({ destination: mount.mountPath, type: 'volume', name: mount.name })),
  };
}

export const tcpPortsOf = ({ ports = [] }: PodContainer): readonly number[] =>
  ports.filter(({ protocol = 'TCP' }) => protocol === 'TCP').map(({ containerPort }) => containerPort);
