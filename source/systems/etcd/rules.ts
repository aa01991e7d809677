/**
 * Judges an etcd cluster from a snapshot: who leads, whether there is a quorum, and what is wrong. Pure.
 *
 * It compares two lists. A "node" is a member that paws-top monitors, and a "peer" is an entry in etcd's own member
 * list. Either may lack its counterpart in the other list.
 */

import { formatBytes, formatCount, formatList, plural, sanitizeLine } from '../../base/format.ts';
import { findWorstLevel } from '../../base/levels.ts';
import { findMemberByAddress, maxOrNull, mostFrequent } from '../../base/members.ts';
import { majorityOf, spareVotes } from '../../base/tolerance.ts';
import type { ProbedMember } from '../../model/by-system.ts';
import type { Advice, Finding, FindingCode } from '../../model/finding.ts';
import { createReason, hasFailoverObstacle, memberProblemReasons } from '../../model/member-reasons.ts';
import {
  addMemberAvailability,
  commonRowFields,
  isKnownDown,
  isStartingOrPending,
  type MemberWithAvailability,
} from '../../model/presence.ts';
import type { Snapshot } from '../../model/snapshot.ts';
import { etcdRiskyFixes } from '../advice/risky-fixes/etcd.ts';
import { blameSplit, findSplit } from './split.ts';
import type { EtcdAlarm, EtcdPeer, EtcdProbeResult, EtcdReport, EtcdRow } from './types.ts';

type EtcdMember = ProbedMember<EtcdProbeResult>;

/**
 * A member with two views of its last probe result. `reading.value` is that result however old it is, and serves for
 * lasting facts, such as the member's id, and for display. `status` is the same result while it is recent enough to
 * judge the cluster by, and null after that. `presence` is `current` if the member answers on time; both are then set.
 */
type EtcdNode = MemberWithAvailability<EtcdMember>;

/** etcd's own list of its members, which a probe result calls `roster`; null if no member has supplied it. */
type MemberList = readonly EtcdPeer[] | null;

/** A follower that lags by more entries needs a full snapshot (etcd DefaultSnapshotCatchUpEntries). */
const maxLagEntries = 5000;
/** The member id of a CORRUPT alarm when etcd cannot identify the member that differs (server/etcdserver/corrupt.go). */
const wholeClusterId = '0';

/** Returns etcd's report and the reasons for its verdict; null if the stack has no etcd. */
export function assessEtcd(
  snapshot: Snapshot,
): { report: EtcdReport; quorum: EtcdQuorumState; reasons: readonly Finding[] } | null {
  if (snapshot.etcd === null || snapshot.etcd.length === 0) return null;

  const nodes = addMemberAvailability(snapshot.etcd, snapshot);
  const split = findSplit(nodes, snapshot);
  const joined = nodes.filter((node) => !split?.strays.includes(node));
  const peers = latestMemberList(joined);
  // A clone runs on a copy of another member's data. It has that member's id, and so no vote of its own.
  const clones = nodes.filter((node) => findOriginal(node, nodes, peers) !== null);
  const voters = nodes.filter((node) => isVoter(node, peers));
  const unmonitoredPeers = (peers ?? []).filter((peer) => !isMonitored(peer, nodes, peers));
  const unmonitoredVoters = unmonitoredPeers.filter((peer) => !peer.learner);
  // An unmonitored voter on a monitored member's host must not look like a lost quorum, so `size` leaves it out. It
  // does lower the tolerance, so `spare` below counts it.
  const votersElsewhere = unmonitoredVoters.filter((peer) => !mayRunOnMonitoredHost(peer, nodes));
  const size = voters.length + votersElsewhere.length;
  const needed = majorityOf(size);

  const agreed = agreedLeader(joined);
  const reportedLeader = agreed === null ? null : nameOf(agreed.leaderId, nodes, peers);
  const healthy =
    agreed === null ? 0 : voters.filter((node) => isFollowing(node, agreed) && !clones.includes(node)).length;
  const state = quorumState(voters, size, needed, agreed);
  const alarms = raisedAlarms(nodes);
  // A voter in which an inspection found a problem, such as an expired certificate, does not count as a spare.
  const impaired = voters.filter(({ name }) => hasFailoverObstacle(snapshot, 'etcd', name)).length;
  const spare = spareVotes(healthy - impaired, majorityOf(voters.length + unmonitoredVoters.length));
  const canLose = state === 'held' && alarms.length === 0 ? spare : 0;

  // The followers still name a dead leader until their election timeout has passed.
  const leaderNode = nodes.find((node) => node.name === reportedLeader);
  const liveLeader = leaderNode !== undefined && isKnownDown(leaderNode) ? null : reportedLeader;
  const strayLeaders = split?.strays.filter(({ status }) => status?.leaderId === status?.memberId) ?? [];
  const rows = buildRows(nodes, [liveLeader, ...strayLeaders.map(({ name }) => name)], peers, alarms, snapshot.at);
  const term = agreed?.term ?? maxOrNull(nodes.map((node) => node.status?.term ?? null));
  const quorum = { size, needed, healthy, canLose };

  const reasons = [
    ...(split === null ? [] : [split.reason]),
    ...clones.map((clone) => duplicateIdReason(clone, nodes, peers)),
    ...quorumReasons(state, voters, size, needed).map((reason) => blameAbsentVoter(reason, unmonitoredVoters, voters)),
    ...alarms.map((raised) => alarmReason(raised, nodes, peers)),
    ...availabilityReasons(nodes, reportedLeader, state, canLose),
    ...disagreementReasons(joined, peers),
    ...unmonitoredPeerReasons(unmonitoredPeers, nodes, quorum),
    ...selfReportedReasons(nodes, rows, peers).map((reason) => blameSplit(reason, split)),
  ];

  return {
    report: { verdict: findWorstLevel(reasons), leader: liveLeader, term, quorum, members: rows },
    quorum: state === 'held' && alarms.length > 0 ? 'refuses' : state,
    reasons,
  };
}

