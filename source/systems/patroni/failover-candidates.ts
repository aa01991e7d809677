/**
 * Decides which replicas Patroni could promote. `nodes` hold the members' answers, and `members` their report rows, in
 * the same order. A node's `presence` is `current` if it answered recently. The DCS is the store, such as etcd, that
 * holds the leader key.
 */

import { formatBytes, formatList, sanitizeLine } from '../../base/format.ts';
import { shell } from '../../base/quoting.ts';
import type { Advice, Finding } from '../../model/finding.ts';
import { createReason, noCandidateReasons } from '../../model/member-reasons.ts';
import { isKnownDown, isStartingOrPending } from '../../model/presence.ts';
import { patroniRiskyFixes } from '../advice/risky-fixes/patroni.ts';
import { parseSyncStandbyNames } from '../postgres/index.ts';
import { isCutOffFromDcs, type PatroniNode, reportsPrimary } from './leader.ts';
import { isStreaming, isSyncRole } from './rows.ts';
import { scopeOf } from './setting-places.ts';
import type { PatroniClusterView, PatroniReport, PatroniRow } from './types.ts';

type FailoverRules = { readonly syncMode: PatroniReport['syncMode']; readonly maximumLagBytes: number };

/** How long a replica must be cut off from the DCS to be reported. Shorter gaps occur whenever an etcd member fails. */
const minDcsSilenceMs = 10_000;

/** Whether the member is tagged nofailover. Patroni treats failover_priority 0 the same way (patroni/tags.py). */
export const hasNofailoverTag = ({ tags }: Pick<PatroniRow, 'tags'>): boolean =>
  tags.nofailover === true || Number(tags.failover_priority ?? 1) <= 0;

/**
 * Returns a replica's lag as Patroni measures it for failover: from the received or replayed position, whichever is
 * later (patroni/ha.py, is_lagging). Uses the reported lag if that is lower or the leader is gone, because two members
 * are never sampled at the same moment.
 */
function measureFailoverLag({ status }: PatroniNode, { lagBytes }: PatroniRow, leader: PatroniNode | null): number {
  const leaderLsn = leader?.status?.receivedLsn ?? null;
  const memberLsn = Math.max(status?.receivedLsn ?? 0, status?.replayedLsn ?? 0);
  const reportedLag = lagBytes ?? 0;
  if (leaderLsn === null || memberLsn === 0) return reportedLag;
  return Math.min(reportedLag, leaderLsn - memberLsn);
}

/**
 * Returns a malfunction that keeps a replica from being promoted (patroni/ha.py, is_healthiest_node), or null. A
 * replica that is not registered in the DCS cannot write to it, and so could not take the leader key.
 */
function findPromotionObstacle(
  { status }: PatroniNode,
  leader: PatroniNode | null,
): { why: string; fix: string } | null {
  if (status?.isWatchdogFailed) {
    const fix = 'Give the member a watchdog device that it can open, which watchdog.mode requires, and restart Patroni';
    return { why: 'its watchdog is required but cannot be used', fix };
  }

  // The remaining checks compare the replica with the leader's view of the DCS, and are skipped without that view.
  const leaderView = leader?.presence === 'current' ? leader.status?.cluster : null;
  if (!status?.name || leaderView == null) return null;

  const fix = "Read the member's log, and check its DCS addresses, credentials and permissions";
  // Each member reports when it last reached the DCS, so the replica's silence is measured against the leader's time.
  const unseenMs = (leader?.status?.dcsLastSeen ?? 0) - (status.dcsLastSeen ?? 0);
  if (isCutOffFromDcs(status) && unseenMs >= minDcsSilenceMs) return { why: 'it cannot reach the DCS', fix };

  const isRegistered = isListedIn(leaderView, status.name) || isListedIn(status.cluster, status.name);
  return isRegistered ? null : { why: 'it is not registered in the DCS', fix };
}

const isListedIn = (view: PatroniClusterView | null, member: string): boolean =>
  view?.members.some(({ name }) => name === member) === true;

