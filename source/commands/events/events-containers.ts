import type { EventInput } from '../../base/events.ts';
import { replicaNamer } from '../../base/replicas.ts';
import { withoutHost } from '../../base/topology.ts';
import { isOneOff } from '../../engine/replicas.ts';
import type { ContainerDetails, EngineEvent } from '../../engine/types.ts';
import { describeExitCode, engineEventToDifference } from '../../stack/container-differences.ts';
import { containerLabelOf } from '../../stack/container-rules.ts';
import type { Snapshot } from '../../stack/snapshot.ts';

/** The fields of an inspected container that show when it last started and exited. */
export type ContainerRunTimes = Pick<ContainerDetails, 'container' | 'endedBefore'>;

type ContainerHistorySources = {
  readonly snapshot: Snapshot;
  readonly engine: readonly EngineEvent[];
  readonly boxes: readonly ContainerRunTimes[];
};
/** The drill that caused an event, and its fault kind, such as `kill`. */
type Initiator = { readonly by: string; readonly fault: string };
type LevelAndText = readonly [EventInput['level'], string];

/** The past participle for each fault kind that has one. */
export const faultParticiples: Readonly<Record<string, string | undefined>> = {
  kill: 'killed',
  stop: 'stopped',
  pause: 'paused',
};

/** Timestamps this close mean the same event: a container's own timestamp slightly precedes the engine's event. */
const sameEventMs = 1_000;

/**
 * Reconstructs past container events, worded as in the live timeline. Uses the engine's event log, and each container's
 * last exit and start time where the log does not reach back. `who` finds the responsible drill. Pure.
 */
export function pastContainerEvents(
  { snapshot, engine, boxes }: ContainerHistorySources,
  initiatorOf: (label: string, at: number) => Initiator | null,
): readonly EventInput[] {
  const ofStack = engine.flatMap((event) => {
    const known = knownAs(event, snapshot);
    const container = known ?? removedContainer(event, snapshot.stack);
    return container === null ? [] : [{ event, container, known }];
  });
  // A replica that was scaled away is known only from its events. Existing containers keep their current names.
  const replicaOf = replicaNamer([...snapshot.containers, ...ofStack.map(({ container }) => container)]);
  const own = ofStack.map(({ event, container, known }) => ({
    event,
    known,
    label: containerLabelOf(known ?? { ...container, ...replicaOf(container) }),
  }));
  const moved = own.filter(({ event: { action } }) => /^(create|start|kill|stop|die|destroy)$/.test(action));
  /** Whether a network event is only a side effect of the container starting or exiting, however delayed it is. */
  const isSideEffect = (event: EngineEvent): boolean => {
    const transitions = moved.filter((other) => other.event.containerId === event.containerId);
    const last = transitions.findLast((other) => other.event.at <= event.at)?.event.action;
    return last === 'create' || last === 'die' || transitions.some((other) => near(other.event.at, event.at));
  };
  /** Docker reports a forced network disconnect twice. */
  const isDuplicate = (event: EngineEvent, index: number): boolean =>
    own.slice(0, index).some(({ event: other }) => {
      const same = other.action === event.action && other.containerId === event.containerId;
      return same && other.attributes.name === event.attributes.name && near(other.at, event.at);
    });
  const logged = own.flatMap(({ event, label, known }, index) => {
    const isNetworkEvent = event.action.startsWith('network-');
    const words =
      isNetworkEvent && (isSideEffect(event) || isDuplicate(event, index))
        ? null
        : describeEngineEvent(event, label, known);
    return words === null ? [] : [toEventInput(label, event.at, words, initiatorOf(label, event.at)?.by ?? null)];
  });
  const unlogged = boxes.flatMap(({ container, endedBefore }) => {
    const label = containerLabelOf(snapshot.containers.find(({ id }) => id === container.id) ?? container);
    const transitions = lastTransitions(container, endedBefore ?? null);
    return transitions
      .filter(({ at, ends }) => !logged.some((one) => one.subject === label && near(one.at, at) && isEnd(one) === ends))
      .map(({ at, words }) => {
        const initiator = initiatorOf(label, at);
        const [level, text] = words;
        const known = text === 'ended' ? (faultParticiples[initiator?.fault ?? ''] ?? text) : text;
        return toEventInput(label, at, [level, known], initiator?.by ?? null);
      });
  });
  return [...logged, ...unlogged];
}

const near = (a: number, b: number): boolean => Math.abs(a - b) <= sameEventMs;
const isEnd = ({ text }: EventInput): boolean => !/ (started|resumed|healthy)$/.test(text);

function toEventInput(label: string, at: number, [level, text]: LevelAndText, by: string | null): EventInput {
  const logged = { at, source: 'docker', subject: label, level, text: `${label} ${text}` } as const;
  return by === null || /^(un)?healthy$/.test(text) ? logged : { ...logged, by };
}

type KnownContainer = Snapshot['containers'][number] | undefined;

const knownAs = ({ containerId, name }: EngineEvent, { containers }: Snapshot): KnownContainer =>
  containers.find((one) => one.id === containerId) ?? containers.find((one) => one.name === name);

/** Identifies the since removed container of an event; null if it did not belong to this stack. */
function removedContainer(
  { containerId, name, project, attributes }: EngineEvent,
  stack: Snapshot['stack'],
): Parameters<typeof containerLabelOf>[0] | null {
  if (project === null || project !== stack || isOneOff(attributes)) return null;
  return {
    service:
      attributes['com.docker.swarm.service.name']?.replace(`${attributes['com.docker.stack.namespace']}_`, '') ??
      attributes['com.docker.compose.service'] ??
      null,
    name,
    id: containerId,
  };
}

/** Returns the level and text of the live event for a running container, and also handles `destroy` events. */
function describeEngineEvent(event: EngineEvent, label: string, known: KnownContainer): LevelAndText | null {
  if (event.action === 'destroy') return ['info', 'removed'];
  const { project = null, network } = known ?? {};
  const made = { id: event.containerId, name: withoutHost(event.name), service: label, project };
  const moment = engineEventToDifference(
    { ...runningDefaults, ...made, ...(network === undefined ? {} : { network }) },
    event,
  );
  return moment === null ? null : [moment.level, moment.text.slice(label.length + 1)];
}
const runningDefaults = {
  role: null,
  state: 'running',
  health: 'none',
  exitCode: null,
  restarts: 0,
  startedAt: null,
} as const;

const describeExit = (exitCode: number | null): LevelAndText => [
  exitCode === 0 ? 'info' : 'bad',
  describeExitCode(exitCode),
];

/** Returns the container's last exit and last start. The exit code is lost once the container has restarted. */
function lastTransitions(
  { startedAt, finishedAt = null, exitCode }: ContainerRunTimes['container'],
  endedBefore: number | null,
) {
  const end = finishedAt ?? endedBefore;
  return [
    ...(end === null
      ? []
      : [
          {
            at: end,
            ends: true,
            words: finishedAt === null ? (['warning', 'ended'] as const) : describeExit(exitCode),
          },
        ]),
    ...(startedAt === null ? [] : [{ at: startedAt, ends: false, words: ['good', 'started'] as const }]),
  ];
}
