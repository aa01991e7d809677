import { formatBytes, formatList } from '../../base/format.ts';
import { parseSyncStandbyNames, patroniFailureTolerance } from '../../base/tolerance.ts';
import type { PatroniReport, PatroniRow } from '../../stack/report.ts';
import { type PatroniNode, reportsPrimary } from './leader.ts';
import { isStreaming, isSyncRole } from './rows.ts';

type FailoverRules = { readonly syncMode: PatroniReport['syncMode']; readonly maximumLagBytes: number };

/** Whether the member is tagged nofailover. Patroni treats failover_priority 0 the same way (patroni/tags.py). */
export const hasNofailoverTag = ({ tags }: Pick<PatroniRow, 'tags'>): boolean =>
  tags.nofailover === true || Number(tags.failover_priority ?? 1) <= 0;

/**
 * Returns a replica's lag as Patroni measures it for failover: from the received or replayed position, whichever is
 * later (patroni/ha.py, is_lagging). Uses the reported lag if that is lower or the leader is gone, because two members
 * are never sampled at the same moment.
 */
function failoverLagOf({ status }: PatroniNode, { lagBytes }: PatroniRow, leader: PatroniNode | null): number {
  const newest = leader?.status?.receivedLsn ?? null;
  const own = Math.max(status?.receivedLsn ?? 0, status?.replayedLsn ?? 0);
  return Math.min(lagBytes ?? 0, newest === null || own === 0 ? Number.POSITIVE_INFINITY : newest - own);
}

/** Whether Patroni would promote the replica, not considering synchronous mode. */
const isFailoverCandidate = (node: PatroniNode, row: PatroniRow, leader: PatroniNode, maxLagBytes: number): boolean =>
  !hasNofailoverTag(row) && failoverLagOf(node, row, leader) <= maxLagBytes;

/**
 * Explains why no responsive replica can replace a lost leader, and what to do, as a sentence fragment; null if one
 * can. In synchronous mode only the last leader or its sync standby is eligible (patroni/ha.py, is_healthiest_node).
 */
export function noFailoverCandidateReason(
  nodes: readonly PatroniNode[],
  members: readonly PatroniRow[],
  { syncMode, maximumLagBytes }: FailoverRules,
): string | null {
  const replicas = nodes.flatMap((node, index) => {
    const row = members[index];
    return node.presence === 'current' && !reportsPrimary(node.status) && row !== undefined ? [{ node, row }] : [];
  });
  if (replicas.length === 0) return null;
  const obstacles = replicas.map(({ node, row }) => {
    if (hasNofailoverTag(row)) return `${node.name} is tagged nofailover`;
    const lag = failoverLagOf(node, row, null);
    return lag > maximumLagBytes ? `${node.name} is ${formatBytes(lag)} behind` : null;
  });
  const names = formatList(replicas.map(({ node }) => node.name));
  if (replicas.every(({ row }) => hasNofailoverTag(row)))
    return `no failover candidate: nofailover is set on ${names}; remove the tag from the configuration and run patronictl reload CLUSTER`;
  const remedy = 'start the last leader, or promote a replica manually (patronictl failover), which may lose data';
  const reasons = obstacles.filter((text) => text !== null);
  if (reasons.length === replicas.length)
    return `no failover candidate: ${formatList(reasons)} (maximum_lag_on_failover is ${formatBytes(maximumLagBytes)}); ${remedy}`;
  const hasSyncStandby = replicas.some(({ node }) => node.status?.syncStandby === true);
  if (syncMode !== 'on' || hasSyncStandby || replicas.length === nodes.length) return null;
  return `only the last leader or its sync standby can be promoted, not ${names}; ${remedy}`;
}

/** Returns how many members the cluster can lose and still have a writable primary. */
export function failureTolerance(
  nodes: readonly PatroniNode[],
  leader: PatroniNode,
  members: readonly PatroniRow[],
  { syncMode: mode, maximumLagBytes, strict }: FailoverRules & { readonly strict: boolean },
): number {
  const candidates = members.filter((entry, index) => {
    const node = nodes[index];
    if (node === undefined || node === leader || node.presence !== 'current' || !isStreaming(node, leader))
      return false;
    return isFailoverCandidate(node, entry, leader, maximumLagBytes);
  });
  const syncCandidates = candidates.filter((entry) => isSyncRole(entry.role)).length;
  const setting = parseSyncStandbyNames(leader.postgres.value?.synchronousStandbyNames ?? '');
  const voters = members.filter((entry) => entry.role === 'quorum_standby').length;
  const quorum =
    setting.mode === 'quorum' ? { needed: setting.needed, of: setting.names.length } : { needed: 1, of: voters };
  return patroniFailureTolerance({ mode, candidates: candidates.length, syncCandidates, quorum, strict });
}
