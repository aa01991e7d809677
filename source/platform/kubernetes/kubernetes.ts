/** One namespace of a Kubernetes cluster as a platform. Everything goes through the API server. */

import { EventEmitter, on } from 'node:events';
import { posix } from 'node:path';
import { fallbackOnStackError, StackError } from '../../base/errors.ts';
import type { ContainerDetails, ContainerEvent } from '../container.ts';
import type { Deployer } from '../deployment.ts';
import type { PlatformFaults } from '../faults/injector.ts';
import type { OrchestratorStatus } from '../orchestrator.ts';
import type { ContainerControl, Platform } from '../platform.ts';
import { parsePeerAddresses, readTcpSocketTables } from '../processes.ts';
import { type Env, targetAt } from './client/kubeconfig.ts';
import { isRefusal } from './client/watch.ts';
import { execInContainer, listProcesses, requireExecTarget, runCommand, runInTerminal } from './commands.ts';
import { describePodConfiguration } from './configuration.ts';
import { derivePastEvents, toNotice } from './events.ts';
import { selectFaultOffer } from './faults/kinds.ts';
import { openContainerLog } from './logs.ts';
import { findInstance, type Namespace, requireInstance, valuesOf, watchNamespace } from './namespace.ts';
import { findLayout } from './operators.ts';
import { execPermission, portForwardPermission } from './permissions.ts';
import { type Instance, tcpPortsOf, toContainerDetails } from './pods.ts';
import { readStatus } from './status/status.ts';
import { describePodStorage } from './storage.ts';
import { Tunnels } from './tunnels.ts';
import { createUsageSampler } from './usage.ts';

type Connection = { readonly namespace: Namespace; readonly tunnels: Tunnels };
type SharedConnection = { readonly opening: Promise<Connection>; users: number; closeTimer?: NodeJS.Timeout };

/**
 * All platforms for the same address share one set of watches and tunnels. `users` counts those that are still open.
 */
const connections = new Map<string, SharedConnection>();
/** The watches outlive their last user by this long, so that they resume when the monitor reconnects. */
const lingerMs = 10_000;

async function openConnection(address: string, env: Env): Promise<Connection> {
  const target = await targetAt(address, env);
  const namespace = await watchNamespace(target, env);
  const tunnels = new Tunnels(namespace);
  namespace.notifications.on('container', ({ type, name }) => {
    // Keep the tunnels if a replacement with the same name exists or is expected.
    if (type === 'removed' && findInstance(namespace, name) === undefined) tunnels.forget(name);
  });
  return { namespace, tunnels };
}

/** @throws StackError unless the API server answers and the pods may be watched */
export async function connectKubernetes(address: string, env: Env): Promise<Platform> {
  const shared = connections.get(address) ?? { opening: openConnection(address, env), users: 0 };
  connections.set(address, shared);
  const connection = await shared.opening.catch((error: unknown) => {
    connections.delete(address);
    throw error;
  });

  const { namespace, tunnels } = connection;
  let isReleased = false;
  shared.users++;
  clearTimeout(shared.closeTimer);

  function release(): void {
    if (isReleased) return;

    isReleased = true;
    shared.users--;
    if (shared.users > 0) return;

    shared.closeTimer = setTimeout(() => {
      connections.delete(address);
      tunnels.close();
      namespace.close();
    }, lingerMs).unref();
  }

  try {
    const version = await namespace.ping();
    const [canForward] = await Promise.all([namespace.permissions.can(portForwardPermission), namespace.settle()]);
    return { ...createPlatform(connection, canForward), address, version: async () => version, close: release };
  } catch (error) {
    release();
    throw error;
  }
}

