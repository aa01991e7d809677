/** Parses the event streams of Docker and Podman into `ContainerEvent`s. */

import { logIgnoredError } from '../../base/debug.ts';
import { sanitizeLine } from '../../base/format.ts';
import type { ContainerEvent, ContainerEventType } from '../container.ts';
import { type Labels, originFromLabels, projectFromLabels } from './details.ts';

const eventTypes = new Map<string, ContainerEventType>(
  Object.entries({
    create: 'created',
    start: 'started',
    restart: 'restarted',
    stop: 'stopped',
    kill: 'signalled',
    die: 'exited',
    oom: 'out-of-memory',
    pause: 'paused',
    unpause: 'resumed',
    destroy: 'removed',
    rename: 'renamed',
    update: 'updated',
    health_status: 'health-starting',
    // Podman
    died: 'exited',
    remove: 'removed',
  } as const),
);

/**
 * The event actions to subscribe to. The engine filters them, because otherwise every health check would send three
 * `exec_*` events (moby daemon/events/filter.go matches `health_status` by prefix).
 */
export const watchedEventActions = [...eventTypes.keys(), 'connect', 'disconnect'];

type RawEvent = Partial<{
  Type: string;
  Action: string;
  /** Podman only. */
  HealthStatus: string;
  Actor: Partial<{ ID: string; Attributes: Record<string, string> | null }> | null;
  time: number;
  timeNano: number;
}>;

/** Parses an event; null unless its action is in `watchedEventActions`. */
export function parseEngineEvent(line: string, nameOf: (id: string) => string): ContainerEvent | null {
  let raw: RawEvent | null;
  try {
    raw = JSON.parse(line) as RawEvent | null;
  } catch (error) {
    logIgnoredError('parse an engine event', error);
    return null;
  }

  const attributes = withExitCode(raw?.Actor?.Attributes ?? {});
  const at = raw?.timeNano ? raw.timeNano / 1e6 : (raw?.time ?? 0) * 1000;
  if (raw?.Type === 'network' && (raw.Action === 'connect' || raw.Action === 'disconnect'))
    return toNetworkEvent(raw, attributes, at, nameOf);

  const containerId = raw?.Actor?.ID ?? '';
  const type = toEventType(raw?.Action ?? '', raw?.HealthStatus ?? attributes.health_status ?? '');
  if (raw?.Type !== 'container' || containerId === '' || type === null) return null;
  const name = attributes.name || nameOf(containerId) || containerId.slice(0, 12);
  return { containerId, name, project: projectFromLabels(attributes), type, at, ...parseEventDetails(attributes) };
}

function toNetworkEvent(
  raw: RawEvent,
  attributes: Labels,
  at: number,
  nameOf: (id: string) => string,
): ContainerEvent | null {
  // In network events, Docker's actor is the network and Podman's is the container. Podman 4.3 omits the network name.
  const isPodman = 'podId' in attributes;
  const containerId = (isPodman ? raw.Actor?.ID : attributes.container) ?? '';
  if (containerId === '') return null;

  const network = isPodman ? attributes.network : attributes.name;
  const type = raw.Action === 'connect' ? 'network-connected' : 'network-disconnected';
  return { containerId, name: nameOf(containerId), project: null, type, at, ...(network && { network }) };
}

/** An event's attributes include the container's labels. */
function parseEventDetails(attributes: Labels): Partial<ContainerEvent> {
  const exitCode = Number.parseInt(attributes.exitCode ?? '', 10);
  const signal = Number.parseInt(attributes.signal?.replace('SIGKILL', '9') ?? '', 10);
  const stackPrefix = `${attributes['com.docker.stack.namespace']}_`;
  const swarmService = attributes['com.docker.swarm.service.name']?.replace(stackPrefix, '');
  const composeService = attributes['com.docker.compose.service'];
  const service = swarmService ?? (composeService && sanitizeLine(composeService));
  const task = attributes['com.docker.swarm.task.name'];

  return {
    ...(!Number.isNaN(exitCode) && { exitCode }),
    ...(signal && { signal }),
    ...(service && { service }),
    ...(task && { task }),
    ...(originFromLabels(attributes).isOneOff && { isOneOff: true }),
  };
}

/** Older Podman versions call the exit code `containerExitCode` (podman issues 12628 and 19124). */
const withExitCode = ({ containerExitCode, ...attributes }: Readonly<Record<string, string>>) =>
  containerExitCode === undefined ? attributes : { exitCode: containerExitCode, ...attributes };

/** Docker appends the health to the action, and Podman reports it in a separate field. */
function toEventType(action: string, health: string): ContainerEventType | null {
  const [name = '', status = health] = action.split(': ');
  if (name === 'health_status' && (status === 'healthy' || status === 'unhealthy')) return status;
  return eventTypes.get(name) ?? null;
}

/** Splits a byte stream into lines, even if a chunk ends in the middle of a line or character. */
export async function* readStreamLines(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<string> {
  const decoder = new TextDecoder();
  let rest = '';
  for await (const chunk of chunks) {
    const parts = (rest + decoder.decode(chunk, { stream: true })).split('\n');
    rest = parts.pop() ?? '';
    for (const part of parts) if (part.trim() !== '') yield part;
  }
  if (rest.trim() !== '') yield rest;
}

/**
 * Returns a filter that drops repeated health events, which Podman sends on every check. A repeat that follows another
 * event is kept, because a pause makes a container unhealthy without sending an event (moby container/health.go).
 */
export function createHealthEventDeduplicator(): (event: ContainerEvent) => boolean {
  const lastTypes = new Map<string, string>();
  return ({ containerId, type }) => {
    const isRepeated =
      ['healthy', 'unhealthy', 'health-starting'].includes(type) && lastTypes.get(containerId) === type;
    if (type === 'removed') lastTypes.delete(containerId);
    else lastTypes.set(containerId, type);
    return !isRepeated;
  };
}
