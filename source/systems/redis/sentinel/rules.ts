/**
 * Judges the Sentinels: which master they name, whether they have the votes for a failover, and what is wrong with
 * them. The end of the file has the timeouts from which other code predicts a failover.
 */

import { formatDuration, formatList, plural, sanitizeLine } from '../../../base/format.ts';
import { findWorstLevel } from '../../../base/levels.ts';
import { findMemberByAddress, mostFrequent } from '../../../base/members.ts';
import { quoteForRedis } from '../../../base/quoting.ts';
import { majorityOf, spareVotes } from '../../../base/tolerance.ts';
import type { ProbedMember } from '../../../model/by-system.ts';
import type { Finding, FindingCode } from '../../../model/finding.ts';
import { createReason, hasFailoverObstacle, memberProblemReasons } from '../../../model/member-reasons.ts';
import {
  addMemberAvailability,
  commonRowFields,
  type FailoverWait,
  findFailureTime,
  isKnownDown,
  isStartingOrPending,
  type MemberWithAvailability,
} from '../../../model/presence.ts';
import type { Snapshot } from '../../../model/snapshot.ts';
import type { StackState } from '../../../model/view.ts';
import type { RedisProbeResult } from '../types.ts';
import { countStalePeers, findIdentityProblem, findStalePeers, listLostVoters, withIdentityProblem } from './peers.ts';
import type { SentinelMaster, SentinelPeer, SentinelProbeResult, SentinelReport, SentinelRow } from './types.ts';

type RedisMember = ProbedMember<RedisProbeResult>;
/**
 * `reading.value` is the Sentinel's last answer, however old. `status` is the same answer, or null once it is too old
 * to trust. `presence` is `current` while the Sentinel answers on time.
 */
type SentinelNode = MemberWithAvailability<ProbedMember<SentinelProbeResult>>;
/** One Sentinel's view of this stack's master. */
type MasterView = {
  readonly node: SentinelNode;
  /** Null if the Sentinel does not monitor the master. */
  readonly master: SentinelMaster | null;
  /** The master's member name, or its address if it is not a member. */
  readonly reportedMaster: string | null;
  /** The replicas that the Sentinel knows but does not list, because they have `replica-announced no`. */
  readonly hiddenReplicas: readonly string[];
};

/** The Sentinels' consensus, on which the Redis verdict is based. */
export type SentinelConsensus = {
  /** The name under which the Sentinels monitor the master, such as `mymaster`. A failover does not change it. */
  readonly masterName: string | null;
  /** The master that most responding Sentinels report: its member name, or its address if it is not a member. */
  readonly master: string | null;
  /** Whether enough Sentinels are available to run a failover. */
  readonly canElect: boolean;
  /** If too few Sentinels are left for an election, one that can force a failover. */
  readonly survivor?: string | undefined;
  /** What keeps running Sentinels from hearing each other, and so from electing. */
  readonly obstacle: Finding | null;
  /** The members that a Sentinel would not promote, because it does not know them as replicas or considers them down. */
  readonly unusableReplicas: readonly string[];
  /** Whether a quorum agrees that the master is down (o_down). One Sentinel's own opinion is called s_down. */
  readonly odown: boolean;
  /** How many Sentinels consider the master down, and how many must agree on that. */
  readonly sdownCount: number;
  readonly quorum: number;
  /** The longest down-after-milliseconds. */
  readonly downAfterMs: number;
  /** If the master is o_down and no failover is running, the longest wait in ms until the next attempt; otherwise null. */
  readonly nextAttemptMs: number | null;
};

