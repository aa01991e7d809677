/**
 * Builds the report of a Redis master and its replicas, and says what is wrong with them. A function named `…Reasons`
 * returns findings.
 *
 * A node's `reading.value` is its last answer, however old, and its `status` is that answer only while it is recent.
 * Its `presence` is `current` if it answers, and `gone` if its container is stopped, paused or cut off. `status.full`
 * says why it rejects writes. `sentinels` is what most Sentinels say, or null if the stack has none.
 *
 * In a `ReplicationState`, `all` is split into the `standalone` servers, outside the replication set, and the `nodes`.
 * `expected` names the node that should be master, and `liveMaster` is the master unless it is known to be down.
 */

import { formatBytes, formatList, plural, sanitizeLine } from '../../base/format.ts';
import { unwrittenMsField } from '../../base/heartbeat.ts';
import { findWorstLevel } from '../../base/levels.ts';
import { findMemberByAddress } from '../../base/members.ts';
import { quoteForRedis } from '../../base/quoting.ts';
import type { Finding, FindingCode } from '../../model/finding.ts';
import { type Advice, fixOf, prefixFix, withFix } from '../../model/finding.ts';
import { createReason, memberProblemReasons, nameWithRole } from '../../model/member-reasons.ts';
import {
  addMemberAvailability,
  describeAllDown,
  findUpCommand,
  isKnownDown,
  isNotUpYet,
  isStartingOrPending,
} from '../../model/presence.ts';
import type { Snapshot } from '../../model/snapshot.ts';
import { adviseRedisStart, redisRiskyFixes } from '../advice/risky-fixes/redis.ts';
import { findWriteState } from '../contract/clusters.ts';
import {
  chooseAmongOrphans,
  failureTolerance,
  isActiveActive,
  isMissingMaster,
  isOutOfService,
  maxLagBytes,
  mayFailoverStall,
  type ReplicationState,
  readReplicationState,
} from './replication-state.ts';
import {
  buildRedisRow,
  excludedReplicaReasons,
  explainRefusal,
  providerOf,
  type RedisNode,
  redisLagBytes,
  standaloneWriteReasons,
  uncheckedReasons,
  wasMaster,
  writeReasons,
} from './rows.ts';
import { describeStuckFailover, type SentinelConsensus } from './sentinel/rules.ts';
import { assessRedisCluster } from './shards.ts';
import type { RedisReport } from './types.ts';

/** Builds the Redis report and the reasons for its verdict. Returns null if the stack has no Redis. */
export function assessRedis(
  snapshot: Snapshot,
  sentinels: SentinelConsensus | null,
): { report: RedisReport; reasons: readonly Finding[] } | null {
  if (snapshot.redis === null || snapshot.redis.length === 0) return null;
  // A sharded Redis Cluster has rules of its own. For any other setup, this is null.
  const shards = assessRedisCluster(snapshot);
  if (shards !== null) return shards;

  const state = readReplicationState(addMemberAvailability(snapshot.redis, snapshot), snapshot, sentinels);
  const canLoseAtBest = failureTolerance(state, snapshot, sentinels);
  const canLose = mayFailoverStall(snapshot) ? 0 : canLoseAtBest;
  const reasons = collectReasons(state, canLose, snapshot, sentinels);

  const { all, replicatedNames, standalone, nodes, liveMaster } = state;
  const provider = providerOf(all);
  const report: RedisReport = {
    verdict: findWorstLevel(reasons),
    masterName: sentinels?.masterName ?? null,
    master: liveMaster?.name ?? null,
    ...(provider !== undefined && { provider }),
    ...unwrittenMsField(findWriteState(snapshot, 'redis', liveMaster?.name), snapshot.at),
    canLose,
    ...(canLoseAtBest > canLose && { canLoseAtBest }),
    members: all.map((node) => ({
      ...buildRedisRow(node, standalone.includes(node) ? null : liveMaster, nodes, snapshot.at),
      replicated: replicatedNames.length > 1 && replicatedNames.includes(node.name),
    })),
  };
  return { report, reasons };
}

