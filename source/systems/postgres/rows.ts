/**
 * Builds each server's row of the report, and answers the questions about one server that `rules.ts` needs for the
 * verdict: whether it streams, which of its slots are unused, and what could not be checked.
 */

import { formatList, plural, sanitizeLine } from '../../base/format.ts';
import type { Level } from '../../base/levels.ts';
import { findMemberByAddress } from '../../base/members.ts';
import type { Container } from '../../base/topology.ts';
import type { Condition } from '../../model/finding.ts';
import { commonRowFields, isKnownDown, type MemberWithAvailability } from '../../model/presence.ts';
import { postgresRiskyFixes } from '../advice/risky-fixes/postgres.ts';
import { joinHostPort } from '../find/ports.ts';
import { describeRefusals, type ServerProblem } from './client-problems.ts';
import { findUpstreamMember, type PostgresMember } from './clusters.ts';
import type { PostgresProbeResult, PostgresReport, PostgresRow } from './types.ts';

/**
 * A server with its last poll result. `reading.value` is that result however old it is, and null if the server has
 * never answered. `status` is the same result while it is recent enough to be trusted, and null otherwise.
 */
export type PostgresNode = MemberWithAvailability<PostgresMember>;
export type Problem = ServerProblem<Condition<'postgres'>> & { readonly level: Level };
type Stream = PostgresProbeResult['replication'][number];

/** Finds a standby among the streams of its upstream: by address, or else by application name. */
export function findStandbyStream(standby: PostgresNode, nodes: readonly PostgresNode[]): Stream | null {
  const streams = findUpstreamMember(standby, nodes)?.status?.replication ?? [];
  const ifUnique = (matches: readonly Stream[]) => (matches.length === 1 ? matches[0] : undefined);
  const name = standby.reading.value?.upstream?.applicationName;
  const byAddress = ifUnique(streams.filter(({ address }) => findMemberByAddress(nodes, address) === standby));
  return byAddress ?? ifUnique(streams.filter((stream) => stream.name === name)) ?? null;
}

/**
 * Returns the managed service that runs a server, such as RDS. A container is run by the user, even if its image or its
 * data comes from a provider.
 */
export const providerOf = ({ containerInfo, reading }: PostgresNode): string | undefined =>
  containerInfo === null ? reading.value?.provider : undefined;

/** Aurora's readers share their writer's storage, and refuse pg_stat_wal_receiver (github.com/dalibo/pg_activity/issues/301). */
export const isStreamUnknown = (node: PostgresNode): boolean =>
  node.status?.inRecovery === true && (node.status.refused?.streaming !== undefined || providerOf(node) === 'Aurora');

/** Whether a standby streams from another standby. */
export const isCascaded = (standby: PostgresNode, nodes: readonly PostgresNode[]): boolean =>
  findUpstreamMember(standby, nodes)?.reading.value?.inRecovery === true;

/**
 * Whether a standby streams. Its own claim is checked against its upstream where that is possible, because a WAL
 * receiver outlives a dropped connection by up to wal_receiver_timeout.
 */
export function isStreaming(standby: PostgresNode, nodes: readonly PostgresNode[]): boolean {
  if (standby.status?.isStreaming !== true) return false;

  const upstream = findUpstreamMember(standby, nodes);
  if (upstream === null) return true;
  if (isKnownDown(upstream)) return false;
  // The upstream's streams are unknown, so it cannot contradict the standby.
  if (upstream.status === null || upstream.status.refused?.standbys !== undefined) return true;
  if (findStandbyStream(standby, nodes) !== null) return true;

  // The stream cannot be identified, so check that the upstream has a stream for each standby that claims one.
  const receivers = nodes.filter((node) => node.status?.isStreaming && findUpstreamMember(node, nodes) === upstream);
  return upstream.status.replication.length >= receivers.length;
}