/** Returns the member list from the member with the most advanced Raft log, because that list is the most recent. */
function latestMemberList(nodes: readonly EtcdNode[]): MemberList {
  let best: EtcdProbeResult | null = null;
  for (const { status } of nodes) {
    if (status?.roster == null || status.roster.length === 0) continue;
    if (best === null || isAhead(status, best)) best = status;
  }
  return best?.roster ?? null;
}

const isAhead = (a: EtcdProbeResult, b: EtcdProbeResult): boolean =>
  a.term === b.term ? a.raftIndex > b.raftIndex : a.term > b.term;

/** Finds the member for a member list entry: by id if the member reported its id, otherwise by name or address. */
export function findMemberForEtcdPeer<M extends EtcdMember>(peer: EtcdPeer, nodes: readonly M[]): M | null {
  const byId = nodes.find((node) => node.reading.value?.memberId === peer.memberId);
  if (byId !== undefined) return byId;

  const addresses = [peer.name, ...peer.peerUrls, ...peer.clientUrls];
  return addresses.map((address) => findMemberByAddress(nodes, address)).find((node) => node !== null) ?? null;
}

function isMonitored(peer: EtcdPeer, nodes: readonly EtcdNode[], peers: MemberList): boolean {
  const node = findMemberForEtcdPeer(peer, nodes);
  if (node === null) return false;

  // An address also matches by its host alone, so the node may be another member on that host, which etcd lists under
  // another id. A clone has another member's id too, but it does occupy this entry's address.
  const id = node.reading.value?.memberId;
  const isOtherMember = id !== peer.memberId && peers?.some(({ memberId }) => memberId === id);
  return !isOtherMember || findOriginal(node, nodes, peers) !== null;
}

/** etcd lists a peer without a name until its first start. */
const hasEverStarted = ({ name }: EtcdPeer): boolean => name !== '';

const mayRunOnMonitoredHost = (peer: EtcdPeer, nodes: readonly EtcdNode[]): boolean =>
  hasEverStarted(peer) && findMemberForEtcdPeer(peer, nodes) !== null;

/** Whether the members have no containers. paws-top then cannot tell whether an unmonitored peer runs. */
const areGivenByAddress = (nodes: readonly EtcdNode[]): boolean => nodes.every(({ container }) => container === '');

/** Blames a lost quorum on a voter without a container, if every monitored voter answers. */
function blameAbsentVoter(reason: Finding, unmonitored: readonly EtcdPeer[], voters: readonly EtcdNode[]): Finding {
  const hasContainers = !areGivenByAddress(voters);
  const isAbsent = (peer: EtcdPeer): boolean =>
    !hasEverStarted(peer) || (hasContainers && !mayRunOnMonitoredHost(peer, voters));
  const isExplained = unmonitored.some(isAbsent) && voters.every(({ presence }) => presence === 'current');
  return isExplained && reason.code === 'etcd.no-quorum'
    ? { ...reason, cause: { code: 'etcd.unknown-voter' } }
    : reason;
}

