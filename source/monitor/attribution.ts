import { type EventInput, initiatorOf, type StackEvent } from '../base/events.ts';
import type { Container } from '../base/topology.ts';
import { containerEventSourceOf, type PlatformConnectionStatus } from '../model/snapshot.ts';
import type { ContainerEvent, ContainerEventType } from '../platform/container.ts';
import { engineEventToChangeEvent } from '../stack/container-differences.ts';
import { formatContainerLabel } from '../stack/container-rules.ts';
import { runningActionOn } from '../stack/incident-signals.ts';
import type { createShutdownTracker } from './engine-times.ts';

/**
 * Returns the paws-top drill or action that caused a change (e.g. `drill patroni-leader-kill`), or null if unknown.
 * `container` is null for a request made to a system rather than a container. `at` is the time in epoch ms.
 */
export type InitiatorLookup = (
  container: { readonly id: string; readonly type: ContainerEventType } | null,
  at: number,
) => string | null;

type AttributionDependencies = {
  readonly findInitiator: InitiatorLookup;
  readonly shutdowns: ReturnType<typeof createShutdownTracker>;
  readonly containers: () => ReadonlyMap<string, Container>;
  readonly engine?: () => PlatformConnectionStatus | undefined;
  readonly log: () => readonly StackEvent[];
};

const crashCodes: readonly string[] = ['container.failed', 'container.out-of-memory'];

/** Creates the functions that add an accurate time and the initiator (a drill or action) to events that lack them. */
export function createMonitorEventAttributor({
  findInitiator,
  shutdowns,
  containers,
  log,
  engine,
}: AttributionDependencies) {
  const attributor = {
    /** Returns the timeline's entry for an engine event, or null if the event is not logged. */
    toTimelineEvent(event: ContainerEvent): EventInput | null {
      const container = containers().get(event.name);
      if (container === undefined) return null;
      // Ignore the network disconnect that accompanies a container's exit.
      if (event.type.startsWith('network-') && shutdowns.hasEnded(event)) return null;

      const change = engineEventToChangeEvent(container, event);
      return change && attributor.attributeContainerEvent({ ...change, at: event.at }, [event]);
    },
    /**
     * Gives a container's timeline event the engine's more accurate time, and its initiator if known. Both come from
     * the last of the engine's `events` that concerns the same container.
     */
    attributeContainerEvent(input: EventInput, events: readonly ContainerEvent[]): EventInput {
      // All container events arrive with the source `docker`. On Kubernetes, it is corrected below.
      if (input.source !== 'docker') return input;

      const event = { ...input, source: containerEventSourceOf(engine?.()) };
      const engineEvent = events.findLast(({ name }) => {
        const container = containers().get(name);
        return container !== undefined && formatContainerLabel(container) === event.subject;
      });
      if (engineEvent === undefined) return event;

      // An event of a shutdown, such as the exit, is dated back to the signal that began the shutdown.
      const at = shutdowns.shutdownStartOf(engineEvent);
      let initiator = findInitiator({ id: engineEvent.containerId, type: engineEvent.type }, at);
      // An event marked `cause` may start an incident. Attribute it to the action that was running on its subject.
      initiator ??= event.mark === 'cause' ? runningActionOn(log(), event.subject, at) : null;
      // An action did not ask for a crash that happens while it runs.
      const isCrash =
        event.source === 'docker' &&
        crashCodes.includes(event.code) &&
        !shutdowns.wasSignalled(engineEvent.containerId);
      return { ...event, at, by: isCrash && initiatorOf(initiator) === 'action' ? null : initiator };
    },
    /** Adds the initiator to an event such as a requested failover, because the system does not report who asked for it. */
    attributePushedEvent(event: EventInput): EventInput {
      if (event.mark !== 'cause' || event.by != null) return event;
      return { ...event, by: findInitiator(null, event.at) };
    },
  };
  return attributor;
}
