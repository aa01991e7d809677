import { countdown } from '../../../base/countdown.ts';
import { memberAt } from '../../../base/members.ts';
import { timeoutMultiplier } from '../../../base/timeout-multiplier.ts';
import type { Member } from '../../../base/topology.ts';
import type { PatroniCluster, PatroniHistoryEntry, PatroniProbeResult, PatroniSettings } from '../../../base/usage.ts';
import type { Access } from '../../../engine/types.ts';
import { createPersistentProbe, subjectOf } from '../../kit/connection.ts';
import { failure } from '../../kit/failures.ts';
import {
  type Fields,
  fieldsOf,
  isFields,
  listOf,
  numberOf,
  numberOrNull,
  textOf,
  textOrNull,
  timeOrNull,
} from '../../kit/fields.ts';
import { openJsonClient } from '../../kit/http.ts';
import type { Probe } from '../../kit/probe.ts';
import { parseSettings } from './settings.ts';

const slowEveryMs = 10_000;
/** Fetch `/cluster` only on every third poll. Requests are costly: Patroni is Python and closes the connection each time. */
const clusterEvery = 3;
/** Without a DCS, `/cluster` and `/history` may hang, each blocking one of Patroni's five threads (patroni/api.py). */
const backoffAfterHangMs = 5000;

/**
 * Polls one Patroni node. Fetches its status every time, its cluster view on every third poll or when its status
 * changes, and the history and settings every 10 s or when the timeline changes. Missing settings (during bootstrap)
 * are requested on every poll, because without them "no sync standby yet" looks like "asynchronous".
 * Rejects with a StackError only if the status request fails; the other requests never cause a timeout. `cluster` is
 * null if its request failed, and for 5 s after an optional request hung.
 */
export function openPatroniProbe(access: Access, deadlineMs: number): Probe<PatroniProbeResult> {
  const subject = subjectOf(access.member.name, access.endpoint);
  let history: readonly PatroniHistoryEntry[] | null = null;
  let settings: PatroniSettings | null = null;
  let historyTimeline: number | null = null;
  let nextSlowAt = 0;
  let cluster: PatroniCluster | null = null;
  let previousStatusKey = '';
  let name = '';
  let pollCount = 0;
  let backoffUntil = 0;

  return createPersistentProbe({
    subject,
    endpoint: access.endpoint,
    deadlineMs,
    open: (endpoint) => openJsonClient(endpoint, access.tls, subject),
    async ask(client) {
      const startedAt = performance.now();
      /** Makes an optional request within the remaining time. Returns the body, or null. */
      const getOptional = async (path: string): Promise<unknown> => {
        const left = Math.floor(0.9 * deadlineMs * timeoutMultiplier() - (performance.now() - startedAt));
        if (left < 10 || performance.now() < backoffUntil) return null;
        const hung = new AbortController();
        const stop = countdown(left, () => hung.abort());
        try {
          return (await client.get(path, hung.signal)).body;
        } catch {
          if (hung.signal.aborted) backoffUntil = performance.now() + backoffAfterHangMs;
          return null;
        } finally {
          stop();
        }
      };
      // `/health` returns the same body as `/patroni`, but does not retry its query after 1 s (patroni/api.py).
      const due = pollCount++ % clusterEvery === 0 || cluster === null || startedAt < backoffUntil;
      const [own, fresh] = await Promise.all([client.get('/health'), due ? getOptional('/cluster') : null]);
      const status = parsePatroni(own.body, subject);
      const statusKey = `${status.role} ${status.state} ${status.timeline} ${status.clusterUnlocked} ${status.syncStandby}`;
      if (due) cluster = parseCluster(fresh);
      else if (statusKey !== previousStatusKey) cluster = parseCluster(await getOptional('/cluster'));
      previousStatusKey = statusKey;
      name = status.name || findNameInCluster(cluster, access.member) || name;
      const slow = performance.now() >= nextSlowAt || historyTimeline !== status.timeline;
      if (slow || settings === null) {
        const [lines, config] = await Promise.all([slow ? getOptional('/history') : null, getOptional('/config')]);
        if (lines !== null) history = parseHistory(lines);
        if (config !== null) settings = parseSettings(config, status.version);
        if (slow)
          nextSlowAt = performance.now() + (lines === null || config === null ? backoffAfterHangMs : slowEveryMs);
        historyTimeline = status.timeline;
      }
      return { ...status, name, cluster, history, settings };
    },
  });
}

