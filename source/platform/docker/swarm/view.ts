import { StackError } from '../../../base/errors.ts';
import type { ContainerDetails, ListedContainer } from '../../container.ts';
import { listAllContainersOn } from '../../listing.ts';
import type { ContainerPlatform } from '../../platform.ts';
import { isInspected, isUninspected } from '../../platform.ts';
import { emptySwarmState, type SwarmManagerClient } from './manager.ts';
import { buildSwarmSlots, isSwarmTask, type SwarmSlot } from './slots.ts';

/**
 * The slots of a swarm, based on the latest responses of the manager and the connected engines. A slot is one replica
 * of a service, such as `shop_db.1`, whichever task currently runs it.
 */
export type SwarmView = Required<Pick<ContainerPlatform, 'listAll' | 'inspect'>> & {
  slots(): readonly SwarmSlot[];
  /** Looks up a slot by name or container ID. */
  slot(reference: string): SwarmSlot | undefined;
  /** Like `slot`, but first lists the containers if the data is missing or stale. */
  find(reference: string): Promise<SwarmSlot | undefined>;
  /** Whether a container belongs to a task, including one that has been replaced. */
  hadTask(id: string): boolean;
  /** Drops a container that the engine has removed. */
  forget(id: string): void;
  /** Queries the manager. If it does not respond, the slots get a notice. */
  refresh(): Promise<void>;
};

const maxAgeMs = 1_500;

/** Creates the view. `isConnected` returns whether `engine` includes the given node's engine. */
export function createSwarmView(
  engine: ContainerPlatform,
  manager: SwarmManagerClient,
  isConnected: (nodeId: string | undefined) => boolean,
): SwarmView {
  /** The task containers on the connected engines, by ID; null until they are first listed. */
  let containers: Map<string, ContainerDetails> | null = null;
  let state = emptySwarmState;
  let managerProblem: string | null = null;
  let cachedSlots: readonly SwarmSlot[] | null = null;
  let pendingRefresh: Promise<void> | null = null;
  let refreshedAt = Number.NEGATIVE_INFINITY;

  const slots = (): readonly SwarmSlot[] => {
    cachedSlots ??= buildSwarmSlots([...(containers?.values() ?? [])], state, managerProblem);
    return cachedSlots;
  };
  const slot: SwarmView['slot'] = (reference) =>
    slots().find(({ details: { container } }) => container.id === reference || container.name === reference);

  async function fetchState(): Promise<void> {
    try {
      state = await manager.state(state);
      managerProblem = null;
    } catch (error) {
      if (!(error instanceof StackError)) throw error;
      managerProblem =
        error.kind === 'precondition' ? error.message : 'the managers did not answer and may have lost quorum';
    } finally {
      cachedSlots = null;
      pendingRefresh = null;
      refreshedAt = performance.now();
    }
  }

  function refresh(): Promise<void> {
    pendingRefresh ??= fetchState();
    return pendingRefresh;
  }

  async function listAll(): Promise<readonly ListedContainer[]> {
    const [all] = await Promise.all([listAllContainersOn(engine), refresh()]);
    const tasks = all.filter(isInspected).filter(isSwarmTask);
    containers = new Map(tasks.map((details) => [details.container.id, details]));
    cachedSlots = null;

    // Without its container, a task looks like one on an unconnected node. Its slot gets the failure instead.
    const failed = new Map(all.filter(isUninspected).map((listed) => [listed.container.id, listed]));
    const current = slots().map(({ details }): ListedContainer => {
      const listed = failed.get(details.container.id);
      if (listed === undefined) return details;
      // Members are named after these. Under other names, the slot would count as a second member that goes missing.
      const { name, service, project } = details.container;
      return { ...listed, container: { ...listed.container, name, service, project } };
    });
    return [...all.filter((listed) => !isSwarmTask(listed)), ...current];
  }

  async function find(reference: string): Promise<SwarmSlot | undefined> {
    // Skip the refresh if the manager is hanging, so that it does not delay requests to a node.
    const needsRefresh =
      managerProblem === null && performance.now() - refreshedAt > maxAgeMs && pendingRefresh === null;
    if (containers === null || needsRefresh) await listAll();
    return slot(reference);
  }

  /** Returns null for a replaced task, even though Swarm keeps its container for a while. */
  async function inspect(reference: string, timeoutMs?: number): Promise<ContainerDetails | null> {
    const listed = await find(reference);
    // Only the manager knows a task on an unconnected node. `isOnConnectedNode` is also false for a new task whose
    // container has not been listed yet, so the node itself is checked too.
    if (listed !== undefined && !listed.isOnConnectedNode && !isConnected(listed.task?.NodeID)) return listed.details;

    const id = listed?.details.container.id ?? reference;
    const inspected = await engine.inspect(id, timeoutMs);
    if (inspected !== null && !isSwarmTask(inspected)) return inspected;

    if (inspected === null) containers?.delete(id);
    else containers?.set(inspected.container.id, inspected);
    cachedSlots = null;
    return slot(inspected?.container.id ?? id)?.details ?? null;
  }

  function forget(id: string): void {
    if (containers?.delete(id)) cachedSlots = null;
  }

  return { forget, slots, slot, find, refresh, listAll, inspect, hadTask: (id) => containers?.has(id) ?? false };
}
