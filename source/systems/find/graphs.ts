import type { Graphs } from '../../base/topology.ts';
import type { ContainerDetails, Engine } from '../../engine/types.ts';
import { publishedEndpoint } from './endpoints.ts';

/** The Compose project of what `up --observe` starts beside a stack. */
export const observerOf = (stack: string): string => `${stack}-observe`;
/** As compose/observe.yaml has it: another's project may have that name, too. */
export const observerLabel = 'paws-top.observe';

const doors = [
  ['grafana', 3000],
  ['prometheus', 9090],
] as const;

/** Where a browser on this machine finds the graphs of a stack, if anywhere. */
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
