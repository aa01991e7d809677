import { sanitizeLine } from '../base/format.ts';
import { narrowReportToCluster } from '../stack/clusters.ts';
import type { Report } from '../stack/report.ts';
import type { MemberConnections } from '../systems/kit/connection-parts.ts';
import type { ConnectionString, Connections } from '../systems/kit/console-types.ts';
import { loadOperableSystems, type OperableSystem, sortDependentsFirst } from './operable-systems.ts';

/** Returns connection strings that follow the leader: first for this machine, then for the stack's network. Pure. */
export function connectionStrings(
  systems: readonly OperableSystem[],
  ways: MemberConnections,
  report: Report | null,
): readonly ConnectionString[] {
  const perCluster = sortDependentsFirst(systems).flatMap(({ system, connections }) => {
    if (connections === undefined) return [];
    const clusters = (report?.clusters ?? []).filter((cluster) => cluster.system === system);
    if (report === null || clusters.length === 0) return [connections(ways, report)];
    return clusters.map((cluster) => {
      const { here, inside } = connections(
        connectionsInCluster(ways, report, cluster.name),
        narrowReportToCluster(report, cluster),
      );
      return { here: here.map(withClusterPrefix(cluster.name)), inside: inside.map(withClusterPrefix(cluster.name)) };
    });
  });
  return [...perCluster.flatMap(({ here }) => here), ...perCluster.flatMap(({ inside }) => inside)];
}

/** Drops the members of other clusters: a client given the hosts of two clusters could write to either. */
const connectionsInCluster = (
  { access, containers }: MemberConnections,
  { clusters = [] }: Report,
  name: string,
): MemberConnections => ({
  containers,
  access: access.filter(({ member }) => {
    const own = clusters.filter(({ system }) => system === member.system);
    const hasMember = ({ members }: (typeof own)[number]) => members.some((row) => row.name === member.name);
    return own.length === 0 || own.some((cluster) => cluster.name === name && hasMember(cluster));
  }),
});

const withClusterPrefix =
  (cluster: string) =>
  (string: ConnectionString): ConnectionString => ({ ...string, title: `${sanitizeLine(cluster)} · ${string.title}` });

/** `list` returns the connection strings as of the last `refresh`. The first `refresh` connects to the engine. */
export function createConnections(dependencies: {
  readonly survey: () => Promise<MemberConnections>;
  readonly report: () => Report | null;
}): Connections {
  let known: { readonly ways: MemberConnections; readonly systems: readonly OperableSystem[] } | null = null;
  let cached: { known: object; report: Report | null; list: readonly ConnectionString[] } | null = null;
  return {
    list() {
      if (known === null) return [];
      const report = dependencies.report();
      // Recompute once per poll, not once per rendered frame.
      if (cached?.known !== known || cached.report !== report) {
        cached = { known, report, list: connectionStrings(known.systems, known.ways, report) };
      }
      return cached.list;
    },
    async refresh() {
      const [ways, systems] = await Promise.all([dependencies.survey(), loadOperableSystems()]);
      known = { ways, systems };
    },
  };
}
