import { StackError } from '../../base/errors.ts';
import type { ContainerDetails, Engine } from '../types.ts';
import { type Manager, noState } from './manager.ts';
import { isTask, type Slot, slotsOf } from './slots.ts';

/** The slots of a swarm, based on the latest responses of the manager and the connected engines. */
export type View = Pick<Engine, 'list' | 'inspect'> & {
  slots(): readonly Slot[];
  /** Looks up a slot by name or container ID. */
  slot(reference: string): Slot | undefined;
  /** Like `slot`, but first lists the containers if the data is missing or stale. */
  find(reference: string): Promise<Slot | undefined>;
  /** Whether a container belongs to a task, including one that has been replaced. */
  hadTask(id: string): boolean;
  forget(id: string): void;
  /** Queries the manager. If it does not respond, the slots get a notice. */
  refresh(): Promise<void>;
};

const freshMs = 1_500;

/** Creates the view. `isConnected` returns whether `engine` includes the given node's engine. */
export function viewOf(engine: Engine, manager: Manager, isConnected: (nodeId: string | undefined) => boolean): View {
  let containers: Map<string, ContainerDetails> | null = null;
  let state = noState;
  let blind: string | null = null;
  let merged: readonly Slot[] | null = null;
  let asking: Promise<void> | null = null;
  let askedAt = Number.NEGATIVE_INFINITY;

  const slots = (): readonly Slot[] => {
    merged ??= slotsOf([...(containers?.values() ?? [])], state, blind);
    return merged;
  };
  const slot: View['slot'] = (reference) =>
    slots().find(({ details: { container } }) => container.id === reference || container.name === reference);

  async function ask(): Promise<void> {
    try {
      state = await manager.state(state);
      blind = null;
    } catch (error) {
      if (!(error instanceof StackError)) throw error;
      blind = error.kind === 'precondition' ? error.message : 'no manager answers, as when they have lost their quorum';
    } finally {
      [merged, asking, askedAt] = [null, null, performance.now()];
    }
  }

  function refresh(): Promise<void> {
    asking ??= ask();
    return asking;
  }

  async function list(): Promise<readonly ContainerDetails[]> {
    const [all] = await Promise.all([engine.list(), refresh()]);
    containers = new Map(all.filter(isTask).map((details) => [details.container.id, details]));
    merged = null;
    return [...all.filter((details) => !isTask(details)), ...slots().map(({ details }) => details)];
  }

  async function find(reference: string): Promise<Slot | undefined> {
    // Skip the refresh if the manager is hanging, so that it does not delay requests to a node.
    if (containers === null || (blind === null && performance.now() - askedAt > freshMs && asking === null))
      await list();
    return slot(reference);
  }

  /** Returns null for a replaced task, even though Swarm keeps its container for a while. */
  async function inspect(reference: string): Promise<ContainerDetails | null> {
    const known = await find(reference);
    if (known !== undefined && !known.near && !isConnected(known.task?.NodeID)) return known.details;
    const id = known?.details.container.id ?? reference;
    const found = await engine.inspect(id);
    if (found !== null && !isTask(found)) return found;
    if (found === null) containers?.delete(id);
    else containers?.set(found.container.id, found);
    merged = null;
    return slot(found?.container.id ?? id)?.details ?? null;
  }

  function forget(id: string): void {
    if (containers?.delete(id)) merged = null;
  }

  return { forget, slots, slot, find, refresh, list, inspect, hadTask: (id) => containers?.has(id) ?? false };
}
