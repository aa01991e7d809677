/**
 * Describes, for the topology diagram, the Kubernetes Services that should lead to a cluster's leader. They are placed
 * like proxies. A Service should select the leader `among` some containers, and now sends clients to its `targets`.
 */
import { formatList, sanitizeLine } from '../../base/format.ts';
import type { MemberRowBase } from '../../model/report.ts';
import { namespaceOf } from '../../model/snapshot.ts';
import type { StackState } from '../../model/view.ts';
import { type AssessedService, assessServices } from '../orchestrator.ts';
import type { PlacedCluster, PlacedMember } from './nodes.ts';

export function describeServices(database: PlacedCluster, { snapshot, report }: StackState): readonly PlacedMember[] {
  return assessServices(snapshot, report)
    .filter(({ among }) => membersIn(database, among).length > 0)
    .toSorted((a, b) => a.name.localeCompare(b.name))
    .map((service) => describeService(service, database, namespaceOf(snapshot)));
}

function membersIn({ report, members }: PlacedCluster, containers: readonly string[]): readonly PlacedMember[] {
  const rows: readonly MemberRowBase[] = report.members;
  return members.filter(({ name }) => rows.some((row) => row.name === name && containers.includes(row.container)));
}

function describeService(service: AssessedService, database: PlacedCluster, namespace: string | null): PlacedMember {
  const { name, among, targets } = service;
  const candidates = membersIn(database, among);
  const reached = membersIn(database, targets);
  const level = targets.length === 0 ? 'down' : service.level;
  const missedLeaders = level === 'down' ? candidates.filter(({ node }) => node.isLeader) : [];

  // A target that is no member has no node to draw a link to.
  const problem = targets.length === 0 ? 'no endpoint' : `leads to ${formatList(targets)}`;
  const facts = reached.length === 0 ? [sanitizeLine(problem)] : [];

  return {
    name,
    facts,
    aliases: [`${name}.${namespace}`, `${name}.${namespace}.svc`],
    isGone: false,
    servers: candidates.map((member) => member.name),
    routes: [
      ...reached.map((member) => ({ name: member.name, carries: 'writes' as const, facts: ['writes'] })),
      ...missedLeaders.map((member) => ({ name: member.name, isBroken: true, facts: [] })),
    ],
    node: {
      key: `service:${name}`,
      kind: 'service',
      name: sanitizeLine(`svc/${name}`),
      host: null,
      isLeader: false,
      level,
      facts,
    },
  };
}