function collectReasons(
  state: ReplicationState,
  canLose: number,
  snapshot: Snapshot,
  sentinels: SentinelConsensus | null,
): readonly Finding[] {
  const { all, standalone, nodes, masters, expected, master, liveMaster } = state;
  const isMultiMaster = isActiveActive(masters);
  const isSystemUnknown = nodes.every((node) => node.presence !== 'current') && !nodes.every(isOutOfService);
  const showsTolerance = liveMaster !== null && (sentinels !== null || isMultiMaster) && !isSystemUnknown;

  const reasons = [...masterReasons(state, sentinels, snapshot)];
  if (isSystemUnknown && nodes.length > 1 && !nodes.every(isStartingOrPending)) {
    const text = 'no Redis node is responding, so the state of Redis is unknown';
    reasons.push(createReason('redis.state-unknown', 'unknown', null, text));
  }
  reasons.push(
    ...memberProblemReasons(nodes, {
      system: 'redis',
      role: (node) => roleOf(node, master, expected),
      isSystemUnknown,
      canLose: showsTolerance ? canLose : null,
      override: (node) => (isMissingMaster(node, state) ? masterDownReason(node, sentinels, nodes, snapshot) : null),
    }),
    ...memberProblemReasons(standalone, { system: 'redis', role: () => null, isSystemUnknown: false, canLose: null }),
  );

  // If all nodes are down, none can say which was the master, so the outage needs a finding of its own.
  if (all.every(isKnownDown) && findWorstLevel(reasons) !== 'down')
    reasons.push(createReason('redis.all-down', 'down', null, describeAllDown('Redis node', all)));

  if (liveMaster !== null) {
    reasons.push(...replicaReasons(nodes, liveMaster, sentinels !== null));
    if (sentinels !== null && !isMultiMaster)
      reasons.push(...excludedReplicaReasons(nodes.filter((node) => node !== liveMaster)));
  }

  reasons.push(...loadingReasons(all, master));
  if (liveMaster !== null)
    reasons.push(...writeReasons(liveMaster, findWriteState(snapshot, 'redis', liveMaster.name), snapshot.at));
  reasons.push(...standalone.flatMap((node) => standaloneWriteReasons(node, snapshot)));
  reasons.push(...uncheckedReasons(all));

  // Without Sentinels, a second master is an independent server, and not a successor.
  const isNeeded = (node: RedisNode): boolean =>
    isMissingMaster(node, state) || (sentinels === null && wasMaster(node));
  return reasons
    .map((finding) => withStartOrder(finding, state, snapshot))
    .map((finding) => warnOfUnrecognisedMaster(finding, state, sentinels, snapshot))
    .map((finding) => explainRefusal(finding, all, isNeeded));
}

/** Advises a start order while no master runs, because simply starting a node could get a stale replica promoted. */
function withStartOrder(finding: Finding, { nodes, masters }: ReplicationState, snapshot: Snapshot): Finding {
  const isAboutStopped = ['redis.member-down', 'redis.leader-down', 'redis.all-down'].includes(finding.code);
  // A finding keeps its fix if that comes with a warning (`risk`).
  if (!isAboutStopped || finding.risk !== undefined) return finding;
  const stopped = nodes.filter(({ presence }) => presence === 'gone');
  if (masters.length > 0 || stopped.length < 2) return finding;
  // A node that is only cut off from its network needs no start.
  const startable = stopped.filter(({ containerInfo }) => containerInfo?.state !== 'running');
  if (finding.member !== undefined && !startable.some(({ name }) => name === finding.member)) return finding;
  return withFix(finding, adviseRedisStart({ upCommand: findUpCommand(snapshot) }));
}

/** Whether the node's process has ended. A node that is paused or cut off still has its data in memory. */
const hasEnded = ({ presence, containerInfo }: RedisNode): boolean =>
  presence === 'gone' && containerInfo?.state !== 'paused' && containerInfo?.state !== 'running';

/** Warns that a stopped node may have been the master. Without its address, it cannot be matched to its replicas. */
function warnOfUnrecognisedMaster(
  finding: Finding,
  state: ReplicationState,
  sentinels: SentinelConsensus | null,
  snapshot: Snapshot,
): Finding {
  const { nodes } = state;
  if (finding.code !== 'redis.member-down' || nodes.some((node) => isMissingMaster(node, state))) return finding;

  const node = nodes.find(({ name }) => name === finding.member);
  const mayBeMaster = node?.reading.value === null && hasEnded(node);
  const replicas = nodes.filter(({ presence }) => presence !== 'gone');
  const haveLostMaster = replicas.length > 0 && replicas.every(({ status }) => status?.link === 'down');
  if (!mayBeMaster || !haveLostMaster) return finding;
  return withFix(finding, prefixFix('It may have been the master.', advisePromotion(sentinels, replicas, snapshot)));
}