/** Reports the entries of etcd's member list that match no monitored member. */
function unmonitoredPeerReasons(
  peers: readonly EtcdPeer[],
  nodes: readonly EtcdNode[],
  { needed, healthy }: EtcdReport['quorum'],
): readonly Finding[] {
  const isByAddress = areGivenByAddress(nodes);
  const problem = isByAddress ? 'it is not monitored, and may be down' : 'no container in this stack matches it';
  // A learner is registered before its container is created, so a learner without a container is not reported.
  const reported = peers.filter(({ learner }) => isByAddress || !learner);
  return reported.map((peer) => {
    const { name, memberId, learner } = peer;
    const role = learner ? 'learner' : 'voter';
    const code = learner ? 'etcd.unknown-learner' : 'etcd.unknown-voter';
    // A healthy setup may leave out a learner, or list only one of the members on a host.
    const isNote = learner || mayRunOnMonitoredHost(peer, nodes);
    const report = (label: string, why: string, fix: Advice | string): Finding => {
      const text = `etcd lists ${label} as a ${role}, but ${why}`;
      return createReason(code, isNote ? 'ok' : 'degraded', null, text, fix);
    };

    const hasStarted = hasEverStarted(peer);
    const address = sanitizeLine(peer.peerUrls.join());
    const removal = etcdRiskyFixes.removeVoter.advise({ memberId, address, hasStarted, needed, answering: healthy });
    if (!hasStarted) return report(`${memberId} (${address})`, 'it has never started', removal);

    const monitoring = `If it runs at ${sanitizeLine(peer.clientUrls.join()) || address}, restart paws-top, or add it to the members in .paws-top.yaml.`;
    if (isNote) return report(sanitizeLine(name), 'it is not checked', monitoring);
    return report(sanitizeLine(name), problem, isByAddress ? monitoring : removal);
  });
}

function isVoter(node: EtcdNode, peers: MemberList): boolean {
  if (peers === null) return node.reading.value?.learner !== true;
  return peers.some((peer) => !peer.learner && findMemberForEtcdPeer(peer, [node]) !== null);
}

/** If this member runs on a copy of another's data, returns that original: it has the same id, and the listed address. */
function findOriginal(node: EtcdNode, nodes: readonly EtcdNode[], peers: MemberList): EtcdNode | null {
  const id = node.status?.memberId;
  const url = peers?.find(({ memberId }) => memberId === id)?.peerUrls[0];
  const owner = findMemberByAddress(nodes, url ?? null);
  return owner !== node && owner?.status?.memberId === id ? owner : null;
}

function duplicateIdReason(copy: EtcdNode, nodes: readonly EtcdNode[], peers: MemberList): Finding {
  const original = findOriginal(copy, nodes, peers)?.name;
  const text = `${copy.name} has the same member id as ${original}, so it has no vote of its own`;
  const fix = `etcd takes its id from its data directory, and ${copy.name} runs on a copy of that of ${original}. Start it on its own data, or join it as a new member with an empty --data-dir.`;
  return createReason('etcd.duplicate-id', 'degraded', copy.name, text, fix);
}

type AgreedLeader = { readonly leaderId: string; readonly term: number };

/** Returns the most often reported leader; the later term breaks a tie. Returns null if most members report no leader. */
function agreedLeader(nodes: readonly EtcdNode[]): AgreedLeader | null {
  const respondingVoters = nodes.filter((node) => node.presence === 'current' && node.reading.value?.learner === false);
  // If no voter answers on time, use the remaining recent results: those of learners and of members that are late.
  const reporters = respondingVoters.length > 0 ? respondingVoters : nodes.filter((node) => node.status !== null);
  const statuses = reporters
    .map((node) => node.status)
    .filter((status) => status != null)
    .toSorted((a, b) => b.term - a.term);
  const mostReported = mostFrequent(
    statuses.map((status) => (status.leaderId === null ? null : `${status.leaderId} ${status.term}`)),
  );
  const leaderlessCount = statuses.filter((status) => status.leaderId === null).length;
  if (mostReported === null || leaderlessCount > statuses.length / 2) return null;

  const [leaderId = '', term] = mostReported.value.split(' ');
  return { leaderId, term: Number(term) };
}