/** Reports the streaming replicas that cannot be promoted. Deliberate settings are notes, unless they leave no candidate. */
export function promotionReasons(
  nodes: readonly PatroniNode[],
  members: readonly PatroniRow[],
  leader: PatroniNode | null,
  isDcsLost: boolean,
): readonly Finding[] {
  // The check that all replicas are tagged runs only while the leader answers.
  const replicas = leader?.presence === 'current' ? members.filter(({ name }) => name !== leader.name) : [];
  return [...taggedReplicaReasons(replicas, nodes), ...replicaPromotionReasons(nodes, members, leader, isDcsLost)];
}

/** Reports a cluster whose replicas are all tagged nofailover. */
function taggedReplicaReasons(
  replicas: readonly Pick<PatroniRow, 'name' | 'tags'>[],
  nodes: readonly PatroniNode[],
): readonly Finding[] {
  const exclusions = replicas.map((row) => ({
    name: row.name,
    setting: hasNofailoverTag(row) ? 'nofailover is set' : null,
  }));
  const [only, ...others] = nodes.filter(({ status }) => status?.role === 'replica');
  const command = shell`patronictl reload ${scopeOf(nodes)} ${(others.length === 0 && only?.status?.name) || 'MEMBER'}`;
  const fix = `Remove the nofailover tag from the configuration of a replica and reload it: ${command}.`;
  return noCandidateReasons('patroni', exclusions, fix);
}

/** For each responsive replica, returns a note on its deliberate restrictions, and a finding if a malfunction rules it out. */
function replicaPromotionReasons(
  nodes: readonly PatroniNode[],
  members: readonly PatroniRow[],
  leader: PatroniNode | null,
  isDcsLost: boolean,
): readonly Finding[] {
  return nodes.flatMap((node, index): Finding[] => {
    const { name, presence, status, database } = node;
    if (node === leader || presence !== 'current' || reportsPrimary(status)) return [];

    const isTagged = hasNofailoverTag(members[index] ?? { tags: {} });
    const delay = database.status?.applyDelay;
    const restrictions: string[] = [];
    if (delay !== undefined) restrictions.push(`delayed by ${sanitizeLine(delay)} (recovery_min_apply_delay)`);
    if (isTagged) restrictions.push('excluded from failovers by its tags');

    const notes: Finding[] = [];
    if (restrictions.length > 0)
      notes.push(createReason('patroni.restricted-replica', 'ok', name, `${name} is ${formatList(restrictions)}`));
    if (isTagged) return notes;

    const canCompareWithLeader = !isDcsLost && isStreaming(node, leader);
    const obstacle = findPromotionObstacle(node, canCompareWithLeader ? leader : null);
    if (obstacle === null) return notes;

    const text = `${name} cannot be promoted: ${obstacle.why}`;
    const reason = createReason('patroni.failover-obstacle', 'degraded', name, text);
    return [...notes, { ...reason, fix: obstacle.fix }];
  });
}

type NodeWithRow = { readonly node: PatroniNode; readonly row: PatroniRow };

/** `rows` are in the order of `nodes`. */
function pairWithRows(nodes: readonly PatroniNode[], rows: readonly PatroniRow[]): readonly NodeWithRow[] {
  const pairs: NodeWithRow[] = [];
  for (const [index, node] of nodes.entries()) {
    const row = rows[index];
    if (row !== undefined) pairs.push({ node, row });
  }
  return pairs;
}

const isStreamingReplica = (node: PatroniNode, leader: PatroniNode): boolean =>
  node !== leader && node.presence === 'current' && isStreaming(node, leader);

/** Returns a reason if every replica that could take over lags by more than maximum_lag_on_failover. */
export function failoverLagReasons(
  nodes: readonly PatroniNode[],
  members: readonly PatroniRow[],
  leader: PatroniNode,
  maximumLagBytes: number,
): readonly Finding[] {
  const lags = pairWithRows(nodes, members)
    .filter(({ node, row }) => isStreamingReplica(node, leader) && !hasNofailoverTag(row))
    .map(({ node, row }) => ({ name: node.name, bytes: measureFailoverLag(node, row, leader) }));
  if (lags.length === 0 || lags.some(({ bytes }) => bytes <= maximumLagBytes)) return [];

  const behind = formatList(lags.map(({ name, bytes }) => `${name} is ${formatBytes(bytes)} behind`));
  const text = `no replica can be promoted: ${behind}, and maximum_lag_on_failover is ${formatBytes(maximumLagBytes)}`;
  const reason = createReason('patroni.failover-obstacle', 'degraded', null, text);
  return [{ ...reason, fix: 'Find out why the replicas receive WAL slowly: select * from pg_stat_replication' }];
}

