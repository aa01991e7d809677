import { StackError } from '../../../base/errors.ts';
import { shell } from '../../../base/quoting.ts';
import { publishedEndpoint, resolveContainerEndpoint } from '../../endpoints.ts';
import { listInspected } from '../../listing.ts';
import type { ContainerControl, ContainerPlatform, UsageSampler } from '../../platform.ts';
import { closeTunnels, ensureExecTunnel, portForwardCommand } from '../../tunnel.ts';
import type { DockerEngine } from '../docker.ts';
import { toSlotEvent, watchSwarmEvents } from './events.ts';
import { createSwarmManagerClient } from './manager.ts';
import { createRemoteTaskAccess, startForwarder } from './neighbours.ts';
import type { SwarmSlot } from './slots.ts';
import { serviceNameLabel } from './task.ts';
import { createSwarmView, type SwarmView } from './view.ts';

/**
 * Wraps a single or multi-host engine so that it lists the tasks of all swarm nodes, as one container per *slot*
 * (one replica of a service). Other containers pass through unchanged. `nodes` returns the underlying single engines.
 * A task on a node that paws-top is not connected to is reached through a *neighbour*, a task on a connected node.
 */
export function createSwarmEngine(engine: ContainerPlatform, nodes: () => readonly DockerEngine[]): ContainerPlatform {
  const manager = createSwarmManagerClient(nodes);
  const isConnected = (id: string | undefined) => id !== undefined && nodes().some(({ node }) => node?.id === id);
  const view = createSwarmView(engine, manager, isConnected);
  const neighbours = createRemoteTaskAccess(view, engine, manager);

  /** Returns a container's slot, but only if paws-top is not connected to its node. */
  function remoteSlot(id: string): SwarmSlot | undefined {
    const slot = view.slot(id);
    return slot?.isOnConnectedNode ? undefined : slot;
  }

  async function dial(name: string, port: number) {
    const slot = await view.find(name);
    // Fail early: a neighbour would hang while connecting to the address of a stopped task.
    if (slot === undefined || (!slot.isOnConnectedNode && slot.details.container.state !== 'running'))
      throw new StackError('not-running', `${name} is not running`);
    return slot.isOnConnectedNode
      ? startForwarder(engine, slot.details.container.id, portForwardCommand(port))
      : neighbours.dial(slot, port);
  }

  const swarm: ContainerPlatform = {
    ...engine,
    // Each node has volumes of its own.
    openVolumes: undefined,
    refusal: (id, operation) => explainRefusal(view.slot(id), operation),
    // A task's overlay address is reachable only from inside the swarm, so use a published port, or else a tunnel.
    async endpoint(details, port) {
      const { id, name, state } = details.container;
      // Only Swarm tasks are replaceable; this is an ordinary container.
      if (!details.origin.isReplaceable) return resolveContainerEndpoint(swarm, details, port);

      const direct = await publishedEndpoint(engine, details, port);
      if (direct !== null) return direct;

      // A port that an unconnected node publishes may be reachable by way of a connected node's machine.
      const slot = remoteSlot(id);
      const { hostIp: host, hostPort } = details.ports.find((binding) => binding.port === port) ?? {};
      if (slot !== undefined && host != null && hostPort != null) {
        const published = await nodes()[0]?.machine.resolveEndpoint({ via: 'published', host, port: hostPort });
        if (published != null) return published;
      }
      if (state !== 'running' && state !== 'paused') return null;
      if (slot !== undefined && !neighbours.canDial(slot)) return null;

      // Key the tunnel by slot name, so that the same listener reaches the replacement task.
      const tunnelPort = await ensureExecTunnel(swarm, name, port, () => dial(name, port));
      return { via: 'exec', host: '127.0.0.1', port: tunnelPort };
    },
    list: (scope) => listInspected(swarm, scope),
    listAll: view.listAll,
    // One engine's containers are not the swarm's slots.
    listConditions: undefined,
    listPartly: undefined,
    inspect: view.inspect,
    events: (signal, opened) => watchSwarmEvents(engine, view, signal, opened),
    pastEvents: async (since, until) => (await engine.pastEvents(since, until)).map(toSlotEvent),
    exec: async (id, ...rest) => engine.exec(await requireAllowed(view, id, 'exec'), ...rest),
    processes: async (container) => (remoteSlot(container.id) ? [] : engine.processes(container)),
    listeningPorts: async (container) => (remoteSlot(container.id) ? [] : engine.listeningPorts(container)),
    peers: async (container) => (remoteSlot(container.id) ? [] : engine.peers(container)),
    async readFile(id, path) {
      const slot = await view.find(id);
      // Also needed on connected nodes: Docker 20.10 returns only the empty file on which a secret is mounted.
      const content = slot === undefined ? null : await neighbours.readFile(slot, path);
      if (content === null && slot?.isOnConnectedNode === false)
        throw new StackError('rejected.swarm-remote-node', `cannot read ${path}: the task runs on another Swarm node`);
      return content ?? engine.readFile(slot?.details.container.id ?? id, path);
    },
    logs(id, ...rest) {
      const task = remoteSlot(id)?.task;
      return task === undefined ? engine.logs(id, ...rest) : manager.logs(task, ...rest);
    },
    usage: () => excludeRemoteTasks(engine.usage(), (id) => remoteSlot(id) !== undefined),
    control: createSwarmControl(engine.control, view),
    close() {
      closeTunnels(swarm);
      engine.close();
    },
  };
  return swarm;
}