const isFollowing = ({ presence, reading }: EtcdNode, agreed: AgreedLeader): boolean =>
  presence === 'current' && reading.value?.leaderId === agreed.leaderId && reading.value.term === agreed.term;

/** Names an etcd member id: by our name for that member, else by etcd's name for it, else by the id itself. */
function nameOf(id: string, nodes: readonly EtcdNode[], peers: MemberList): string {
  const nodeWithId = nodes.find((node) => node.reading.value?.memberId === id);
  if (nodeWithId !== undefined) return nodeWithId.name;
  const peer = peers?.find((entry) => entry.memberId === id);
  if (peer === undefined) return id;
  return findMemberForEtcdPeer(peer, nodes)?.name ?? peer.name;
}

/**
 * `held`: there is a quorum and a leader. `refuses`: the same, but an alarm makes etcd reject writes. `leaderless`:
 * enough voters answer, but have no leader. `lost`: too few voters are left. `unknown`: no voter answers.
 */
export type EtcdQuorumState = 'held' | 'refuses' | 'lost' | 'leaderless' | 'unknown';

/**
 * Returns the cluster's alarms according to the responding members. Alarms are replicated through Raft, and one raised
 * by any member makes all members reject puts (etcd server/etcdserver/apply.go, applierV3Capped and applierV3Corrupt).
 */
function raisedAlarms(nodes: readonly EtcdNode[]): readonly EtcdAlarm[] {
  const alarms = nodes.flatMap((node) => (node.presence === 'current' ? (node.status?.alarms ?? []) : []));
  const unique = new Map(alarms.map((raised) => [`${raised.memberId} ${raised.alarm}`, raised]));
  return [...unique.values()];
}

export const isAlarm = ({ code }: Finding): boolean => ['etcd.no-space', 'etcd.corrupt', 'etcd.alarm'].includes(code);

function alarmReason({ memberId, alarm }: EtcdAlarm, nodes: readonly EtcdNode[], peers: MemberList): Finding {
  if (memberId === wholeClusterId && alarm === 'CORRUPT') {
    return createReason('etcd.corrupt', 'down', null, 'etcd members hold different data (CORRUPT alarm)');
  }

  const node = nodes.find((member) => member.reading.value?.memberId === memberId) ?? null;
  const name = memberId === wholeClusterId ? 'etcd' : nameOf(memberId, nodes, peers);
  const down = (code: FindingCode, text: string) => createReason(code, 'down', node?.name ?? null, `${name} ${text}`);
  if (alarm === 'NOSPACE') {
    const size = node?.reading.value ? ` (${formatBytes(node.reading.value.dbBytes)})` : '';
    const effect = 'etcd rejects all writes until you compact, defragment and disarm the NOSPACE alarm';
    return down('etcd.no-space', `is out of space${size}: ${effect}`);
  }

  if (alarm === 'CORRUPT') return down('etcd.corrupt', 'has corrupt data (CORRUPT alarm)');
  return down('etcd.alarm', `raised the ${sanitizeLine(alarm)} alarm`);
}

/**
 * Returns `lost` only if too many voters are down, or if a minority responds and has no leader. An unreachable member
 * may still be voting, so the quorum counts as held while the responding members report a leader.
 */
function quorumState(
  voters: readonly EtcdNode[],
  size: number,
  needed: number,
  leader: AgreedLeader | null,
): EtcdQuorumState {
  const downCount = voters.filter(isKnownDown).length;
  const answering = voters.filter((node) => node.presence === 'current').length;
  if (size - downCount < needed) return 'lost';
  if (answering === 0) return 'unknown';
  if (leader !== null) return 'held';
  return answering < needed ? 'lost' : 'leaderless';
}

function quorumReasons(state: EtcdQuorumState, voters: readonly EtcdNode[], size: number, needed: number): Finding[] {
  if (state === 'held') return [];

  const responding = voters.filter((node) => node.presence === 'current').length;
  const votes = `${responding} of ${plural(size, 'voter')} responding`;
  if (state === 'leaderless') return [createReason('etcd.no-leader', 'down', null, `etcd has no leader: ${votes}`)];
  if (state === 'lost')
    return [createReason('etcd.no-quorum', 'down', null, `no quorum: ${votes}, ${needed} required`)];

  const text = 'no etcd member is responding, so the quorum is unknown';
  return voters.every(isStartingOrPending) ? [] : [createReason('etcd.state-unknown', 'unknown', null, text)];
}

