/**
 * Builds the members' report rows from three sources: `node.status` from the member's Patroni, `node.database.status`
 * from its Postgres, and `listed`, its entry in Patroni's cluster view. Both statuses become null when they are too old
 * to trust; `node.reading.value` and `node.postgres.value` keep the last answers. The file also decides whether a
 * replica streams, and lists the problems that a member's Postgres reports.
 */

import { isOlderVersion } from '../../base/fields.ts';
import { readingAgeMs } from '../../base/reading.ts';
import { commonRowFields, isKnownDown, rowErrorFields } from '../../model/presence.ts';
import type { Snapshot } from '../../model/snapshot.ts';
import { patroniRiskyFixes } from '../advice/risky-fixes/patroni.ts';
import { describeRefusals, findPostgresClientProblems } from '../postgres/index.ts';
import {
  findPatroniNode,
  listedStreamsOf,
  type PatroniClusterRow,
  type PatroniMemberProblem,
  type PatroniNode,
  reportsPrimary,
} from './leader.ts';
import type { PatroniReport, PatroniRow, PatroniSettings } from './types.ts';

/** Builds a member's report row from its own status, the cluster view and the leader's status. */
export function buildPatroniRow(
  node: PatroniNode,
  leader: PatroniNode | null,
  cluster: ReadonlyMap<string, PatroniClusterRow>,
  now: number,
): PatroniRow {
  const last = node.reading.value;
  const listed = cluster.get(node.name);
  const database = node.postgres.value;

  return {
    ...commonRowFields(node, now),
    role: determineRole(node, leader, listed),
    state: determineState(node, leader, listed),
    timeline: last?.timeline ?? listed?.timeline ?? null,
    lagBytes: measureLag(node, leader, listed),
    pendingRestart: last?.pendingRestart ?? false,
    tags: last?.tags ?? {},
    latencyMs: node.reading.tookMs,
    postgres: {
      reading: node.postgres.status,
      ageMs: readingAgeMs(node.postgres, now),
      ...rowErrorFields(node.postgres, node.containerInfo, now),
      tps: database?.tps ?? null,
      connections: database?.connections ?? null,
      maxConnections: database?.maxConnections ?? null,
      sizeBytes: database?.sizeBytes ?? null,
      inRecovery: database?.inRecovery ?? null,
    },
  };
}

/**
 * Returns the state as patronictl shows it: `streaming` even if the member reports only `running`. Returns null for a
 * member that is down, although the cluster view still shows its last state until its key expires.
 */
function determineState(
  node: PatroniNode,
  leader: PatroniNode | null,
  listed: PatroniClusterRow | undefined,
): string | null {
  if (isKnownDown(node)) return null;
  if (node !== leader && isStreaming(node, leader)) return 'streaming';
  if (isStreamDropped(node, leader)) return 'running';

  const ownState = node.status?.replicationState || node.status?.state;
  return ownState ?? listed?.state ?? node.reading.value?.state ?? null;
}

/** Returns the role from the cluster view, or else the self-reported one. An unresponsive former primary has none. */
function determineRole(
  node: PatroniNode,
  leader: PatroniNode | null,
  listed: PatroniClusterRow | undefined,
): string | null {
  if (node === leader) return node.status?.role === 'standby_leader' ? 'standby_leader' : 'leader';
  if (node.status?.syncStandby) return 'sync_standby';
  if (node.status?.quorumStandby) return 'quorum_standby';
  // This member is not the leader, so a cluster view that lists it as one is not believed.
  if (listed !== undefined && !listed.role.includes('leader')) return listed.role;

  // In failsafe mode nothing can be read from the DCS, but the leader's Postgres still knows its sync standbys.
  const stream = leader?.status?.failsafe ? findStream(node, leader.database.status?.replication ?? []) : undefined;
  if (stream?.syncState === 'sync' || stream?.syncState === 'quorum') return `${stream.syncState}_standby`;

  if (node.status !== null) return node.status.role;
  const lastStatus = node.reading.value;
  return reportsPrimary(lastStatus) ? null : (lastStatus?.role ?? null);
}

/** Returns the replay lag from the leader's Postgres, or else from Patroni, or else as the difference of the LSNs. */
function measureLag(
  node: PatroniNode,
  leader: PatroniNode | null,
  listed: PatroniClusterRow | undefined,
): number | null {
  if (node === leader) return null;

  const stream = findStream(node, leader?.database.status?.replication ?? []);
  if (stream?.replayLagBytes != null) return Math.max(0, stream.replayLagBytes);
  if (listed?.lagBytes != null) return Math.max(0, listed.lagBytes);

  const leaderLsn = leader?.status?.receivedLsn ?? null;
  const replicaLsn = node.status?.replayedLsn ?? null;
  return leaderLsn === null || replicaLsn === null ? null : Math.max(0, leaderLsn - replicaLsn);
}

/** Returns how many bytes of WAL the leader has not yet sent to a member. This excludes a deliberate replay delay. */
export const sendLagOf = (node: PatroniNode, leader: PatroniNode | null): number | null =>
  findStream(node, leader?.database.status?.replication ?? [])?.sentLagBytes ?? null;

/** Whether a new leader has taken over: it accepts writes, or it leads a standby cluster. */
export const isLeaderServing = (report: PatroniReport | null): boolean =>
  report !== null && (report.writable === true || report.members.some(({ role }) => role === 'standby_leader'));

