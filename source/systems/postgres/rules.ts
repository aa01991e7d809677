/**
 * Judges a PostgreSQL cluster without Patroni, starting at `assessPostgres`. A "manager" is a failover program such as
 * repmgr, and a "provider" is a managed service such as RDS. A problem of the level `ok` is only a note.
 *
 * A node is one server. Its `reading.value` is its last poll result, however old, and tells what the server was. Its
 * `status` is the same result, but null once that is too old to be trusted. Its `presence` is `current` if it answers,
 * and `gone` if its container is stopped or paused.
 */

import { formatBytes, formatElapsed, formatList, plural, sanitizeLine } from '../../base/format.ts';
import { describeUnacknowledgedWrites, unwrittenMsField } from '../../base/heartbeat.ts';
import { findWorstLevel, type Level } from '../../base/levels.ts';
import { findMemberByAddress } from '../../base/members.ts';
import { filterReadAtSameTime } from '../../base/reading.ts';
import { describeTolerance, findKnownTolerance, majorityOf } from '../../base/tolerance.ts';
import type { Finding } from '../../model/finding.ts';
import { withFix } from '../../model/finding.ts';
import {
  createReason,
  hasFailoverObstacle,
  memberProblemReasons,
  nameWithRole,
  noCandidateReasons,
  unreadToleranceReasons,
} from '../../model/member-reasons.ts';
import { addMemberAvailability, describeAllDown, isDisconnected, isKnownDown } from '../../model/presence.ts';
import type { Snapshot } from '../../model/snapshot.ts';
import { type PrimaryUse, postgresRiskyFixes } from '../advice/risky-fixes/postgres.ts';
import { findWriteState } from '../contract/clusters.ts';
import { joinHostPort } from '../find/ports.ts';
import { findPostgresClientProblems, formatClientName } from './client-problems.ts';
import { findUpstreamMember } from './clusters.ts';
import {
  adviseOnManagedSlot,
  applyManagerMonitorState,
  buildPostgresRow,
  findInactiveSlots,
  findOutsideManager,
  findStandbyStream,
  isCascaded,
  isStreaming,
  isStreamUnknown,
  listHiddenStreams,
  listUncheckedNotes,
  type PostgresNode,
  type Problem,
  providerOf,
} from './rows.ts';
import { isOnCommandLine } from './setting-places.ts';
import { assessCommits } from './sync-commits.ts';
import type { PostgresProbeResult, PostgresReport, PostgresServerStatus } from './types.ts';

/** Finds what keeps the primary from accepting writes. `acceptsWrites` is null if no primary answers. */
function assessWrites(
  primary: PostgresNode | null,
  nodes: readonly PostgresNode[],
  snapshot: Snapshot,
): { blocker: Problem | null; acceptsWrites: boolean | null } {
  if (!primary?.status) return { blocker: null, acceptsWrites: null };

  const unacknowledged = describeUnacknowledgedWrites(findWriteState(snapshot, 'postgres', primary.name), snapshot.at);
  const blocker =
    findShutdown(primary.status, snapshot.clients) ??
    findWriteBlocker(primary.status, nodes) ??
    (unacknowledged && { ...unacknowledged, code: 'writes-unacknowledged' });
  return { blocker, acceptsWrites: blocker?.level !== 'down' && unacknowledged === null };
}

/**
 * Builds the report of one cluster and the reasons for its verdict; null if the stack has no such server. `snapshot`
 * has only this cluster's servers (`nodes`), and `stack` those of all clusters (`servers`).
 */
