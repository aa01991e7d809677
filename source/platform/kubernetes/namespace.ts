/**
 * The watched state of one namespace. All platforms of a process share it, so each collection is watched once. It also
 * checks whether a node's kubelet answers, because Kubernetes may still report a lost node as ready.
 */
import { EventEmitter } from 'node:events';
import { fallbackOnStackError, StackError } from '../../base/errors.ts';
import { latencyMultiplier, recordRoundTrip } from '../../base/timeout-multiplier.ts';
import { pause } from '../../base/wait.ts';
import type { ContainerEvent } from '../container.ts';
import { type Api, createApi, isConnectionError, statusCodeOf } from './client/api.ts';
import { addressOf, type Env, type Target } from './client/kubeconfig.ts';
import { type Collection, watchCollection } from './client/watch.ts';
import { eventsBetween, isNoteworthy, toNotice } from './events.ts';
import {
  conditionOf,
  type DisruptionBudget,
  type EndpointSlice,
  type Event,
  type KubernetesObject,
  labelsOf,
  type Node,
  type Pod,
  type PostgresCluster,
  type Service,
  type StatefulSet,
} from './objects.ts';
import { cnpgClusterLabel, isWatchedPod } from './operators.ts';
import { createPermissions } from './permissions.ts';
import {
  attachCluster,
  type Instance,
  listExpectedClusterPods,
  listExpectedSetPods,
  listPodInstances,
  stateOf,
} from './pods.ts';
import { createSettingsReader, type SettingsReader } from './settings.ts';

/** `change`: some watched state may have changed. `lost`: the API server is unreachable, or the pods cannot be watched. */
type Notifications = { container: [ContainerEvent]; change: []; lost: [StackError] };

export const cnpgGroup = 'postgresql.cnpg.io/v1';
const pingTimeoutMs = 3_000;
const kubeletTimeoutMs = 2_500;
/** How long the result of a node's check is reused. After that time, a silent node is checked again. */
const nodeCheckValidMs = { silent: 1_000, answering: 100 };
/** If a request through a kubelet takes longer than this to open, its node is checked. */
export const slowOpenMs = 600;

export async function watchNamespace(target: Target, env: Env): Promise<Namespace> {
  const api = await createApi(target, env, (error) => namespace.reportLost(error));
  const namespace: Namespace = new Namespace(api, env);
  return namespace;
}

export class Namespace {
  readonly api: Api;
  readonly env: Env;
  readonly settings: SettingsReader;
  readonly permissions: ReturnType<typeof createPermissions>;
  readonly notifications = new EventEmitter<Notifications>().setMaxListeners(0);
  readonly pods: Collection<Pod>;
  readonly sets: Collection<StatefulSet>;
  readonly services: Collection<Service>;
  readonly slices: Collection<EndpointSlice>;
  readonly budgets: Collection<DisruptionBudget>;
  readonly nodes: Collection<Node>;

  readonly #closing = new AbortController();
  readonly #collections: Collection<KubernetesObject>[] = [];
  /** The names of the Kubernetes events that have been seen and still exist. */
  readonly #announced = new Set<string>();
  /** The nodes whose kubelet did not answer the last check, even if Kubernetes still reports them as ready. */
  readonly #silentNodes = new Set<string>();
  /** The check of each node that is running or has just ended. Callers share it instead of starting another. */
  readonly #nodeChecks = new Map<string, Promise<void>>();
  /** One entry for each container, including those of pods that should exist but are missing. */
  #instances: readonly Instance[] = [];
  #events: Collection<Event> | null = null;
  #postgresClusters: Collection<PostgresCluster> | null = null;
  /** False until the first list of events has arrived. The events in that list are old, and are not announced. */
  #areEventsListed = false;
  #serverVersion = '';

