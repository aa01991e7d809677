import { list, plural } from '../../../base/format.ts';
import { worstLevelOf } from '../../../base/levels.ts';
import { createReason, memberReasons } from '../../../base/member-reasons.ts';
import { memberAt, mostFrequent } from '../../../base/members.ts';
import {
  isKnownDown,
  isStartingOrPending,
  type MemberWithPresence,
  rowReading,
  withPresence,
} from '../../../base/presence.ts';
import { majorityOf, spareVotes } from '../../../base/tolerance.ts';
import type { RedisProbeResult, SentinelMaster, SentinelProbeResult } from '../../../base/usage.ts';
import type { Reason, SentinelReport, SentinelRow } from '../../../stack/report.ts';
import type { ProbedMember, Snapshot } from '../../../stack/snapshot.ts';

type RedisMember = ProbedMember<RedisProbeResult>;
type SentinelNode = MemberWithPresence<ProbedMember<SentinelProbeResult>>;
/** One Sentinel's view of this stack's master. */
type MasterView = { readonly node: SentinelNode; readonly master: SentinelMaster | null; readonly seen: string | null };

/** The Sentinels' consensus, on which the Redis verdict is based. */
export type SentinelConsensus = {
  readonly masterName: string | null;
  /** Member name or plain address of the master named by most of the responding Sentinels. */
  readonly master: string | null;
  /** Whether enough Sentinels are available to run a failover. */
  readonly canElect: boolean;
  readonly odown: boolean;
  /** If the master is o_down and no failover is running, the longest wait in ms until the next attempt; otherwise null. */
  readonly againMs: number | null;
};

/** Builds the Sentinel report, the consensus and the reasons for the verdict. Returns null if there are no Sentinels. */
export function assessSentinel(
  snapshot: Snapshot,
): { report: SentinelReport; view: SentinelConsensus; reasons: readonly Reason[] } | null {
  if (snapshot.sentinel === null || snapshot.sentinel.length === 0) return null;
  const redis = snapshot.redis ?? [];
  const nodes = withPresence(snapshot.sentinel, snapshot);
  const masterName = commonMaster(nodes, redis);
  const views = nodes.map((node) => viewOf(node, masterName, redis));
  const current = views.filter((view) => view.node.presence === 'current');
  const usableViews = current.length > 0 ? current : views.filter((view) => view.node.claim !== null);
  const master = mostFrequent(usableViews.map((view) => view.seen))?.value ?? null;
  const known = usableViews.map((view) => 1 + (view.master?.sentinels.length ?? 0));
  const size = Math.max(nodes.length, ...known);
  const majority = majorityOf(size);
  const needed = mostFrequent(usableViews.map((view) => view.master?.quorum ?? null))?.value ?? majority;
  const able = current.filter((view) => !view.node.claim?.tilt && view.master !== null && view.seen === master);
  const enough = Math.max(needed, majority);
  const canLose = spareVotes(able.length, enough);
  const lost = isQuorumLost(nodes, able.length, size, enough);
  const reasons = [
    ...(lost ? [createReason('sentinel', 'degraded', null, quorumLostText(able.length, size, enough))] : []),
    ...(current.length === 0 && !lost && !nodes.every(isStartingOrPending)
      ? [createReason('sentinel', 'unknown', null, 'no Sentinel answers, so whether they could fail over is unknown')]
      : []),
    ...memberReasons(nodes, {
      system: 'sentinel',
      role: () => null,
      unknown: current.length === 0,
      canLose: lost || current.length === 0 ? null : canLose,
      several: 'the Sentinels',
    }),
    ...disagreement(current),
    ...masterReasons(current, master, redis),
    ...peerReasons(current, size, redis),
    ...unknownReplicas(current, redis),
  ];
  const report: SentinelReport = {
    verdict: lost ? 'down' : worstLevelOf(reasons),
    quorum: { size, needed, majority, healthy: able.length, canLose },
    tilt: current.some((view) => view.node.claim?.tilt === true),
    members: views.map((view) => row(view, snapshot.at)),
  };
  const odown = current.some((view) => view.seen === master && view.master?.odown === true);
  const failing = current.some((view) => view.master?.failoverInProgress === true);
  const timeouts = current.flatMap((view) => view.master?.failoverTimeoutMs ?? []);
  // After a failed failover, Sentinels wait for twice the timeout (sentinel.c, sentinelStartFailoverIfNeeded).
  const againMs = odown && !failing && timeouts.length > 0 ? 2 * Math.max(...timeouts) : null;
  return { report, view: { masterName, master, canElect: able.length >= enough, odown, againMs }, reasons };
}

/** The master name that most Sentinels monitor, preferring masters whose address belongs to a member of this stack. */
function commonMaster(nodes: readonly SentinelNode[], redis: readonly RedisMember[]): string | null {
  const masters = nodes.flatMap((node) => node.reading.value?.masters ?? []);
  const ours = masters.filter((master) => memberAt(redis, master.address) !== null);
  return mostFrequent((ours.length > 0 ? ours : masters).map((master) => master.name))?.value ?? null;
}

function viewOf(node: SentinelNode, masterName: string | null, redis: readonly RedisMember[]): MasterView {
  const master = node.reading.value?.masters.find((entry) => entry.name === masterName) ?? null;
  return { node, master, seen: master === null ? null : (memberAt(redis, master.address)?.name ?? master.address) };
}