export function assessPostgres(
  snapshot: Snapshot,
  stack: Snapshot,
): { report: PostgresReport; reasons: readonly Finding[] } | null {
  if (!snapshot.postgres?.length) return null;

  const nodes = addMemberAvailability(snapshot.postgres, snapshot).map((node) =>
    applyManagerMonitorState(node, stack.containers),
  );
  const servers = addMemberAvailability(stack.postgres ?? [], stack);
  const primary = findPrimary(nodes);
  const members = nodes.map((node) => buildPostgresRow(node, nodes, primary, snapshot.at));
  const roleOf = (node: PostgresNode) => members[nodes.indexOf(node)]?.role?.replace('_', ' ') ?? null;

  function toReason(node: PostgresNode, { code, level, text, fix, slot }: Problem): Finding {
    const message = sanitizeLine(`${nameWithRole(node.name, roleOf(node))} ${text}`);
    return { ...createReason(`postgres.${code}`, level, node.name, message, fix), ...(slot && { slot }) };
  }

  const { blocker, acceptsWrites } = assessWrites(primary, nodes, snapshot);
  const isServing = primary?.presence === 'current' && blocker?.level !== 'down';
  const isPrimaryLost = primary === null && !nodes.some((node) => mayLeadToPrimary(node, nodes));
  const isSystemUnknown = !isPrimaryLost && nodes.every(({ status }) => status === null);

  const management = describeManagement(nodes, primary, stack);
  const { hasAutomaticFailover, possibleManager } = management;
  const canLoseAtBest = isServing
    ? failureTolerance(primary, nodes, servers, (name) => hasFailoverObstacle(snapshot, 'postgres', name))
    : 0;
  // That the monitor's container runs does not show that it would order a failover.
  const monitor = canLoseAtBest > 0 ? nodes.map(({ status }) => status?.manager?.monitor).find(Boolean) : undefined;
  const tolerance = describeTolerance(canLoseAtBest, monitor && sanitizeLine(`the monitor (${monitor})`));

  const reasons = [...unreadToleranceReasons('postgres', tolerance)];
  if (isPrimaryLost) reasons.push(noPrimaryReason(nodes, possibleManager));
  reasons.push(...splitBrainReasons(nodes, snapshot.intervalMs));
  if (isServing) reasons.push(...excludedStandbyReasons(nodes, primary));
  if (primary !== null && blocker) reasons.push(toReason(primary, blocker));

  const memberReasons = memberProblemReasons(nodes, {
    system: 'postgres',
    role: roleOf,
    isSystemUnknown,
    canLose: isServing && hasAutomaticFailover ? findKnownTolerance(tolerance) : null,
    override: (node) =>
      node === primary && node.status === null
        ? { level: 'unknown', ending: '; it is unknown whether it accepts writes' }
        : null,
  });
  reasons.push(...memberReasons.map((finding) => warnOfFormerPrimary(finding, nodes, primary)));

  const cluster = { nodes, servers, primary, isPrimaryLost, clients: snapshot.clients };
  for (const [index, node] of nodes.entries()) {
    const problems = findNodeProblems(node, members[index]?.lagBytes ?? 0, cluster);
    reasons.push(...problems.map((problem) => toReason(node, problem)));
  }

  const report: PostgresReport = {
    verdict: findWorstLevel(reasons),
    leader: primary?.name ?? null,
    writable: isPrimaryLost ? false : acceptsWrites,
    timeline: primary?.reading.value?.timeline ?? null,
    ...management,
    ...unwrittenMsField(findWriteState(snapshot, 'postgres', primary?.name), snapshot.at),
    ...tolerance,
    members,
  };
  return { report, reasons };
}

function describeManagement(
  nodes: readonly PostgresNode[],
  primary: PostgresNode | null,
  stack: Snapshot,
): Pick<PostgresReport, 'manager' | 'possibleManager' | 'provider' | 'hasAutomaticFailover'> {
  const provider = nodes.map(providerOf).find(Boolean);
  const manager = nodes.map(({ reading }) => reading.value?.manager?.name).find(Boolean) ?? null;
  const possibleManager = manager === null && nodes.length > 1 ? findOutsideManager(stack.containers) : undefined;
  const hasAutomaticFailover = possibleManager === undefined ? detectAutomaticFailover(nodes, primary, provider) : null;
  return {
    manager,
    ...(possibleManager !== undefined && { possibleManager }),
    ...(provider !== undefined && { provider }),
    hasAutomaticFailover,
  };
}

/** Whether a primary may still exist: this server may be a silent primary, or may stream from an unmonitored one. */
function mayLeadToPrimary(node: PostgresNode, nodes: readonly PostgresNode[]): boolean {
  const followsAnotherMember = node.reading.value?.inRecovery === true && findUpstreamMember(node, nodes) !== null;
  if (followsAnotherMember) return false;
  if (node.status === null) return !isKnownDown(node);
  return isStreaming(node, nodes) || isStreamUnknown(node);
}

