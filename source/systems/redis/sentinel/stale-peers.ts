/** A Sentinel never forgets a peer, and counts each towards the majority (redis.io, "Adding or removing Sentinels"). */
import { isIP } from 'node:net';
import { formatList, plural, sanitizeLine } from '../../../base/format.ts';
import { findMemberByAddress, hostOfAddress } from '../../../base/members.ts';
import { majorityOf } from '../../../base/tolerance.ts';
import type { Finding } from '../../../model/finding.ts';
import { createReason } from '../../../model/member-reasons.ts';
import type { Snapshot } from '../../../model/snapshot.ts';
import { redisRiskyFixes } from '../../kit/risky-fixes/redis.ts';
import type { SentinelMaster, SentinelPeer } from './types.ts';

/** Docker's networks are /16 at most. */
const networkOf = (host: string): string => host.split('.', 2).join('.');

/**
 * Counts the peers that cannot be any of the stack's Sentinels. A stopped container has no address, so they are counted
 * and not identified. Returns 0 if Sentinels may also run where paws-top does not look.
 */
export function countStalePeers(master: SentinelMaster | null | undefined, snapshot: Snapshot): number {
  const nodes = snapshot.sentinel ?? [];
  const peers = master?.sentinels ?? [];
  const surplus = peers.length + 1 - nodes.length;
  if (surplus <= 0) return 0;

  const containers = nodes.map((node) => snapshot.containers.find(({ name }) => name === node.container));
  if (containers.some((container) => container === undefined || container.network === 'host')) return 0;

  const networks = nodes.flatMap(({ aliases }) => aliases.filter((alias) => isIP(alias) === 4)).map(networkOf);
  function wasInStack({ address }: SentinelPeer): boolean {
    const host = hostOfAddress(address);
    if (findMemberByAddress(nodes, address) !== null) return true;
    return isIP(host) === 4 ? networks.includes(networkOf(host)) : !/[.:]/.test(host) || host.includes('.svc');
  }

  const down = peers.filter(({ sdown }) => sdown);
  return down.length >= surplus && down.every(wasInStack) ? surplus : 0;
}

type View = { readonly node: { readonly name: string }; readonly master: SentinelMaster | null };

export function findStalePeers(views: readonly View[], snapshot: Snapshot): Finding | null {
  const counts = views.map(({ master }) => countStalePeers(master, snapshot));
  const affected = views.filter((_, index) => counts[index]);
  const master = affected[0]?.master;
  if (master == null) return null;

  const stale = Math.max(...counts);
  const existing = snapshot.sentinel?.length ?? 0;
  const required = Math.max(master.quorum, majorityOf(existing + stale));
  const names = affected.map(({ node }) => node.name);
  const gone = stale === 1 ? '1 Sentinel that no longer exists' : `${stale} Sentinels that no longer exist`;
  const counters = `${formatList(names)} still ${names.length === 1 ? 'counts' : 'count'}`;
  const text = `${counters} ${gone}, so a failover needs ${plural(required, 'vote')} from the ${existing} that remain`;

  const isMasterUp = affected.every((view) => view.master?.sdown === false);
  const fix = redisRiskyFixes.resetSentinels.advise({ masterName: sanitizeLine(master.name), isMasterUp });
  const level = required > Math.max(master.quorum, majorityOf(existing)) ? 'degraded' : 'ok';
  return createReason('sentinel.stale-peers', level, null, text, fix);
}
