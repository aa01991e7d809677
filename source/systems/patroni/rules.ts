import { bytes, elapsed, list, plain } from '../../base/format.ts';
import { type Beat, unacknowledged, unwritten } from '../../base/heartbeat.ts';
import { worst } from '../../base/levels.ts';
import { memberReasons, named, because as reason } from '../../base/member-reasons.ts';
import { isComing, isOut } from '../../base/presence.ts';
import { atOnce } from '../../base/reading.ts';
import { parseSyncNames, patroniTolerance } from '../../base/tolerance.ts';
import type { PatroniClaim } from '../../base/usage.ts';
import type { Level, PatroniReport, PatroniRow, Reason } from '../../stack/report.ts';
import type { Snapshot } from '../../stack/snapshot.ts';
import type { QuorumState } from '../etcd/rules.ts';
import { mayLead, withoutHeir } from './heirs.ts';
import { heldUp } from './held.ts';
import {
  type ClusterRow,
  claimsPrimary,
  clusterRows,
  leaderOf,
  type PatroniNode,
  seePatroni,
  voicesOf,
  type Writable,
  writability,
} from './leader.ts';
import { isDropped, isStreaming, isSync, patroniRow } from './rows.ts';

/** A replica that lags by more than this is reported. */
const farBehind = 16 * 2 ** 20;
/** Patroni's default `maximum_lag_on_failover`. */
const usualMaximumLag = 2 ** 20;

const because = (level: Level, member: string | null, text: string) => reason('patroni', level, member, text);

/** Builds Patroni's report and verdict reasons; null without Patroni. `etcd` is the DCS's quorum state, if monitored. */
export function assessPatroni(
  snapshot: Snapshot,
  etcd: QuorumState | null,
): { report: PatroniReport; reasons: readonly Reason[] } | null {
  const nodes = seePatroni(snapshot);
  if (nodes.length === 0) return null;
  const { holder, told } = leaderOf(nodes);
  const leader = holder?.node ?? null;
  const cluster = clusterRows(nodes, leader);
  const voices = voicesOf(nodes);
  const paused = voices.some((node) => node.claim?.paused === true || node.claim?.cluster?.paused === true);
  // All members report the same settings, but some may not have been queried for them yet.
  const settings = [leader, ...voices].map((node) => node?.claim?.settings).find((read) => read != null) ?? null;
  const syncMode = settings?.synchronousMode ?? syncModeOf(nodes, leader, cluster);
  const members = nodes.map((node) => patroniRow(node, leader, cluster, snapshot.at));
  const beat = snapshot.heartbeat?.patroni;
  const state = leader === null ? null : proven(writability(leader, nodes), leader, beat, snapshot.at);
  const unknown = !told && !nodes.every(isOut);
  const dcsLost = etcd === 'lost' || etcd === 'leaderless' || etcd === 'refuses';
  const stands = leader !== null && !isOut(leader) && state?.value !== false;
  const maximumLagBytes = settings?.maximumLagBytes ?? usualMaximumLag;
  const canLose =
    stands && !dcsLost && !paused
      ? tolerance(nodes, leader, members, { syncMode, maximumLagBytes, strict: settings?.strict === true })
      : 0;
  const heirless =
    dcsLost || (leader !== null && leader.presence !== 'gone')
      ? null
      : withoutHeir(nodes, members, { syncMode, maximumLagBytes });
  const report: PatroniReport = {
    verdict: 'ok',
    scope: voices[0]?.claim?.scope ?? nodes.map((node) => node.reading.value?.scope).find(Boolean) ?? null,
    leader: leader !== null && leader.presence === 'gone' ? null : (holder?.name ?? null),
    writable: holder === null ? (unknown ? null : false) : (state?.value ?? null),
    timeline:
      (leader?.claim ?? leader?.reading.value)?.timeline ?? (leader && cluster.get(leader.name)?.timeline) ?? null,
    paused,
    syncMode,
    ...unwritten(beat, snapshot.at),
    canLose,
    members,
  };
  const reasons = [
    ...leaderReasons(nodes, holder, state, unknown, heirless),
    ...splitReasons(nodes, snapshot.intervalMs),
    ...(dcsLost && stands ? [dcsReason(leader, etcd)] : []),
    ...(stands && syncMode !== 'off' && syncMode !== null ? unprotected(nodes, leader, members) : []),
    ...(paused ? [because('degraded', null, 'the cluster is paused: no automatic failover')] : []),
    ...memberReasons(nodes, {
      system: 'patroni',
      role: (node) => spoken(members.find((entry) => entry.name === node.name)?.role ?? null),
      unknown,
      canLose: stands && !unknown ? canLose : null,
      special: (node) => outLeader(node, leader, nodes, heirless),
    }),
    ...nodes.flatMap((node, index) => conditionReasons(node, members[index], leader, report.timeline)),
    ...nodes.flatMap((node, index) => {
      const subject = named(node.name, spoken(members[index]?.role ?? null));
      const held =
        node.database.claim === null ? [] : heldUp(node.database.claim, settings?.slots ?? [], snapshot.clients);
      return held.map(({ text, ...mend }) => ({ ...because('degraded', node.name, `${subject} ${text}`), ...mend }));
    }),
  ];
  return { report: { ...report, verdict: worst(reasons) }, reasons };
}