/** Whether a manager would promote a standby; null if that is unknown. */
function detectAutomaticFailover(
  nodes: readonly PostgresNode[],
  primary: PostgresNode | null,
  provider: string | undefined,
): boolean | null {
  const standbys = nodes.filter(({ reading }) => reading.value?.inRecovery === true);
  const managers = standbys
    .filter((node) => !isCascaded(node, nodes))
    .map(({ reading }) => reading.value?.manager)
    .filter((manager) => manager != null);
  if (managers.some(({ failover }) => failover !== null)) return true;

  // A manager is recognised by shared_preload_libraries, which only a monitoring role may read.
  const mayHaveManager = standbys.some(({ reading }) => reading.value?.lacksMonitorRole && !reading.value.manager);
  const hasUnseenStandbys =
    standbys.length === 0 && primary?.status != null && listHiddenStreams(primary.status).length > 0;
  const primaryManager = primary?.reading.value?.manager;
  const hasManagerWithoutKnownStandbys = standbys.length === 0 && primaryManager?.ownsSlots === true;
  const isUnknown =
    provider !== undefined ||
    primaryManager?.isUnread === true ||
    hasManagerWithoutKnownStandbys ||
    hasUnseenStandbys ||
    mayHaveManager ||
    managers.some(({ unchecked }) => unchecked !== undefined);
  return isUnknown ? null : false;
}

type ClusterState = {
  readonly nodes: readonly PostgresNode[];
  /** The servers of all clusters in the stack. */
  readonly servers: readonly PostgresNode[];
  readonly primary: PostgresNode | null;
  readonly isPrimaryLost: boolean;
  readonly clients: Snapshot['clients'];
};

/** Lists the problems of a server that answers. */
function findNodeProblems(
  node: PostgresNode,
  lagBytes: number,
  { nodes, servers, primary, isPrimaryLost, clients }: ClusterState,
): readonly Problem[] {
  if (node.presence !== 'current' || node.status === null) return [];

  const slots = (node.status.slots ?? []).map(({ name }) => name);
  const howToRaiseLimit = isOnCommandLine('max_connections', node) ? null : 'ALTER SYSTEM SET max_connections = …';
  const clientProblems = findPostgresClientProblems(node.status, slots, clients, howToRaiseLimit);
  const shouldStream = node.status.inRecovery && !isPrimaryLost && !isStreamUnknown(node);

  return [
    ...(shouldStream ? findStandbyProblems(node, nodes, lagBytes) : []),
    ...clientProblems.map((problem): Problem => {
      const fix = problem.slot === undefined ? null : adviseOnManagedSlot(node.status, problem.slot);
      return { level: 'degraded', ...problem, ...(fix !== null && { fix }) };
    }),
    ...findServerProblems(node.status, clients),
    ...findInactiveSlots(node, nodes, primary),
    ...listUncheckedNotes(node, nodes),
    ...findCopiedPrimary(node, nodes, servers),
  ];
}

/** Returns the primary on the newest timeline. A primary that does not answer still counts, unless it is known to be down. */
const findPrimary = (nodes: readonly PostgresNode[]): PostgresNode | null =>
  nodes
    .filter((node) => node.reading.value?.inRecovery === false && !isKnownDown(node) && node.presence !== 'starting')
    .toSorted((a, b) => rankAsPrimary(b) - rankAsPrimary(a))[0] ?? null;

