/**
 * Reports a swarm's events by slot. A slot is one replica of a service, such as `shop_db.1`. It keeps its name while
 * Swarm replaces its task, and with it the container.
 */

import { PassThrough } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ContainerEvent, ContainerEventType } from '../../container.ts';
import type { ContainerPlatform } from '../../platform.ts';
import { type SwarmSlot, slotName } from './slots.ts';
import type { SwarmView } from './view.ts';

const pollMs = 1_000;
const maxPollMs = 5_000;

/** Merges the engines' events with task changes. Docker has no task events, so the manager is polled. */
export async function* watchSwarmEvents(
  engine: ContainerPlatform,
  view: SwarmView,
  stopped: AbortSignal,
  onOpen: () => void,
): AsyncGenerator<ContainerEvent> {
  const ended = new AbortController();
  const signal = AbortSignal.any([stopped, ended.signal]);
  const merged = new PassThrough({ objectMode: true, signal });

  async function listen(): Promise<void> {
    for await (const event of engine.events(signal, onOpen)) {
      if (event.type === 'removed') view.forget(event.containerId);
      merged.write(toSlotEvent(event));
    }
  }

  async function poll(): Promise<void> {
    const [{ ms: aheadMs }] = await Promise.all([engine.skew(), view.listAll()]);
    let before = view.slots();
    let tookMs = 0;
    for (;;) {
      // Poll less often if the swarm is large or has no services.
      const delayMs = before.length === 0 ? maxPollMs : Math.min(maxPollMs, Math.max(pollMs, 10 * tookMs));
      await sleep(delayMs, undefined, { signal });
      const startedAt = performance.now();
      await view.refresh();
      tookMs = performance.now() - startedAt;
      for (const event of slotChangeEvents(before, view.slots(), Date.now() + aheadMs)) merged.write(event);
      before = view.slots();
    }
  }

  Promise.all([listen(), poll()]).catch((error: Error) => merged.destroy(error));
  try {
    yield* merged;
  } catch (error) {
    if (!stopped.aborted) throw error;
  } finally {
    ended.abort();
  }
}

/** Matches the end of `shop_db.1.TASK_ID` or `shop_db.1.TASK_ID@HOST`, and captures the slot, `.1`. */
const slotAndTaskId = /(\.\w+)\.[a-z\d]{25}(@.*)?$/;

/** Renames an event after its slot. `created` and `removed` become `updated`: they occur long before or after a task runs. */
export function toSlotEvent(event: ContainerEvent): ContainerEvent {
  const { task, type } = event;
  // A network event does not name its task, so take the slot from the container's name. Other names stay as they are.
  if (task === undefined) return { ...event, name: event.name.replace(slotAndTaskId, '$1') };
  return { ...event, name: slotName(task), type: type === 'created' || type === 'removed' ? 'updated' : type };
}

/** Converts slot changes to the events that a node's engine would emit. `updated` only triggers a new inspect. */
export function slotChangeEvents(
  before: readonly SwarmSlot[],
  after: readonly SwarmSlot[],
  at: number,
): ContainerEvent[] {
  const byId = (slots: readonly SwarmSlot[]) => new Map(slots.map((slot) => [slot.details.container.id, slot]));
  const old = byId(before);
  const current = byId(after);

  const createEvent = ({ details: { container } }: SwarmSlot, type: ContainerEventType): ContainerEvent => {
    const { id: containerId, name, project, exitCode } = container;
    return { containerId, name, project, type, at, ...(type === 'exited' && exitCode !== null && { exitCode }) };
  };

  const events: ContainerEvent[] = [];
  for (const [id, slot] of current) {
    const previous = old.get(id)?.details;
    if (JSON.stringify(previous) !== JSON.stringify(slot.details))
      events.push(createEvent(slot, classifyChange(previous, slot)));
  }

  for (const [id, slot] of old) if (!current.has(id)) events.push(createEvent(slot, 'removed'));
  return events;
}

function classifyChange(previous: SwarmSlot['details'] | undefined, slot: SwarmSlot): ContainerEventType {
  const { state } = slot.details.container;
  // A connected node's engine reports starts and exits itself, so they must not be reported twice.
  if (slot.isOnConnectedNode || state === previous?.container.state) return 'updated';
  if (state === 'running') return 'started';
  return state === 'exited' ? 'exited' : 'updated';
}