/** Builds the Sentinel report, the consensus and the reasons for the verdict. Returns null if there are no Sentinels. */
export function assessSentinel(
  snapshot: Snapshot,
): { report: SentinelReport; consensus: SentinelConsensus; reasons: readonly Finding[] } | null {
  if (snapshot.sentinel === null || snapshot.sentinel.length === 0) return null;

  const redis = snapshot.redis ?? [];
  const nodes = addMemberAvailability(snapshot.sentinel, snapshot);
  const masterName = findCommonMasterName(nodes, redis);
  const views = nodes.map((node) => buildMasterView(node, masterName, redis));
  const current = views.filter((view) => view.node.presence === 'current');
  // If no Sentinel answers on time, fall back to those whose answer is merely overdue.
  const trustedViews = current.length > 0 ? current : views.filter((view) => view.node.status !== null);
  const master = mostFrequent(trustedViews.map((view) => view.reportedMaster))?.value ?? null;
  const agreeing = current.filter((view) => view.master !== null && view.reportedMaster === master);
  const identityProblem = findIdentityProblem(nodes);
  // A Sentinel with a duplicate id or a wrong address is not heard by the others, and so has no vote.
  const heard = agreeing.filter(({ node }) => !listLostVoters(identityProblem).includes(node.name));
  const votes = countVotes(nodes, trustedViews, heard, snapshot);
  const { size, needed, majority, voters, canLose, hasLostQuorum } = votes;

  // Stale peers are Sentinels that no longer exist, but that the others still count towards the majority.
  const staleCount = Math.max(0, ...current.map((view) => countStalePeers(view.master, snapshot)));
  const sizeWithoutStale = size - staleCount;
  const observed = [
    ...quorumReasons(nodes, current, votes),
    ...memberProblemReasons(nodes, {
      system: 'sentinel',
      role: () => null,
      isSystemUnknown: current.length === 0,
      canLose: hasLostQuorum || current.length === 0 ? null : canLose,
      groupName: 'the Sentinels',
    }),
    ...disagreementReasons(current),
    ...masterReasons(current, master, redis),
    ...peerReasons(current, sizeWithoutStale, redis),
    ...undiscoveredReplicaReasons(current, redis),
  ];
  const wouldElectWithoutStale = voters.length >= Math.max(needed, majorityOf(sizeWithoutStale));
  const stalePeerFinding = findStalePeers(current, snapshot);
  const reasonsWithStalePeers = withStalePeers(observed, stalePeerFinding, wouldElectWithoutStale);
  const reasons = withIdentityProblem(reasonsWithStalePeers, identityProblem);

  const report: SentinelReport = {
    verdict: hasLostQuorum ? 'down' : findWorstLevel(reasons),
    quorum: { size, needed, majority, healthy: voters.length, canLose },
    tilt: current.some((view) => view.node.status?.tilt === true),
    members: views.map((view) => buildRow(view, snapshot.at)),
  };

  const odown = agreeing.some((view) => view.master?.odown === true);
  const hasUnheardSentinel = heard.length < agreeing.length;
  const consensus: SentinelConsensus = {
    masterName,
    master,
    canElect: votes.canElect,
    survivor: hasLostQuorum ? voters[0]?.node.name : undefined,
    obstacle: hasUnheardSentinel && !votes.canElect ? identityProblem : null,
    unusableReplicas: redis
      .map(({ name }) => name)
      .filter((name) => voters.some((view) => !canPromote(view, name, redis))),
    odown,
    nextAttemptMs: odown ? longestRetryDelayMs(current) : null,
    sdownCount: agreeing.filter((view) => view.master?.sdown === true).length,
    quorum: needed,
    downAfterMs: Math.max(0, ...current.map((view) => view.master?.downAfterMs ?? 0)),
  };
  return { report, consensus, reasons };
}

/** Adds the finding about stale peers. It is the cause of a lost quorum if the votes would suffice without them. */
function withStalePeers(reasons: readonly Finding[], stale: Finding | null, wouldElect: boolean): readonly Finding[] {
  if (stale === null) return reasons;
  if (!wouldElect || stale.level === 'ok') return [stale, ...reasons];

  const cause = { code: stale.code };
  const isAboutQuorum = ({ code }: Finding) => code === 'sentinel.no-quorum' || code === 'sentinel.quorum-check-failed';
  return [stale, ...reasons.map((reason) => (isAboutQuorum(reason) ? { ...reason, cause } : reason))];
}