/** Corrects the reported writability with the heartbeat writes, which prove it either way. */
function proven(said: Writable, leader: PatroniNode, beat: Beat | undefined, at: number): Writable {
  const none = unacknowledged(beat, at);
  if (none !== null) return said.value === false ? said : { ...none, value: false };
  return beat?.member === leader.name && said.value === null ? { ...said, value: true } : said;
}

/**
 * Reports synchronous mode with a streaming replica but no sync standby yet. A standby counts once Postgres waits for
 * it and `/sync` names it: the key is stale after a start, and Patroni updates Postgres first (replication_modes.rst).
 */
function unprotected(
  nodes: readonly PatroniNode[],
  leader: PatroniNode,
  members: readonly PatroniRow[],
): readonly Reason[] {
  const replicas = nodes.filter((node) => node !== leader && node.presence === 'current' && isStreaming(node, leader));
  const named = members.some(({ role }, index) => isSync(role) && listsItself(nodes[index]?.claim ?? null));
  const streams = leader.database.claim?.replication;
  const confirms = streams?.some(({ syncState }) => syncState === 'sync' || syncState === 'quorum') ?? true;
  if (replicas.length === 0 || (named && confirms)) return [];
  return [because('degraded', null, 'there is no sync standby yet: what is written now stands on the leader alone')];
}

/** A member's own role reflects the key of one cycle ago, while its cluster view reflects the current key (patroni/api.py). */
function listsItself(claim: PatroniClaim | null): boolean {
  const listed = claim?.cluster?.members.find(({ name }) => name === claim.name);
  return listed === undefined || isSync(listed.role);
}

const spoken = (role: string | null): string | null => role?.replaceAll('_', ' ') ?? null;

/** Infers the sync mode. An empty `synchronous_standby_names` proves asynchronous mode only if a replica is streaming. */
function syncModeOf(
  nodes: readonly PatroniNode[],
  leader: PatroniNode | null,
  cluster: ReadonlyMap<string, ClusterRow>,
): PatroniReport['syncMode'] {
  const roles = [...cluster.values()].map((entry) => entry.role);
  if (roles.includes('quorum_standby') || nodes.some((node) => node.claim?.quorumStandby)) return 'quorum';
  if (roles.includes('sync_standby') || nodes.some((node) => node.claim?.syncStandby)) return 'on';
  const setting = leader?.postgres.value?.synchronousStandbyNames;
  if (setting === undefined) return null;
  const { mode } = parseSyncNames(setting);
  return mode === 'off' && !nodes.some((node) => node !== leader && isStreaming(node, leader)) ? null : mode;
}

function tolerance(
  nodes: readonly PatroniNode[],
  leader: PatroniNode,
  members: readonly PatroniRow[],
  rules: {
    readonly syncMode: PatroniReport['syncMode'];
    readonly maximumLagBytes: number;
    readonly strict: boolean;
  },
): number {
  const candidates = members.filter((entry, index) => {
    const node = nodes[index];
    if (node === undefined || node === leader || node.presence !== 'current' || !isStreaming(node, leader))
      return false;
    return mayLead(node, entry, leader, rules.maximumLagBytes);
  });
  const confirming = candidates.filter((entry) => isSync(entry.role));
  const setting = parseSyncNames(leader.postgres.value?.synchronousStandbyNames ?? '');
  const voters = members.filter((entry) => entry.role === 'quorum_standby').length;
  const quorum =
    setting.mode === 'quorum' ? { needed: setting.needed, of: setting.names.length } : { needed: 1, of: voters };
  return patroniTolerance({
    mode: rules.syncMode,
    candidates: candidates.length,
    confirming: confirming.length,
    quorum,
    strict: rules.strict,
  });
}

function leaderReasons(
  nodes: readonly PatroniNode[],
  holder: { name: string; node: PatroniNode | null } | null,
  state: Writable | null,
  unknown: boolean,
  heirless: string | null,
): readonly Reason[] {
  const voices = voicesOf(nodes);
  if (unknown) {
    if (nodes.every(isComing)) return [];
    if (voices.length > 0)
      return [because('unknown', null, 'no Patroni member that answers sees the cluster, so who leads is unknown')];
    return nodes.length > 1
      ? [because('unknown', null, 'no Patroni member answers, so whether the database can be written is unknown')]
      : [];
  }
  if (holder === null) {
    if (nodes.every(isOut)) return [because('down', null, 'no database: none of its members runs')];
    if (heirless !== null) return [because('down', null, `no leader: ${heirless}`)];
    const seen = voices.some((node) => node.claim?.clusterUnlocked === true || node.claim?.cluster != null);
    const why = seen ? 'nobody holds the leader key' : 'none of its members is primary';
    return [because('down', null, `no leader: ${why}, so nothing can be written`)];
  }
  if (holder.node === null)
    return [because('degraded', null, `the leader key is held by ${plain(holder.name)}, which is no container here`)];
  if (state?.level == null || state.text === null) return [];
  const reason = because(state.level, holder.name, `${named(holder.name, 'leader')} ${state.text}`);
  return [state.mend === undefined ? reason : { ...reason, mend: state.mend }];
}

