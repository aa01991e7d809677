/** Builds Kubernetes objects as the API server returns them, and a namespace that holds them. */
import { StackError } from '../../../source/base/errors.ts';
import type { Api } from '../../../source/platform/kubernetes/client/api.ts';
import type { Namespace } from '../../../source/platform/kubernetes/namespace.ts';
import type * as Kubernetes from '../../../source/platform/kubernetes/objects.ts';
import { type Instance, listExpectedSetPods, listPodInstances } from '../../../source/platform/kubernetes/pods.ts';

type Status = Partial<Kubernetes.ContainerStatus>;
export type PodOptions = Partial<Kubernetes.PodSpec> & {
  readonly labels?: Kubernetes.Labels;
  readonly metadata?: Partial<Kubernetes.Pod['metadata']>;
  /** `KIND/NAME`, or null for a bare pod. The default is the StatefulSet that the pod's name implies. */
  readonly owner?: string | null;
  readonly ip?: string;
  /** Overrides the status of every container. */
  readonly container?: Status;
  readonly status?: Kubernetes.Pod['status'];
};

export const ago = (seconds: number): string => new Date(Date.now() - seconds * 1_000).toISOString();

export const metadata = (name: string, labels: Kubernetes.Labels = {}): Kubernetes.Pod['metadata'] => ({
  name,
  uid: `uid-${name}`,
  labels,
});

export const container = (
  name: string,
  image: string,
  rest: Partial<Kubernetes.PodContainer> = {},
): Kubernetes.PodContainer => ({ name, image, ...rest });

const startedAt = ago(3_600);

/** A pod that has been running and ready for an hour. */
export function pod(name: string, options: PodOptions = {}): Kubernetes.Pod {
  const { labels, metadata: more, owner, ip = '10.0.0.1', container: own, status, ...rest } = options;
  const spec = { containers: [container('postgres', 'postgres:17')], nodeName: 'node1', ...rest };
  const [kind = '', ownerName = ''] = (owner ?? `StatefulSet/${name.replace(/-\d+$/, '')}`).split('/');
  const ownerReferences = owner === null ? [] : [{ kind, name: ownerName, controller: true }];
  const running = { ready: true, restartCount: 0, containerID: 'containerd://1', state: { running: { startedAt } } };
  const statusesOf = (containers: readonly Kubernetes.PodContainer[] = []) =>
    containers.map((each) => ({ name: each.name, ...running, ...own }));
  return {
    metadata: { ...metadata(name, labels), ownerReferences, ...more },
    spec,
    status: {
      ...{ phase: 'Running', podIP: ip, podIPs: [{ ip }] },
      conditions: [{ type: 'Ready', status: own?.ready === false ? 'False' : 'True' }],
      containerStatuses: statusesOf(spec.containers),
      initContainerStatuses: statusesOf(spec.initContainers),
      ...status,
    },
  };
}

export const exit = (secondsAgo: number, reason = 'Error', exitCode = 1) => ({
  terminated: { exitCode, reason, finishedAt: ago(secondsAgo) },
});

export const waiting = (reason: string, rest: Status = {}): Status => ({
  ready: false,
  state: { waiting: { reason } },
  ...rest,
});

export const instanceOf = (object: Kubernetes.Pod): Instance => listPodInstances(object)[0] as Instance;

export const statefulSet = (name: string, replicas: number, template: Kubernetes.Pod): Kubernetes.StatefulSet => ({
  metadata: metadata(name),
  spec: { replicas, serviceName: name, template: { metadata: template.metadata, spec: template.spec } },
});

export const service = (
  name: string,
  spec: Kubernetes.Service['spec'] = {},
  labels: Kubernetes.Labels = {},
): Kubernetes.Service => ({ metadata: metadata(name, labels), spec });

export const slice = (name: string, endpoints: Kubernetes.EndpointSlice['endpoints'] = null) => ({
  metadata: metadata(`${name}-x7k2p`, { 'kubernetes.io/service-name': name }),
  endpoints,
});

export const node = (name: string, zone?: string, taints: readonly Kubernetes.Taint[] = []): Kubernetes.Node => ({
  metadata: metadata(name, zone === undefined ? {} : { 'topology.kubernetes.io/zone': zone }),
  spec: { taints },
});

export const httpError = (statusCode: number): StackError =>
  Object.assign(new StackError('rejected', `HTTP ${statusCode}`), { statusCode });

/** Answers each path with its object or its HTTP status, and any other with 404. `asked` lists the requests. */
export function fakeApi(answers: Readonly<Record<string, object | number>> = {}): Api & { readonly asked: string[] } {
  const asked: string[] = [];
  const json = async ({ path }: { readonly path: string }): Promise<object> => {
    asked.push(path);
    const answer = answers[path] ?? 404;
    if (typeof answer === 'number') throw httpError(answer);
    return answer;
  };
  const target = { namespace: 'db', user: { name: 'alice' } };
  return { asked, json, target, pathOf: (path: string) => path } as unknown as Api & { asked: string[] };
}

export type Contents = {
  readonly pods: readonly Kubernetes.Pod[];
  readonly sets?: readonly Kubernetes.StatefulSet[];
  readonly services?: readonly Kubernetes.Service[];
  readonly slices?: readonly Kubernetes.EndpointSlice[];
  readonly budgets?: readonly Kubernetes.DisruptionBudget[];
  readonly nodes?: readonly Kubernetes.Node[];
  readonly postgresClusters?: readonly Kubernetes.PostgresCluster[];
  readonly forbidden?: readonly string[];
  readonly failing?: readonly string[];
  readonly lostNodes?: readonly string[];
  readonly api?: Api;
};

export function fakeNamespace(contents: Contents): Namespace {
  const {
    pods,
    sets = [],
    postgresClusters = [],
    forbidden = [],
    failing = [],
    lostNodes = [],
    api = fakeApi(),
  } = contents;
  const collections = (['pods', 'sets', 'services', 'slices', 'budgets', 'nodes'] as const).map((kind) => {
    const items: readonly Kubernetes.KubernetesObject[] = (!forbidden.includes(kind) && contents[kind]) || [];
    const failure = failing.includes(kind) ? httpError(500) : null;
    const problem = forbidden.includes(kind) ? httpError(403) : failure;
    return [kind, { items: new Map(items.map((item) => [item.metadata.name, item])), problem }];
  });
  const names = pods.map((each) => each.metadata.name);
  const missing = sets.flatMap(listExpectedSetPods).filter((each) => !names.includes(each.metadata.name));
  const isLost = (name: string): boolean => lostNodes.includes(name);
  return {
    ...Object.fromEntries(collections),
    ...{ api, isNodeDown: isLost, isNodeUnreachable: isLost },
    instances: () => [...pods, ...missing].flatMap(listPodInstances),
    postgresClusters: () => postgresClusters,
    postgresClustersProblem: () => null,
    throughKubelet: (_pod, open) => open(new AbortController().signal),
  };
}