type VoteCount = {
  /** The number of Sentinels, including peers that only they know. */
  readonly size: number;
  /** The configured quorum. */
  readonly needed: number;
  readonly majority: number;
  /** A failover needs both the configured quorum and a majority. */
  readonly requiredVotes: number;
  readonly voters: readonly MasterView[];
  readonly canElect: boolean;
  readonly canLose: number;
  /** Not the opposite of `canElect`: both are false while too many Sentinels are merely silent. */
  readonly hasLostQuorum: boolean;
};

function countVotes(
  nodes: readonly SentinelNode[],
  trustedViews: readonly MasterView[],
  heard: readonly MasterView[],
  snapshot: Snapshot,
): VoteCount {
  const reportedSizes = trustedViews.map((view) => 1 + (view.master?.sentinels.length ?? 0)); // itself and its peers
  const size = Math.max(nodes.length, ...reportedSizes);
  const majority = majorityOf(size);
  const needed = mostFrequent(trustedViews.map((view) => view.master?.quorum ?? null))?.value ?? majority;
  // A Sentinel in TILT mode has stalled or seen its clock jump, and does not act until that mode ends.
  const voters = heard.filter(
    ({ node }) => !node.status?.tilt && !hasFailoverObstacle(snapshot, 'sentinel', node.name),
  );
  const requiredVotes = Math.max(needed, majority);

  // paws-top may reach Sentinels that cannot reach each other, so their own count (CKQUORUM) decides too.
  const canElect = voters.length >= requiredVotes && voters.some((view) => !hasFailedQuorumCheck(view));
  const canLose = canElect ? spareVotes(voters.length, requiredVotes) : 0;
  const hasLostQuorum = isQuorumLost(nodes, voters.length, size, requiredVotes);
  return { size, needed, majority, requiredVotes, voters, canElect, canLose, hasLostQuorum };
}

/** `usable` is the reply to SENTINEL CKQUORUM. A missing reply is not a failure. */
const hasFailedQuorumCheck = ({ master }: MasterView): boolean => master?.usable?.ok === false;

function quorumReasons(
  nodes: readonly SentinelNode[],
  current: readonly MasterView[],
  { hasLostQuorum, voters, size, requiredVotes }: VoteCount,
): readonly Finding[] {
  // Clients ask a Sentinel for the master's address before they connect (redis.io, "Sentinel client spec").
  if (nodes.every(isKnownDown)) {
    const text = 'no Sentinel is available, so new clients cannot find the master, and there is no failover';
    return [createReason('sentinel.no-quorum', 'down', null, text)];
  }
  if (hasLostQuorum) {
    const votes = `${voters.length} of ${size} available, ${requiredVotes} required`;
    return [degraded('sentinel.no-quorum', `Sentinels cannot fail over: ${votes}`)];
  }
  if (current.length > 0 || nodes.every(isStartingOrPending)) return [];

  const text = 'no Sentinel is responding, so the quorum is unknown';
  return [createReason('sentinel.state-unknown', 'unknown', null, text)];
}

function canPromote({ master, hiddenReplicas }: MasterView, name: string, redis: readonly RedisMember[]): boolean {
  if (hiddenReplicas.includes(name)) return true;
  if (master === null) return false;
  return master.replicas.some(({ sdown, address }) => !sdown && findMemberByAddress(redis, address)?.name === name);
}

/** After a failed failover, Sentinels wait for twice the timeout (sentinel.c, sentinelStartFailoverIfNeeded). */
function longestRetryDelayMs(current: readonly MasterView[]): number | null {
  if (current.some((view) => view.master?.failoverInProgress === true)) return null;

  const timeouts = current.map((view) => view.master?.failoverTimeoutMs).filter((timeoutMs) => timeoutMs != null);
  return timeouts.length > 0 ? 2 * Math.max(...timeouts) : null;
}