function masterReasons(
  state: ReplicationState,
  sentinels: SentinelConsensus | null,
  snapshot: Snapshot,
): readonly Finding[] {
  const { nodes, masters, master, expected } = state;
  if (isActiveActive(masters)) return activeActiveLinkReasons(state);
  if (masters.length > 1) return multipleMasterReasons(state, sentinels, snapshot);
  if (master === null) return noMasterReasons(nodes, expected, sentinels !== null);
  return sentinels === null ? [] : disagreementReasons(master.name, nodes, sentinels);
}

function activeActiveLinkReasons({ nodes, masters }: ReplicationState): readonly Finding[] {
  return masters
    .filter(({ status }) => status?.link === 'down')
    .map(({ name, status }) => {
      const address = status?.masterAddress ?? null;
      const other = findMemberByAddress(nodes, address)?.name ?? address ?? 'the other masters';
      const text = `${name} has lost its link to ${other} and no longer receives writes from it`;
      return createReason('redis.link-down', 'degraded', name, text);
    });
}

function multipleMasterReasons(
  { nodes, masters, master, expected }: ReplicationState,
  sentinels: SentinelConsensus | null,
  snapshot: Snapshot,
): readonly Finding[] {
  // It is a split brain only if at least two of the masters accept writes.
  const accepting = masters.filter(({ status }) => status?.full === undefined);
  if (accepting.length < 2) {
    const text = 'also reports being master, but it rejects writes';
    const stale = masters.filter((node) => node !== master);
    return stale.map(({ name }) => createReason('redis.multiple-primaries', 'degraded', name, `${name} ${text}`));
  }

  return [createSplitBrainReason({ masters: accepting, nodes, expected, named: sentinels?.master ?? null }, snapshot)];
}

/** Explains why no node is master: the nodes are still starting, follow a master outside the stack, or are all replicas. */
function noMasterReasons(
  nodes: readonly RedisNode[],
  expected: string | null,
  hasSentinels: boolean,
): readonly Finding[] {
  const answering = nodes.filter((node) => node.presence === 'current');
  const expectedNode = nodes.find((node) => node.name === expected);
  if (expectedNode !== undefined && isKnownDown(expectedNode)) return []; // `masterDownReason` reports that

  const starting = nodes.filter(({ presence, reading }) => isNotUpYet(presence, reading));
  const mayHaveMaster = nodes.some((node) => node.presence !== 'current' && !isOutOfService(node));
  if (starting.length > 0 && !mayHaveMaster)
    return [createReason('redis.no-leader', 'down', null, 'Redis has no master yet, so writes fail', 'Wait.')];
  if (answering.length === 0) return [];

  const followed = answering
    .map(({ status }) => (status?.link === 'up' ? status.masterAddress : null))
    .filter((address) => address != null);
  const external = followed.find((address) => findMemberByAddress(nodes, address) === null);
  if (external !== undefined) {
    const level = providerOf(nodes) === undefined ? 'degraded' : 'ok';
    const text = `the master ${external} is not a Redis server in this stack`;
    return [createReason('redis.leader-not-monitored', level, null, text)];
  }

  const names = formatList(answering.map(({ name }) => name));
  const predicate = answering.length > 1 ? 'are replicas' : 'is a replica';
  const text = `Redis has no master: ${names} ${predicate}`;
  // A node that does not answer may be the master, whose address is then unknown.
  const isRootKnown = answering.length === nodes.length && !hasSentinels;
  const outside = answering
    .map(({ status }) => status?.masterAddress ?? null)
    .find((address) => isRootKnown && address !== null && findMemberByAddress(nodes, address) === null);
  const address = outside == null ? undefined : sanitizeLine(outside);
  const circle = answering.length > 1 ? ' of each other' : ' of itself';
  const root = address === undefined ? circle : ` of ${address}, which is not a Redis server in this stack`;
  const choice = chooseAmongOrphans(isRootKnown ? answering : []);
  const fix =
    choice.losers.length > 0
      ? redisRiskyFixes.chooseAmongReplicas.advise(choice)
      : redisRiskyFixes.leaveMaster.advise({ ...choice, outside: address });
  return [createReason('redis.no-leader', 'down', null, isRootKnown ? text + root : text, fix)];
}