function noPrimaryReason(nodes: readonly PostgresNode[], possibleManager: string | undefined): Finding {
  const standbys = nodes.filter(({ status }) => status !== null);
  if (standbys.length === 0)
    return createReason('postgres.all-down', 'down', null, describeAllDown('PostgreSQL server', nodes));

  const provider = nodes.map(providerOf).find(Boolean);
  if (provider !== undefined) {
    const text = `no monitored server is primary; check the failover in ${provider}`;
    return createReason('postgres.no-primary', 'down', null, text);
  }

  const manager = standbys
    .filter((node) => !isCascaded(node, nodes))
    .map(({ status }) => status?.manager)
    .find((candidate) => candidate?.failover && candidate.obstacle === undefined);
  if (manager !== undefined) {
    const text = `no server is primary, so writes fail until ${manager.name} promotes a standby`;
    return createReason('postgres.no-primary', 'down', null, text);
  }

  const areManagersChecked = standbys.every(({ status }) => status?.manager?.unchecked === undefined);
  const failoverNote =
    areManagersChecked && possibleManager === undefined ? ', and there is no automatic failover' : '';
  const isPrimaryDisconnected = nodes.some((node) => node.reading.value?.inRecovery === false && isDisconnected(node));
  const step = isPrimaryDisconnected ? 'reconnect' : 'start';
  const text = `no server is primary, so writes fail${failoverNote}: ${step} the primary`;
  return createReason('postgres.no-primary', 'down', null, text);
}

/** Warns against starting a stopped server that may be the former primary, because it would start as a second primary. */
function warnOfFormerPrimary(finding: Finding, nodes: readonly PostgresNode[], primary: PostgresNode | null): Finding {
  if (finding.code !== 'postgres.member-down' || primary === null) return finding;
  const { timeline, manager } = primary.reading.value ?? {};
  const node = nodes.find(({ name }) => name === finding.member);
  const inRecovery = node?.reading.value?.inRecovery;
  const hasHadPromotion = (timeline ?? 1) > 1;
  // `inRecovery` is undefined if the server has never answered.
  const mayHaveLed = inRecovery === undefined ? hasHadPromotion : !inRecovery;
  if (!mayHaveLed || manager?.demotesOldPrimary) return finding;
  const step = node?.containerInfo?.state === 'running' ? 'connect' : 'start';
  return withFix(finding, adviseOnFormerPrimary(manager?.name, step));
}

/** Whether the loss of these standbys would leave too few to confirm commits. */
export function wouldCommitsWait(
  primary: PostgresProbeResult,
  { members }: PostgresReport,
  lost: readonly string[],
): boolean {
  const { needed, confirming } = assessCommits(primary);
  const areRolesHidden = listHiddenStreams(primary).length > 0;
  // The plain role `standby` is asynchronous, so its loss does not matter. If the roles are hidden, every loss counts.
  const leaving = members.filter(({ name, role }) => lost.includes(name) && (role !== 'standby' || areRolesHidden));
  return needed > 0 && confirming.length - leaving.length < needed;
}

/**
 * Reports a primary with the system identifier of another cluster's primary. It may be a copy of an image's data, or a standby
 * that has lost both standby.signal and its primary_conninfo; the two cannot be told apart.
 */
function findCopiedPrimary(
  node: PostgresNode,
  nodes: readonly PostgresNode[],
  servers: readonly PostgresNode[],
): readonly Problem[] {
  const { systemId, inRecovery } = node.status ?? {};
  if (!systemId || inRecovery) return [];

  const first = servers.find(({ status }) => status?.inRecovery === false && status.systemId === systemId);
  if (first === undefined || nodes.some(({ name }) => name === first.name)) return [];

  const text = `is a copy of ${first.name}, and both accept writes; if one of them was a standby, this is a split brain`;
  const fix =
    'If they are meant to be separate databases, add postgres.primary-copy to `accept` in .paws-top.yaml. Otherwise send all clients to one of them';
  return [{ code: 'primary-copy', level: 'degraded', text, fix }];
}

function findShutdown({ shutdown, inRecovery }: PostgresServerStatus, containers: Snapshot['clients']): Problem | null {
  if (shutdown === undefined) return null;
  const clients = shutdown.waitsFor.map(
    (client) =>
      `${formatClientName(client, containers) || 'a local client'} (${plural(client.connections, 'connection')})`,
  );
  return {
    code: 'shutting-down',
    level: inRecovery ? 'degraded' : 'down',
    text: `is shutting down: it refuses new clients, and waits for ${formatList(clients)}`,
    fix: 'Make these clients disconnect. With stop_signal: SIGINT, a later shutdown does not wait for them',
  };
}