/** Parses the body of `/patroni` or of a health check (whose status may be 503). Throws if state or version is missing. */
export function parsePatroni(body: unknown, subject = 'patroni'): PatroniProbeResult {
  const own = fieldsOf(body);
  const patroni = fieldsOf(own.patroni);
  if (typeof own.state !== 'string' || typeof patroni.version !== 'string')
    throw failure('garbage', subject, undefined, 'the JSON is not a Patroni status');
  const xlog = fieldsOf(own.xlog);
  const lastSeen = numberOrNull(own.dcs_last_seen);
  return {
    name: textOf(patroni.name),
    scope: textOf(patroni.scope),
    version: patroni.version,
    role: textOf(own.role),
    state: own.state,
    timeline: numberOrNull(own.timeline) || null,
    receivedLsn: numberOrNull(xlog.received_location ?? xlog.location),
    replayedLsn: numberOrNull(xlog.replayed_location ?? xlog.location),
    replicationState: textOrNull(own.replication_state),
    syncStandby: own.sync_standby === true,
    quorumStandby: own.quorum_standby === true,
    pendingRestart: own.pending_restart === true,
    paused: own.pause === true,
    clusterUnlocked: own.cluster_unlocked === true,
    failsafe: own.failsafe_mode_is_active === true,
    dcsLastSeen: lastSeen === null || lastSeen === 0 ? null : lastSeen * 1000,
    tags: fieldsOf(own.tags),
    streams: listOf(own.replication).filter(isFields).map(parseStream),
    cluster: null,
    history: null,
    settings: null,
  };
}

const parseStream = (stream: Fields): PatroniProbeResult['streams'][number] => ({
  name: textOf(stream.application_name),
  state: textOf(stream.state),
  syncState: textOf(stream.sync_state),
  address: textOrNull(stream.client_addr),
});

/** Parses the body of `/cluster`. Returns null if it has no member list, as when the DCS is unreachable. */
export function parseCluster(body: unknown): PatroniCluster | null {
  if (!isFields(body) || !Array.isArray(body.members)) return null;
  const planned = body.scheduled_switchover;
  return {
    members: body.members.filter(isFields).map((member) => ({
      name: textOf(member.name),
      // Patroni 3.x may report `master` where 4.x reports `leader`.
      role: member.role === 'master' ? 'leader' : textOf(member.role),
      state: textOf(member.state),
      host: textOrNull(member.host),
      timeline: numberOrNull(member.timeline),
      lagBytes: numberOrNull(member.lag),
    })),
    paused: body.pause === true,
    scheduledSwitchover: isFields(planned)
      ? { at: textOf(planned.at), from: textOf(planned.from), to: textOrNull(planned.to) }
      : null,
  };
}

/** Looks up a member's Patroni name in the cluster view; before 3.2.0 a node does not report it. Returns '' if not found. */
export function findNameInCluster(cluster: PatroniCluster | null, member: Member): string {
  const rows = cluster?.members ?? [];
  const row = rows.find(({ name }) => memberAt([member], name)) ?? rows.find(({ host }) => memberAt([member], host));
  return row?.name ?? '';
}

/** Parses the body of `/history`: rows of `[timeline, lsn, reason, timestamp?, new_leader?]`, oldest first. */
export function parseHistory(body: unknown): readonly PatroniHistoryEntry[] {
  return listOf(body)
    .map(listOf)
    .filter((line) => typeof line[0] === 'number')
    .map(([timeline, , reason, at, newLeader]) => ({
      timeline: numberOf(timeline),
      reason: textOf(reason),
      at: timeOrNull(at),
      newLeader: textOrNull(newLeader),
    }));
}
