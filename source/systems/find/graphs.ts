import type { Graphs } from '../../base/topology.ts';
import type { ContainerDetails, Engine } from '../../engine/types.ts';
import { publishedEndpoint } from './endpoints.ts';

/** The name of the Compose project that `up --observe` starts next to a stack. */
export const observerOf = (stack: string): string => `${stack}-observe`;
/** The label set in compose/observe.yaml. It is needed because an unrelated project may have the same name. */
export const observerLabel = 'paws-top.observe';

const doors = [
  ['grafana', 3000],
  ['prometheus', 9090],
] as const;

/** Finds the local port at which a browser can open the stack's graphs (Grafana, else Prometheus), if any. */
export async function graphsOf(
  engine: Engine,
  all: readonly ContainerDetails[],
  stack: string,
): Promise<{ readonly graphs?: Graphs }> {
  const running = all.filter(
    ({ container }) => container.project === observerOf(stack) && container.state === 'running',
  );
  for (const [by, port] of doors) {
    const details = running.find(({ container }) => container.service === by);
    const way = details && (await publishedEndpoint(engine, details, port));
    if (way?.via === 'ssh') (await import('../../engine/listeners/private-listener.ts')).allowBrowser(way.port);
    if (way) return { graphs: { by, port: way.port } };
  }
  return {};
}