/** Reports each member that does not respond normally. */
function availabilityReasons(
  nodes: readonly EtcdNode[],
  leader: string | null,
  state: EtcdQuorumState,
  canLose: number,
) {
  const isLearner = (node: EtcdNode) => node.reading.value?.learner === true;
  return memberProblemReasons(nodes, {
    system: 'etcd',
    role(node) {
      if (node.name === leader) return 'leader';
      return isLearner(node) ? 'learner' : null;
    },
    isSystemUnknown: state === 'unknown',
    canLose: state === 'held' ? canLose : null,
    override: (node) =>
      node.name === leader && isKnownDown(node) && state === 'held'
        ? { code: 'etcd.leader-down', level: 'degraded', ending: '; the others have not elected a new leader yet' }
        : null,
  });
}

/** Reports that responding members follow different leaders. */
function disagreementReasons(nodes: readonly EtcdNode[], peers: MemberList): readonly Finding[] {
  const views = new Map<string, { term: number; by: string[] }>();
  for (const node of nodes) {
    if (node.presence !== 'current' || node.status?.leaderId == null) continue;
    const view = views.get(node.status.leaderId) ?? { term: node.status.term, by: [] };
    views.set(node.status.leaderId, { term: Math.max(view.term, node.status.term), by: [...view.by, node.name] });
  }

  const descriptions = [...views].map(([id, { by, term }]) => {
    const verb = by.length > 1 ? 'follow' : 'follows';
    return `${formatList(by)} ${verb} ${nameOf(id, nodes, peers)} (term ${term})`;
  });
  const text = `etcd members disagree on the leader: ${descriptions.join(', ')}`;
  return descriptions.length > 1 ? [createReason('etcd.leader-disagreement', 'degraded', null, text)] : [];
}

/** Lists the problems that responding members report about themselves. */
function selfReportedReasons(nodes: readonly EtcdNode[], rows: readonly EtcdRow[], peers: MemberList): Finding[] {
  const reasons: Finding[] = [];
  for (const [index, { name, presence, status }] of nodes.entries()) {
    if (presence !== 'current' || status === null) continue;

    const add = (code: FindingCode, text: string) =>
      reasons.push(createReason(code, 'degraded', name, `${name} ${text}`));
    const lag = rows[index]?.lag ?? 0;
    const isListed = peers === null || peers.some((peer) => peer.memberId === status.memberId);

    if (status.leaderId === null && !status.learner) add('etcd.member-no-leader', 'has no leader');
    if (lag > maxLagEntries) add('etcd.replica-lagging', `is ${formatCount(lag)} Raft entries behind`);
    if (!isListed) add('etcd.not-a-member', "is not in the cluster's member list");
  }
  return reasons;
}

function buildRows(
  nodes: readonly EtcdNode[],
  leaders: readonly (string | null)[],
  peers: MemberList,
  alarms: readonly EtcdAlarm[],
  now: number,
): readonly EtcdRow[] {
  const isAnyResponding = nodes.some((node) => node.presence === 'current');
  return nodes.map((node) => {
    const last = node.reading.value;
    const sameCluster = nodes.filter(({ status }) => status?.clusterId === last?.clusterId);
    const highestIndex = maxOrNull(sameCluster.map(({ status }) => status?.raftIndex ?? null));
    const peer = peers?.find((entry) => findMemberForEtcdPeer(entry, [node]) !== null);
    const memberId = last?.memberId ?? peer?.memberId;
    // If no member responds, the current alarms are unknown, so each row keeps those that its member last reported.
    const clusterAlarms = isAnyResponding ? alarms : (last?.alarms ?? []);

    return {
      ...commonRowFields(node, now),
      leader: leaders.includes(node.name),
      learner: last?.learner ?? peer?.learner ?? false,
      version: last?.version ?? null,
      term: last?.term ?? null,
      raftIndex: last?.raftIndex ?? null,
      appliedIndex: last?.appliedIndex ?? null,
      lag: last === null || highestIndex === null ? null : Math.max(0, highestIndex - last.raftIndex),
      dbBytes: last?.dbBytes ?? null,
      alarms: clusterAlarms
        .filter((raised) => raised.memberId === wholeClusterId || raised.memberId === memberId)
        .map((raised) => raised.alarm),
      latencyMs: node.reading.roundTripMs ?? node.reading.tookMs,
    };
  });
}
