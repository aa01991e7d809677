/**
 * Judges a Patroni cluster: finds its leader, works out whether it could fail over, and lists the problems. `nodes`
 * hold the members' answers, and `members` their report rows, in the same order.
 *
 * Each node has two probes. A `status` is null once it is too old to trust, whereas a reading keeps its last `value`:
 *
 *   Patroni:   node.status            node.presence            the reading is node.reading
 *   Postgres:  node.database.status   node.database.presence   the reading is node.postgres
 *
 * A presence is `current` (answers), `late`, `pending` (not polled yet), `starting`, `silent`, `refusing` (refuses
 * connections) or `gone` (stopped or paused). The last two count as known to be down.
 */

import { formatBytes, formatElapsed, formatList, sanitizeLine } from '../../base/format.ts';
import { describeUnacknowledgedWrites, type HeartbeatState, unwrittenMsField } from '../../base/heartbeat.ts';
import { findWorstLevel, type Level } from '../../base/levels.ts';
import { joinShellWords, shell } from '../../base/quoting.ts';
import { filterReadAtSameTime } from '../../base/reading.ts';
import { describeTolerance, findKnownTolerance, type Tolerance } from '../../base/tolerance.ts';
import type { Finding } from '../../model/finding.ts';
import {
  createReason,
  hasFailoverObstacle,
  memberProblemReasons,
  nameWithRole,
  unreadToleranceReasons,
} from '../../model/member-reasons.ts';
import {
  describeAllDown,
  type FailoverWait,
  findFailureTime,
  isKnownDown,
  isStartingOrPending,
} from '../../model/presence.ts';
import type { Snapshot } from '../../model/snapshot.ts';
import type { StackState } from '../../model/view.ts';
import type { PatronictlCommand } from '../advice/risky-fixes/patroni.ts';
import { placeOperand } from '../advice/risky-fixes/patroni.ts';
import { findWriteState } from '../contract/clusters.ts';
import { parseSyncStandbyNames } from '../postgres/index.ts';
import { assessDcs, type DcsAssessment } from './dcs/assess.ts';
import {
  failoverLagReasons,
  failureTolerance,
  noFailoverCandidateReason,
  promotionReasons,
} from './failover-candidates.ts';
import {
  assessWritability,
  buildPatroniNodes,
  determineLeaderKeyState,
  indexPatroniClusterRows,
  type LeaderKeyState,
  listedStreamsOf,
  type PatroniClusterRow,
  type PatroniMemberProblem,
  type PatroniNode,
  reportsPrimary,
  selectResponsiveNodes,
  unavailablePostgresProblem,
  type Writability,
} from './leader.ts';
import { buildPatroniRow, findPostgresProblems, isStreamDropped, isStreaming, isSyncRole, sendLagOf } from './rows.ts';
import type { PatroniProbeResult, PatroniReport, PatroniRow, PatroniSettings } from './types.ts';

const lagWarningBytes = 16 * 2 ** 20;
/** Patroni's default `maximum_lag_on_failover`. */
const defaultMaximumLag = 2 ** 20;

/** Turns a problem into a finding, whose text begins with the member's name and role. */
function problemReason(name: string, role: string | null, level: Level, problem: PatroniMemberProblem): Finding {
  const { code, text, fix, slot } = problem;
  const subject = nameWithRole(name, formatRole(role));
  return { ...createReason(code, level, name, `${subject} ${text}`, fix), ...(slot && { slot }) };
}

/** Builds Patroni's report and verdict reasons; null without Patroni. `etcd` is the quorum state of a monitored etcd. */
export function assessPatroni(
  snapshot: Snapshot,
  etcd: Parameters<typeof assessDcs>[2],
): { report: PatroniReport; reasons: readonly Finding[] } | null {
  const nodes = buildPatroniNodes(snapshot);
  if (nodes.length === 0) return null;

  const cluster = readClusterState(snapshot, nodes, etcd);
  const outlook = assessFailover(cluster, snapshot);
  const reasons = [...clusterReasons(cluster, outlook, snapshot), ...memberReasons(cluster, outlook, snapshot)];

  const { holder, leader, writability, isSystemUnknown } = cluster;
  const hasNoLeader = holder === null && !isSystemUnknown;
  const report: PatroniReport = {
    verdict: findWorstLevel(reasons),
    scope: cluster.scope,
    leader: leader?.presence === 'gone' ? null : (holder?.name ?? null),
    writable: hasNoLeader ? false : (writability?.value ?? null),
    timeline: cluster.timeline,
    paused: cluster.paused,
    syncMode: cluster.syncMode,
    ...unwrittenMsField(findWriteState(snapshot, 'patroni', leader?.name), snapshot.at),
    ...outlook.tolerance,
    members: cluster.members,
  };
  return { report, reasons };
}