export function buildPostgresRow(
  node: PostgresNode,
  nodes: readonly PostgresNode[],
  primary: PostgresNode | null,
  now: number,
): PostgresRow {
  const last = node.reading.value;
  const stream = findStandbyStream(node, nodes);
  const upstream = findUpstreamMember(node, nodes);
  const address = last?.upstream ? joinHostPort(last.upstream.host, last.upstream.port) : null;

  return {
    ...commonRowFields(node, now),
    role: determineRole(node, primary, stream),
    state: determineState(node, nodes),
    upstream: upstream?.name ?? (address && sanitizeLine(address)),
    timeline: last?.timeline ?? null,
    lagBytes: measureLag(node, primary, upstream === primary ? stream : null),
    tps: last?.tps ?? null,
    connections: last?.connections ?? null,
    maxConnections: last?.maxConnections ?? null,
    sizeBytes: last?.sizeBytes ?? null,
    latencyMs: node.reading.tookMs,
  };
}

function determineState(node: PostgresNode, nodes: readonly PostgresNode[]): PostgresRow['state'] {
  if (node.status === null) return null;
  if (!node.status.inRecovery || isStreamUnknown(node)) return 'running';
  return isStreaming(node, nodes) ? 'streaming' : 'not streaming';
}

function determineRole(node: PostgresNode, primary: PostgresNode | null, stream: Stream | null): PostgresRow['role'] {
  if (node === primary || node.status?.inRecovery === false) return 'primary';
  if (node.reading.value?.inRecovery !== true) return null;
  return stream?.syncState === 'sync' || stream?.syncState === 'quorum' ? `${stream.syncState}_standby` : 'standby';
}

/** Prefers the primary's own figure, because two servers are never polled at the same instant. */
function measureLag({ status }: PostgresNode, primary: PostgresNode | null, stream: Stream | null): number | null {
  if (status?.inRecovery !== true) return null;
  if (stream?.replayLagBytes != null) return stream.replayLagBytes;

  const newest = primary?.status?.lsn ?? null;
  return newest === null || status.lsn === null ? null : Math.max(0, newest - status.lsn);
}

/**
 * Finds the physical slots whose standby is gone. Slots of monitored standbys, and slots that retain much WAL
 * (`status.slots`), are reported elsewhere. A standby may keep idle copies of its primary's slots, so a standby is
 * checked only if the primary's slots are known, and no failover manager maintains its slots (`ownsSlots`).
 */
export function findInactiveSlots(
  node: PostgresNode,
  nodes: readonly PostgresNode[],
  primary: PostgresNode | null,
): readonly Problem[] {
  const mayHaveUnknownCopies = primary?.status == null || node.status?.manager?.ownsSlots;
  if (node !== primary && mayHaveUnknownCopies) return [];

  const copied = node === primary ? [] : (primary?.status?.physicalSlots ?? []);
  const explained = new Set([
    ...nodes.map(({ reading }) => reading.value?.slotName),
    ...copied.map(({ name }) => name),
    ...(node.status?.slots ?? []).map(({ name }) => name),
  ]);
  const slots = (node.status?.physicalSlots ?? []).filter(({ name, isActive }) => !isActive && !explained.has(name));

  // The slot of a member that has never answered is unknown.
  const mayBeOfMember = nodes.some(({ reading }) => reading.value === null);

  return slots.map(({ name, isActive, wasUsed }): Problem => {
    const about = { code: 'slot-inactive', slot: name } as const;
    if (!wasUsed) return { ...about, level: 'ok', text: `has a replication slot ${name} that no standby has used yet` };

    const text = `has no standby on its replication slot ${name}, which retains WAL`;
    const fix =
      adviseOnManagedSlot(node.status, name) ?? postgresRiskyFixes.dropSlot.advise({ name, isActive, mayBeOfMember });
    return providerOf(node) === undefined
      ? { ...about, level: 'degraded', text, fix }
      : { ...about, level: 'ok', text };
  });
}

/** Returns what to do instead of dropping a slot that a manager maintains; null for any other slot. */
export function adviseOnManagedSlot(status: PostgresNode['status'] | undefined, slot: string): string | null {
  if (!status?.manager?.ownsSlots || !status.physicalSlots?.some(({ name }) => name === slot)) return null;
  return `Start the standby. ${status.manager.name} keeps its slot for as long as it is registered there.`;
}

