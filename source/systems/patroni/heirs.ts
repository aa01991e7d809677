import { bytes, list } from '../../base/format.ts';
import type { PatroniReport, PatroniRow } from '../../stack/report.ts';
import { claimsPrimary, type PatroniNode } from './leader.ts';

type Rules = { readonly syncMode: PatroniReport['syncMode']; readonly maximumLagBytes: number };

/** Whether the member is tagged nofailover. Patroni treats failover_priority 0 the same way (patroni/tags.py). */
export const isTagged = ({ tags }: Pick<PatroniRow, 'tags'>): boolean =>
  tags.nofailover === true || Number(tags.failover_priority ?? 1) <= 0;

/**
 * Returns a replica's lag as Patroni measures it for failover: from the received or replayed position, whichever is
 * later (patroni/ha.py, is_lagging). Uses the reported lag if that is lower or the leader is gone, because two members
 * are never sampled at the same moment.
 */
function lackOf({ claim }: PatroniNode, { lagBytes }: PatroniRow, leader: PatroniNode | null): number {
  const newest = leader?.claim?.receivedLsn ?? null;
  const own = Math.max(claim?.receivedLsn ?? 0, claim?.replayedLsn ?? 0);
  return Math.min(lagBytes ?? 0, newest === null || own === 0 ? Number.POSITIVE_INFINITY : newest - own);
}

/** Whether Patroni would promote the replica, not considering synchronous mode. */
export const mayLead = (node: PatroniNode, row: PatroniRow, leader: PatroniNode, maximumLagBytes: number): boolean =>
  !isTagged(row) && lackOf(node, row, leader) <= maximumLagBytes;

/**
 * Explains why no responsive replica can replace a lost leader, and what to do, as a sentence fragment; null if one
 * can. In synchronous mode only the last leader or its sync standby is eligible (patroni/ha.py, is_healthiest_node).
 */
export function withoutHeir(
  nodes: readonly PatroniNode[],
  members: readonly PatroniRow[],
  { syncMode, maximumLagBytes }: Rules,
): string | null {
  const left = nodes.flatMap((node, index) => {
    const row = members[index];
    return node.presence === 'current' && !claimsPrimary(node.claim) && row !== undefined ? [{ node, row }] : [];
  });
  if (left.length === 0) return null;
  const why = left.map(({ node, row }) => {
    if (isTagged(row)) return `${node.name} is tagged nofailover`;
    const lack = lackOf(node, row, null);
    return lack > maximumLagBytes ? `${node.name} lacks ${bytes(lack)}` : null;
  });
  if (left.every(({ row }) => isTagged(row))) {
    const names = list(left.map(({ node }) => node.name));
    return `nobody may take over: ${names} tagged nofailover; take the tag out of its configuration: patronictl reload CLUSTER`;
  }
  const cure = 'start the last leader; or promote another by hand (patronictl failover), which loses what that lacks';
  const told = why.filter((text) => text !== null);
  if (told.length === left.length) {
    return `nobody may take over: ${list(told)} (maximum_lag_on_failover is ${bytes(maximumLagBytes)}); ${cure}`;
  }
  const confirmed = left.some(({ node }) => node.claim?.syncStandby === true);
  if (syncMode !== 'on' || confirmed || left.length === nodes.length) return null;
  const names = list(left.map(({ node }) => node.name));
  return `only the last leader or its sync standby may take over, not ${names}; ${cure}`;
}