/** Reports Sentinels that send clients elsewhere than to the node that is master. */
function disagreementReasons(
  master: string,
  nodes: readonly RedisNode[],
  { master: reported, masterName, sdownCount, quorum }: SentinelConsensus,
): readonly Finding[] {
  if (reported === null || reported === master) return [];

  const reportedNode = nodes.find(({ name }) => name === reported);
  // `sdownCount` Sentinels get no answer from the reported address. If it is no member's but does answer, it may be the
  // master's address behind a NAT.
  const leadsNowhere = reportedNode === undefined && sdownCount >= quorum;
  // The fix needs the master's IP address, which its replicas may know. By default, a Sentinel accepts no host name
  // (sentinel.conf, resolve-hostnames).
  const address = nodes
    .map(({ status }) => (status?.link === 'up' ? (status.masterAddress ?? '') : ''))
    .find((followed) => /^[\d.]+:\d+$/.test(followed) && findMemberByAddress(nodes, followed)?.name === master);
  const fix = redisRiskyFixes.monitorAgain.advise({
    masterName: sanitizeLine(masterName ?? 'NAME'),
    master,
    address,
    quorum,
    leadsNowhere,
  });
  if (leadsNowhere) {
    const text = `the Sentinels send clients to ${reported}, which is no member and does not answer them, instead of the master ${master}`;
    return [createReason('redis.leader-disagreement', 'down', master, sanitizeLine(text), fix)];
  }

  // It is an outage if the reported node is down, or is a replica, which the Sentinels then flag as down too.
  const isReportedDown = reportedNode !== undefined && isKnownDown(reportedNode);
  const isFlaggedReplica = reportedNode?.status?.role === 'slave' && sdownCount > 0;
  const level = isReportedDown || isFlaggedReplica ? 'down' : 'degraded';
  const text = `${master} reports being master, but the Sentinels report ${reported} as master`;
  return [createReason('redis.leader-disagreement', level, master, text, fix)];
}

/** Time to agree and to vote after the failure is detected. A vote times out after 10 s (sentinel.c, SENTINEL_ELECTION_TIMEOUT). */
const electionMs = 13_000;

/** Advises how to replace a stopped master: through the Sentinels if there are any, and otherwise by hand. */
function advisePromotion(
  sentinels: SentinelConsensus | null,
  replicas: readonly RedisNode[],
  snapshot: Snapshot,
): Advice {
  // `obstacle` is a finding about what keeps the Sentinels from hearing each other. If one Sentinel then forced a
  // failover, the others would not learn of it, and would undo it.
  if (sentinels?.obstacle) return { fix: `${fixOf(sentinels.obstacle)} Start the old master only after the failover.` };
  if (sentinels !== null) {
    const masterName = sanitizeLine(sentinels.masterName ?? 'NAME');
    const answering = replicas.filter(({ presence, status }) => presence === 'current' && status?.role === 'slave');
    const eligible = answering.filter(({ status }) => status?.neverMaster !== true);
    return redisRiskyFixes.forceFailover.advise({
      upCommand: findUpCommand(snapshot),
      masterName,
      survivor: sentinels.survivor,
      hasCandidate: eligible.some(({ name }) => !sentinels.unusableReplicas.includes(name)),
      areAllExcluded: answering.length > 0 && eligible.length === 0,
    });
  }

  const [newest] = replicas.toSorted((a, b) => (b.status?.offset ?? 0) - (a.status?.offset ?? 0));
  const haveAllAnswered = replicas.every(({ status }) => status?.role === 'slave');
  // A silent replica may be further ahead, so one is named only if all have answered.
  const replica = haveAllAnswered ? newest?.name : undefined;
  return redisRiskyFixes.promoteReplica.advise({
    upCommand: findUpCommand(snapshot),
    replica,
    hasSentinels: snapshot.sentinel != null,
  });
}

/**
 * Explains why a failed master has not been replaced. Until it is replaced, the verdict for Redis is "down". The result
 * overrides the usual finding about the node, and `ending` is appended to its text. Null keeps the usual finding.
 */
function masterDownReason(
  node: RedisNode,
  sentinels: SentinelConsensus | null,
  nodes: readonly RedisNode[],
  snapshot: Snapshot,
) {
  const replicas = nodes.filter((other) => other !== node && other.presence !== 'gone');
  const advice = hasEnded(node) && replicas.length > 0 ? advisePromotion(sentinels, replicas, snapshot) : {};
  // Nobody expects a failover of a single server.
  const isSingle = nodes.length === 1 && sentinels === null && providerOf(nodes) === undefined;
  const down = (detail: string) =>
    ({ code: 'redis.leader-down', level: 'down', ending: isSingle ? '' : `; ${detail}`, ...advice }) as const;

  if (isKnownDown(node)) return down(explainMissingFailover(node, sentinels, nodes, snapshot));
  if (sentinels?.odown) return down('the Sentinels agree that it is down');
  // The master answers paws-top with an error. The Sentinels may still get answers on their open connections, so no
  // failover is promised.
  return node.reading.problem?.kind === 'rejected' ? ({ level: 'degraded', ending: '' } as const) : null;
}