/** Detects split brain: several members report being primary at once. It is certain if their Postgres all accept writes. */
function splitReasons(nodes: readonly PatroniNode[], intervalMs: number): readonly Reason[] {
  const primaries = atOnce(
    nodes.filter((node) => node.presence === 'current' && claimsPrimary(node.claim)),
    (node) => node.reading,
    intervalMs,
  );
  const accepting = atOnce(
    nodes.filter(
      (node) => node.database.claim !== null && !node.database.claim.inRecovery && !node.database.claim.readOnly,
    ),
    (node) => node.postgres,
    intervalMs,
  );
  const both = (some: readonly PatroniNode[]) =>
    `${list(some.map((node) => node.name))} ${some.length > 2 ? 'all' : 'both'}`;
  const first = (some: readonly PatroniNode[]) => some.at(-1)?.name ?? null;
  if (accepting.length > 1)
    return [because('down', first(accepting), `${both(accepting)} accept writes: what one side takes will be lost`)];
  if (primaries.length > 1) return [because('degraded', first(primaries), `${both(primaries)} claim to be primary`)];
  return [];
}

function dcsReason(leader: PatroniNode, etcd: QuorumState): Reason {
  const subject = named(leader.name, 'leader');
  if (etcd === 'refuses')
    return because('degraded', leader.name, `${subject} cannot be replaced, because etcd refuses writes: no failover`);
  const then = leader.claim?.failsafe ? 'failsafe mode keeps it primary' : 'it gives up leadership when its lease ends';
  return because('degraded', leader.name, `${subject} cannot renew its lock, because etcd has no quorum: ${then}`);
}

/** Rates a leader that is down or unresponsive. The database is down until another member holds the key. */
function outLeader(
  node: PatroniNode,
  leader: PatroniNode | null,
  nodes: readonly PatroniNode[],
  heirless: string | null,
) {
  if (node !== leader) return null;
  if (node.presence === 'gone') {
    const then = heirless ?? 'no new leader yet, its lock has to lapse first';
    return { level: 'down' as const, ending: nodes.length > 1 ? `; ${then}` : '' };
  }
  if (node.presence === 'current' || node.presence === 'pending') return null;
  const { claim } = node.database;
  if (claim !== null && !claim.inRecovery)
    return { level: 'degraded' as const, ending: ', but its Postgres accepts writes' };
  if (node.database.presence === 'refusing' && node.presence === 'refusing')
    return { level: 'down' as const, ending: ', and so does its Postgres' };
  return { level: 'degraded' as const, ending: '; whether it accepts writes is unknown' };
}

/** Returns the problems of a responsive non-leader: broken streaming, an old timeline, lag, or an unreachable Postgres. */
function conditionReasons(
  node: PatroniNode,
  entry: PatroniRow | undefined,
  leader: PatroniNode | null,
  timeline: number | null,
): readonly Reason[] {
  const claim = node.presence === 'current' ? node.claim : null;
  if (claim === null || entry === undefined || node === leader) return [];
  const subject = named(node.name, spoken(entry.role));
  const say = (text: string) => [because('degraded', node.name, `${subject} ${text}`)];
  // Without a leader there is no source to stream from, and that is already reported.
  const follows = leader !== null && !isOut(leader) && !claimsPrimary(claim);
  if (follows && isDropped(node, leader)) {
    const unheard = elapsed(node.database.claim?.unheardMs ?? 0);
    return say(`is not streaming: ${leader.name} does not list it, and it has heard nothing for ${unheard}`);
  }
  // A member tagged nostream deliberately replicates from the WAL archive.
  if (follows && claim.tags.nostream !== true && !isStreaming(node, leader))
    return say(`is not streaming: its state is ${entry.state ?? claim.state}`);
  if (follows && timeline !== null && claim.timeline !== null && claim.timeline < timeline) {
    return say(`is on timeline ${claim.timeline}, the leader on ${timeline}: it has not followed the last failover`);
  }
  if (follows && (entry.lagBytes ?? 0) > farBehind) return say(`is ${bytes(entry.lagBytes)} behind in replay`);
  if (node.database.presence === 'refusing') return say('answers, but its Postgres refuses connections');
  if (node.database.presence === 'silent')
    return say(`answers, but its Postgres does not: ${plain(node.postgres.problem?.message ?? 'no answer')}`);
  return [];
}
