import { bytes, count, list, plural, sanitizeLine } from '../../base/format.ts';
import { worstLevelOf } from '../../base/levels.ts';
import { memberReasons, createReason as reason } from '../../base/member-reasons.ts';
import { maxOrNull, memberAt, mostFrequent } from '../../base/members.ts';
import {
  isKnownDown,
  isStartingOrPending,
  type MemberWithPresence,
  rowReading,
  withPresence,
} from '../../base/presence.ts';
import { majorityOf, spareVotes } from '../../base/tolerance.ts';
import type { EtcdAlarm, EtcdPeer, EtcdProbeResult } from '../../base/usage.ts';
import type { EtcdReport, EtcdRow, Level, Reason } from '../../stack/report.ts';
import type { ProbedMember, Snapshot } from '../../stack/snapshot.ts';

type EtcdNode = MemberWithPresence<ProbedMember<EtcdProbeResult>>;

/** A follower that lags by more entries needs a full snapshot (etcd DefaultSnapshotCatchUpEntries). */
const maxLagEntries = 5000;
/** The member id of a CORRUPT alarm when etcd cannot identify the member that differs (server/etcdserver/corrupt.go). */
const wholeClusterId = '0';

/** Returns etcd's report and the reasons for its verdict; null if the stack has no etcd. */
export function assessEtcd(
  snapshot: Snapshot,
): { report: EtcdReport; quorum: QuorumState; reasons: readonly Reason[] } | null {
  if (snapshot.etcd === null || snapshot.etcd.length === 0) return null;
  const nodes = withPresence(snapshot.etcd, snapshot);
  const roster = latestMemberList(nodes);
  const voters = nodes.filter((node) => isVoter(node, roster));
  const unknownVoters = (roster ?? []).filter((peer) => !peer.learner && nodeOf(peer, nodes) === null);
  const size = voters.length + unknownVoters.length;
  const needed = majorityOf(size);
  const agreed = agreedLeader(nodes);
  const leader = agreed === null ? null : nameOf(agreed.leaderId, nodes, roster);
  const healthy = voters.filter(
    (node) => node.presence === 'current' && agreed !== null && follows(node.reading.value, agreed),
  ).length;
  const state = quorumState(voters, size, needed, agreed !== null);
  const alarms = raisedAlarms(nodes);
  const canLose = state === 'held' && alarms.length === 0 ? spareVotes(healthy, needed) : 0;
  const leaderNode = nodes.find((node) => node.name === leader);
  const report: EtcdReport = {
    verdict: 'ok',
    leader: leaderNode !== undefined && isKnownDown(leaderNode) ? null : leader,
    term: agreed?.term ?? maxOrNull(nodes.map((node) => node.claim?.term ?? null)),
    quorum: { size, needed, healthy, canLose },
    members: rows(
      nodes,
      leaderNode !== undefined && isKnownDown(leaderNode) ? null : leader,
      roster,
      alarms,
      snapshot.at,
    ),
  };
  const reasons = [
    ...quorumReasons(state, voters, size, needed),
    ...alarms.map((raised) => alarmReason(raised, nodes, roster)),
    ...nodeReasons(nodes, leader, state, canLose),
    ...disagreement(nodes, roster),
    ...unknownVoters.map((peer) =>
      because('degraded', null, `etcd counts ${peer.name || peer.memberId} as a voter, but no container here is it`),
    ),
    ...conditionReasons(nodes, report.members, roster),
  ];
  return {
    report: { ...report, verdict: worstLevelOf(reasons) },
    quorum: state === 'held' && alarms.length > 0 ? 'refuses' : state,
    reasons,
  };
}

const because = (level: Level, member: string | null, text: string) => reason('etcd', level, member, text);

/** Returns the member list of the member furthest in the Raft log, which knows the latest membership change. */
function latestMemberList(nodes: readonly EtcdNode[]): readonly EtcdPeer[] | null {
  let best: EtcdProbeResult | null = null;
  for (const { claim } of nodes) {
    if (claim?.roster == null || claim.roster.length === 0) continue;
    if (best === null || claim.term > best.term || (claim.term === best.term && claim.raftIndex > best.raftIndex))
      best = claim;
  }
  return best?.roster ?? null;
}

/** Finds the member for a member list entry: by id if the member reported its id, otherwise by name or address. */
function nodeOf(peer: EtcdPeer, nodes: readonly EtcdNode[]): EtcdNode | null {
  const byId = nodes.find((node) => node.reading.value?.memberId === peer.memberId);
  if (byId !== undefined) return byId;
  for (const known of [peer.name, ...peer.peerUrls, ...peer.clientUrls]) {
    const found = memberAt(nodes, known);
    if (found !== null) return found;
  }
  return null;
}