function createPlatform(
  { namespace, tunnels }: Connection,
  canForwardAtStart: boolean,
): Omit<Platform, 'address' | 'version' | 'close'> {
  const { api, permissions } = namespace;
  const { namespace: project, context } = api.target;
  // Whether the user may forward ports. Each `ping` asks again, because roles can change.
  let canForward = canForwardAtStart;

  const status = (): OrchestratorStatus => readStatus(namespace, canForward);
  const faults: PlatformFaults = {
    offer: () => selectFaultOffer(namespace.postgresClusters().length > 0),
    open: async () => (await import('./faults/faults.ts')).createPodFaultInjector(namespace),
  };

  /** Returns why an operation on a container is not possible; null if it is. */
  function refusal(id: string, operation: string): string | null {
    const instance = findInstance(namespace, id);
    return operation === 'restart' && instance !== undefined ? explainRestartRefusal(instance) : null;
  }

  /** Summarises the state that has no container events, so that `followEvents` can notice when it changes. */
  const fingerprint = (): string =>
    JSON.stringify([status(), faults.offer(), valuesOf(namespace.services).map(({ spec }) => spec)]);

  return {
    local: false,
    lacks: ['lifecycle'],
    machine: { name: context, addresses: [], controlPort: null, resolveEndpoint: async () => null },
    faults,
    prepareRelay: async (service, id) =>
      (await import('./faults/relay.ts')).prepareRelay(namespace, tunnels, service, id),
    status,
    deployer: createDeployer(namespace),
    listStacks: async () => (await import('./stacks.ts')).listStacks(namespace),
    selection: { kubernetes: { context, namespace: project } },
    hasChangingAddresses: true,
    // There is no difference between clocks to correct, because events carry the local time of their arrival.
    skew: async () => ({ ms: 0, halfTripMs: 0 }),
    async ping() {
      await namespace.ping();
      canForward = await permissions.can(portForwardPermission).catch(fallbackOnStackError(canForward));
    },
    list: () => Promise.all(namespace.instances().map((instance) => describeInstance(namespace, instance))),
    async inspect(id) {
      const instance = findInstance(namespace, id);
      return instance === undefined ? null : describeInstance(namespace, instance);
    },
    events: (signal, onOpen) => followEvents(namespace, fingerprint, signal, onOpen),
    pastEvents: (since, until) => readPastEvents(namespace, since, until),
    async endpoint({ container }, port, protocol) {
      const pod = findInstance(namespace, container.name)?.pod.metadata.name;
      const isHttp = protocol === 'http';
      // HTTP has another route, through the API server's proxy, which needs no permission to forward ports.
      if (pod === undefined || (!canForward && !isHttp)) return null;

      return {
        via: 'port-forward',
        host: '127.0.0.1',
        port: await tunnels.localPortOf({ pod, port, isHttp }),
        containerPort: port,
      };
    },
    // Finds a route to PostgreSQL's Unix socket, if the pod's operator lets `postgres` log in there.
    async peerEndpoint({ container }) {
      const instance = findInstance(namespace, container.name);
      if (instance === undefined || findLayout(instance.pod)?.hasPeerLogin !== true || !canForward) return null;

      const canExec = await permissions.can(execPermission).catch(fallbackOnStackError(false));
      if (!canExec) return null;

      const port = await tunnels.localPortOf({ pod: instance.pod.metadata.name, container: instance.spec.name });
      return { via: 'exec', host: '127.0.0.1', port, ssl: { mode: 'disable', hostNames: [] } };
    },
    refusal,
    describeRestart: (name) => `DELETE the pod of ${name}, with all its containers`,
    async configuration(id) {
      const instance = findInstance(namespace, id);
      return instance === undefined ? null : describePodConfiguration(instance.pod, instance.spec);
    },
    async storage({ container }) {
      const instance = findInstance(namespace, container.id);
      return instance === undefined ? null : describePodStorage(instance.pod, instance.spec);
    },
    ...createContainerAccess(namespace),
  };
}

type ContainerAccess = Pick<
  Platform,
  | 'control'
  | 'exec'
  | 'terminal'
  | 'readFile'
  | 'listFolder'
  | 'processes'
  | 'listeningPorts'
  | 'peers'
  | 'logs'
  | 'usage'
>;

function createContainerAccess(namespace: Namespace): ContainerAccess {
  const { settings } = namespace;
  const command: ContainerControl['command'] = async (id, argv) =>
    runCommand(namespace, { ...(await requireExecTarget(namespace, id)), argv });

  return {
    control: {
      ...unsupportedOperations,
      command,
      async restart(id) {
        const refusal = explainRestartRefusal(requireInstance(namespace, id));
        if (refusal !== null) throw new StackError('precondition.unsupported', refusal);
        const { replacePod } = await import('./faults/removal.ts');
        await replacePod(namespace, id);
      },
    },
    exec: (id, argv, options) => execInContainer(namespace, id, argv, options),
    terminal: (id, terminalCommand, signal) => runInTerminal(namespace, id, terminalCommand, signal),
    async readFile(id, path) {
      // A file from a ConfigMap or a Secret is read through the API, which needs no permission to run commands.
      const mountedFiles = await settings.readMountedFiles(requireInstance(namespace, id), path);
      const mounted = mountedFiles.get(path);
      if (mounted !== undefined) return mounted;

      const { exitCode, output } = await command(id, ['cat', '--', path]);
      if (exitCode === 0) return output;
      throw new StackError('rejected.not-a-file', `cannot read ${path} in the container`);
    },
    async listFolder(id, path) {
      const folder = path.replace(/\/$/, '');
      const files = await settings.readMountedFiles(requireInstance(namespace, id), folder);
      return [...files.keys()].filter((file) => posix.dirname(file) === folder).map((file) => posix.basename(file));
    },
    processes: ({ id }) => listProcesses(namespace, id),
    // A pod's containers share one network, so only the pod's spec tells which container a port belongs to.
    listeningPorts: async ({ id }) => tcpPortsOf(requireInstance(namespace, id).spec),
    peers: async (container) => parsePeerAddresses(await readTcpSocketTables(container, command)),
    logs: (id, range, signal) => openContainerLog(namespace, id, range, signal),
    usage: () => createUsageSampler(namespace),
  };
}

