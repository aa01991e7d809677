import { projectFromLabels } from './details.ts';
import type { EngineEvent } from './types.ts';

/**
 * The event actions to subscribe to. The engine filters them, because otherwise every health check would send three
 * `exec_*` events (moby daemon/events/filter.go matches `health_status` by prefix).
 */
export const watchedEventActions = [
  ...['create', 'start', 'restart', 'stop', 'kill', 'die', 'oom', 'pause', 'unpause', 'destroy', 'rename', 'update'],
  ...['health_status', 'connect', 'disconnect'],
  ...['died', 'remove'], // Podman
] as const;

type RawEvent = Partial<{
  Type: string;
  Action: string;
  /** Podman only. */
  HealthStatus: string;
  Actor: Partial<{ ID: string; Attributes: Record<string, string> | null }> | null;
  time: number;
  timeNano: number;
}>;

/** Parses an event; null unless its action is in `watchedEventActions`. Network actions get the prefix `network-`. */
export function parseEngineEvent(line: string, nameOf: (id: string) => string): EngineEvent | null {
  let raw: RawEvent | null;
  try {
    raw = JSON.parse(line) as RawEvent | null;
  } catch {
    return null;
  }
  const attributes = withExitCode(raw?.Actor?.Attributes ?? {});
  const at = raw?.timeNano ? raw.timeNano / 1e6 : (raw?.time ?? 0) * 1000;
  if (raw?.Type === 'network' && (raw.Action === 'connect' || raw.Action === 'disconnect')) {
    const networkAttributes =
      'podId' in attributes ? podmanNetwork(raw.Actor?.ID ?? '', attributes.network) : attributes;
    const containerId = networkAttributes.container ?? '';
    if (containerId === '') return null;
    const action = `network-${raw.Action}`;
    return { containerId, name: nameOf(containerId), project: null, action, at, attributes: networkAttributes };
  }
  const containerId = raw?.Actor?.ID ?? '';
  const action = toAction(raw?.Action ?? '', raw?.HealthStatus ?? attributes.health_status ?? '');
  if (raw?.Type !== 'container' || containerId === '' || action === null) return null;
  const name = attributes.name || nameOf(containerId) || containerId.slice(0, 12);
  return { containerId, name, project: projectFromLabels(attributes), action, at, attributes };
}

/** In network events, Docker's actor is the network and Podman's is the container. Podman 4.3 omits the network name. */
const podmanNetwork = (container: string, name: string | undefined): Readonly<Record<string, string>> =>
  name === undefined ? { container } : { container, name };

/** Older Podman versions call the exit code `containerExitCode` (podman issues 12628 and 19124). */
const withExitCode = ({ containerExitCode, ...attributes }: Readonly<Record<string, string>>) =>
  containerExitCode === undefined ? attributes : { exitCode: containerExitCode, ...attributes };

/** Normalizes Podman's actions: it sends `died` and `remove`, and reports the health in a separate field. */
function toAction(action: string, health: string): string | null {
  if (action === 'died') return 'die';
  if (action === 'remove') return 'destroy';
  if (action === 'health_status') return `health_status: ${health}`.trimEnd();
  const baseAction = action.split(':', 1)[0] ?? '';
  return (watchedEventActions as readonly string[]).includes(baseAction) ? action : null;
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
export function createHealthEventDeduplicator(): (event: EngineEvent) => boolean {
  const last = new Map<string, string>();
  return ({ containerId, action }) => {
    const repeated = action.startsWith('health_status') && last.get(containerId) === action;
    if (action === 'destroy') last.delete(containerId);
    else last.set(containerId, action);
    return !repeated;
  };
}