function isVoter(node: EtcdNode, roster: readonly EtcdPeer[] | null): boolean {
  if (roster === null) return node.reading.value?.learner !== true;
  return roster.some((peer) => !peer.learner && nodeOf(peer, [node]) !== null);
}

type AgreedLeader = { readonly leaderId: string; readonly term: number };

/** Returns the leader named by the most members; the later term breaks a tie. Null if a majority knows no leader. */
function agreedLeader(nodes: readonly EtcdNode[]): AgreedLeader | null {
  const current = nodes.filter((node) => node.presence === 'current' && node.reading.value?.learner === false);
  const reporters = current.length > 0 ? current : nodes.filter((node) => node.claim !== null);
  const statuses = reporters.flatMap((node) => node.claim ?? []).toSorted((a, b) => b.term - a.term);
  const named = mostFrequent(
    statuses.map((claim) => (claim.leaderId === null ? null : `${claim.leaderId} ${claim.term}`)),
  );
  if (named === null || statuses.filter((claim) => claim.leaderId === null).length > statuses.length / 2) return null;
  const [leaderId = '', term] = named.value.split(' ');
  return { leaderId, term: Number(term) };
}

const follows = (claim: EtcdProbeResult | null, agreed: AgreedLeader): boolean =>
  claim !== null && claim.leaderId === agreed.leaderId && claim.term === agreed.term;

function nameOf(id: string, nodes: readonly EtcdNode[], roster: readonly EtcdPeer[] | null): string {
  const own = nodes.find((node) => node.reading.value?.memberId === id);
  if (own !== undefined) return own.name;
  const peer = roster?.find((entry) => entry.memberId === id);
  return (peer && nodeOf(peer, nodes)?.name) ?? peer?.name ?? id;
}

/** `refuses`: there is a quorum, but an alarm makes etcd reject writes. */
export type QuorumState = 'held' | 'refuses' | 'lost' | 'leaderless' | 'unknown';

/**
 * Returns the cluster's alarms according to the responding members. Alarms are replicated through Raft, and one raised
 * by any member makes all members reject puts (etcd server/etcdserver/apply.go, applierV3Capped and applierV3Corrupt).
 */
function raisedAlarms(nodes: readonly EtcdNode[]): readonly EtcdAlarm[] {
  const known = nodes.flatMap((node) => (node.presence === 'current' ? (node.claim?.alarms ?? []) : []));
  return [...new Map(known.map((raised) => [`${raised.memberId} ${raised.alarm}`, raised])).values()];
}

function alarmReason(
  { memberId, alarm }: EtcdAlarm,
  nodes: readonly EtcdNode[],
  roster: readonly EtcdPeer[] | null,
): Reason {
  if (memberId === wholeClusterId && alarm === 'CORRUPT') {
    const advice = 'compare `etcdctl endpoint hashkv --cluster`, replace the member that differs, and disarm the alarm';
    return because('down', null, `etcd members hold different data (CORRUPT alarm): ${advice}`);
  }
  const node = nodes.find((member) => member.reading.value?.memberId === memberId) ?? null;
  const name = memberId === wholeClusterId ? 'etcd' : nameOf(memberId, nodes, roster);
  const downReason = (text: string) => because('down', node?.name ?? null, `${name} ${text}`);
  if (alarm === 'NOSPACE') {
    const size = node?.reading.value ? ` (${bytes(node.reading.value.dbBytes)})` : '';
    return downReason(
      `is out of space${size}: etcd refuses all writes until it is compacted, defragmented and the NOSPACE alarm disarmed`,
    );
  }
  if (alarm === 'CORRUPT')
    return downReason('holds corrupt data (CORRUPT alarm): remove it from the cluster and add it anew with empty data');
  return downReason(`has raised the alarm ${sanitizeLine(alarm)}`);
}

/**
 * Reports `lost` only when certain: too many voters are down, or the responding ones have no leader. A member that we
 * cannot reach may still vote, and a follower learns within an election timeout that the leader has lost its majority.
 */
function quorumState(voters: readonly EtcdNode[], size: number, needed: number, hasLeader: boolean): QuorumState {
  const out = voters.filter(isKnownDown).length;
  const answering = voters.filter((node) => node.presence === 'current').length;
  if (size - out < needed) return 'lost';
  if (answering === 0) return 'unknown';
  if (hasLeader) return 'held';
  return answering < needed ? 'lost' : 'leaderless';
}