function createDeployer(namespace: Namespace): Deployer {
  return {
    async deploy(options) {
      const { deployStack } = await import('./deployment.ts');
      return deployStack(namespace, options);
    },
    async remove({ signal, progress, volumes }) {
      progress.step('down');
      const { removeStack } = await import('./deployment.ts');
      const summary = await removeStack(namespace, { signal, volumes });
      progress.done(summary);
    },
  };
}

async function describeInstance(namespace: Namespace, instance: Instance): Promise<ContainerDetails> {
  const launch = await namespace.settings.readLaunch(instance);
  // The pod may have changed while its Secrets were read.
  const current = findInstance(namespace, instance.id) ?? instance;
  return toContainerDetails(current, launch, namespace.api.target.namespace, valuesOf(namespace.services));
}

/**
 * Yields container events. `fingerprint` covers the state that has no such events, such as Services. `onOpen` is called
 * at the start and whenever the fingerprint changes, which tells the caller to read the stack again.
 */
async function* followEvents(
  namespace: Namespace,
  fingerprint: () => string,
  signal: AbortSignal,
  onOpen: () => void,
): AsyncGenerator<ContainerEvent> {
  const { notifications } = namespace;
  const queue = new EventEmitter();
  let lastFingerprint = fingerprint();
  const onContainer = (event: ContainerEvent) => queue.emit('event', event);
  const onLost = (error: StackError): void => {
    // Without a listener, emitting `error` would throw.
    if (queue.listenerCount('error') > 0) queue.emit('error', error);
  };

  const onChange = (): void => {
    const current = fingerprint();
    if (current !== lastFingerprint) onOpen();
    lastFingerprint = current;
  };

  notifications.on('container', onContainer).on('change', onChange).on('lost', onLost);
  try {
    const queued = on(queue, 'event', { signal });
    void namespace.events(); // starts watching Kubernetes' own events
    onOpen();
    for await (const [event] of queued) yield event;
  } catch (error) {
    if (!signal.aborted) throw error;
  } finally {
    notifications.off('container', onContainer).off('change', onChange).off('lost', onLost);
  }
}

async function readPastEvents(namespace: Namespace, since: number, until: number): Promise<readonly ContainerEvent[]> {
  const project = namespace.api.target.namespace;
  const events = await namespace.events();
  // If the user's role may not read events, use only those that can be derived from the pods' states.
  if (events.problem !== null && !isRefusal(events.problem)) throw events.problem;
  const notices = valuesOf(events)
    .map((event) => toNotice(event, namespace.instances(), project))
    .filter((notice) => notice !== null);
  const all = [...notices, ...namespace.instances().flatMap((instance) => derivePastEvents(instance, project))];
  return all.filter(({ at }) => at >= since && at <= until).toSorted((a, b) => a.at - b.at);
}

/** A restart deletes the whole pod, so it is allowed only for the main container, which has the pod's name. */
function explainRestartRefusal({ name, pod: { metadata } }: Instance): string | null {
  return name === metadata.name
    ? null
    : `${name} can only be restarted with its whole pod; restart ${metadata.name} instead`;
}

const unsupported = (): Promise<never> =>
  Promise.reject(
    new StackError(
      'precondition.unsupported',
      'Kubernetes cannot stop, start or pause one container; restart its pod instead',
    ),
  );

const unsupportedOperations = {
  kill: unsupported,
  stop: unsupported,
  start: unsupported,
  pause: unsupported,
  unpause: unsupported,
  networksOf: unsupported,
  disconnect: unsupported,
  connect: unsupported,
  runSidecar: unsupported,
  emptyFolder: unsupported,
};