/** Whether commits wait for a member with this role. */
export const isSyncRole = (role: string | null | undefined): boolean =>
  role === 'sync_standby' || role === 'quorum_standby';

/** Whether the member reports streaming. Patroni before 3.0.4 does not report that, so the leader's streams are used then. */
export function isStreaming(node: PatroniNode, leader: PatroniNode | null): boolean {
  const { status } = node;
  if (status === null || isStreamDropped(node, leader)) return false;
  if (status.state === 'streaming' || status.replicationState === 'streaming') return true;

  const mayStreamUnreported =
    status.state === 'running' && status.replicationState === null && isOlderVersion(status.version, '3.0.4');
  if (!mayStreamUnreported) return false;
  if (leader === null || isKnownDown(leader)) return false;

  const streams = leader.status?.streams ?? leader.database.status?.replication;
  // Assume streaming if the leader is not reporting its streams right now, or if the member follows another replica.
  if (streams === undefined || status.tags.replicatefrom) return true;
  return findStream(node, streams)?.state === 'streaming';
}

/** Whether the leader has dropped a standby's stream, even if the standby still reports `streaming`. False for cascading replicas. */
export function isStreamDropped(node: PatroniNode, leader: PatroniNode | null): boolean {
  const streams = listedStreamsOf(leader);
  if (streams === undefined || node.status?.tags.replicatefrom) return false;

  // `unheardMs` is set only once the standby has heard nothing from its primary for a few seconds.
  const hasHeardNothing = node.database.status?.unheardMs !== undefined;
  return hasHeardNothing && findStream(node, streams) === undefined;
}

/** Finds a member's replication stream by its self-reported name, or else by its member name or address. */
const findStream = <Stream extends { readonly name: string; readonly address: string | null }>(
  node: PatroniNode,
  streams: readonly Stream[],
): Stream | undefined => streams.find(({ name, address }) => findPatroniNode([node], name, address) === node);

const maxSlotNameLength = 63;

function escapeSlotCharacter(character: string): string {
  if (character === '-' || character === '.') return '_';
  const codePoint = String(character.codePointAt(0));
  return `u${codePoint.padStart(4, '0')}`;
}

/** Derives a member's slot name as Patroni does (patroni/dcs, slot_name_from_member_name). */
export const toSlotName = (member: string): string =>
  member
    .toLowerCase()
    .replace(/[^a-z0-9_]/g, escapeSlotCharacter)
    .slice(0, maxSlotNameLength);

/**
 * Detects missing members from the leader's inactive replication slots. Patroni 4 keeps the slot of a vanished member
 * for `member_slots_ttl`. The check is skipped for containers and pods, because Docker or Kubernetes reports missing
 * members directly.
 */
function findMissingMembers(
  node: PatroniNode,
  nodes: readonly PatroniNode[],
  settings: PatroniSettings,
): readonly PatroniMemberProblem[] {
  const { status } = node.database;
  const listed = node.status?.cluster?.members;
  if (status === null || status.inRecovery || listed === undefined || node.containerInfo !== null) return [];

  const names = [...listed.map(({ name }) => name), ...nodes.map(({ name, reading }) => reading.value?.name || name)];
  const memberSlots = names.map(toSlotName);
  const isPermanent = (slot: string) => settings.slots?.includes(slot);
  // `status.slots` has the slots that retain too much WAL. The permanent ones among them are already reported for that.
  const reportedSlots = (status.slots ?? []).map(({ name }) => name).filter(isPermanent);
  const abandonedSlots = (status.physicalSlots ?? [])
    .filter(({ isActive, wasUsed }) => wasUsed && !isActive)
    .filter(({ name }) => !memberSlots.includes(name) && !reportedSlots.includes(name));

  return abandonedSlots.map(({ name, isActive }) => {
    if (isPermanent(name)) {
      const text = `has no standby on its permanent replication slot ${name}`;
      const fix = patroniRiskyFixes.dropSlot.advise({ name, isActive, mayBeOfMember: false });
      return { code: 'patroni.slot-inactive', slot: name, text, fix };
    }
    const text = `keeps an inactive replication slot for ${name}, which Patroni does not list as a member`;
    const fix = `Start ${name}. If it was removed on purpose, Patroni drops the slot after member_slots_ttl, unless it ignores it`;
    return { code: 'patroni.member-dropped', text, fix };
  });
}

/** Lists the problems that a member's Postgres reports, and the checks that were skipped because it refused their queries. */
export function findPostgresProblems(
  node: PatroniNode,
  nodes: readonly PatroniNode[],
  settings: PatroniSettings | null,
  { clients }: Snapshot,
): readonly (PatroniMemberProblem & { readonly level?: 'ok' })[] {
  const { status } = node.database;
  if (status === null) return [];

  const howToRaiseLimit = 'patronictl edit-config --pg max_connections=…';
  const problems = findPostgresClientProblems(status, settings?.slots ?? [], clients, howToRaiseLimit);
  const unchecked = status.refused && `is not checked for ${describeRefusals(status.refused)}`;

  return [
    ...problems.map((problem) => ({ ...problem, code: `patroni.${problem.code}` as const })),
    ...(settings === null ? [] : findMissingMembers(node, nodes, settings)),
    ...(unchecked === undefined ? [] : [{ code: 'patroni.not-checked', level: 'ok', text: unchecked } as const]),
  ];
}
