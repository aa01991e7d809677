/** The verdicts that need both what the members report and how their orchestrator places and exposes them. */

import { formatList, sanitizeLine } from '../base/format.ts';
import { findWorstLevel, type Level } from '../base/levels.ts';
import type { Finding } from '../model/finding.ts';
import { createReason } from '../model/member-reasons.ts';
import type { MemberRowBase, Report } from '../model/report.ts';
import type { Snapshot } from '../model/snapshot.ts';
import type { LeaderRoute, OrchestratorStatus } from '../platform/orchestrator.ts';
import { systemNames } from '../systems/by-system.ts';
import type { System } from '../systems/system.ts';
import { systems } from '../systems/systems.ts';
import { clustersIn } from './clusters.ts';

type Cluster = {
  /** Empty unless the system has several clusters. */
  readonly name: string;
  readonly title: string;
  readonly members: readonly MemberRowBase[];
  readonly leader: MemberRowBase | undefined;
  /** How many members may fail. Null if the cluster is unhealthy, because its problems then matter more. */
  readonly canLose: number | null;
  readonly isSharded: boolean;
};

function listClusters(report: Report): readonly Cluster[] {
  return systemNames.flatMap((name) => {
    const { title, leader, canLose }: System = systems[name];
    return clustersIn(report, name).map(({ name: cluster, report: clusterReport }) => {
      const rows: readonly (MemberRowBase & { readonly replicated?: boolean })[] = clusterReport.members;
      // A standalone Redis server is listed with the replicated ones, but does not count towards their tolerance.
      const members = rows.some(({ replicated }) => replicated) ? rows.filter(({ replicated }) => replicated) : rows;
      const tolerance = clusterReport.verdict === 'ok' ? (canLose?.(clusterReport) ?? null) : null;

      return {
        name: cluster,
        title,
        members,
        leader: members.find((member) => member.name === leader?.(clusterReport) && member.reading === 'ok'),
        canLose: tolerance,
        isSharded: 'masters' in clusterReport,
      };
    });
  });
}

export function orchestratorReasons(
  { engine: { orchestrator, state }, containers }: Snapshot,
  report: Report,
): readonly Finding[] {
  if (orchestrator === undefined || state !== 'connected') return [];

  const clusters = listClusters(report);
  const hosts = new Map(containers.map(({ name, host }) => [name, host]));
  return [
    ...orchestrator.problems.map(({ code, level, text, member = null }) =>
      createReason(code, level, member, sanitizeLine(text)),
    ),
    ...orchestrator.leaderRoutes.flatMap((route) =>
      route.kind === 'service' ? serviceReasons(route, clusters) : labelReasons(route, clusters),
    ),
    ...clusters.flatMap((cluster) => placementReasons(cluster, hosts, orchestrator)),
  ];
}

export type AssessedService = LeaderRoute & { readonly level: Level };

/** Returns the Services that should lead to a leader, each with the level that it adds to the verdict. */
export function assessServices({ engine }: Snapshot, report: Report): readonly AssessedService[] {
  const services = engine.orchestrator?.leaderRoutes.filter(({ kind }) => kind === 'service') ?? [];
  if (services.length === 0) return [];

  const clusters = listClusters(report);
  return services.map((service) => ({ ...service, level: findWorstLevel(serviceReasons(service, clusters)) }));
}

/**
 * Reports a Service that does not lead to the leader alone. `among` names the containers of which it should select the
 * leader, and `targets` those to which it sends clients now.
 */
function serviceReasons({ name, among, targets }: LeaderRoute, clusters: readonly Cluster[]): readonly Finding[] {
  const [cluster, other] = clusters.filter(({ leader }) => leader !== undefined && among.includes(leader.container));
  // Without one known leader, there is nothing to compare the Service with.
  if (cluster?.leader === undefined || other !== undefined) return [];

  const { leader, members } = cluster;
  const wrongMembers = members
    .filter((member) => member !== leader && targets.includes(member.container))
    .map((member) => member.name);
  const hasLeader = targets.includes(leader.container);
  if (hasLeader && wrongMembers.length === 0) return [];
  if (targets.length === 0) {
    const text = `Service ${name} points at no pod, but ${leader.name} is the leader; check its selector and the pod's labels and readiness`;
    return [createReason('containers.service-empty', 'down', null, text)];
  }

  const verb = hasLeader ? 'also points' : 'points';
  const wrongTargets = formatList(wrongMembers.length > 0 ? wrongMembers : targets);
  const text = `Service ${name} ${verb} at ${wrongTargets}, but ${leader.name} is the leader`;
  return [createReason('containers.service-not-leader', hasLeader ? 'degraded' : 'down', null, text)];
}

/** Reports a label that marks the leader's pod, if several members of one cluster (`targets`) carry it. */
const labelReasons = ({ name, targets }: LeaderRoute, clusters: readonly Cluster[]): readonly Finding[] =>
  clusters.flatMap(({ members, leader }) => {
    const labelled = members.filter((member) => targets.includes(member.container)).map((member) => member.name);
    if (leader === undefined || labelled.length < 2) return [];
    const text = `${formatList(labelled)} are labelled ${name}, but only ${leader.name} is the leader`;
    return createReason('containers.two-primary-labels', 'degraded', null, sanitizeLine(text));
  });

/** Reports a node or a zone whose loss exceeds a cluster's tolerance, if there are enough of them to spread it. */
function placementReasons(
  { name: cluster, title, members, canLose, isSharded }: Cluster,
  hosts: ReadonlyMap<string, string | undefined>,
  { hostCount, zoneCount, zones }: OrchestratorStatus,
): readonly Finding[] {
  if (!canLose) return [];

  // One place may hold as many members as may fail. Members of different shards can fail together without harm, so a
  // sharded cluster is reported only if all its members are in one place.
  const maxPerPlace = isSharded ? members.length - 1 : canLose;
  const hostOf = ({ container }: MemberRowBase) => hosts.get(container);
  const zoneOf = (member: MemberRowBase) => zones[hostOf(member) ?? ''];
  // The counts are null if the nodes may not be read. We then assume enough nodes, and do not judge the zones.
  const failureDomains = [
    { code: 'containers.same-node', preposition: 'on', count: hostCount ?? Number.POSITIVE_INFINITY, placeOf: hostOf },
    { code: 'containers.same-zone', preposition: 'in zone', count: zoneCount ?? 0, placeOf: zoneOf },
  ] as const;

  for (const { code, preposition, count, placeOf } of failureDomains) {
    const membersByPlace = [...Map.groupBy(members, placeOf)];
    const crowded = membersByPlace.find(([place, group]) => place !== undefined && group.length > maxPerPlace);
    if (crowded === undefined) continue;

    const [place, colocated] = crowded;
    // If the members cannot be spread far enough, it is still a fault to keep all of them in one of several places.
    const isAvoidable = count * canLose >= members.length || (count > 1 && colocated.length === members.length);
    if (!isAvoidable) continue;

    const share =
      colocated.length === members.length ? `all ${colocated.length}` : `${colocated.length} of ${members.length}`;
    const text = `${share} ${title} members are ${preposition} ${place}, but only ${canLose} may fail; spread them with topologySpreadConstraints`;
    const reason = createReason(code, 'degraded', null, sanitizeLine(text));
    return [cluster === '' ? reason : { ...reason, cluster, text: `${sanitizeLine(cluster)}: ${reason.text}` }];
  }
  return [];
}