function quorumReasons(
  state: QuorumState,
  voters: readonly EtcdNode[],
  size: number,
  needed: number,
): readonly Reason[] {
  const answering = voters.filter((node) => node.presence === 'current').length;
  if (state === 'held') return [];
  if (state === 'leaderless') {
    return [because('down', null, `etcd has no leader: ${answering} of ${size} voters answer, and none is elected`)];
  }
  if (state === 'lost') {
    const answers = answering === 0 ? 'none' : String(answering);
    const verb = answering > 1 ? 'answer' : 'answers';
    return [because('down', null, `no quorum: ${answers} of ${plural(size, 'voter')} ${verb}, ${needed} needed`)];
  }
  return voters.every(isStartingOrPending)
    ? []
    : [because('unknown', null, 'no etcd member answers, so its quorum is unknown')];
}

function nodeReasons(
  nodes: readonly EtcdNode[],
  leader: string | null,
  state: QuorumState,
  canLose: number,
): readonly Reason[] {
  const isLearner = (node: EtcdNode) => node.reading.value?.learner === true;
  return memberReasons(nodes, {
    system: 'etcd',
    role: (node) => (node.name === leader ? 'leader' : isLearner(node) ? 'learner' : null),
    unknown: state === 'unknown',
    canLose: state === 'held' ? canLose : null,
    special: (node) =>
      node.name === leader && isKnownDown(node) && state === 'held'
        ? { level: 'degraded', ending: '; the others have not elected a new leader yet' }
        : null,
  });
}

function disagreement(nodes: readonly EtcdNode[], roster: readonly EtcdPeer[] | null): readonly Reason[] {
  const views = new Map<string, { term: number; by: string[] }>();
  for (const node of nodes) {
    if (node.presence !== 'current' || node.claim?.leaderId == null) continue;
    const view = views.get(node.claim.leaderId) ?? { term: node.claim.term, by: [] };
    views.set(node.claim.leaderId, { term: Math.max(view.term, node.claim.term), by: [...view.by, node.name] });
  }
  const descriptions = [...views].map(
    ([id, view]) =>
      `${list(view.by)} ${view.by.length > 1 ? 'follow' : 'follows'} ${nameOf(id, nodes, roster)} (term ${view.term})`,
  );
  return descriptions.length > 1
    ? [because('degraded', null, `etcd members disagree on the leader: ${descriptions.join(', ')}`)]
    : [];
}

/** Lists the problems that responding members report about themselves. */
function conditionReasons(
  nodes: readonly EtcdNode[],
  members: readonly EtcdRow[],
  roster: readonly EtcdPeer[] | null,
): readonly Reason[] {
  return nodes.flatMap((node, index) => {
    const claim = node.presence === 'current' ? node.claim : null;
    if (claim === null) return [];
    const { name } = node;
    const lag = members[index]?.lag ?? 0;
    const listed = roster === null || roster.some((peer) => peer.memberId === claim.memberId);
    return [
      ...(claim.leaderId === null && !claim.learner ? [because('degraded', name, `${name} knows no leader`)] : []),
      ...(lag > maxLagEntries ? [because('degraded', name, `${name} is ${count(lag)} raft entries behind`)] : []),
      ...(listed ? [] : [because('degraded', name, `${name} is not in the cluster's member list`)]),
    ];
  });
}

function rows(
  nodes: readonly EtcdNode[],
  leader: string | null,
  roster: readonly EtcdPeer[] | null,
  alarms: readonly EtcdAlarm[],
  now: number,
): readonly EtcdRow[] {
  const furthest = maxOrNull(nodes.map((node) => node.claim?.raftIndex ?? null));
  const answered = nodes.some((node) => node.presence === 'current');
  return nodes.map((node) => {
    const last = node.reading.value;
    const peer = roster?.find((entry) => nodeOf(entry, [node]) !== null);
    return {
      ...rowReading(node, now),
      leader: node.name === leader,
      learner: last?.learner ?? peer?.learner ?? false,
      version: last?.version ?? null,
      term: last?.term ?? null,
      raftIndex: last?.raftIndex ?? null,
      appliedIndex: last?.appliedIndex ?? null,
      lag: last === null || furthest === null ? null : Math.max(0, furthest - last.raftIndex),
      dbBytes: last?.dbBytes ?? null,
      alarms: (answered ? alarms : (last?.alarms ?? []))
        .filter((raised) => [wholeClusterId, last?.memberId ?? peer?.memberId].includes(raised.memberId))
        .map((raised) => raised.alarm),
      latencyMs: node.reading.tookMs,
    };
  });
}
