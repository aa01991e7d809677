/** Finds members that should form one cluster, but have formed several. Pure. */

import { formatList, sanitizeLine } from '../../base/format.ts';
import type { ProbedMember } from '../../model/by-system.ts';
import type { Finding } from '../../model/finding.ts';
import { idOf } from '../../model/finding.ts';
import { createReason } from '../../model/member-reasons.ts';
import type { MemberWithAvailability } from '../../model/presence.ts';
import type { Snapshot } from '../../model/snapshot.ts';
import { etcdRiskyFixes } from '../advice/risky-fixes/etcd.ts';
import type { EtcdProbeResult } from './types.ts';

type EtcdNode = MemberWithAvailability<ProbedMember<EtcdProbeResult>>;

/** The members that have one cluster id. `users` are the Patroni members that connect only to them. */
type Part = { readonly nodes: readonly EtcdNode[]; readonly hasLeader: boolean; readonly users: readonly string[] };

/** `strays` are the members outside the part that is best kept, by which the rest of the cluster is judged. */
export type Split = { readonly strays: readonly EtcdNode[]; readonly reason: Finding };

export function findSplit(nodes: readonly EtcdNode[], snapshot: Snapshot): Split | null {
  const parts = listParts(nodes, snapshot);
  const [kept, ...others] = parts;
  if (kept === undefined || others.length === 0) return null;

  const strays = others.flatMap((part) => part.nodes);
  // A member that does not answer may complete the quorum of a part that has the real keys.
  const areAllKnown = strays.length + kept.nodes.length === nodes.length;
  const fix = etcdRiskyFixes.mergeClusters.advise({
    kept: kept.hasLeader && areAllKnown ? listNames(kept) : null,
    containers: strays.map(({ container }) => container),
    users: others.flatMap(({ users }) => users),
    hasUsers: (snapshot.patroni?.length ?? 0) > 0,
  });
  // With two leaders, clients' writes go to different stores.
  const level = parts.filter(({ hasLeader }) => hasLeader).length === 1 ? 'degraded' : 'down';
  const text = `the members belong to ${parts.length} separate clusters: ${parts.map((part) => `one with ${describePart(part)}`).join(', ')}`;
  const ids = parts.map((part) => `${part.nodes[0]?.status?.clusterId} on ${listNames(part)}`);
  const reason = createReason('etcd.clusters', level, null, sanitizeLine(text), fix);
  return { strays, reason: { ...reason, evidence: [sanitizeLine(`the cluster ID is ${ids.join(', ')}`)] } };
}

/** What a stray member reports about itself only follows from the split. */
export const blameSplit = (finding: Finding, split: Split | null): Finding =>
  split?.strays.some(({ name }) => name === finding.member) ? { ...finding, cause: idOf(split.reason) } : finding;

/** Lists the parts, the best to keep first. Of a member without a member list, it is unknown where it belongs. */
function listParts(nodes: readonly EtcdNode[], { patroni }: Snapshot): readonly Part[] {
  const identified = nodes.filter(
    ({ presence, status }) => presence === 'current' && status?.clusterId && status.roster,
  );
  const parts = [...Map.groupBy(identified, ({ status }) => status?.clusterId).values()].map((group) => ({
    nodes: group,
    hasLeader: group.some(({ status }) => status?.leaderId !== null),
    users: (patroni ?? [])
      .filter(({ keptBy }) => keptBy?.every((store) => group.some(({ name }) => name === store)))
      .map(({ name }) => name),
  }));
  return parts.toSorted(
    (a, b) =>
      Number(b.hasLeader) - Number(a.hasLeader) || b.users.length - a.users.length || b.nodes.length - a.nodes.length,
  );
}

const listNames = ({ nodes }: Part): string => formatList(nodes.map(({ name }) => name));

const describePart = (part: Part): string =>
  part.users.length === 0 ? listNames(part) : `${listNames(part)} (used by ${formatList(part.users)})`;