/** A primary's shutdown is left out, because `assessWrites` reports it. */
function findServerProblems(status: PostgresServerStatus, containers: Snapshot['clients']): readonly Problem[] {
  const shutdown = status.inRecovery ? findShutdown(status, containers) : null;
  const problems = shutdown === null ? [] : [shutdown];
  if (status.isArchiveFailing) {
    problems.push({
      code: 'archive-failing',
      level: 'degraded',
      text: 'cannot archive its WAL, which it keeps until the disk is full',
      fix: 'Read the error of archive_command in its log, then correct the command or its destination',
    });
  }
  return problems;
}

/** Finds a setting or a missing sync standby that keeps the primary's commits from completing. */
function findWriteBlocker(status: PostgresServerStatus, nodes: readonly PostgresNode[]): Problem | null {
  if (status.readOnly)
    return { code: 'read-only', level: 'down', text: 'is read-only (default_transaction_read_only)' };
  // Ignore stopped or paused standbys, which stay listed until wal_sender_timeout but confirm no commits. A standby
  // whose address has merely changed still confirms them.
  const frozen = nodes
    .filter((node) => node.presence === 'gone' && node.containerInfo?.networkLoss?.kind !== 'address')
    .map((node) => findStandbyStream(node, nodes));
  const streams = status.replication.filter((stream) => !frozen.includes(stream));
  const { needed, confirming, stall, waitedMs } = assessCommits(status, streams);
  if (needed === 0 || status.refused?.standbys !== undefined) return null;

  // A provider's standbys need not be listed as streams.
  if (confirming.length < needed && !nodes.some(providerOf)) {
    const text = `has ${confirming.length} of the ${plural(needed, 'sync standby')} that it needs, so commits wait`;
    const otherStreams = streams.filter((stream) => !confirming.includes(stream));
    return { code: 'sync-standby-missing', level: 'down', ...explainMissingSync(text, otherStreams, status, nodes) };
  }
  if (stall === null) return null;

  const text = `has ${plural(status.waitingForSync, 'commit')} waiting up to ${formatElapsed(waitedMs)} for a sync standby`;
  return { code: 'sync-standby-stalled', level: stall, text, fix: restoreSyncStandby };
}

const restoreSyncStandby =
  'Start the sync standby, or restore its connection. To see which standbys confirm commits, run: select * from pg_stat_replication';

/** Blames synchronous_standby_names if no server is down, and standbys stream without confirming commits. */
function explainMissingSync(
  text: string,
  otherStreams: PostgresProbeResult['replication'],
  { synchronousStandbyNames }: PostgresServerStatus,
  nodes: readonly PostgresNode[],
): Pick<Problem, 'text' | 'fix'> {
  // A state of '' is hidden from this login.
  const streaming = otherStreams.filter(({ state }) => state === 'streaming' || state === '');
  const isServerDown = nodes.some(({ presence }) => presence === 'gone');
  if (streaming.length === 0 || isServerDown) return { text, fix: restoreSyncStandby };

  const names = formatList(streaming.map(({ name }) => sanitizeLine(name)));
  return {
    text: `${text}; synchronous_standby_names is '${synchronousStandbyNames}', which does not name ${names}`,
    fix: `Name ${names} in synchronous_standby_names, or set application_name in the standby's primary_conninfo; then reload`,
  };
}

/**
 * Counts the servers that can be lost while writes go on, as limited by candidates, votes and sync standbys. Without a
 * manager that promotes a standby, the loss of the primary alone stops writes.
 */