/** Names the step at which an overdue failover is stuck. */
export function describeStuckFailover({ sdownCount, quorum, odown, nextAttemptMs }: SentinelConsensus): string {
  if (nextAttemptMs !== null)
    return `the Sentinels have not promoted a replica and will retry within ${formatDuration(nextAttemptMs)}`;
  if (odown) return 'the failover is overdue: a Sentinel has started it, but no replica has become master';
  const detection = `the failover is overdue: ${plural(sdownCount, 'Sentinel')} detected the failure (quorum ${quorum})`;
  return sdownCount < quorum ? detection : `${detection}, but they cannot ask each other to agree on it`;
}

/** The master name that most Sentinels monitor, preferring masters whose address belongs to a member of this stack. */
function findCommonMasterName(nodes: readonly SentinelNode[], redis: readonly RedisMember[]): string | null {
  const masters = nodes.flatMap((node) => node.reading.value?.masters ?? []);
  const ours = masters.filter((master) => findMemberByAddress(redis, master.address) !== null);
  return mostFrequent((ours.length > 0 ? ours : masters).map((master) => master.name))?.value ?? null;
}

function buildMasterView(node: SentinelNode, masterName: string | null, redis: readonly RedisMember[]): MasterView {
  const master = node.reading.value?.masters.find((entry) => entry.name === masterName) ?? null;
  const reportedMaster = master === null ? null : (findMemberByAddress(redis, master.address)?.name ?? master.address);
  return { node, master, reportedMaster, hiddenReplicas: findHiddenReplicas(master, redis) };
}

/** SENTINEL REPLICAS omits an unannounced replica, so only the count shows that it is known (redis/redis#8653). */
function findHiddenReplicas(master: SentinelMaster | null, redis: readonly RedisMember[]): readonly string[] {
  if (master === null) return [];

  const isListed = (member: RedisMember): boolean =>
    master.replicas.some(({ address }) => findMemberByAddress(redis, address) === member);
  const hidden = redis.filter((member) => member.reading.value?.isUnannounced && !isListed(member));
  const areAllCounted = master.replicaCount >= master.replicas.length + hidden.length;
  return areAllCounted ? hidden.map(({ name }) => name) : [];
}

/** Whether the quorum is definitely lost: too many Sentinels are down, or too many responding ones cannot act. */
function isQuorumLost(nodes: readonly SentinelNode[], voters: number, size: number, requiredVotes: number): boolean {
  const unableCount = nodes.filter((node) => isKnownDown(node) || node.status?.tilt === true).length;
  if (size - unableCount < requiredVotes) return true;
  const isEveryStateKnown = nodes.every((node) => node.presence === 'current' || isKnownDown(node));
  return isEveryStateKnown && voters < requiredVotes;
}

const degraded = (code: FindingCode, text: string, member: string | null = null): Finding =>
  createReason(code, 'degraded', member, text);

/** Joins names and a verb that agrees with them: `a reports`, `a and b report`. */
const withVerb = (names: readonly string[], verb: string): string =>
  `${formatList(names)} ${verb}${names.length > 1 ? '' : 's'}`;

const nameOf = ({ node }: MasterView): string => node.name;

function disagreementReasons(current: readonly MasterView[]): readonly Finding[] {
  const groups = Map.groupBy(current, (view) => view.reportedMaster);
  groups.delete(null);
  if (groups.size < 2) return [];
  const descriptions = [...groups].map(([master, views]) => `${withVerb(views.map(nameOf), 'report')} ${master}`);
  const text = `Sentinels disagree on the master: ${descriptions.join('; ')}`;
  const name = current.find(({ master }) => master !== null)?.master?.name ?? 'NAME';
  const fix = `This is normal for a few seconds after a failover; if it lasts, compare \`SENTINEL MASTER ${quoteForRedis(name)}\` on each.`;
  return [createReason('sentinel.leader-disagreement', 'degraded', null, text, fix)];
}