/** What the members' answers say about the cluster as a whole. */
type ClusterState = Pick<PatroniReport, 'scope' | 'timeline' | 'paused' | 'syncMode' | 'members'> & {
  readonly nodes: readonly PatroniNode[];
  /** The holder of the leader key in the DCS (a store such as etcd). `leader` is its node, if paws-top monitors it. */
  readonly holder: LeaderKeyState['holder'];
  readonly leader: PatroniNode | null;
  /** The leader, unless it is known to be down or to reject the writes that it should accept. */
  readonly servingLeader: PatroniNode | null;
  readonly writability: Writability | null;
  /** No member can tell which one leads, although some may be running. */
  readonly isSystemUnknown: boolean;
  readonly settings: PatroniSettings | null;
  readonly maximumLagBytes: number;
  /** `dcs.loss` says why the DCS is unusable, and is null while it works. */
  readonly dcs: DcsAssessment;
};

function readClusterState(
  snapshot: Snapshot,
  nodes: readonly PatroniNode[],
  etcd: Parameters<typeof assessDcs>[2],
): ClusterState {
  const { holder, isKnown } = determineLeaderKeyState(nodes);
  const leader = holder?.node ?? null;
  const listedMembers = indexPatroniClusterRows(nodes, leader);
  const reporters = selectResponsiveNodes(nodes);
  // All members report the same settings, but some may not have been queried for them yet.
  const settings = [leader, ...reporters].map((node) => node?.status?.settings).find((read) => read != null) ?? null;

  const heartbeat = findWriteState(snapshot, 'patroni', leader?.name);
  const writability =
    leader === null ? null : verifyWithHeartbeat(assessWritability(leader, nodes), leader, heartbeat, snapshot.at);
  const wronglyRejectsWrites = writability?.value === false && !writability.isStandby;
  const isServing = leader !== null && !isKnownDown(leader) && !wronglyRejectsWrites;
  const leaderStatus = leader?.status ?? leader?.reading.value;
  const leaderRow = leader === null ? undefined : listedMembers.get(leader.name);

  return {
    nodes,
    holder,
    leader,
    servingLeader: isServing ? leader : null,
    writability,
    isSystemUnknown: !isKnown && !nodes.every(isKnownDown),
    scope: reporters[0]?.status?.scope ?? nodes.map((node) => node.reading.value?.scope).find(Boolean) ?? null,
    timeline: leaderStatus?.timeline ?? leaderRow?.timeline ?? null,
    paused: reporters.some((node) => node.status?.paused === true || node.status?.cluster?.paused === true),
    settings,
    syncMode: settings?.synchronousMode ?? inferSyncMode(nodes, leader, listedMembers),
    maximumLagBytes: settings?.maximumLagBytes ?? defaultMaximumLag,
    members: nodes.map((node) => buildPatroniRow(node, leader, listedMembers, snapshot.at)),
    dcs: assessDcs(snapshot, nodes, etcd),
  };
}

type FailoverOutlook = {
  /** How many members may fail, assuming that the DCS keeps working. */
  readonly replicaTolerance: number;
  /** How many members may fail, counting the DCS voters that would fail with them. */
  readonly tolerance: Tolerance;
  /** Why no member can replace a leader that is gone. */
  readonly noCandidate: string | null;
};

function assessFailover(cluster: ClusterState, snapshot: Snapshot): FailoverOutlook {
  const { nodes, members, leader, servingLeader, dcs, paused, settings, syncMode, maximumLagBytes } = cluster;
  const rules = { syncMode, maximumLagBytes, strict: settings?.strict === true };
  const hasObstacle = (name: string): boolean => hasFailoverObstacle(snapshot, 'patroni', name);

  const canFailOver = servingLeader !== null && dcs.loss === null && !paused;
  const replicaTolerance = canFailOver ? failureTolerance(nodes, servingLeader, members, rules, hasObstacle) : 0;
  const needsCandidate = dcs.loss === null && !paused && (leader === null || leader.presence === 'gone');

  return {
    replicaTolerance,
    tolerance: describeTolerance(Math.min(replicaTolerance, dcs.limit?.members ?? replicaTolerance), dcs.unread),
    noCandidate: needsCandidate ? noFailoverCandidateReason(nodes, members, rules) : null,
  };
}