function failureTolerance(
  primary: PostgresNode,
  nodes: readonly PostgresNode[],
  servers: readonly PostgresNode[],
  hasObstacle: (name: string) => boolean,
): number {
  // A cascaded standby neither votes nor stands for election (repmgr, repmgrd-physical.c, do_election).
  const standbys = nodes.filter((node) => node !== primary && !isCascaded(node, nodes));
  const candidates = standbys.filter((node) => {
    const { failover, obstacle } = node.status?.manager ?? {};
    return node.presence === 'current' && failover != null && obstacle === undefined && isStreaming(node, nodes);
  });
  // The manager is unaware of the obstacles that an inspection finds, so it may promote a server that has one.
  if (primary.status === null || candidates.length === 0 || candidates.some(({ name }) => hasObstacle(name))) return 0;

  const spareVotes = countSpareVotes(candidates[0]?.status?.manager, standbys, servers);
  const { needed, confirming } = assessCommits(primary.status);
  const { isSyncOptional, relaxesSync } = primary.status.manager ?? {};
  // A manager may let commits go on however many sync standbys are lost, or only when the only one is (`relaxesSync`).
  const canDropSyncRequirement = isSyncOptional || (standbys.length === 1 && relaxesSync);
  const spareSyncStandbys = needed === 0 || canDropSyncRequirement ? candidates.length : confirming.length - needed;
  // The primary does not vote, so it can be lost in addition to the spare voters.
  return Math.max(0, Math.min(candidates.length, 1 + spareVotes, spareSyncStandbys));
}

/** Counts the votes beyond those that a promotion needs, according to a candidate's manager. Negative if some are missing. */
function countSpareVotes(
  manager: PostgresServerStatus['manager'] | undefined,
  standbys: readonly PostgresNode[],
  servers: readonly PostgresNode[],
): number {
  const { voters = 0, nearbyVoters } = manager?.failover ?? {};
  const { witnesses = [] } = manager ?? {};
  // A witness has data of its own, so it is usually in another cluster.
  const otherVoters = witnesses.map(({ host, port }) => findMemberByAddress(servers, joinHostPort(host, port)));
  const silent = [...standbys, ...otherVoters].filter((node) => node !== null && node.presence !== 'current');

  const silentCount = new Set(silent.map((node) => node?.name)).size;
  // At least one vote counts, because a candidate always has its own, and an operator needs no votes.
  const voting = Math.max(1, voters - silentCount);
  const beyondMajority = voting - majorityOf(voters);
  if (nearbyVoters === undefined) return beyondMajority;

  // A promotion also needs one voter in the primary's location, so all but one of those are spare.
  const nearby = nearbyVoters.map(({ host, port }) => findMemberByAddress(servers, joinHostPort(host, port)));
  // A voter that is not monitored is assumed to run.
  const available = nearby.filter((node) => node === null || node.presence === 'current');
  return Math.min(beyondMajority, available.length - 1);
}

const lagWarningBytes = 16 * 2 ** 20;
/** Only complete WAL segments are archived, so a standby that replays the archive normally lags by up to one. */
const walSegmentBytes = 16 * 2 ** 20;

function findStandbyProblems(node: PostgresNode, nodes: readonly PostgresNode[], lagBytes: number): readonly Problem[] {
  const { upstream, applyDelay, isReplayPaused, manager } = node.status ?? {};

  const problem = (code: Problem['code'], level: Level, text: string, fix?: string): Problem => ({
    code,
    level,
    text,
    ...(fix && { fix }),
  });

  if (isReplayPaused) return [problem('replay-paused', 'degraded', 'has paused its replay')];
  if (upstream === null) return [judgeArchiveOnlyStandby(node, lagBytes)];

  const source = findUpstreamMember(node, nodes)?.name ?? (upstream && joinHostPort(upstream.host, upstream.port));
  if (!isStreaming(node, nodes))
    return [problem('not-streaming', 'degraded', source ? `is not streaming from ${source}` : 'is not streaming')];

  const problems: Problem[] = [];
  const mayIncludePrimary = nodes.some(({ reading }) => reading.value?.inRecovery !== true);
  if (!mayIncludePrimary) {
    const text = `streams from ${source ?? 'a server'}, but the primary is not monitored`;
    problems.push(problem('primary-not-monitored', 'ok', text));
  }

  if (applyDelay !== undefined)
    problems.push(problem('restricted-replica', 'ok', `is delayed by ${applyDelay} (recovery_min_apply_delay)`));
  else if (lagBytes > lagWarningBytes)
    problems.push(problem('replica-lagging', 'degraded', `has a replay lag of ${formatBytes(lagBytes)}`));

  if (manager?.obstacle) {
    const { text, fix, isNote } = manager.obstacle;
    problems.push(problem('failover-obstacle', isNote ? 'ok' : 'degraded', `cannot be promoted: ${text}`, fix));
  }
  return problems;
}