/** Reports problems with the master or with the Sentinels themselves, according to the responding Sentinels. */
function masterReasons(
  current: readonly MasterView[],
  master: string | null,
  redis: readonly RedisMember[],
): Finding[] {
  const namesWhere = (test: (view: MasterView) => boolean) => current.filter(test).map(nameOf);
  const tilted = namesWhere((view) => view.node.status?.tilt === true);
  const withoutMaster = namesWhere((view) => view.master === null);
  const sdown = namesWhere((view) => view.reportedMaster === master && view.master?.sdown === true);
  const odown = current.some((view) => view.reportedMaster === master && view.master?.odown === true);
  const isMasterReachable = redis.some((member) => member.name === master && member.reading.status === 'ok');
  const note = isMasterReachable ? ', although paws-top can reach it' : '';
  const failover = current.find((view) => view.master?.failoverInProgress === true)?.master;
  const withoutQuorum = current.find(hasFailedQuorumCheck);

  const reasons: Finding[] = [];
  const add = (code: FindingCode, text: string) => reasons.push(degraded(code, text));
  if (tilted.length > 0) {
    const text = `${formatList(tilted)} entered TILT mode, which suspends failovers for at least 30 s`;
    reasons.push({ ...degraded('sentinel.tilt', text), members: tilted });
  }
  if (withoutMaster.length > 0) add('sentinel.not-monitoring', `${withVerb(withoutMaster, 'monitor')} no master`);
  if (odown) add('sentinel.odown', `Sentinels agree that ${master} is down (o_down)${note}`);
  else if (sdown.length > 0) add('sentinel.sdown', `${withVerb(sdown, 'report')} ${master} as down (s_down)${note}`);
  if (failover) add('sentinel.failover-in-progress', `a failover of ${failover.name} is in progress`);
  const isMasterReportedDown = odown || sdown.length > 0;
  if (withoutQuorum?.master?.usable && !isMasterReportedDown)
    add(
      'sentinel.quorum-check-failed',
      `${nameOf(withoutQuorum)} cannot fail over: ${withoutQuorum.master.usable.text}`,
    );
  return reasons;
}

/** Reports Sentinels that do not know all their peers, and replicas that we can reach but a Sentinel cannot. */
function peerReasons(current: readonly MasterView[], size: number, redis: readonly RedisMember[]): readonly Finding[] {
  const undiscovered = current.flatMap(({ node, master }) => {
    if (master === null) return [];

    const peerCount = master.sentinels.length;
    if (peerCount >= size - 1) return [];
    const text = `${node.name} has discovered only ${peerCount} of ${plural(size - 1, 'other Sentinel')}`;
    return [degraded('sentinel.undiscovered-peer', text, node.name)];
  });
  const unreachable = redis.flatMap((member) => {
    if (member.reading.status !== 'ok') return [];

    const isFlagged = (peer: SentinelPeer) =>
      peer.sdown && findMemberByAddress(redis, peer.address)?.name === member.name;
    const reporters = current.filter(({ master }) => master?.replicas.some(isFlagged)).map(nameOf);
    if (reporters.length === 0) return [];

    const text = `${formatList(reporters)} cannot reach ${member.name} (s_down), although paws-top can`;
    return [degraded('sentinel.replica-unreachable', text, member.name)];
  });
  return [...undiscovered, ...unreachable];
}

/**
 * Reports replicas that a Sentinel has not discovered and so cannot promote. This is briefly normal after the first
 * start: it finds them in the master's INFO, polled every 10 s (redis src/sentinel.c, SENTINEL_INFO_PERIOD).
 */
