import type { Told } from '../../base/events.ts';
import { replicaNamer } from '../../base/replicas.ts';
import { withoutHost } from '../../base/topology.ts';
import { isOneOff } from '../../engine/replicas.ts';
import type { ContainerDetails, EngineEvent } from '../../engine/types.ts';
import { containerMoment, ended } from '../../stack/container-differences.ts';
import { labelOf } from '../../stack/container-rules.ts';
import type { Snapshot } from '../../stack/snapshot.ts';

/** Of an inspected container, when it ran. */
export type Boxed = Pick<ContainerDetails, 'container' | 'endedBefore'>;

type Memory = {
  readonly snapshot: Snapshot;
  readonly engine: readonly EngineEvent[];
  readonly boxes: readonly Boxed[];
};
/** Whose doing it was, and what: `kill`. */
type Doer = { readonly by: string; readonly fault: string };
type Words = readonly [Told['level'], string];

/** What a fault has done to its target, where there is a word for it. */
export const faultWords: Readonly<Record<string, string | undefined>> = {
  kill: 'killed',
  stop: 'stopped',
  pause: 'paused',
};

/** A container is stamped a moment before the engine tells of it. */
const sameMs = 1_000;

/**
 * What befell the stack's containers: as the engine's events tell, in the words of the live timeline; and where those do not
 * reach back, as the containers themselves know of their last end and start. `who`: whose doing it was. Pure.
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
  // A replica that was scaled away is known only from its events. Existing containers keep the names that they have now.
  const replicaOf = replicaNamer([...snapshot.containers, ...ofStack.map(({ container }) => container)]);
  const own = ofStack.map(({ event, container, known }) => ({
    event,
    known,
    label: labelOf(known ?? { ...container, ...replicaOf(container) }),
  }));
  const moved = own.filter(({ event: { action } }) => /^(create|start|kill|stop|die|destroy)$/.test(action));
  /** A container that starts or ends joins and leaves its networks by that, however long a busy engine takes for it. */
  const byItself = (event: EngineEvent): boolean => {
    const turns = moved.filter((other) => other.event.containerId === event.containerId);
    const last = turns.findLast((other) => other.event.at <= event.at)?.event.action;
    return last === 'create' || last === 'die' || turns.some((other) => near(other.event.at, event.at));
  };
  /** Docker tells twice of a network that one was forced off. */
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

/** The container of an event that is gone by now; null: none of this stack's. */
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

/** As it is told when it happens, to a container that ran; that one is removed the engine tells only here. */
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

/** Its last end and its last start. What it ended with is forgotten once it has been started again. */
function turnsOf({ startedAt, finishedAt = null, exitCode }: Boxed['container'], endedBefore: number | null) {
  const end = finishedAt ?? endedBefore;
  return [
    ...(end === null
      ? []
      : [{ at: end, ends: true, words: finishedAt === null ? (['warning', 'ended'] as const) : endWords(exitCode) }]),
    ...(startedAt === null ? [] : [{ at: startedAt, ends: false, words: ['good', 'started'] as const }]),
  ];
}