/** Whether Patroni would promote the replica, not considering synchronous mode. */
const isFailoverCandidate = (node: PatroniNode, row: PatroniRow, leader: PatroniNode, maxLagBytes: number): boolean =>
  !hasNofailoverTag(row) &&
  findPromotionObstacle(node, leader) === null &&
  measureFailoverLag(node, row, leader) <= maxLagBytes;

/**
 * Explains why no responsive replica can replace a lost leader, and what to do, as a sentence fragment; null if one
 * can. In synchronous mode only the last leader or its sync standby is eligible (patroni/ha.py, is_healthiest_node).
 */
export function noFailoverCandidateReason(
  nodes: readonly PatroniNode[],
  members: readonly PatroniRow[],
  { syncMode, maximumLagBytes }: FailoverRules,
): string | null {
  const nonPrimaries = pairWithRows(nodes, members).filter(
    ({ node }) => node.presence === 'current' && !reportsPrimary(node.status),
  );
  const replicas = nonPrimaries.filter(({ node }) => !isUninitialised(node));
  // A member that is still starting may be the last leader, and reports no role or lag that could rule it out.
  const isAnyStarting = nodes.some((node) => isStartingOrPending(node) || node.status?.state === 'starting');
  if (replicas.length === 0 || isAnyStarting) return null;

  const names = formatList(replicas.map(({ node }) => node.name));
  const scope = sanitizeLine(replicas[0]?.node.status?.scope || 'CLUSTER');
  if (replicas.every(({ row }) => hasNofailoverTag(row)))
    return `no failover candidate: nofailover is set on ${names}; remove the tag from the configuration and run ${shell`patronictl reload ${scope}`}`;

  const stopped = nodes.filter(({ presence }) => presence === 'gone').map(({ name }) => name);
  const firstStep = stopped.length > 0 ? `start ${formatList(stopped)}` : 'wait for the last leader';
  const remedy = `${firstStep}. ${adviseFailover(replicas, nodes).fix}`;
  const exclusions = replicas.map((replica) => findExclusion(replica, maximumLagBytes));
  if (exclusions.every((exclusion) => exclusion !== null)) {
    const isAnyLagging = exclusions.some(({ cause }) => cause === 'lag');
    const limit = isAnyLagging ? ` (maximum_lag_on_failover is ${formatBytes(maximumLagBytes)})` : '';
    return `no failover candidate: ${formatList(exclusions.map(({ text }) => text))}${limit}; ${remedy}`;
  }

  const hasSyncStandby = replicas.some(({ node }) => node.status?.syncStandby === true);
  // If every member answers as a replica, the last leader is among them and may lead again.
  const isLastLeaderBack = nonPrimaries.length === nodes.length;
  if (syncMode !== 'on' || hasSyncStandby || isLastLeaderBack) return null;
  return `only the last leader or its sync standby can be promoted, not ${names}; ${remedy}`;
}

/** Whether the member has no usable data directory. It then cannot lead, whatever role the DCS still records for it. */
const isUninitialised = ({ presence, status }: PatroniNode): boolean =>
  presence === 'current' && status?.role === 'uninitialized';

/** Advises a manual failover to the replica with the least lag, among those that Patroni would accept. */
function adviseFailover(replicas: readonly NodeWithRow[], nodes: readonly PatroniNode[]): Advice {
  const [best] = replicas
    .filter(({ node, row }) => !hasNofailoverTag(row) && !node.status?.isWatchdogFailed)
    .toSorted((a, b) => (a.row.lagBytes ?? Infinity) - (b.row.lagBytes ?? Infinity));
  const others = nodes.filter((node) => !replicas.some((replica) => replica.node === node));
  return patroniRiskyFixes.failOver.advise({
    candidate: best && sanitizeLine(best.node.status?.name || best.node.name),
    areOthersDown: others.every((node) => isKnownDown(node) || isUninitialised(node)),
  });
}