function undiscoveredReplicaReasons(current: readonly MasterView[], redis: readonly RedisMember[]): readonly Finding[] {
  const streaming = redis.filter(
    ({ reading: { status, value } }) => status === 'ok' && value?.role === 'slave' && value.link === 'up',
  );
  return current.flatMap(({ node, master, reportedMaster, hiddenReplicas }) => {
    if (master === null) return [];

    const listed = master.replicas.map(({ address }) => findMemberByAddress(redis, address)?.name);
    const known = [...listed, ...hiddenReplicas, reportedMaster];
    const follows = ({ reading: { value } }: RedisMember) =>
      findMemberByAddress(redis, value?.masterAddress ?? null)?.name === reportedMaster;
    const undiscovered = streaming
      .filter((replica) => follows(replica) && !known.includes(replica.name))
      .map(({ name }) => name);
    if (undiscovered.length === 0) return [];

    // An undiscovered replica may announce a wrong address. The Sentinel then lists a replica there, as unreachable.
    const stray = master.replicas.find(({ sdown, address }) => sdown && findMemberByAddress(redis, address) === null);
    const hint =
      stray === undefined
        ? ''
        : `; it cannot reach a replica at ${sanitizeLine(stray.address)}: check replica-announce-ip`;
    const pronoun = undiscovered.length > 1 ? 'them' : 'it';
    const text = `${node.name} has not discovered ${formatList(undiscovered)} yet and cannot promote ${pronoun}${hint}`;
    const fix =
      stray &&
      `If this lasts, set replica-announce-ip on ${formatList(undiscovered)} to an address that the Sentinels reach, or remove it.`;
    return [createReason('sentinel.undiscovered-replica', 'degraded', node.name, text, fix)];
  });
}

function buildRow({ node, master, reportedMaster }: MasterView, now: number): SentinelRow {
  return {
    ...commonRowFields(node, now),
    masterSeen: reportedMaster,
    sdown: master?.sdown ?? null,
    odown: master?.odown ?? null,
    epoch: master?.configEpoch ?? null,
    tilt: node.reading.value?.tilt ?? null,
    latencyMs: node.reading.roundTripMs ?? node.reading.tookMs,
  };
}

/** Lists the addresses that the responding Sentinels give to clients. */
export function listReportedMasters(snapshot: Snapshot): readonly string[] {
  const nodes = addMemberAvailability(snapshot.sentinel ?? [], snapshot);
  return nodes.flatMap(({ status }) => status?.masters ?? []).map(({ address }) => address);
}

export type SentinelTimeouts = { readonly downAfterMs: number; readonly failoverTimeoutMs: number };

/** The Sentinels' timeouts for the master, taking the longest where they differ. Null if no Sentinel reports them. */
export function longestSentinelTimeouts({ snapshot, report }: StackState): SentinelTimeouts | null {
  const masters = (snapshot.sentinel ?? [])
    .map(({ reading }) => reading.value?.masters.find(({ name }) => name === report.redis?.masterName))
    .filter((master) => master !== undefined);
  if (masters.length === 0) return null;
  return {
    downAfterMs: Math.max(...masters.map((master) => master.downAfterMs)),
    failoverTimeoutMs: Math.max(...masters.map((master) => master.failoverTimeoutMs)),
  };
}

/**
 * Estimates when the Sentinels will mark a failed master as down. Null if the master has not failed, if they have
 * marked it already, or if they lack a quorum.
 */
export function findSentinelWait(state: StackState): FailoverWait | null {
  const { snapshot, report } = state;
  const { reasons } = report.verdict;
  if (reasons.some(({ code }) => code === 'sentinel.odown' || code === 'sentinel.no-quorum')) return null;

  const down = reasons.find(({ code }) => code === 'redis.leader-down');
  const master = snapshot.redis?.find(({ name }) => name === (down?.member ?? report.redis?.master));
  const timeouts = longestSentinelTimeouts(state);
  if (master === undefined || timeouts === null) return null;

  const failedAt = findFailureTime(master, snapshot);
  if (failedAt === null) return null;
  const event = `the Sentinels mark ${master.name} down`;
  return { timer: 'detection', event, failedAt, estimatedEndAt: failedAt + timeouts.downAfterMs };
}