function clusterReasons(cluster: ClusterState, outlook: FailoverOutlook, snapshot: Snapshot): readonly Finding[] {
  const { nodes, members, servingLeader, writability, dcs, settings, syncMode } = cluster;
  const reasons = [
    ...leaderReasons(cluster, outlook.noCandidate),
    ...splitBrainReasons(nodes, snapshot.intervalMs),
    ...(dcs.loss === null ? fragileDcsReasons(dcs.limit, outlook) : lostDcsReasons(dcs.loss, servingLeader)),
    // A monitored etcd that does not answer has findings of its own.
    ...(dcs.isMonitored ? [] : unreadToleranceReasons('patroni', outlook.tolerance)),
  ];

  if (servingLeader !== null) {
    if (writability?.isStandby) reasons.push(...standbyLeaderReasons(servingLeader, settings?.standbySource));
    if (syncMode !== 'off' && syncMode !== null)
      reasons.push(...missingSyncStandbyReasons(nodes, servingLeader, members));
  }
  if (cluster.paused) reasons.push(createMaintenanceReason(nodes, snapshot));
  return reasons;
}

function memberReasons(
  cluster: ClusterState,
  { tolerance, noCandidate }: FailoverOutlook,
  snapshot: Snapshot,
): readonly Finding[] {
  const { nodes, members, leader, servingLeader, isSystemUnknown, settings } = cluster;
  const reasons = [
    ...memberProblemReasons(nodes, {
      system: 'patroni',
      role: (node) => formatRole(members.find((entry) => entry.name === node.name)?.role ?? null),
      isSystemUnknown,
      canLose: servingLeader !== null && !isSystemUnknown ? findKnownTolerance(tolerance) : null,
      override: (node) => assessLeaderOutage(node, leader, nodes, noCandidate),
    }),
  ];

  for (const [index, node] of nodes.entries()) {
    const problem = findReplicaProblem(node, members[index], leader, cluster.timeline);
    if (problem === null) continue;
    reasons.push(problemReason(node.name, members[index]?.role ?? null, problem.level ?? 'degraded', problem));
  }

  reasons.push(...promotionReasons(nodes, members, leader, cluster.dcs.loss !== null));
  if (servingLeader !== null && cluster.syncMode === 'off')
    reasons.push(...failoverLagReasons(nodes, members, servingLeader, cluster.maximumLagBytes));

  for (const [index, node] of nodes.entries()) {
    for (const problem of findPostgresProblems(node, nodes, settings, snapshot))
      reasons.push(problemReason(node.name, members[index]?.role ?? null, problem.level ?? 'degraded', problem));
  }
  return reasons;
}

/** Corrects the reported writability using the heartbeat writes, which show whether writes actually succeed. */
function verifyWithHeartbeat(
  reported: Writability,
  leader: PatroniNode,
  heartbeat: HeartbeatState | undefined,
  at: number,
): Writability {
  const unacked = describeUnacknowledgedWrites(heartbeat, at);
  if (unacked !== null) {
    const problem = { ...unacked, code: 'patroni.writes-unacknowledged' } as const;
    // If the leader is already known to be unwritable, keep the reason for that.
    return reported.value === false ? reported : { value: false, problem };
  }

  // `member` has acknowledged the last write, and `why` is set as soon as a write is overdue.
  const isAcknowledged = heartbeat?.member === leader.name && heartbeat.why === null;
  return isAcknowledged && reported.value === null ? { ...reported, value: true } : reported;
}

/** Rewords the in-recovery problem for a lost DCS: the leader has then stepped down, and is not waiting for its promotion. */
const explainDemotion = (state: Writability | null): Writability | null =>
  state?.problem?.code === 'patroni.in-recovery'
    ? { ...state, problem: { ...state.problem, text: 'has stepped down, because it cannot renew its lease' } }
    : state;

