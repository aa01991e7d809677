import { plain } from '../base/format.ts';
import { inCluster } from '../stack/clusters.ts';
import type { Report } from '../stack/report.ts';
import type { Ways } from '../systems/kit/connection-parts.ts';
import type { Connection, Connections } from '../systems/kit/console-types.ts';
import { nearestFirst, type Operated, operated } from './operated.ts';

/**
 * Returns connection strings that let applications follow the leader across failovers: first those for this machine,
 * then those for containers on the stack's network. Pure.
 */
export function connectionStrings(
  systems: readonly Operated[],
  ways: Ways,
  report: Report | null,
): readonly Connection[] {
  const told = nearestFirst(systems).flatMap(({ system, connections }) => {
    if (connections === undefined) return [];
    const clusters = (report?.clusters ?? []).filter((cluster) => cluster.system === system);
    if (report === null || clusters.length === 0) return [connections(ways, report)];
    return clusters.map((cluster) => {
      const { here, inside } = connections(waysWithin(ways, report, cluster.name), inCluster(report, cluster));
      return { here: here.map(calledAfter(cluster.name)), inside: inside.map(calledAfter(cluster.name)) };
    });
  });
  return [...told.flatMap(({ here }) => here), ...told.flatMap(({ inside }) => inside)];
}

/** Drops the members of other clusters: a client given the hosts of two clusters could write to either. */
const waysWithin = ({ access, containers }: Ways, { clusters = [] }: Report, name: string): Ways => ({
  containers,
  access: access.filter(({ member }) => {
    const own = clusters.filter(({ system }) => system === member.system);
    const isOf = ({ members }: (typeof own)[number]) => members.some((row) => row.name === member.name);
    return own.length === 0 || own.some((cluster) => cluster.name === name && isOf(cluster));
  }),
});

const calledAfter =
  (cluster: string) =>
  (string: Connection): Connection => ({ ...string, title: `${plain(cluster)} · ${string.title}` });

/** `list` returns the connection strings as of the last `refresh`. The first `refresh` connects to the engine. */
export function createConnections(means: {
  readonly survey: () => Promise<Ways>;
  readonly report: () => Report | null;
}): Connections {
  let known: { readonly ways: Ways; readonly systems: readonly Operated[] } | null = null;
  let made: { readonly known: object; readonly report: Report | null; readonly list: readonly Connection[] } | null =
    null;
  return {
    list() {
      if (known === null) return [];
      const report = means.report();
      // Recompute once per poll, not once per rendered frame.
      if (made?.known !== known || made.report !== report) {
        made = { known, report, list: connectionStrings(known.systems, known.ways, report) };
      }
      return made.list;
    },
    async refresh() {
      const [ways, systems] = await Promise.all([means.survey(), operated()]);
      known = { ways, systems };
    },
  };
}
