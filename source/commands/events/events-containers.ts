import type { Told } from '../../base/events.ts';
import { replicaNamer } from '../../base/replicas.ts';
import { withoutHost } from '../../base/topology.ts';
import { isOneOff } from '../../engine/replicas.ts';
import type { ContainerDetails, EngineEvent } from '../../engine/types.ts';
import { containerMoment, ended } from '../../stack/container-differences.ts';
import { labelOf } from '../../stack/container-rules.ts';
import type { Snapshot } from '../../stack/snapshot.ts';

/** The fields of an inspected container that show when it last started and exited. */
export type Boxed = Pick<ContainerDetails, 'container' | 'endedBefore'>;

type Memory = {
  readonly snapshot: Snapshot;
  readonly engine: readonly EngineEvent[];
  readonly boxes: readonly Boxed[];
};
/** The drill that caused an event, and its fault kind, such as `kill`. */
type Doer = { readonly by: string; readonly fault: string };
type Words = readonly [Told['level'], string];

/** The past participle for each fault kind that has one. */
export const faultWords: Readonly<Record<string, string | undefined>> = {
  kill: 'killed',
  stop: 'stopped',
  pause: 'paused',
};

/** Timestamps this close mean the same event: a container's own timestamp slightly precedes the engine's event. */
const sameMs = 1_000;

/**
 * Reconstructs past container events, worded as in the live timeline. Uses the engine's event log, and each container's
 * last exit and start time where the log does not reach back. `who` finds the responsible drill. Pure.
 */
export function containerMemories(
  { snapshot, engine, boxes }: Memory,
  who: (label: string, at: number) => Doer | null,
): readonly Told[] {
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
    label: labelOf(known ?? { ...container, ...replicaOf(container) }),
  }));
  const moved = own.filter(({ event: { action } }) => /^(create|start|kill|stop|die|destroy)$/.test(action));
  /** Whether a network event is only a side effect of the container starting or exiting, however delayed it is. */
  const byItself = (event: EngineEvent): boolean => {
    const turns = moved.filter((other) => other.event.containerId === event.containerId);
    const last = turns.findLast((other) => other.event.at <= event.at)?.event.action;
    return last === 'create' || last === 'die' || turns.some((other) => near(other.event.at, event.at));
  };
  /** Docker reports a forced network disconnect twice. */
  const isEcho = (event: EngineEvent, index: number): boolean =>
    own.slice(0, index).some(({ event: other }) => {
      const same = other.action === event.action && other.containerId === event.containerId;
      return same && other.attributes.name === event.attributes.name && near(other.at, event.at);
    });
  const told = own.flatMap(({ event, label, known }, index) => {
    const isPlace = event.action.startsWith('network-');
    const words = isPlace && (byItself(event) || isEcho(event, index)) ? null : wordsOf(event, label, known);
    return words === null ? [] : [toldOf(label, event.at, words, who(label, event.at)?.by ?? null)];
  });
  const untold = boxes.flatMap(({ container, endedBefore }) => {
    const label = labelOf(snapshot.containers.find(({ id }) => id === container.id) ?? container);
    const turns = turnsOf(container, endedBefore ?? null);
    return turns
      .filter(({ at, ends }) => !told.some((one) => one.subject === label && near(one.at, at) && isEnd(one) === ends))
      .map(({ at, words }) => {
        const doer = who(label, at);
        const [level, text] = words;
        const known = text === 'ended' ? (faultWords[doer?.fault ?? ''] ?? text) : text;
        return toldOf(label, at, [level, known], doer?.by ?? null);
      });
  });
  return [...told, ...untold];
}

const near = (a: number, b: number): boolean => Math.abs(a - b) <= sameMs;
const isEnd = ({ text }: Told): boolean => !/ (started|resumed|healthy)$/.test(text);

function toldOf(label: string, at: number, [level, text]: Words, by: string | null): Told {
  const told = { at, source: 'docker', subject: label, level, text: `${label} ${text}` } as const;
  return by === null || /^(un)?healthy$/.test(text) ? told : { ...told, by };
}

type Known = Snapshot['containers'][number] | undefined;

const knownAs = ({ containerId, name }: EngineEvent, { containers }: Snapshot): Known =>
  containers.find((one) => one.id === containerId) ?? containers.find((one) => one.name === name);

/** Identifies the since removed container of an event; null if it did not belong to this stack. */
function removedContainer(
  { containerId, name, project, attributes }: EngineEvent,
  stack: Snapshot['stack'],
): Parameters<typeof labelOf>[0] | null {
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
function wordsOf(event: EngineEvent, label: string, known: Known): Words | null {
  if (event.action === 'destroy') return ['info', 'removed'];
  const { project = null, network } = known ?? {};
  const made = { id: event.containerId, name: withoutHost(event.name), service: label, project };
  const moment = containerMoment({ ...ran, ...made, ...(network === undefined ? {} : { network }) }, event);
  return moment === null ? null : [moment.level, moment.text.slice(label.length + 1)];
}
const ran = {
  role: null,
  state: 'running',
  health: 'none',
  exitCode: null,
  restarts: 0,
  startedAt: null,
} as const;

const endWords = (exitCode: number | null): Words => [exitCode === 0 ? 'info' : 'bad', ended(exitCode)];

/** Returns the container's last exit and last start. The exit code is lost once the container has restarted. */
function turnsOf({ startedAt, finishedAt = null, exitCode }: Boxed['container'], endedBefore: number | null) {
  const end = finishedAt ?? endedBefore;
  return [
    ...(end === null
      ? []
      : [{ at: end, ends: true, words: finishedAt === null ? (['warning', 'ended'] as const) : endWords(exitCode) }]),
    ...(startedAt === null ? [] : [{ at: startedAt, ends: false, words: ['good', 'started'] as const }]),
  ];
}
