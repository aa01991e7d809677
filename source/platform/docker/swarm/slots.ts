/** Builds the slots of a swarm. The rest of paws-top sees each slot as one container that keeps its name. */
import type { ContainerNotice } from '../../../base/topology.ts';
import type { ContainerDetails } from '../../container.ts';
import type { SwarmNode, SwarmState, SwarmTask } from './manager.ts';
import {
  listTaskNetworks,
  nodeName,
  type ResolvedSwarmTask,
  serviceNameLabel,
  taskName,
  taskNameLabel,
  taskToContainerDetails,
} from './task.ts';

/** One replica of a service, represented by its newest task. Its name (`shop_db.1`) stays when tasks are replaced. */
export type SwarmSlot = {
  readonly details: ContainerDetails;
  /** undefined until a manager has reported the task. */
  readonly task: SwarmTask | undefined;
  /** True if paws-top is connected to the engine of the slot's node. */
  readonly isOnConnectedNode: boolean;
  /** True if Swarm is running the task or has a replacement ready. */
  readonly isScheduled: boolean;
};

type SlotTask = {
  readonly details: ContainerDetails;
  /**
   * The manager's record of the task, with its service, node and image; undefined if only an engine has reported it.
   */
  readonly resolved: ResolvedSwarmTask | undefined;
  readonly isOnConnectedNode: boolean;
};

export const isSwarmTask = ({ labels }: Pick<ContainerDetails, 'labels'>): boolean =>
  labels[taskNameLabel] !== undefined;
/** Removes the task's ID from its name: `shop_db.1.k3x…` gives `shop_db.1`. */
export const slotName = (task: string): string => task.replace(/\.\w+$/, '');

/** Merges the connected engines' task containers with the manager's state, which is stale if `managerProblem` is set. */
export function buildSwarmSlots(
  containers: readonly ContainerDetails[],
  state: SwarmState,
  managerProblem: string | null,
): SwarmSlot[] {
  const services = new Map(state.services.map((service) => [service.ID, service]));
  const nodes = new Map(state.nodes.map((node) => [node.ID, node]));
  const tasks = new Map<string, SlotTask>();
  for (const task of state.tasks) {
    const service = services.get(task.ServiceID);
    const image = task.Spec.ContainerSpec?.Image;
    if (service === undefined || image === undefined || task.DesiredState === 'remove') continue;
    const resolved = { task, service, node: nodes.get(task.NodeID ?? ''), image: state.images[image] ?? {} };
    tasks.set(taskName(resolved), { details: taskToContainerDetails(resolved), resolved, isOnConnectedNode: false });
  }

  // Where a node's engine is connected, its real container replaces the details derived from the manager's record.
  for (const details of containers) {
    const name = details.labels[taskNameLabel] ?? '';
    tasks.set(name, { details, resolved: tasks.get(name)?.resolved, isOnConnectedNode: true });
  }

  const slots = Map.groupBy(tasks.values(), ({ details }) => slotName(details.labels[taskNameLabel] ?? ''));
  const newestFirst = (a: SlotTask, b: SlotTask) => createdAtOf(b) - createdAtOf(a);
  return [...slots].map(([name, slotTasks]) => buildSlot(name, slotTasks.toSorted(newestFirst), managerProblem));
}

const createdAtOf = ({ resolved, details: { container } }: SlotTask): number =>
  resolved === undefined ? (container.startedAt ?? container.finishedAt ?? 0) : Date.parse(resolved.task.CreatedAt);

const isMeantToRun = ({ resolved }: SlotTask): boolean =>
  ['ready', 'running'].includes(resolved?.task.DesiredState ?? '');

function buildSlot(name: string, newestFirst: readonly SlotTask[], managerProblem: string | null): SwarmSlot {
  // Swarm creates a replacement immediately but starts it later; until then, show how the previous task ended.
  const newestStarted = newestFirst.find(({ details }) => details.container.state !== 'created');
  const shown = (newestStarted ?? newestFirst[0]) as SlotTask;
  const { details, resolved, isOnConnectedNode } = shown;
  const { container, labels } = details;

  const serviceName = labels[serviceNameLabel] ?? name;
  const prefix = `${container.project}_`;
  const host = container.host ?? (resolved?.node && nodeName(resolved.node));
  // A service may name its image by ID. Show a tag instead, if there is one.
  const imageTag = container.image.startsWith('sha256:') ? resolved?.image.RepoTags?.[0] : undefined;
  const networks =
    resolved === undefined
      ? details.networks
      : addAliases(details.networks, listTaskNetworks(resolved), container.state);

  // Of the tasks that have not started, only those that would replace the shown one matter.
  const waiting = newestFirst.filter(
    (task) => task.details.container.state === 'created' && createdAtOf(task) >= createdAtOf(shown),
  );
  const notice: ContainerNotice | null =
    managerProblem === null
      ? schedulingNotice(waiting, resolved?.node)
      : { level: 'unknown', text: `cannot list the tasks on other Swarm nodes: ${managerProblem}` };

  return {
    task: resolved?.task,
    isOnConnectedNode,
    // While the manager cannot be asked, assume that Swarm still runs the slot.
    isScheduled: managerProblem !== null || newestFirst.some(isMeantToRun),
    details: {
      ...details,
      networks,
      container: {
        ...container,
        name,
        service: serviceName.startsWith(prefix) ? serviceName.slice(prefix.length) : serviceName,
        image: imageTag || container.image,
        ...(host === undefined ? {} : { host }),
        ...(notice === null ? {} : { notice }),
      },
    },
  };
}

type Networks = ContainerDetails['networks'];

/** Adds the manager's aliases. Drops the address of an exited task, since it may have been reassigned. */
const addAliases = (containerNetworks: Networks, managerNetworks: Networks, state: string): Networks =>
  containerNetworks.map((network) => ({
    ...network,
    address: state === 'exited' ? null : network.address,
    aliases: managerNetworks.find(({ name }) => name === network.name)?.aliases ?? network.aliases,
  }));

/** Explains why no task can start. `lastNode` is the node that the previous task ran on. */
function schedulingNotice(waiting: readonly SlotTask[], lastNode: SwarmNode | undefined): ContainerNotice | null {
  const taskError = waiting.map(({ resolved }) => resolved?.task.Status.Err).find(Boolean);
  if (taskError === undefined) return null;

  const unavailability = describeUnavailability(lastNode);
  const text =
    lastNode !== undefined && unavailability !== null && taskError.startsWith('no suitable node')
      ? `node ${nodeName(lastNode)} is ${unavailability}, and Swarm has no other suitable node`
      : `Swarm cannot start a task: ${taskError}`;
  return { level: 'degraded', text };
}

function describeUnavailability(node: SwarmNode | undefined): 'drained' | 'down' | null {
  if (node?.Spec.Availability === 'drain') return 'drained';
  return node?.Status.State === 'down' ? 'down' : null;
}
