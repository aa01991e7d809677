/** Builds the connection strings and the environment variables with which the user's own clients reach the stack. */
import { StackError } from '../base/errors.ts';
import { sanitizeLine } from '../base/format.ts';
import { loadSystemOperations, type SystemWithOperations, sortDependentsFirst } from '../changes/operable-systems.ts';
import type { Report } from '../model/report.ts';
import { ambiguousClusterMessage, narrowReportToCluster } from '../stack/clusters.ts';
import type { ClientEnvironment, ConnectionStringInput } from '../systems/clients/connection-strings.ts';
import type { ConnectionString, ConnectionStringSource } from '../systems/contract/actions/console-types.ts';
import { addUsedDatabases } from './console-client.ts';

/** Returns connection strings that follow the leader: first for this machine, then for the stack's network. Pure. */
export function buildConnectionStrings(
  systems: readonly SystemWithOperations[],
  members: ConnectionStringInput,
  report: Report | null,
): readonly ConnectionString[] {
  const perCluster = sortDependentsFirst(systems).flatMap(({ system, connections }) => {
    if (connections === undefined) return [];

    // The report lists a system's clusters only if it has several. Each then gets its own connection strings.
    const clusters = (report?.clusters ?? []).filter((cluster) => cluster.system === system);
    if (report === null || clusters.length === 0) return [connections(members, report)];

    return clusters.map((cluster) => {
      const { local, inNetwork } = connections(
        connectionsInCluster(members, report, cluster.name),
        narrowReportToCluster(report, cluster),
      );
      const prefix = `${sanitizeLine(cluster.name)} · `;
      const addPrefix = (entry: ConnectionString) => ({ ...entry, title: prefix + entry.title });
      return { local: local.map(addPrefix), inNetwork: inNetwork.map(addPrefix) };
    });
  });
  return [...perCluster.flatMap(({ local }) => local), ...perCluster.flatMap(({ inNetwork }) => inNetwork)];
}

/** Returns the variables of every system. @throws StackError `precondition` if one of them has several clusters */
export function buildClientEnvironment(
  systems: readonly SystemWithOperations[],
  members: ConnectionStringInput,
  report: Report,
): ClientEnvironment {
  const variables: Record<string, string> = {};
  const notes: string[] = [];
  // The variables that a system needs but could not set. Another system may still set them.
  const neededNames: string[] = [];
  for (const { system, title, connections } of sortDependentsFirst(systems)) {
    const environment = connections?.(members, report).environment;
    if (environment === undefined) continue;

    const ambiguity = ambiguousClusterMessage(report, [system]);
    if (ambiguity !== null) throw new StackError('precondition.ambiguous-cluster', sanitizeLine(ambiguity));

    const takenName = Object.keys(environment.variables).find((name) => name in variables);
    if (takenName !== undefined) {
      notes.push(`${title} is left out, because ${takenName} leads to another system`);
      continue;
    }

    neededNames.push(...(environment.required ?? []));
    Object.assign(variables, environment.variables);
    notes.push(...environment.notes.map((note) => sanitizeLine(note)));
  }

  // With only a part of the settings, tests would use the shell's earlier value, which may be a real database.
  const isUsable = neededNames.every((name) => name in variables);
  return { variables: isUsable ? variables : {}, notes };
}

/** Drops the members of other clusters: a client given the hosts of two clusters could write to either. */
const connectionsInCluster = (
  { access, ...rest }: ConnectionStringInput,
  { clusters = [] }: Report,
  name: string,
): ConnectionStringInput => ({
  ...rest,
  access: access.filter(({ member }) => {
    const systemClusters = clusters.filter(({ system }) => system === member.system);
    const hasMember = ({ members }: (typeof systemClusters)[number]) => members.some((row) => row.name === member.name);
    return systemClusters.length === 0 || systemClusters.some((cluster) => cluster.name === name && hasMember(cluster));
  }),
});

/** `list` returns the connection strings as of the last `refresh`. The first `refresh` connects to the engine. */
export function createConnectionStringSource(dependencies: {
  readonly discover: () => Promise<ConnectionStringInput>;
  readonly report: () => Report | null;
}): ConnectionStringSource {
  let discovered: { connections: ConnectionStringInput; systems: readonly SystemWithOperations[] } | null = null;
  let cached: { discovered: object; report: Report | null; list: readonly ConnectionString[] } | null = null;
  return {
    list() {
      if (discovered === null) return [];

      const report = dependencies.report();
      // Recompute once per poll, not once per rendered frame.
      if (cached?.discovered !== discovered || cached.report !== report) {
        const list = buildConnectionStrings(discovered.systems, discovered.connections, report);
        cached = { discovered, report, list };
      }
      return cached.list;
    },
    async refresh() {
      const [connections, systems] = await Promise.all([
        dependencies.discover().then((stack) => addUsedDatabases(stack, { mayGuess: true })),
        loadSystemOperations(),
      ]);
      discovered = { connections, systems };
    },
  };
}