  constructor(api: Api, env: Env) {
    this.api = api;
    this.env = env;
    this.settings = createSettingsReader(api);

    const updateInstances = (): void => this.#updateInstances();
    const notify = (): void => this.#notify();
    this.pods = this.#watch<Pod>(api.pathOf('pods'), updateInstances, isWatchedPod);
    this.sets = this.#watch<StatefulSet>(api.pathOf('statefulsets', 'apps/v1'), updateInstances);
    this.services = this.#watch<Service>(api.pathOf('services'), notify);
    this.slices = this.#watch<EndpointSlice>(api.pathOf('endpointslices', 'discovery.k8s.io/v1'), notify);
    this.budgets = this.#watch<DisruptionBudget>(api.pathOf('poddisruptionbudgets', 'policy/v1'), notify);
    this.nodes = this.#watch<Node>('/api/v1/nodes', notify);
    this.permissions = createPermissions(api, () => this.#serverVersion);
  }

  instances(): readonly Instance[] {
    return this.#instances;
  }

  postgresClusters(): readonly PostgresCluster[] {
    return valuesOf(this.#postgresClusters);
  }

  postgresClustersProblem(): StackError | null {
    return this.#postgresClusters?.problem ?? null;
  }

  /** Starts watching Kubernetes events on the first call, because a one-time report does not need them. */
  async events(): Promise<Collection<Event>> {
    // The pods of a StatefulSet or a Cluster are named after it, so this also matches a pod that is missing.
    const isAboutStack = ({ involvedObject: { name = '' } }: Event): boolean => {
      if (this.pods.items.has(name)) return true;
      const owners = [...this.sets.items.keys(), ...(this.#postgresClusters?.items.keys() ?? [])];
      return owners.some((owner) => name === owner || name.startsWith(`${owner}-`));
    };

    this.#events ??= this.#watch<Event>(
      this.api.pathOf('events'),
      () => this.#announceEvents(),
      (event) => isNoteworthy(event) && isAboutStack(event),
    );
    await this.#events.settle();
    return this.#events;
  }

  /** Resolves when every watch is current or has failed. @throws StackError unless the pods are known */
  async settle(): Promise<void> {
    await Promise.all(this.#collections.map((collection) => collection.settle()));
    await this.#postgresClusters?.settle(); // this watch may have been started by the pods that have just arrived
    if (this.pods.problem !== null) throw podsError(this.pods.problem);
  }

  close(): void {
    this.#closing.abort();
    this.api.close();
  }

  /** Reports that the connection to the API server has failed. The watches reconnect, because theirs may be dead too. */
  reportLost(error: StackError): void {
    for (const collection of this.#collections) collection.interrupt(error);
    this.notifications.emit('lost', error);
  }

  /** Checks that the API server answers, and returns its version, such as `Kubernetes 1.31.2`. @throws StackError */
  async ping(): Promise<string> {
    const startedAt = performance.now();
    const { gitVersion } = await this.api
      .json<{ gitVersion?: string }>({ path: '/version', timeoutMs: pingTimeoutMs })
      .catch((error) => {
        if (isConnectionError(error) || !(error instanceof StackError)) throw error;
        const lost = this.api.unreachableError(error.kind === 'timeout' ? new Error('no answer') : error);
        this.reportLost(lost);
        throw lost;
      });
    this.#serverVersion = gitVersion ?? '';
    recordRoundTrip(addressOf(this.api.target), performance.now() - startedAt);

    // For example, `v1.31.2+k3s1` gives `1.31.2`.
    const versionNumber = gitVersion?.replace(/^v|[-+].*/g, '') ?? '';
    return `Kubernetes ${versionNumber}`;
  }

  isNodeDown(name: string): boolean {
    const node = this.nodes.items.get(name);
    return node !== undefined && conditionOf(node, 'Ready')?.status !== 'True';
  }

  isNodeUnreachable(name: string): boolean {
    return this.#silentNodes.has(name) || this.isNodeDown(name);
  }

  /** Checks whether a node's kubelet answers, which `isNodeUnreachable` then reports. A silent node is checked until it is back. */
  checkNode(node: string): Promise<void> {
    const running = this.#nodeChecks.get(node) ?? this.#runNodeCheck(node);
    this.#nodeChecks.set(node, running);
    return running;
  }

  async #runNodeCheck(node: string): Promise<void> {
    const { signal } = this.#closing;
    const isSilent = await this.#isKubeletSilent(node);
    if (isSilent) this.#silentNodes.add(node);
    else this.#silentNodes.delete(node);
    this.#notify();

    void pause(isSilent ? nodeCheckValidMs.silent : nodeCheckValidMs.answering, signal).then(() => {
      this.#nodeChecks.delete(node);
      if (isSilent && !signal.aborted) void this.checkNode(node);
    });
  }

  /** Opens a request that passes through a pod's kubelet, and gives up as soon as that is known to be silent. */
  async throughKubelet<T>(pod: string, open: (signal: AbortSignal) => Promise<T>): Promise<T> {
    const node = this.pods.items.get(pod)?.spec.nodeName;
    const giveUp = new AbortController();
    let isOpening = true;
    const slowOpenTimer = setTimeout(async () => {
      if (node === undefined) return;
      if (!this.#silentNodes.has(node)) await this.checkNode(node);
      if (isOpening && this.#silentNodes.has(node)) giveUp.abort();
    }, slowOpenMs * latencyMultiplier());

    try {
      return await open(giveUp.signal);
    } catch (error) {
      throw giveUp.signal.aborted ? new StackError('unreachable', `node ${node} does not answer`) : error;
    } finally {
      isOpening = false;
      clearTimeout(slowOpenTimer);
    }
  }

  /** Requests zero lines of a pod's log, which goes through the kubelet and needs only the role paws-top-view. */
  async #isKubeletSilent(node: string): Promise<boolean> {
    const running = this.#instances.find(
      (instance) => instance.pod.spec.nodeName === node && stateOf(instance) === 'running',
    );
    if (running === undefined) return false;

    const { signal } = this.#closing;
    const path = this.api.pathOf(`pods/${running.pod.metadata.name}/log`);
    const call = { path, query: { container: running.spec.name, tailLines: 0 }, timeoutMs: kubeletTimeoutMs, signal };
    const error = await this.api.open(call).then(
      (response) => void response.on('error', () => {}).resume(),
      (error: StackError) => error,
    );
    const isSuspect = error?.kind === 'timeout' || (statusCodeOf(error) ?? 0) >= 500;
    // The kubelet is to blame only if the API server itself answers.
    return isSuspect && (await this.ping().then(() => true, fallbackOnStackError(false)));
  }

  #watch<T extends KubernetesObject>(
    path: string,
    onChange: () => void,
    isWanted?: (item: T) => boolean,
  ): Collection<T> {
    const { signal } = this.#closing;
    const collection = watchCollection<T>(this.api, path, { onChange, signal, ...(isWanted && { isWanted }) });
    this.#collections.push(collection);
    return collection;
  }

  #notify(): void {
    this.notifications.emit('change');
  }

  /** Rebuilds the list of instances from the pods that exist and those that should, and emits the differences as events. */
  #updateInstances(): void {
    const present = [...this.pods.items.values()];
    // CloudNativePG's Cluster objects are watched only once one of its pods has appeared.
    if (present.some((pod) => cnpgClusterLabel in labelsOf(pod)))
      this.#postgresClusters ??= this.#watch<PostgresCluster>(this.api.pathOf('clusters', cnpgGroup), () =>
        this.#updateInstances(),
      );

    const clusters = this.postgresClusters();
    const expected = [
      ...valuesOf(this.sets).flatMap(listExpectedSetPods),
      ...clusters.flatMap(listExpectedClusterPods),
    ];
    const before = this.#instances;
    const missing = expected.filter(({ metadata }) => !this.pods.items.has(metadata.name));
    const instances = [...present, ...missing].flatMap(listPodInstances);
    this.#instances = instances.map((instance) => attachCluster(instance, clusters));

    for (const event of eventsBetween(before, this.#instances, this.api.target.namespace)) {
      if (event.type === 'removed') this.settings.forget(event.containerId);
      this.notifications.emit('container', event);
    }
    if (this.pods.problem !== null) this.notifications.emit('lost', podsError(this.pods.problem));
    this.#notify();
  }

  /** Emits each Kubernetes event once. When an event recurs, Kubernetes updates the same object, which is not emitted again. */
  #announceEvents(): void {
    for (const name of this.#announced) if (!this.#events?.items.has(name)) this.#announced.delete(name);
    for (const [name, event] of this.#events?.items ?? []) {
      const isNew = this.#areEventsListed && !this.#announced.has(name);
      const notice = isNew ? toNotice(event, this.#instances, this.api.target.namespace) : null;
      this.#announced.add(name);
      if (notice !== null) this.notifications.emit('container', { ...notice, at: Date.now() });
    }
    this.#areEventsListed ||= this.#events?.problem === null;
  }
}

export const valuesOf = <T>(collection: Collection<T> | null): readonly T[] => [...(collection?.items.values() ?? [])];

function podsError(error: StackError): StackError {
  if (statusCodeOf(error) !== 403) return error;
  return new StackError(
    'not-permitted.kubernetes-pods',
    `${error.message}; bind the role paws-top-view, or choose another --namespace`,
  );
}

export const findInstance = (namespace: Namespace, id: string): Instance | undefined =>
  namespace.instances().find((instance) => instance.id === id || instance.name === id);

/** Finds a container whose pod exists. @throws StackError `rejected`, with the status 404 that the API server would give */
export function requireInstance(namespace: Namespace, id: string): Instance {
  const instance = findInstance(namespace, id);
  if (instance !== undefined && stateOf(instance) !== 'missing') return instance;
  throw Object.assign(new StackError('rejected', `the pod of ${instance?.name ?? id} does not exist`), {
    statusCode: 404,
  });
}