function explainMissingFailover(
  node: RedisNode,
  sentinels: SentinelConsensus | null,
  nodes: readonly RedisNode[],
  snapshot: Snapshot,
): string {
  const provider = providerOf(nodes);
  if (provider !== undefined) return `check the failover in ${provider}`;
  if (sentinels === null) return 'there are no Sentinels to perform a failover';
  if (sentinels.obstacle !== null) return `there is no failover, because ${sentinels.obstacle.text}`;
  if (!sentinels.canElect) return 'too few Sentinels are available to fail over';

  const replicas = nodes.filter((other) => other !== node && other.presence === 'current');
  if (replicas.length > 0 && replicas.every(({ status }) => status?.neverMaster === true))
    return 'no replica can be promoted (replica-priority 0)';

  const downMs = node.silentMs ?? snapshot.at - (node.containerInfo?.finishedAt ?? snapshot.at);
  const isOverdue = downMs > sentinels.downAfterMs + electionMs;
  return isOverdue ? describeStuckFailover(sentinels) : 'the Sentinels have not elected a new master yet';
}

function roleOf(node: RedisNode, master: RedisNode | null, expected: string | null): string | null {
  if (node === master || (master === null && node.name === expected)) return 'master';
  const lastRole = node.reading.value?.role;
  if (lastRole === undefined) return null;
  // A former master counts as a replica once another node is master. Until then, its role is unknown.
  return lastRole === 'master' && master === null ? null : 'replica';
}

function replicaReasons(nodes: readonly RedisNode[], master: RedisNode, hasSentinels: boolean): readonly Finding[] {
  return nodes.flatMap((node) => {
    const status = node.presence === 'current' ? node.status : null;
    if (status === null || status.role !== 'slave' || node === master) return [];

    const subject = nameWithRole(node.name, 'replica');
    const followed = findMemberByAddress(nodes, status.masterAddress);

    const reason = (code: FindingCode, text: string) => [
      createReason(code, 'degraded', node.name, `${subject} ${text}`),
    ];

    // Without Sentinels, chained replication is assumed to be intentional.
    const isChained = !hasSentinels && followed?.status?.role === 'slave';
    // A provider's nodes know each other by addresses in its own network.
    const isInternal = followed === null && status.provider !== undefined;
    if (followed !== master && !isChained && !isInternal) {
      const source = followed?.name ?? status.masterAddress ?? 'an unknown node';
      return reason('redis.wrong-master', `replicates from ${source} instead of the master ${master.name}`);
    }
    if (status.link === 'down') {
      const state = status.hasNeverLinked ? 'has not yet established' : 'has lost';
      return reason('redis.link-down', `${state} its link to ${followed?.name ?? master.name}`);
    }

    const lag = redisLagBytes(node, master, nodes) ?? 0;
    return lag > maxLagBytes ? reason('redis.replica-lagging', `is ${formatBytes(lag)} behind`) : [];
  });
}

function loadingReasons(nodes: readonly RedisNode[], master: RedisNode | null): readonly Finding[] {
  const loading = nodes.filter(({ presence, status }) => presence === 'current' && status?.loading === true);
  return loading.map((node) => {
    const isMaster = node === master;
    const otherRole = node.status?.role === 'slave' ? 'replica' : null;
    const role = isMaster ? 'master' : otherRole;
    const text = `${nameWithRole(node.name, role)} is loading its data${isMaster ? ' and rejects commands' : ''}`;
    return createReason('redis.loading', isMaster ? 'down' : 'degraded', node.name, text);
  });
}

type SplitBrain = {
  /** At least two of `nodes`, which all accept writes. */
  readonly masters: readonly RedisNode[];
  readonly nodes: readonly RedisNode[];
  /** The name of the node that should be master. */
  readonly expected: string | null;
  /** The master that the Sentinels report. */
  readonly named: string | null;
};

