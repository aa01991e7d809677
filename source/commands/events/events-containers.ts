import type { EventInput } from '../../base/events.ts';
import { createReplicaNamer } from '../../base/replicas.ts';
import { withoutHostSuffix } from '../../base/topology.ts';
import { containerEventSourceOf, type Snapshot } from '../../model/snapshot.ts';
import type { ContainerDetails, ContainerEvent } from '../../platform/container.ts';
import { describeExitCode, engineEventToChangeEvent, exitEventCode } from '../../stack/container-differences.ts';
import { formatContainerLabel } from '../../stack/container-rules.ts';

/** The fields of an inspected container that show when it last started and exited. */
type ContainerStartAndExitTimes = Pick<ContainerDetails, 'container' | 'lastExitAt'>;

export type ContainerHistorySources = {
  readonly snapshot: Snapshot;
  readonly engineEvents: readonly ContainerEvent[];
  /** The stack's existing containers, with their last exit and start times. */
  readonly containers: readonly ContainerStartAndExitTimes[];
};

/** The drill that caused an event, and its fault kind, such as `kill`. */
type Initiator = { readonly by: string; readonly fault: string };
type InitiatorFinder = (label: string, at: number) => Initiator | null;
type LabelledEvent = { readonly event: ContainerEvent; readonly existing: ExistingContainer; readonly label: string };
/**
 * An event that the engine's log still contains. It is used to avoid adding a container's last exit or start twice.
 * `isExit` is also true for events that accompany an exit, such as a signal or a removal.
 */
type LoggedEvent = { readonly isExit: boolean; readonly event: EventInput };
/** An event's level, code and text. The text does not include the container's name. */
type Description = Pick<EventInput, 'level' | 'code' | 'text'>;

/** The past participle for each fault kind that has one. */
export const pastTenseOfFault: Readonly<Record<string, string>> = { kill: 'killed', stop: 'stopped', pause: 'paused' };

/** Timestamps at most this far apart belong to the same event. A container's own timestamp precedes the engine's slightly. */
const sameEventMs = 1_000;

/**
 * Reconstructs past container events from the engine's event log, worded as in the live timeline. Each container's last
 * exit and start are added if the log no longer contains them. `findInitiator` finds the drill that caused an event.
 */
export function pastContainerEvents(
  { snapshot, engineEvents, containers }: ContainerHistorySources,
  findInitiator: InitiatorFinder,
): readonly EventInput[] {
  const logged = describeLoggedEvents(labelStackEvents(engineEvents, snapshot), findInitiator);
  const unlogged = containers.flatMap((details) => inferUnloggedEvents(details, snapshot, logged, findInitiator));

  const source = containerEventSourceOf(snapshot.engine);
  return [...logged.map(({ event }) => event), ...unlogged].map((event) => ({ ...event, source }));
}

/** Keeps the events of this stack's containers, and adds the name under which each container is shown. */
function labelStackEvents(engineEvents: readonly ContainerEvent[], snapshot: Snapshot): readonly LabelledEvent[] {
  const stackEvents = [];
  for (const event of engineEvents) {
    const existing = findExistingContainer(event, snapshot);
    const container = existing ?? identifyRemovedContainer(event, snapshot.stack);
    if (container !== null) stackEvents.push({ event, container, existing });
  }

  // Name the replicas from the events too, because one that was removed by scaling down appears only there.
  const replicaOf = createReplicaNamer([...snapshot.containers, ...stackEvents.map(({ container }) => container)]);
  return stackEvents.map(({ event, container, existing }) => ({
    event,
    existing,
    label: formatContainerLabel(existing ?? { ...container, ...replicaOf(container) }),
  }));
}

/** Describes the engine's events, and leaves out the network events that add nothing. */
function describeLoggedEvents(
  labelled: readonly LabelledEvent[],
  findInitiator: InitiatorFinder,
): readonly LoggedEvent[] {
  const lifecycleEvents = labelled.filter(({ event: { type } }) =>
    ['created', 'started', 'signalled', 'stopped', 'exited', 'removed'].includes(type),
  );

  /** Whether a network event is only a side effect of the container starting or exiting. Such events can arrive late. */
  const isSideEffect = (event: ContainerEvent): boolean => {
    const transitions = lifecycleEvents.filter((other) => other.event.containerId === event.containerId);
    const last = transitions.findLast((other) => other.event.at <= event.at)?.event.type;
    return last === 'created' || last === 'exited' || transitions.some((other) => isNear(other.event.at, event.at));
  };

  /** Docker reports a forced network disconnect twice. */
  const isDuplicate = (event: ContainerEvent, index: number): boolean =>
    labelled.slice(0, index).some(({ event: other }) => {
      const same = other.type === event.type && other.containerId === event.containerId;
      return same && other.network === event.network && isNear(other.at, event.at);
    });

  const logged: LoggedEvent[] = [];
  for (const [index, { event, label, existing }] of labelled.entries()) {
    const { type, at } = event;
    if (type.startsWith('network-') && (isSideEffect(event) || isDuplicate(event, index))) continue;

    const description = describeEngineEvent(event, label, existing);
    if (description === null) continue;

    const by = type.includes('health') ? undefined : findInitiator(label, at)?.by;
    const isExit = !['started', 'resumed', 'healthy', 'notice', 'warning'].includes(type);
    logged.push({ isExit, event: toEventInput(label, at, description, by) });
  }
  return logged;
}

