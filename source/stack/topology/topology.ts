/** Builds the graph that the topology diagram draws: each database cluster with its clients, proxies and coordinators. */

import { formatList, sanitizeLine } from '../../base/format.ts';
import type { Level } from '../../base/levels.ts';
import { conditionOf } from '../../model/finding.ts';
import type { Report } from '../../model/report.ts';
import type { Topology, TopologyCluster, TopologyGroup, TopologyLink } from '../../model/topology.ts';
import type { StackState } from '../../model/view.ts';
import { systemByName, systemTitle } from '../../systems/systems.ts';
import { describeClusters, type PlacedCluster, type PlacedMember } from './nodes.ts';
import { groupProxiesIntoTiers, routeClients } from './routes.ts';
import { describeServices } from './services.ts';

const cache = new WeakMap<Report, Topology>();

/** Returns a group for each database cluster, and one for each other cluster that belongs to none. Computed once per report. */
export function topologyOf(state: StackState): Topology {
  const topology = cache.get(state.report) ?? buildTopology(state);
  cache.set(state.report, topology);
  return topology;
}

/** Returns the groups in which any of these systems has a part. */
export const groupsWithSystems = (topology: Topology, systems: readonly string[]): Topology =>
  topology.filter((group) => [group, ...group.coordinators].some(({ system }) => systems.includes(system)));

function buildTopology(state: StackState): Topology {
  const clusters = describeClusters(state);
  const databases = clusters.filter(({ kind }) => kind === 'database');
  const proxies = clusters.filter(({ kind }) => kind === 'proxy').flatMap(({ members }) => members);
  // Collects the members that are drawn with a database. The rest get groups of their own at the end.
  const placed = new Set<PlacedMember>(databases.flatMap(({ members }) => members));

  const groups = databases.map((database): TopologyGroup => {
    const { system, name, members } = database;
    const proxyTiers = groupProxiesIntoTiers(members, [...describeServices(database, state), ...proxies]);

    // A coordinator that is named after another database cluster belongs to that cluster. A shared one is drawn once.
    const isForeign = (other: PlacedCluster) =>
      other.name !== name &&
      databases.some((candidate) => candidate.system === system && candidate.name === other.name);

    const coordinators = clusters.filter(
      (other) =>
        systemByName(system)?.dependsOn?.includes(other.system) &&
        !database.hasOwnCoordinator &&
        !isForeign(other) &&
        !other.members.some((member) => placed.has(member)),
    );
    for (const member of [...proxyTiers.flat(), ...coordinators.flatMap((coordinator) => coordinator.members)])
      placed.add(member);

    const stranded = (state.report.stranded ?? []).filter((client) => client.system === system);
    const { tiers, routes, blockedAt } = routeClients(
      members,
      proxyTiers,
      stranded,
      state.report.evidence?.links ?? [],
    );
    const cluster = toTopologyCluster(database);
    // A proxy's routes may look right although its clients fail.
    const failing = proxyTiers.flat().find(({ failsClients }) => failsClients);
    const { level, text: writeStatus } = judgeWrites(database, blockedAt, failing);
    return {
      ...cluster,
      level,
      facts: [writeStatus, ...cluster.facts],
      tiers,
      routes,
      replication: listReplicationLinks(members),
      coordinators: coordinators.map(toTopologyCluster),
    };
  });

  const unattached = clusters
    .map((cluster) => ({ ...cluster, members: cluster.members.filter((member) => !placed.has(member)) }))
    .filter(({ members }) => members.length > 0)
    .map((cluster) => ({ ...toTopologyCluster(cluster), tiers: [], routes: [], replication: [], coordinators: [] }));
  return [...groups, ...unattached];
}

const toTopologyCluster = ({ system, name, report, facts = [], members }: PlacedCluster): TopologyCluster => ({
  system,
  title: sanitizeLine(`${systemTitle(system)} ${name}`.trim()),
  level: report.verdict,
  facts: facts.map(sanitizeLine),
  members: members.map(({ node }) => node),
});

/** Says whether clients can write. The level is about that alone; a lost replica shows on the replica. */
function judgeWrites(
  database: PlacedCluster,
  blockedAt: string | null,
  failingProxy: PlacedMember | undefined,
): { readonly level: Level; readonly text: string } {
  const { report, reasons, members, isReadOnly } = database;
  const leaders = members.filter(({ node }) => node.isLeader).map(({ node }) => node.name);

  if (reasons.some(({ code }) => conditionOf(code) === 'split-brain'))
    return { level: 'down', text: `SPLIT BRAIN: ${formatList(leaders)} accept writes` };
  if (report.verdict === 'down')
    return { level: 'down', text: leaders.length === 0 ? 'writes fail: no primary' : 'writes fail' };
  if (failingProxy !== undefined)
    return { level: 'down', text: `writes fail at ${blockedAt ?? failingProxy.node.name}` };
  if (isReadOnly) return { level: report.verdict, text: 'read-only standby cluster' };
  if (report.writable === false) return { level: 'down', text: 'writes fail' };
  if (report.verdict === 'unknown' || report.writable === null || leaders.length === 0)
    return { level: 'unknown', text: 'writes unconfirmed' };
  if (blockedAt !== null) return { level: 'down', text: `writes fail at ${blockedAt}` };
  return { level: 'ok', text: 'accepts writes' };
}

function listReplicationLinks(members: readonly PlacedMember[]): readonly TopologyLink[] {
  return members.flatMap(({ node, upstream, isGone }): TopologyLink[] => {
    if (upstream === undefined || isGone) return [];

    const source = members.find((member) => member.name === upstream.name && member.node !== node);
    const link = { from: source?.node.key ?? null, to: node.key };
    // A replica still reports its stream for some seconds after its upstream has died.
    if (source?.isGone && !upstream.isBroken) return [{ ...link, state: 'broken', facts: ['upstream lost'] }];

    const origin = source === undefined && upstream.name !== null ? [`from ${upstream.name}`] : [];
    return [
      { ...link, state: upstream.isBroken ? 'broken' : 'ok', facts: [...upstream.facts, ...origin].map(sanitizeLine) },
    ];
  });
}