function judgeArchiveOnlyStandby({ status }: PostgresNode, lagBytes: number): Problem {
  const isLagging = status?.applyDelay === undefined && lagBytes > walSegmentBytes + lagWarningBytes;
  if (!isLagging) {
    const text = 'has no primary_conninfo, and can only replay archived WAL';
    return { code: 'restricted-replica', level: 'ok', text };
  }

  const text = `has no primary_conninfo, and a replay lag of ${formatBytes(lagBytes)}`;
  return { code: 'replica-lagging', level: 'degraded', text };
}

/**
 * Reports a cluster in which a setting (`exclusion`) rules out the promotion of every standby. A cascaded standby does not
 * count, nor does one that its manager is not meant to promote, such as a witness or one that is promoted by hand.
 */
function excludedStandbyReasons(nodes: readonly PostgresNode[], primary: PostgresNode): readonly Finding[] {
  const standbys = nodes
    .filter((node) => node !== primary && !isCascaded(node, nodes))
    .filter(({ status }) => {
      const { failover, exclusion, unchecked, obstacle } = status?.manager ?? {};
      return status === null || Boolean(failover || exclusion || unchecked || obstacle);
    })
    .map(({ name, status }) => ({ name, setting: status?.manager?.exclusion ?? null }));
  return noCandidateReasons('postgres', standbys, 'Give a standby a priority above 0, and register it again.');
}

/** A newer timeline wins. A standby that became writable without a promotion (`formerUpstream`) ranks lowest. */
const rankAsPrimary = ({ reading: { value } }: PostgresNode): number =>
  value?.formerUpstream ? 0 : (value?.timeline ?? 0);

/** Reports several writable primaries. The advice keeps the one in use, because the newest promotion may be an accident. */
function splitBrainReasons(nodes: readonly PostgresNode[], intervalMs: number): readonly Finding[] {
  const accepting = nodes.filter(({ presence, status }) => presence === 'current' && status?.readOnly === false);
  const primaries = filterReadAtSameTime(accepting, ({ reading }) => reading, intervalMs);
  const uses = primaries.toSorted((a, b) => rankAsPrimary(a) - rankAsPrimary(b)).map(measurePrimaryUse);
  // The advice is to stop `spare`: a primary without clients and standbys, or else the one that ranks lowest.
  const [spare, ...others] = uses.toSorted((a, b) => Number(isInUse(a)) - Number(isInUse(b)));
  const kept = others.find(({ clients }) => clients) ?? others[0];
  if (spare === undefined || kept === undefined) return [];

  const names = formatList(primaries.map(({ name }) => name));
  const quantifier = primaries.length > 2 ? 'all' : 'both';
  const text = `split brain: ${names} ${quantifier} accept writes; writes to one side will be lost`;
  const fix = postgresRiskyFixes.stopUnusedPrimary.advise({ spare, kept });
  const evidence = [sanitizeLine(uses.map(describeUse).join('; '))];
  return [{ ...createReason('postgres.split-brain', 'down', spare.name, text, fix), evidence }];
}

const measurePrimaryUse = ({ name, status }: PostgresNode): PrimaryUse => ({
  name,
  timeline: status?.timeline ?? null,
  clients: status?.applicationConnections ?? null,
  standbys: status === null || status.refused?.standbys !== undefined ? null : status.replication.length,
});

const isInUse = ({ clients, standbys }: PrimaryUse): boolean => Boolean(clients || standbys);

function describeUse({ name, clients, standbys }: PrimaryUse): string {
  const count = (value: number | null, noun: string): string =>
    value === null ? `unknown ${noun}s` : plural(value, noun);
  return `${name} has ${count(clients, 'client')} and ${count(standbys, 'standby')}`;
}

export const adviseOnFormerPrimary = (manager = 'pg_basebackup', step: 'start' | 'connect' = 'start'): string =>
  `A former primary would accept writes too, so ${step} it only if its data directory has the file standby.signal. Otherwise keep its data, and add a new standby with ${manager}.`;
