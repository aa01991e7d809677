/** Lists a system's clusters, of which a stack may have several, and narrows a report or a snapshot to one of them. */
import { formatList, plural } from '../base/format.ts';
import type { SystemName as Name } from '../base/topology.ts';
import type { ReportsBySystem } from '../model/by-system.ts';
import type { ClusterReport, Report } from '../model/report.ts';
import type { Snapshot } from '../model/snapshot.ts';
import { noEngineVersion } from '../platform/platform.ts';
import { listRelatedDependencies, relatedSystemNames, splitIntoClusters, systemNames } from '../systems/by-system.ts';
import type { System } from '../systems/system.ts';
import { systems } from '../systems/systems.ts';

type Row<Kind extends Name> = ReportsBySystem[Kind]['members'][number];

/** Returns a system's clusters. If there is only one, its name is ''. */
export function clustersIn<Kind extends Name>(
  report: Report,
  system: Kind,
): readonly { readonly name: string; readonly report: ReportsBySystem[Kind] }[] {
  // `report.clusters` has only the systems with several clusters. A single cluster is under its system's own key.
  const namedClusters = (report.clusters ?? []).filter((cluster) => cluster.system === system);
  const systemReport = report[system];
  const onlyCluster = systemReport == null ? [] : [systemReport];
  const clusters = namedClusters.length > 0 ? namedClusters : onlyCluster;
  return clusters.map((cluster) => ({
    name: 'name' in cluster ? cluster.name : '',
    report: cluster as unknown as ReportsBySystem[Kind],
  }));
}

/** Returns the members of all of a system's clusters, each once, although a Sentinel may monitor several clusters. */
export function membersIn<Kind extends Name>(report: Report, system: Kind): readonly Row<Kind>[] {
  const rows = clustersIn(report, system).flatMap((cluster) => cluster.report.members as readonly Row<Kind>[]);
  return [...new Map(rows.map((row) => [row.name, row])).values()];
}

export const hasDatabase = ({ postgres, patroni, redis }: Report): boolean => (postgres ?? patroni ?? redis) != null;

const maxSmallStackMembers = 4;

/** Whether the stack has a database and few servers, but no etcd, Patroni or Sentinel. */
export function isSmallStack(report: Report): boolean {
  if (!hasDatabase(report) || (report.etcd ?? report.patroni ?? report.sentinel) != null) return false;
  return systemNames.reduce((sum, system) => sum + membersIn(report, system).length, 0) <= maxSmallStackMembers;
}

/** Such a server is not meant to survive its own failure, so nothing is said about its tolerance. */
export const isSingleServer = (report: Report, cluster: { readonly members: readonly unknown[] }): boolean =>
  cluster.members.length === 1 && isSmallStack(report);

/** Returns an error message if any system in `targets`, or one that it depends on, has several clusters; else null. */
export function ambiguousClusterMessage(
  { clusters = [] }: Report,
  targets: readonly (string | null)[] = relatedSystemNames,
) {
  const concerned = systemNames
    .filter((name) => targets.includes(name))
    .flatMap((name) => [name, ...listRelatedDependencies(name)]);
  const names = [...new Set(clusters.filter(({ system }) => concerned.includes(system)).map(({ name }) => name))];
  if (names.length === 0) return null;
  return `the stack has several clusters (${formatList(names)}): select one with --cluster NAME`;
}

/** Describes the stack's size in containers, or in members if they are known only by address and have no containers. */
export function describeStackSize(report: Report): string {
  const members = systemNames.reduce((sum, system) => sum + membersIn(report, system).length, 0);
  const containers = report.containers.filter(({ isNotStarted }) => !isNotStarted).length;
  const isByAddress = containers === 0 && (members > 0 || report.engine.version === noEngineVersion);
  if (!isByAddress) return plural(containers, 'container');
  return members === 1 ? '1 server' : plural(members, 'member');
}

/** Narrows a report to one cluster. Systems with the same clusters (Redis and Sentinel) are narrowed together. */
export function narrowReportToCluster(report: Report, { system, name }: Pick<ClusterReport, 'system' | 'name'>) {
  const { clusters = [], ...rest } = report;
  // Systems have the same clusters if they share the function that splits them.
  const clusteringOf = (kind: Name) => (systems[kind] as System).clusters;
  const systemsToNarrow = systemNames.filter((other) => clusteringOf(other) === clusteringOf(system));
  const narrowed = systemsToNarrow.map((other) => {
    const clusterReport = clusters.find((cluster) => cluster.system === other && cluster.name === name);
    return [other, clusterReport ?? null];
  });
  return { ...rest, ...Object.fromEntries(narrowed) } as Report;
}

/** Keeps the named cluster, its dependencies and the single-cluster systems. Returns null if no cluster has that name. */
export function narrowSnapshotToCluster(snapshot: Snapshot, name: string): Snapshot | null {
  const matches: { readonly system: Name; readonly snapshot: Snapshot }[] = [];
  const unmatchedSystems: Name[] = [];
  for (const system of systemNames) {
    const clusters = splitIntoClusters(snapshot, system);
    // A system's only cluster may still match by name, because the system may have had several clusters earlier.
    const match = clusters.find((cluster) => cluster.name === name && name !== '');
    if (match !== undefined) matches.push({ system, snapshot: match.snapshot });
    else if (clusters.length > 1) unmatchedSystems.push(system);
  }
  if (matches.length === 0) return null;

  const dependencies = new Set(matches.flatMap(({ system }) => listRelatedDependencies(system)));
  const droppedSystems = unmatchedSystems.filter((system) => !dependencies.has(system));
  let narrowed: Snapshot = { ...snapshot, ...Object.fromEntries(droppedSystems.map((system) => [system, null])) };
  for (const match of matches) narrowed = intersectMembers(narrowed, match.snapshot);

  const listMemberContainers = (source: Snapshot) =>
    new Set(systemNames.flatMap((system) => (source[system] ?? []).map(({ container }) => container)));
  const keptMembers = listMemberContainers(narrowed);
  const allMembers = listMemberContainers(snapshot);
  const containers = snapshot.containers.filter((row) => keptMembers.has(row.name) || !allMembers.has(row.name));
  return { ...narrowed, containers };
}

function intersectMembers(first: Snapshot, other: Snapshot): Snapshot {
  const members = systemNames.map((system) => {
    const names = new Set((first[system] ?? []).map(({ name }) => name));
    const both = (other[system] ?? []).filter(({ name }) => names.has(name));
    return [system, both.length === 0 ? null : both];
  });
  return { ...other, ...Object.fromEntries(members) };
}