/** Without pg_monitor, a stream shows only its name (PostgreSQL manual, "Viewing Statistics"). */
export const listHiddenStreams = ({ replication }: PostgresProbeResult): readonly Stream[] =>
  replication.filter(({ state }) => state === '');

/** Returns the notes about what cannot be seen of a server. */
export function listUncheckedNotes(node: PostgresNode, nodes: readonly PostgresNode[]): readonly Problem[] {
  if (node.status === null) return [];
  const { lacksMonitorRole, login, manager, inRecovery, refused } = node.status;
  const provider = providerOf(node);
  // `manager.unchecked` says why it is unknown whether the server would take over, so the note belongs on a standby. If
  // nothing is known of the manager but its name (`isUnread`), the note appears only once, on the primary.
  const takesManagerNote = manager?.isUnread ? !inRecovery : inRecovery;
  const notes: Problem[] = [];
  const add = (code: Problem['code'], text: string) => notes.push({ code, level: 'ok', text });

  if (provider !== undefined)
    add('managed', `is managed by ${provider}, whose standbys and failover paws-top cannot see`);
  if (lacksMonitorRole) {
    const grant = `GRANT pg_monitor TO ${login}`;
    const hidden = listHiddenStreams(node.status).map(({ name }) => name || 'unnamed');
    const monitored = nodes.filter((other) => other !== node && other.status?.isStreaming);
    if (hidden.length > monitored.length && provider === undefined) {
      const clients = `${plural(hidden.length, 'replication client')} (${formatList(hidden)})`;
      add('standbys-hidden', `has ${clients}, but this login cannot find standbys; run: ${grant}`);
    }
    add('not-checked', `is not checked for standbys, or for other roles' commits and locks; run: ${grant}`);
  } else if (manager?.unchecked && takesManagerNote) {
    add('not-checked', `is not checked for failover by ${manager.name}: ${manager.unchecked}`);
  }
  if (refused !== undefined) add('not-checked', `is not checked for ${describeRefusals(refused)}`);
  return notes;
}

/** Describes how a cluster fails over, for titles. Nobody expects that of a single server. */
export function listFailoverFacts(report: PostgresReport): readonly string[] {
  const { provider, hasAutomaticFailover, members } = report;
  const manager = report.manager ?? report.possibleManager ?? null;
  if (provider !== undefined) return [`managed by ${provider}`];
  if (members.length === 1 && manager === null) return [];
  if (hasAutomaticFailover === null) return [manager === null ? 'failover unknown' : `${manager}, failover unknown`];
  return [hasAutomaticFailover ? `failover by ${manager}` : 'no automatic failover'];
}

/** Programs that can be set up to promote a standby from outside, which leaves no trace in the servers. */
const outsideManagers = [
  ['Pgpool-II', /pgpool/i],
  ['Stolon', /stolon/i],
  ['pglookout', /pglookout/i],
  ['Pacemaker', /pacemaker/i],
] as const;

export function findOutsideManager(containers: readonly Container[]): string | undefined {
  const names = containers.map(({ image, service }) => `${image} ${service}`).join(' ');
  return outsideManagers.find(([, pattern]) => pattern.test(names))?.[0];
}

/** Adds an obstacle if the failover manager depends on a monitor (as pg_auto_failover does) that is not running. */
export function applyManagerMonitorState(node: PostgresNode, containers: readonly Container[]): PostgresNode {
  const { value } = node.reading;
  const host = value?.manager?.monitor;
  if (value?.manager === undefined || host === undefined) return node;

  const monitor = containers.find(({ service, name }) => service === host || name === host);
  if (monitor?.state === 'running') return node;

  const text = `there is no failover until ${host}, the monitor of ${value.manager.name}, runs again`;
  const change =
    monitor === undefined
      ? { failover: null, unchecked: `its monitor ${host} is not in this stack` }
      : { obstacle: { text, fix: `Start the container ${monitor.name}. If it exits, paws-top status says why.` } };
  const changed = { ...value, manager: { ...value.manager, ...change } };
  return { ...node, reading: { ...node.reading, value: changed }, status: node.status && changed };
}