/** Whether the quorum is definitely lost: too many Sentinels are down, or too many responding ones cannot act. */
function isQuorumLost(nodes: readonly SentinelNode[], able: number, size: number, enough: number): boolean {
  const unable = nodes.filter((node) => isKnownDown(node) || node.claim?.tilt === true).length;
  if (size - unable < enough) return true;
  return able < enough && nodes.every((node) => node.presence === 'current' || isKnownDown(node));
}

const quorumLostText = (able: number, size: number, enough: number): string =>
  `Sentinels cannot fail over: ${able} of ${size} can act together, ${enough} needed; Redis keeps the master it has`;

function disagreement(current: readonly MasterView[]): readonly Reason[] {
  const groupsByMaster = Map.groupBy(
    current.filter((view) => view.seen !== null),
    (view) => view.seen,
  );
  if (groupsByMaster.size < 2) return [];
  const descriptions = [...groupsByMaster].map(
    ([seen, views]) => `${list(views.map((view) => view.node.name))} for ${seen}`,
  );
  return [createReason('sentinel', 'degraded', null, `Sentinels disagree on the master: ${descriptions.join('; ')}`)];
}

/** Reports problems with the master or with the Sentinels themselves, according to the responding Sentinels. */
function masterReasons(
  current: readonly MasterView[],
  master: string | null,
  redis: readonly RedisMember[],
): readonly Reason[] {
  const names = (test: (view: MasterView) => boolean) => current.filter(test).map((view) => view.node.name);
  const tilted = names((view) => view.node.claim?.tilt === true);
  const watchesNothing = names((view) => view.master === null);
  const sdown = names((view) => view.seen === master && view.master?.sdown === true);
  const odown = current.some((view) => view.seen === master && view.master?.odown === true);
  const answers = redis.some((member) => member.name === master && member.reading.status === 'ok');
  const reachableNote = answers ? ', although it answers here' : '';
  const failover = current.find((view) => view.master?.failoverInProgress === true);
  const unusable = current.find((view) => view.master?.usable?.ok === false);
  const reason = (text: string) => createReason('sentinel', 'degraded', null, text);
  return [
    ...(tilted.length > 0
      ? [reason(`${list(tilted)} distrust${tilted.length > 1 ? '' : 's'} the clock (TILT): no failover for 30 s`)]
      : []),
    ...(watchesNothing.length > 0
      ? [reason(`${list(watchesNothing)} watch${watchesNothing.length > 1 ? '' : 'es'} no master`)]
      : []),
    ...(odown
      ? [reason(`Sentinels agree that ${master} is down (o_down)${reachableNote}`)]
      : sdown.length > 0
        ? [reason(`${list(sdown)} hold${sdown.length > 1 ? '' : 's'} ${master} to be down (s_down)${reachableNote}`)]
        : []),
    ...(failover?.master ? [reason(`a failover of ${failover.master.name} is under way`)] : []),
    ...(unusable?.master?.usable && !odown && sdown.length === 0
      ? [reason(`${unusable.node.name} expects no failover to work: ${unusable.master.usable.text}`)]
      : []),
  ];
}

/** Reports Sentinels that do not know all their peers, and replicas that we can reach but a Sentinel cannot. */
function peerReasons(current: readonly MasterView[], size: number, redis: readonly RedisMember[]): readonly Reason[] {
  const unaware = current.flatMap(({ node, master }) => {
    const knows = master?.sentinels.length ?? size - 1;
    if (knows >= size - 1) return [];
    return [
      createReason(
        'sentinel',
        'degraded',
        node.name,
        `${node.name} knows ${knows} of the ${plural(size - 1, 'other Sentinel')}`,
      ),
    ];
  });
  const cut = redis.flatMap((member) => {
    if (member.reading.status !== 'ok') return [];
    const by = current
      .filter(({ master }) =>
        master?.replicas.some((peer) => peer.sdown && memberAt(redis, peer.address)?.name === member.name),
      )
      .map(({ node }) => node.name);
    if (by.length === 0) return [];
    const text = `${list(by)} cannot reach ${member.name} (s_down), although it answers here`;
    return [createReason('sentinel', 'degraded', member.name, text)];
  });
  return [...unaware, ...cut];
}

/**
 * Reports replicas that a Sentinel has not discovered and so cannot promote. This is briefly normal after the first
 * start: it finds them in the master's INFO, polled every 10 s (redis src/sentinel.c, SENTINEL_INFO_PERIOD).
 */
function unknownReplicas(current: readonly MasterView[], redis: readonly RedisMember[]): readonly Reason[] {
  const streaming = redis.filter(
    ({ reading: { status, value } }) => status === 'ok' && value?.role === 'slave' && value.link === 'up',
  );
  return current.flatMap(({ node, master, seen }) => {
    if (master === null) return [];
    const known = [...master.replicas.map(({ address }) => memberAt(redis, address)?.name), seen];
    const follows = ({ reading: { value } }: RedisMember) =>
      memberAt(redis, value?.masterAddress ?? null)?.name === seen;
    const unknown = streaming.filter((node) => follows(node) && !known.includes(node.name)).map(({ name }) => name);
    if (unknown.length === 0) return [];
    const text = `${node.name} has not heard of ${list(unknown)} yet, and could not promote ${unknown.length > 1 ? 'them' : 'it'}`;
    return [createReason('sentinel', 'degraded', node.name, text)];
  });
}

function row({ node, master, seen }: MasterView, now: number): SentinelRow {
  return {
    ...rowReading(node, now),
    masterSeen: seen,
    sdown: master?.sdown ?? null,
    odown: master?.odown ?? null,
    epoch: master?.configEpoch ?? null,
    tilt: node.reading.value?.tilt ?? null,
    latencyMs: node.reading.tookMs,
  };
}