type Exclusion = { readonly cause: 'tag' | 'watchdog' | 'lag'; readonly text: string };

/** Returns what keeps a replica from replacing a lost leader, not considering synchronous mode. */
function findExclusion({ node, row }: NodeWithRow, maximumLagBytes: number): Exclusion | null {
  if (hasNofailoverTag(row)) return { cause: 'tag', text: `${node.name} is tagged nofailover` };
  if (node.status?.isWatchdogFailed) return { cause: 'watchdog', text: `${node.name} has no usable watchdog` };

  const lag = measureFailoverLag(node, row, null);
  return lag > maximumLagBytes ? { cause: 'lag', text: `${node.name} is ${formatBytes(lag)} behind` } : null;
}

/**
 * Returns how many members the cluster can lose and still have a writable primary. This function counts the candidates,
 * and `patroniFailureTolerance` does the arithmetic.
 */
export function failureTolerance(
  nodes: readonly PatroniNode[],
  leader: PatroniNode,
  members: readonly PatroniRow[],
  { syncMode: mode, maximumLagBytes, strict }: FailoverRules & { readonly strict: boolean },
  hasObstacle: (member: string) => boolean,
): number {
  const candidates = pairWithRows(nodes, members)
    .filter(
      ({ node, row }) => isStreamingReplica(node, leader) && isFailoverCandidate(node, row, leader, maximumLagBytes),
    )
    .map(({ row }) => row);
  const syncStandbys = candidates.filter((entry) => isSyncRole(entry.role));
  const promotable = mode === 'on' || mode === 'quorum' ? syncStandbys : candidates;
  // Patroni may promote a candidate in which paws-top has found a problem, so assume that the failover fails.
  if (promotable.some(({ name }) => hasObstacle(name))) return 0;

  const syncCandidates = syncStandbys.length;
  const setting = parseSyncStandbyNames(leader.postgres.value?.synchronousStandbyNames ?? '');
  const voters = members.filter((entry) => entry.role === 'quorum_standby').length;
  // `ANY 2 (a, b, c)` means 2 of 3. If the leader's setting is not of that form, one confirmation is assumed.
  const quorum =
    setting.mode === 'quorum' ? { needed: setting.needed, of: setting.names.length } : { needed: 1, of: voters };
  return patroniFailureTolerance({ mode, candidates: candidates.length, syncCandidates, quorum, strict });
}

/** The inputs that decide whether a Patroni cluster can elect a new leader. Only responsive members are counted. */
export type PatroniFailoverInputs = {
  readonly mode: 'off' | 'on' | 'quorum' | null;
  /** Failover candidates: streaming replicas that may be promoted and are within the lag limit. */
  readonly candidates: number;
  /** The number of candidates that are synchronous standbys. */
  readonly syncCandidates: number;
  /** In quorum mode: how many standbys must confirm a commit, and out of how many. */
  readonly quorum: { readonly needed: number; readonly of: number };
  /** Strict mode: the leader blocks writes while no synchronous standby is available. */
  readonly strict: boolean;
};

/**
 * Returns how many members a Patroni cluster can lose at once (Patroni docs, replication_modes.rst). In asynchronous
 * mode, any candidate can be promoted; in synchronous mode, only a sync standby can. In quorum mode, a candidate needs
 * `of - needed` other voters. In strict mode, one more standby must remain to confirm commits.
 */
export function patroniFailureTolerance(inputs: PatroniFailoverInputs): number {
  const { mode, candidates, syncCandidates, quorum, strict } = inputs;
  if (mode !== 'on' && mode !== 'quorum') return candidates;

  const otherVotersNeeded = mode === 'quorum' ? Math.max(0, quorum.of - quorum.needed) : 0;
  const electable = syncCandidates - otherVotersNeeded;
  return Math.max(0, strict ? Math.min(electable, candidates - 1) : electable);
}
