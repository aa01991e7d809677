/**
 * Finds the two problems that make Sentinels miscount their votes. A *stale peer* is a Sentinel that no longer exists:
 * the others never forget it, and count it towards the majority (redis.io, "Adding or removing Sentinels"). An
 * *identity problem* is a Sentinel that shares its id, announces a wrong address, or counts itself twice.
 */

import { isIP } from 'node:net';
import { formatList, plural, sanitizeLine } from '../../../base/format.ts';
import { findMemberByAddress, hostOfAddress, isLoopback } from '../../../base/members.ts';
import { majorityOf } from '../../../base/tolerance.ts';
import type { ProbedMember } from '../../../model/by-system.ts';
import type { Finding, FindingCode } from '../../../model/finding.ts';
import { createReason } from '../../../model/member-reasons.ts';
import type { MemberWithAvailability } from '../../../model/presence.ts';
import type { Snapshot } from '../../../model/snapshot.ts';
import { redisRiskyFixes } from '../../advice/risky-fixes/redis.ts';
import type { SentinelMaster, SentinelPeer, SentinelProbeResult } from './types.ts';

/** Returns the first two octets of an IPv4 address, because Docker's networks are /16 at most. */
const networkOf = (host: string): string => host.split('.', 2).join('.');

/**
 * Counts the peers beyond the number of the stack's Sentinels. Which ones are stale is unknown, because a stopped
 * container has no address. Returns 0 if Sentinels may also run where paws-top does not look.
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
    if (isIP(host) === 4) return networks.includes(networkOf(host));
    // A name without a domain is a container's, and one with `.svc` is a Kubernetes service's.
    return !/[.:]/.test(host) || host.includes('.svc');
  }

  const down = peers.filter(({ sdown }) => sdown);
  return down.length >= surplus && down.every(wasInStack) ? surplus : 0;
}

type View = { readonly node: { readonly name: string }; readonly master: SentinelMaster | null };

/** Reports stale peers. The finding is only a note unless they raise the number of votes that a failover needs. */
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

type Node = MemberWithAvailability<ProbedMember<SentinelProbeResult>>;

/** What Sentinels report when they cannot tell each other apart, or cannot reach each other. */
const symptoms: readonly FindingCode[] = [
  'sentinel.no-quorum',
  'sentinel.undiscovered-peer',
  'sentinel.quorum-check-failed',
  'sentinel.stale-peers',
];

/** Checks the id and address that each Sentinel announces to its peers (src/sentinel.c, sentinelProcessHelloMessage). */
export function findIdentityProblem(nodes: readonly Node[]): Finding | null {
  // SENTINEL MYID needs Redis 6.2.
  const identified = nodes.filter(({ presence, status }) => presence === 'current' && status?.myId);
  return findSharedId(identified) ?? findWrongAddresses(identified) ?? findSelfCounting(identified);
}

/** Lists the Sentinels whose votes the problem costs. Sentinels that share an id keep one vote between them. */
export function listLostVoters(problem: Finding | null): readonly string[] {
  const members = problem?.members ?? [];
  return problem?.code === 'sentinel.duplicate-id' ? members.slice(1) : members;
}

/** Adds the identity problem to the findings, and marks it as the cause of its `symptoms`. */
export function withIdentityProblem(reasons: readonly Finding[], cause: Finding | null): readonly Finding[] {
  if (cause === null) return reasons;

  const link = (reason: Finding): Finding =>
    reason.level !== 'ok' && symptoms.includes(reason.code) ? { ...reason, cause: { code: cause.code } } : reason;
  return [cause, ...reasons.map(link)];
}

/** A Sentinel ignores the announcements that carry its own id (sentinelReceiveHelloMessages). */
function findSharedId(nodes: readonly Node[]): Finding | null {
  const twins = [...Map.groupBy(nodes, ({ status }) => status?.myId).values()].find(({ length }) => length > 1);
  if (twins === undefined) return null;

  const members = twins.map(({ name }) => name);
  const text = sanitizeLine(`${formatList(members)} have the same id (myid), so they ignore each other`);
  const evidence = [sanitizeLine(`SENTINEL MYID returns ${twins[0]?.status?.myId}`)];
  return { ...createReason('sentinel.duplicate-id', 'degraded', null, text, adviseOnSharedId()), members, evidence };
}

export const adviseOnSharedId = (file = 'the configuration file'): string =>
  `Delete the line "sentinel myid" from ${file} in each of them, and from any file that it is copied from. Each needs a file of its own. Then restart them.`;

/** Finds the Sentinels that their peers list at an address that does not lead to them. */
function findWrongAddresses(nodes: readonly Node[]): Finding | null {
  const peers = nodes.flatMap(({ status }) => status?.masters ?? []).flatMap(({ sentinels }) => sentinels);
  const members: string[] = [];
  const addresses = new Set<string>();
  for (const node of nodes) {
    const wrong = peers.find((peer) => peer.id === node.status?.myId && leadsElsewhere(peer, node, nodes));
    if (wrong === undefined) continue;
    members.push(node.name);
    addresses.add(wrong.address);
  }
  if (members.length === 0) return null;

  const text = sanitizeLine(`the other Sentinels cannot reach ${formatList(members)} at the announced address`);
  const evidence = [sanitizeLine(`SENTINEL SENTINELS lists ${formatList([...addresses])}`)];
  // These Sentinels keep rewriting their files, which would undo an edit.
  const fix =
    'On every Sentinel, run SENTINEL CONFIG SET announce-ip ADDRESS, with the address at which the others reach it. Also correct or remove that setting where its configuration comes from.';
  return { ...createReason('sentinel.advertised-address', 'degraded', null, text, fix), members, evidence };
}

/** A Sentinel that has reached itself at a peer's address keeps itself as a peer (tested with Redis 8.0). */
function findSelfCounting(nodes: readonly Node[]): Finding | null {
  for (const { name, status } of nodes) {
    const master = status?.masters.find(({ sentinels }) => sentinels.some(({ id }) => id === status.myId));
    if (master === undefined) continue;

    const fix = redisRiskyFixes.resetSentinels.advise({
      masterName: sanitizeLine(master.name),
      isMasterUp: !master.sdown,
    });
    const text = `${name} lists itself among the other Sentinels, and so counts its own vote twice`;
    return createReason('sentinel.counts-itself', 'degraded', null, text, fix);
  }
  return null;
}

/** Whether the announced address misses the node. A loopback address does, but is never marked down, as it answers. */
function leadsElsewhere({ address, sdown }: SentinelPeer, node: Node, nodes: readonly Node[]): boolean {
  if (!hasOwnNetwork(node)) return false;

  const host = hostOfAddress(address);
  if (isLoopback(host)) return nodes.every(hasOwnNetwork);

  // Behind a published port, it rightly announces the host's address (redis.io, "Sentinel, Docker, NAT, and possible issues").
  const published = node.containerInfo?.ports?.filter(({ hostIp }) => hostIp === null || !isLoopback(hostIp));
  if (published?.some(({ hostPort }) => address.endsWith(`:${hostPort}`))) return false;

  // A Sentinel that is cut off from the master cannot announce a new address.
  const isHeard = node.status?.masters.every((master) => !master.sdown) === true;
  return sdown && isHeard && findMemberByAddress([node], address) === null;
}

const hasOwnNetwork = ({ containerInfo }: Node): boolean =>
  containerInfo?.network !== undefined && !/^(?:host$|container:)/.test(containerInfo.network);