/** Wraps a sampler so that it reports an error for the tasks on other nodes. */
function excludeRemoteTasks(sampler: UsageSampler, isRemote: (id: string) => boolean): UsageSampler {
  const remoteNodeError = new StackError('unreachable.swarm-remote-node', 'the task runs on another Swarm node');
  return {
    ...sampler,
    async sample(containers) {
      // Every container first gets the error, which a real sample then replaces.
      const fallbacks = containers.map(({ id }) => [id, remoteNodeError] as const);
      const samples = await sampler.sample(containers.filter(({ id }) => !isRemote(id)));
      return new Map([...fallbacks, ...samples]);
    },
  };
}

/** Returns why an action cannot be applied to a slot, or could not be undone; null if it can, or if this is no slot. */
function explainRefusal(slot: SwarmSlot | undefined, action: string): string | null {
  if (slot === undefined) return null;

  const { name, host = 'NODE' } = slot.details.container;
  if (!slot.isOnConnectedNode)
    return `${name} runs on node ${host}; connect to that node too, for example with --host ssh://${host}`;
  if (action === 'isolate')
    return `${name} is a Swarm task, which cannot rejoin its network after being isolated; use a partition instead`;

  const condition = slot.task?.Spec.RestartPolicy?.Condition ?? 'any';
  const notReplaced = `Swarm would not replace ${name}: its restart condition is "${condition}"`;
  if (action === 'kill' && condition === 'none') return notReplaced;
  // A stopped task exits cleanly, so the condition `on-failure` does not replace it either.
  if ((action === 'stop' || action === 'restart') && condition !== 'any') return notReplaced;
  return null;
}

/** Checks that the action is allowed and returns the container's ID on its own engine. @throws StackError `precondition` */
async function requireAllowed(view: SwarmView, reference: string, action: string): Promise<string> {
  const slot = await view.find(reference);
  const reason = explainRefusal(slot, action);
  if (reason !== null) throw new StackError('precondition.swarm-unsupported', reason);
  return slot?.details.container.id ?? reference;
}

/** Leaves starting to Swarm: a restarted task container would run alongside its replacement on the same data. */
function createSwarmControl(control: ContainerControl, view: SwarmView): ContainerControl {
  const guarded =
    <Rest extends readonly unknown[], T>(action: string, call: (id: string, ...rest: Rest) => Promise<T>) =>
    async (id: string, ...rest: Rest): Promise<T> =>
      call(await requireAllowed(view, id, action), ...rest);
  return {
    async start(id) {
      const slot = await view.find(id);
      // Without a slot, this is either a task that has already been replaced or an ordinary container.
      if (slot === undefined) return view.hadTask(id) ? undefined : control.start(id);
      if (slot.isScheduled) return;
      const service = slot.details.labels[serviceNameLabel] ?? 'SERVICE';
      const message = `Swarm has stopped restarting ${service}; run ${shell`docker service update --force ${service}`}`;
      throw new StackError('precondition.swarm-not-restarting', message);
    },
    // A task is only stopped, because Swarm then starts its replacement.
    restart: guarded('restart', (id, graceS?: number) =>
      view.hadTask(id) ? control.stop(id, graceS) : control.restart(id, graceS),
    ),
    kill: guarded('kill', control.kill),
    stop: guarded('stop', control.stop),
    pause: guarded('pause', control.pause),
    unpause: guarded('unpause', control.unpause),
    networksOf: guarded('inspect', control.networksOf),
    disconnect: guarded('isolate', control.disconnect),
    connect: guarded('connect', control.connect),
    runSidecar: guarded('exec', control.runSidecar),
    emptyFolder: guarded('exec', control.emptyFolder),
    command: guarded('exec', control.command),
  };
}