const formatRole = (role: string | null): string | null => role?.replaceAll('_', ' ') ?? null;

function leaderReasons(cluster: ClusterState, noCandidate: string | null): readonly Finding[] {
  const { nodes, holder, dcs } = cluster;
  if (cluster.isSystemUnknown) return unknownLeaderReasons(nodes);
  if (holder === null) return [noLeaderReason(nodes, noCandidate)];
  if (holder.node === null) {
    const text = `the leader key is held by ${sanitizeLine(holder.name)}, which is not a monitored member`;
    return [createReason('patroni.leader-not-monitored', 'degraded', null, text)];
  }

  const writability = dcs.loss === null ? cluster.writability : explainDemotion(cluster.writability);
  const problem = writability?.problem;
  return problem === undefined ? [] : [problemReason(holder.name, 'leader', problem.level, problem)];
}

function unknownLeaderReasons(nodes: readonly PatroniNode[]): readonly Finding[] {
  // It is too early to report anything while every member is starting or has not been polled.
  if (nodes.every(isStartingOrPending)) return [];
  if (selectResponsiveNodes(nodes).length > 0) {
    const noView = 'the leader is unknown: no responding Patroni member can read the cluster state';
    return [createReason('patroni.leader-unknown', 'unknown', null, noView)];
  }

  const noAnswer = 'no Patroni member answers, so it is unknown whether the database accepts writes';
  // For a single member, the finding about that member already says this.
  return nodes.length > 1 ? [createReason('patroni.state-unknown', 'unknown', null, noAnswer)] : [];
}

function noLeaderReason(nodes: readonly PatroniNode[], noCandidate: string | null): Finding {
  if (nodes.every(isKnownDown))
    return createReason('patroni.all-down', 'down', null, describeAllDown('Patroni member', nodes));
  if (noCandidate !== null) return createReason('patroni.no-candidate', 'down', null, `no leader, and ${noCandidate}`);

  const reporters = selectResponsiveNodes(nodes);
  const hasClusterView = reporters.some(({ status }) => status?.clusterUnlocked === true || status?.cluster != null);
  const cause = hasClusterView ? 'no member holds the leader key' : 'no member is primary';
  return createReason('patroni.no-leader', 'down', null, `no leader: ${cause}, so writes fail`);
}

/** Detects split brain: several members report being primary at once. It is certain if several servers accept writes. */
function splitBrainReasons(nodes: readonly PatroniNode[], intervalMs: number): readonly Finding[] {
  const primaries = filterReadAtSameTime(
    nodes.filter((node) => node.presence === 'current' && reportsPrimary(node.status)),
    (node) => node.reading,
    intervalMs,
  );
  const accepting = filterReadAtSameTime(
    nodes.filter(({ database: { status } }) => status !== null && !status.inRecovery && !status.readOnly),
    (node) => node.postgres,
    intervalMs,
  );

  const formatSubject = (members: readonly PatroniNode[]): string => {
    const names = formatList(members.map((node) => node.name));
    return members.length > 2 ? `${names} all` : `${names} both`;
  };
  const lastName = (members: readonly PatroniNode[]) => members.at(-1)?.name ?? null;

  if (accepting.length > 1) {
    const text = `split brain: ${formatSubject(accepting)} accept writes; writes to one side will be lost`;
    return [createReason('patroni.split-brain', 'down', lastName(accepting), text)];
  }
  if (primaries.length < 2) return [];
  const text = `${formatSubject(primaries)} claim to be primary`;
  return [createReason('patroni.multiple-primaries', 'degraded', lastName(primaries), text)];
}

/** Reports that a replica could take over, but that the DCS would lose its quorum together with the failed member. */
function fragileDcsReasons(limit: DcsAssessment['limit'], { replicaTolerance }: FailoverOutlook): readonly Finding[] {
  // `limit.members` is how many members can fail before the DCS loses its quorum.
  if (limit === null || limit.members !== 0 || replicaTolerance === 0) return [];
  const text = `no failover is possible: ${limit.cause}`;
  const fix = 'Keep at least three voters running, each on a machine of its own';
  return [{ ...createReason('patroni.failover-obstacle', 'degraded', null, text), fix }];
}