/** Says which of several masters has the later writes, and how to join them. */
function createSplitBrainReason(split: SplitBrain, snapshot: Snapshot): Finding {
  const { masters, nodes, expected, named } = split;
  const names = masters.map(({ name }) => name);
  const newest = masters.find((node) => masters.every((other) => other === node || hasAllWritesOf(node, other)));
  const clauses = [
    `split brain: ${formatList(names)} ${names.length > 2 ? 'all' : 'both'} accept writes`,
    newest === undefined ? 'it is unknown which has the later writes' : `${newest.name} has the later writes`,
    ...(named === null ? [] : [`the Sentinels report ${named} as master`]),
  ];
  const member = names.find((name) => name !== expected) ?? null;
  const reason = createReason('redis.split-brain', 'down', member, clauses.join('; '));
  if (maySentinelsEndIt(split, snapshot)) return reason;

  const evidence = [masters.map((node) => describeMaster(node, nodes)).join('; ')];
  return { ...reason, evidence, ...adviseJoin(split, newest, snapshot), isLasting: true };
}

/**
 * Whether `node` certainly has all writes of `other`: `other` is empty, or has not advanced since `node` was promoted
 * from its history. Offsets alone prove nothing, because pings and the Sentinels' messages advance them too
 * (replication.c).
 */
function hasAllWritesOf({ status: node }: RedisNode, { status: other }: RedisNode): boolean {
  if (node === null || other === null || other.loading || other.infoRefusal !== undefined) return false;
  if (other.keys === 0) return node.keys > 0;

  // A promoted node keeps its former master's replication ID as its second one.
  const [, formerId] = node.replicationIds;
  const isContinuation = formerId !== undefined && formerId === other.replicationIds[0];
  // `forkOffset` is the first offset that the promoted node does not share with its former master.
  return isContinuation && other.offset < (node.forkOffset ?? 0);
}

/** Whether a Sentinel knows all the masters, or has not answered yet, and so may demote one (sentinel.c, "+convert-to-slave"). */
function maySentinelsEndIt({ masters, nodes }: SplitBrain, { sentinel }: Snapshot): boolean {
  return (sentinel ?? []).some(({ reading }) => {
    if (reading.status === 'absent') return false;
    if (reading.value === null) return true;
    const addresses = reading.value.masters.flatMap((master) => [master, ...master.replicas]);
    const known = addresses.map(({ address }) => findMemberByAddress(nodes, address));
    return masters.every((master) => known.includes(master));
  });
}

function describeMaster({ name, status }: RedisNode, nodes: readonly RedisNode[]): string {
  if (status === null || status.infoRefusal !== undefined) return `${name} does not report its keys`;
  const replicas = nodes.filter(
    (node) => findMemberByAddress(nodes, node.status?.masterAddress ?? null)?.name === name,
  );
  return `${name} has ${plural(status.keys, 'key')} and ${plural(replicas.length, 'replica')}`;
}

/**
 * Advises how to end a split brain: `target` stays the master, and `source` has writes that it may lack. The master
 * that the Sentinels name is the target, so that they and their clients need no change.
 */
function adviseJoin({ masters, nodes, named }: SplitBrain, newest: RedisNode | undefined, snapshot: Snapshot): Advice {
  const target = masters.find(({ name }) => name === named) ?? newest ?? masters[0];
  const source = newest ?? masters.find((node) => node !== target);
  const toServer = (node: RedisNode | undefined) =>
    node && { name: node.name, address: findAddress(node, nodes, snapshot) };
  return redisRiskyFixes.joinMasters.advise({
    target: toServer(target),
    source: source === target ? undefined : toServer(source),
    isNewestKnown: newest !== undefined,
    others: nodes.filter((node) => node !== target && node.presence === 'current').map(({ name }) => name),
  });
}

/** Returns `HOST PORT` as the Sentinels, the other nodes or their configuration name a node. */
function findAddress(node: RedisNode, nodes: readonly RedisNode[], { sentinel }: Snapshot): string {
  const addresses = [
    ...(sentinel ?? []).flatMap(({ reading }) => reading.value?.masters.map(({ address }) => address) ?? []),
    ...nodes.map(({ status }) => status?.masterAddress ?? ''),
    ...nodes.flatMap(({ declaredSet = [] }) => declaredSet),
  ].filter((address) => /:\d+$/.test(address));
  const known = addresses.find((address) => findMemberByAddress(nodes, address) === node);
  // The nodes of one set almost always share a port, and a wrong one only leaves the link down.
  const port = addresses[0]?.replace(/.*:/, '') ?? '6379';
  const address = known ?? (/:\d+$/.test(node.name) ? node.name : `${node.name}:${port}`);
  // REPLICAOF takes the host and the port as two words, and an IPv6 address without brackets.
  return address.replace(/^\[?(.*?)\]?:(\d+)$/s, (_, host: string, port: string) => `${quoteForRedis(host)} ${port}`);
}