/** Returns a container's last exit and last start, unless they are among the logged events. */
function inferUnloggedEvents(
  { container, lastExitAt }: ContainerStartAndExitTimes,
  snapshot: Snapshot,
  logged: readonly LoggedEvent[],
  findInitiator: InitiatorFinder,
): readonly EventInput[] {
  const { startedAt, finishedAt = null, exitCode } = container;
  const label = formatContainerLabel(snapshot.containers.find(({ id }) => id === container.id) ?? container);
  const loggedNear = (at: number): readonly LoggedEvent[] =>
    logged.filter(({ event }) => event.subject === label && isNear(event.at, at));
  const events: EventInput[] = [];

  // A container has `finishedAt` while it is stopped, and `lastExitAt` once it has been started again.
  const exitedAt = finishedAt ?? lastExitAt ?? null;
  if (exitedAt !== null && !loggedNear(exitedAt).some(({ isExit }) => isExit)) {
    const initiator = findInitiator(label, exitedAt);
    // The exit code is lost once the container has restarted.
    const description = finishedAt === null ? describeEarlierExit(initiator?.fault ?? '') : describeExit(exitCode);
    events.push(toEventInput(label, exitedAt, description, initiator?.by));
  }

  if (startedAt !== null && !loggedNear(startedAt).some(({ isExit }) => !isExit)) {
    const initiator = findInitiator(label, startedAt);
    events.push(toEventInput(label, startedAt, describeStart(), initiator?.by));
  }
  return events;
}

const isNear = (a: number, b: number): boolean => Math.abs(a - b) <= sameEventMs;

function toEventInput(label: string, at: number, description: Description, by: string | undefined): EventInput {
  const text = `${label} ${description.text}`;
  return { at, source: 'docker', subject: label, ...description, text, ...(by === undefined ? {} : { by }) };
}

/** Undefined if the container has been removed. */
type ExistingContainer = Snapshot['containers'][number] | undefined;

const findExistingContainer = ({ containerId, name }: ContainerEvent, { containers }: Snapshot): ExistingContainer =>
  containers.find(({ id }) => id === containerId) ?? containers.find((container) => container.name === name);

/** Identifies a removed container from one of its events. Returns null if it did not belong to this stack. */
function identifyRemovedContainer(
  { containerId, name, project, service, isOneOff }: ContainerEvent,
  stack: Snapshot['stack'],
): Parameters<typeof formatContainerLabel>[0] | null {
  if (project === null || project !== stack || isOneOff) return null;
  return { service: service ?? null, name, id: containerId };
}

/** Describes an engine event as the live timeline would for a running container, and also handles its removal. */
function describeEngineEvent(event: ContainerEvent, label: string, existing: ExistingContainer): Description | null {
  if (event.type === 'removed') return { level: 'info', code: 'container.removed', text: 'removed' };
  const { project = null, network } = existing ?? {};
  const name = withoutHostSuffix(event.name);
  const container = { ...runningDefaults, id: event.containerId, name, service: label, project };
  const live = engineEventToChangeEvent(network === undefined ? container : { ...container, network }, event);
  // `live` is null for an event that the timeline omits. Remove the label from its text, as `toEventInput` adds that.
  return live && { level: live.level, code: live.code, text: live.text.slice(label.length + 1) };
}

/** The container's state at the time of a past event is unknown, so it is described as if it had been running. */
const runningDefaults = {
  role: null,
  state: 'running',
  health: 'none',
  exitCode: null,
  restarts: 0,
  startedAt: null,
} as const;

const describeStart = (): Description => ({ level: 'good', code: 'container.started', text: 'started' });

function describeExit(exitCode: number | null): Description {
  return { level: exitCode === 0 ? 'info' : 'bad', code: exitEventCode(exitCode), text: describeExitCode(exitCode) };
}

/** Describes an exit whose exit code is unknown, using the fault of the drill that caused it, if any. */
function describeEarlierExit(fault: string): Description {
  // A pause does not end a container, so it does not explain the exit.
  const text = fault === 'pause' ? 'exited' : (pastTenseOfFault[fault] ?? 'exited');
  return { level: 'warning', code: `container.${text}`, text };
}