/** Reports a DCS in which no member can renew or take the leader key. `leader` is null unless it still serves. */
function lostDcsReasons(loss: NonNullable<DcsAssessment['loss']>, leader: PatroniNode | null): readonly Finding[] {
  const { code, cause } = loss;
  if (leader === null) {
    const isReportedByEtcdRules = code.startsWith('patroni.etcd-');
    return isReportedByEtcdRules ? [] : [createReason(code, 'degraded', null, `no member can lead while ${cause}`)];
  }

  const consequence = leader.status?.failsafe
    ? 'failsafe mode keeps it primary'
    : 'it steps down when its lease expires';
  const text =
    code === 'patroni.etcd-read-only'
      ? `cannot fail over, because ${cause}`
      : `cannot renew its lease, because ${cause}: ${consequence}`;
  return [problemReason(leader.name, 'leader', 'degraded', { code, text })];
}

/**
 * Reports a standby cluster whose leader does not stream from `source`. Without a source, it only restores archived
 * WAL. Postgres is checked too, because Patroni before 3.0.4 reports no streaming state.
 */
function standbyLeaderReasons(leader: PatroniNode, source: string | null | undefined): readonly Finding[] {
  const { name, status, database } = leader;
  const lacksStream = status?.replicationState === 'in archive recovery' || database.status?.lacksWalReceiver === true;
  if (source == null || !lacksStream) return [];
  const text = `is not streaming from ${sanitizeLine(source)}`;
  const fix = `Read the log of ${name} for the cause: ${shell`paws-top logs ${name}`}`;
  return [problemReason(name, 'standby_leader', 'degraded', { code: 'patroni.source-not-streaming', text, fix })];
}

/** `ending` is appended to the message that says what is wrong with the member. */
type LeaderOutage = { code?: 'patroni.leader-down'; level: Level; ending: string };

/** Returns the severity and the consequence of a leader being down or unresponsive; null for any other member. */
function assessLeaderOutage(
  node: PatroniNode,
  leader: PatroniNode | null,
  nodes: readonly PatroniNode[],
  noCandidate: string | null,
): LeaderOutage | null {
  if (node !== leader) return null;

  switch (node.presence) {
    case 'current':
    case 'pending':
      return null;
    case 'gone': {
      const consequence = noCandidate ?? 'no new leader can be elected until its lease expires';
      return { code: 'patroni.leader-down', level: 'down', ending: nodes.length > 1 ? `; ${consequence}` : '' };
    }
    case 'late':
    case 'starting':
    case 'silent':
    case 'refusing':
      return assessUnresponsiveLeader(node);
  }
}

/** The leader's Patroni does not answer, but its Postgres may still serve clients. */
function assessUnresponsiveLeader(node: PatroniNode): LeaderOutage {
  const { status } = node.database;
  if (status !== null && !status.inRecovery) return { level: 'degraded', ending: ', but its Postgres accepts writes' };
  if (node.database.presence === 'refusing' && node.presence === 'refusing')
    return { code: 'patroni.leader-down', level: 'down', ending: '; its Postgres refuses connections too' };
  return { level: 'degraded', ending: '; it is unknown whether it accepts writes' };
}

type ReplicaProblem = PatroniMemberProblem & { readonly level?: Level };

/** Returns the problem of a responsive replica: broken streaming, an old timeline, lag, or an unreachable Postgres. */
function findReplicaProblem(
  node: PatroniNode,
  row: PatroniRow | undefined,
  leader: PatroniNode | null,
  timeline: number | null,
): ReplicaProblem | null {
  const status = node.presence === 'current' ? node.status : null;
  if (status === null || row === undefined || node === leader) return null;
  // Without a leader there is no source to stream from, and that is already reported.
  if (leader === null || isKnownDown(leader) || reportsPrimary(status)) return findPostgresOutage(node);

  if (isStreamDropped(node, leader)) {
    const silence = formatElapsed(node.database.status?.unheardMs ?? 0);
    const text = `is not streaming: ${leader.name} does not list it as a standby and has sent it nothing for ${silence}`;
    return { code: 'patroni.stream-dropped', text };
  }
  // A member tagged nostream deliberately replicates from the WAL archive.
  if (status.tags.nostream !== true && !isStreaming(node, leader)) {
    const timelines = describeOtherTimeline(status.timeline, timeline);
    const text = `is not streaming: its state is ${row.state ?? status.state}`;
    return { code: 'patroni.not-streaming', text: [text, ...timelines].join('; it ') };
  }

  // A replica with recovery_min_apply_delay replays late on purpose, so only the WAL that it was not sent counts.
  if (node.database.status?.applyDelay !== undefined) {
    const lag = sendLagOf(node, leader) ?? 0;
    return lag > lagWarningBytes
      ? { code: 'patroni.replica-lagging', text: `has not received ${formatBytes(lag)} of WAL` }
      : null;
  }
  if (timeline !== null && status.timeline !== null && status.timeline < timeline) {
    const text = `${describeOtherTimeline(status.timeline, timeline)}: it has not followed the last failover`;
    return { code: 'patroni.old-timeline', text };
  }
  if ((row.lagBytes ?? 0) > lagWarningBytes)
    return { code: 'patroni.replica-lagging', text: `has a replay lag of ${formatBytes(row.lagBytes)}` };
  return findPostgresOutage(node);
}

const describeOtherTimeline = (own: number | null, leaders: number | null): readonly string[] =>
  own === null || leaders === null || own === leaders ? [] : [`is on timeline ${own}, but the leader is on ${leaders}`];

function findPostgresOutage(node: PatroniNode): ReplicaProblem | null {
  if (node.database.presence === 'refusing')
    return { code: 'patroni.postgres-refused', text: 'answers, but its Postgres refuses connections' };
  return node.database.presence === 'silent' ? unavailablePostgresProblem(node, 'answers, but its Postgres') : null;
}

/** Infers the sync mode. An empty `synchronous_standby_names` proves asynchronous mode only if a replica is streaming. */
function inferSyncMode(
  nodes: readonly PatroniNode[],
  leader: PatroniNode | null,
  listedMembers: ReadonlyMap<string, PatroniClusterRow>,
): PatroniReport['syncMode'] {
  const roles = [...listedMembers.values()].map((entry) => entry.role);
  if (roles.includes('quorum_standby') || nodes.some((node) => node.status?.quorumStandby)) return 'quorum';
  if (roles.includes('sync_standby') || nodes.some((node) => node.status?.syncStandby)) return 'on';

  const setting = leader?.postgres.value?.synchronousStandbyNames;
  if (setting === undefined) return null;

  const { mode } = parseSyncStandbyNames(setting);
  return mode === 'off' && !nodes.some((node) => node !== leader && isStreaming(node, leader)) ? null : mode;
}

/**
 * Reports synchronous mode with a streaming replica but no sync standby yet. Postgres and the `/sync` key must both
 * list the standby, because the key is stale after a start and Patroni updates Postgres first (replication_modes.rst).
 */
function missingSyncStandbyReasons(
  nodes: readonly PatroniNode[],
  leader: PatroniNode,
  members: readonly PatroniRow[],
): readonly Finding[] {
  const replicas = nodes.filter((node) => node !== leader && node.presence === 'current' && isStreaming(node, leader));
  if (replicas.length === 0) return [];

  const isInSyncKey = members.some(
    ({ role }, index) => isSyncRole(role) && !isListedAsNotSync(nodes[index]?.status ?? null),
  );
  if (isInSyncKey && !isKnownToLackSyncStream(leader)) return [];

  // Patroni never picks a member tagged nosync (patroni/postgresql/sync.py, _ReplicaList).
  const text = replicas.every(({ status }) => status?.tags.nosync === true)
    ? 'no sync standby, because every streaming replica is tagged nosync: none can be promoted automatically'
    : 'no sync standby yet: new writes are only on the leader';
  return [createReason('patroni.no-sync-standby', 'degraded', null, text)];
}

function isKnownToLackSyncStream(leader: PatroniNode): boolean {
  const streams = listedStreamsOf(leader);
  if (streams == null) return false; // its Postgres does not answer, or refuses to list them
  return !streams.some(({ syncState }) => syncState === 'sync' || syncState === 'quorum');
}

/**
 * Whether the member's own cluster view lists it without a sync role. That view follows the `/sync` key at once, whereas
 * the role that the member reports lags by a cycle (patroni/api.py).
 */
function isListedAsNotSync(status: PatroniProbeResult | null): boolean {
  const listed = status?.cluster?.members.find(({ name }) => name === status.name);
  return listed !== undefined && !isSyncRole(listed.role);
}

/** Estimates when the lease of a failed leader expires. Returns null unless the replicas are waiting for that. */
export function findLeaseWait({ snapshot, report }: StackState): FailoverWait | null {
  if (!report.patroni || report.patroni.paused || report.patroni.writable === true) return null;

  const members = snapshot.patroni ?? [];
  const down = report.verdict.reasons.find(({ code }) => code === 'patroni.leader-down');
  const leader = members.find(({ name }) => name === (down?.member ?? report.patroni?.leader));
  const others = members.filter((member) => member !== leader && member.reading.status === 'ok');
  const isKeyHeld = others.length > 0 && !others.some(({ reading }) => reading.value?.clusterUnlocked);
  if (leader === undefined || !isKeyHeld) return null;

  const failedAt = findFailureTime(leader, snapshot);
  const settings = members.find(({ reading }) => reading.value?.settings)?.reading.value?.settings;
  if (failedAt === null || !settings) return null;

  // The leader renews its lease once per cycle, so on average it last did so half a cycle before it failed.
  const { ttlMs, loopWaitMs } = settings;
  const estimatedEndAt = failedAt + ttlMs - loopWaitMs / 2;
  return { timer: 'lease', event: `the lease of ${leader.name} expires`, failedAt, estimatedEndAt };
}

/** Whether Patroni runs but its Postgres is stopped. `unknown` means that Patroni cannot query Postgres (patroni/api.py). */
function isLeftStopped({ presence, status, database }: PatroniNode): boolean {
  if (presence !== 'current' || status === null || database.presence === 'current') return false;
  return (
    /stopped|crashed|failed/.test(status.state) || (status.state === 'unknown' && database.presence === 'refusing')
  );
}

/**
 * Reports maintenance mode, in which Patroni neither starts PostgreSQL nor elects a leader (patroni docs/pause.rst).
 * The finding names the members whose PostgreSQL stays stopped. Its level is `down` if no member can be the leader.
 */
function createMaintenanceReason(nodes: readonly PatroniNode[], snapshot: Snapshot): Finding {
  const fix = adviseResume(nodes, snapshot);
  const stopped = nodes.filter(isLeftStopped);
  const mayLead = ({ presence, status }: PatroniNode): boolean =>
    presence !== 'current' || reportsPrimary(status) || status?.role === 'standby_leader';
  if (stopped.length === 0) {
    const level = nodes.some(mayLead) ? 'degraded' : 'down';
    return createReason('patroni.maintenance', level, null, 'maintenance mode is on: no automatic failover', fix);
  }

  const running = nodes.filter((node) => node.presence !== 'gone' && !stopped.includes(node));
  const level = running.some(mayLead) ? 'degraded' : 'down';
  const members = stopped.map(({ name }) => name);
  const text = `maintenance mode is on, so Patroni does not start PostgreSQL on ${formatList(members)}`;
  return { ...createReason('patroni.maintenance', level, null, text, fix), members };
}

function adviseResume(nodes: readonly PatroniNode[], { engine }: Snapshot): string {
  const node = nodes.find(({ presence }) => presence === 'current') ?? nodes[0];
  const { command, isForMember } = formatPatronictl(['resume', '--wait'], node, engine);
  return `When the maintenance is over, use the action "Maintenance off", or run${isForMember ? ' on a member' : ''}:\n${command}`;
}

/** Formats a patronictl command for the user to run, prefixed with `docker exec` or `podman exec` where possible. */
export function formatPatronictl(
  args: readonly string[],
  node: PatroniNode | undefined,
  engine: Snapshot['engine'],
): PatronictlCommand {
  const source = node?.localSettings?.source;
  const scope = node?.reading.value?.scope;
  const config = source?.startsWith('/') ? ['-c', source] : [];
  const call = ['patronictl', ...config, ...args, ...(scope ? placeOperand(scope) : [])];

  const cli = /^(Docker|Podman)/.exec(engine.version ?? '')?.[1]?.toLowerCase();
  const container = node?.containerInfo;
  // A container with a `host` runs on another machine or node, where the local engine's `exec` does not reach it.
  const canExec = cli !== undefined && container != null && container.host === undefined;
  const words = canExec ? [cli, 'exec', container.name, ...call] : call;
  return { command: joinShellWords(words), isForMember: !canExec };
}
