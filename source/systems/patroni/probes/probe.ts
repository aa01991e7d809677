import { ignoreError } from '../../../base/debug.ts';
import {
  arrayOrEmpty,
  isUnknownRecord,
  numberOrNull,
  numberOrZero,
  recordOrEmpty,
  stringOrEmpty,
  stringOrNull,
  timeOrNull,
  type UnknownRecord,
} from '../../../base/fields.ts';
import { findMemberByAddress } from '../../../base/members.ts';
import { timeoutMultiplier } from '../../../base/timeout-multiplier.ts';
import type { Member } from '../../../base/topology.ts';
import { withTimeout } from '../../../base/wait.ts';
import type { MemberAccess } from '../../../model/access.ts';
import {
  createPersistentProbe,
  formatMemberWithAddress,
  type PollHints,
  type Probe,
  refreshIntervalMs,
} from '../../clients/connection.ts';
import { createProbeError } from '../../clients/failures.ts';
import { openMemberHttpClient } from '../../clients/http.ts';
import { httpReaders } from '../../clients/http-reader.ts';
import type { PatroniClusterView, PatroniHistoryEntry, PatroniProbeResult, PatroniSettings } from '../types.ts';
import { parsePatroniSettings } from './settings.ts';

const settingsIntervalMs = 10_000;
const settingsRetryMs = 5000;
/** Fetch `/cluster` only on every third poll. Requests are costly, because Patroni closes the connection after each. */
const pollsPerClusterRequest = 3;
/** The pause after a request hangs, as it may without a DCS. Each blocks one of Patroni's five threads (patroni/api.py). */
const backoffAfterHangMs = 5000;
/** The fraction of the timeout by which the optional requests must have ended. */
const optionalRequestsShare = 0.9;
/** An optional request is skipped if less time than this is left for it. */
const minRequestMs = 10;

/** Makes a request whose failure does not fail the poll. Returns the body, or null. */
type GetOptional = (path: string) => Promise<unknown>;

/**
 * Polls one Patroni node. Fetches its status every time, its cluster view on every third poll or when its status
 * changes, and the settings and an incomplete history every 10 s or when the timeline changes. Missing settings (during
 * bootstrap) are requested on every poll, because without them "no sync standby yet" looks like "asynchronous".
 * Rejects with a StackError only if the status request fails; the other requests never cause a timeout. `cluster` is
 * null if its request failed, and for 5 s after an optional request hung.
 */
export function openPatroniProbe(access: MemberAccess, timeoutMs: number): Probe<PatroniProbeResult> {
  const subject = formatMemberWithAddress(access.member.name, access.endpoint);
  const reader = httpReaders.create(access, timeoutMs);

  // These persist between polls, so that a poll can return what an earlier one has fetched.
  let history: readonly PatroniHistoryEntry[] | null = null;
  let settings: PatroniSettings | null = null;
  /** The member's timeline when the history and the settings were last requested. */
  let historyTimeline: number | null = null;
  let settingsRequestedAt = Number.NEGATIVE_INFINITY;
  let haveSettingsFailed = false;
  let cluster: PatroniClusterView | null = null;
  /** The last status's role, state, timeline and flags. When they change, the cluster view is outdated. */
  let previousStatusKey = '';
  /** Patroni's name for the member. Before 3.2.0, it is found only in a poll that fetches `/cluster`. */
  let name = '';
  let pollCount = 0;
  let backoffUntil = 0;

  /** Limits the optional requests to the time that is left of the poll. */
  function createOptionalGetter(client: ReturnType<typeof openMemberHttpClient>, startedAt: number): GetOptional {
    return async (path) => {
      const budgetMs = optionalRequestsShare * timeoutMs * timeoutMultiplier();
      const remainingMs = Math.floor(budgetMs - (performance.now() - startedAt));
      if (remainingMs < minRequestMs || performance.now() < backoffUntil) return null;

      const backOff = (): null => {
        backoffUntil = performance.now() + backoffAfterHangMs;
        return null;
      };

      const request = withTimeout((signal) => client.get(path, signal), remainingMs, backOff);
      const response = await request.catch(ignoreError('read an optional page of Patroni', null));
      if (response === null) return null;
      reader.remember(path, response);
      return response.body;
    };
  }

  async function refreshHistoryAndSettings(
    getOptional: GetOptional,
    status: PatroniProbeResult,
    hints: PollHints | undefined,
  ): Promise<void> {
    const pauseMs = haveSettingsFailed ? settingsRetryMs : refreshIntervalMs(settingsIntervalMs, hints);
    const isDue = performance.now() - settingsRequestedAt >= pauseMs || historyTimeline !== status.timeline;
    // Missing settings are requested on every poll, and the history only when it is due.
    if (!isDue && settings !== null) return;

    // The history is complete if its last entry is for the previous timeline (patroni/ha.py, update_cluster_history).
    const isHistoryComplete = history !== null && (history.at(-1)?.timeline ?? 0) + 1 === status.timeline;
    const needsHistory = isDue && !isHistoryComplete;
    const [historyBody, config] = await Promise.all([
      needsHistory ? getOptional('/history') : null,
      getOptional('/config'),
    ]);
    if (historyBody !== null) history = parsePatroniHistory(historyBody);
    if (config !== null) settings = parsePatroniSettings(config, status.version);

    if (isDue) {
      haveSettingsFailed = (needsHistory && historyBody === null) || config === null;
      settingsRequestedAt = performance.now();
    }
    historyTimeline = status.timeline;
  }

  return createPersistentProbe({
    subject,
    endpoint: access.endpoint,
    timeoutMs,
    open: (endpoint) => openMemberHttpClient(endpoint, access.tls, subject),
    reader,
    async query(client, hints, startedAt) {
      if (hints?.isThorough) {
        pollCount = 0;
        settingsRequestedAt = Number.NEGATIVE_INFINITY;
      }
      const getOptional = createOptionalGetter(client, startedAt);

      // During a backoff, `getOptional` sends nothing and returns null, which clears the outdated cluster view.
      const isClusterDue = pollCount % pollsPerClusterRequest === 0 || cluster === null || startedAt < backoffUntil;
      pollCount += 1;
      // `/health` returns the same body as `/patroni`, but does not retry its query after 1 s (patroni/api.py).
      const [health, dueClusterBody] = await Promise.all([
        client.get('/health'),
        isClusterDue ? getOptional('/cluster') : null,
      ]);
      const status = parsePatroniStatus(health.body, subject);
      reader.remember('/patroni', health);

      const statusKey = `${status.role} ${status.state} ${status.timeline} ${status.clusterUnlocked} ${status.syncStandby}`;
      const needsEarlyRefresh = !isClusterDue && statusKey !== previousStatusKey;
      const clusterBody = needsEarlyRefresh ? await getOptional('/cluster') : dueClusterBody;
      if (isClusterDue || needsEarlyRefresh) cluster = parsePatroniCluster(clusterBody);
      previousStatusKey = statusKey;
      name = status.name || findPatroniNameInCluster(clusterBody, access.member) || name;

      await refreshHistoryAndSettings(getOptional, status, hints);
      return { ...status, name, cluster, history, settings };
    },
  });
}

/** Parses the body of `/patroni` or of a health check (whose status may be 503). Throws if state or version is missing. */
export function parsePatroniStatus(body: unknown, subject = 'patroni'): PatroniProbeResult {
  const fields = recordOrEmpty(body);
  const patroni = recordOrEmpty(fields.patroni);
  if (typeof fields.state !== 'string' || typeof patroni.version !== 'string')
    throw createProbeError('garbage', subject, undefined, 'the JSON is not a Patroni status');

  const xlog = recordOrEmpty(fields.xlog);
  const lastSeen = numberOrNull(fields.dcs_last_seen);
  return {
    name: stringOrEmpty(patroni.name),
    scope: stringOrEmpty(patroni.scope),
    version: patroni.version,
    role: stringOrEmpty(fields.role),
    state: fields.state,
    timeline: numberOrNull(fields.timeline) || null,
    receivedLsn: numberOrNull(xlog.received_location ?? xlog.location),
    replayedLsn: numberOrNull(xlog.replayed_location ?? xlog.location),
    replicationState: stringOrNull(fields.replication_state),
    syncStandby: fields.sync_standby === true,
    quorumStandby: fields.quorum_standby === true,
    pendingRestart: fields.pending_restart === true,
    paused: fields.pause === true,
    clusterUnlocked: fields.cluster_unlocked === true,
    failsafe: fields.failsafe_mode_is_active === true,
    ...(fields.watchdog_failed === true ? { isWatchdogFailed: true } : {}),
    dcsLastSeen: lastSeen === null || lastSeen === 0 ? null : lastSeen * 1000,
    tags: recordOrEmpty(fields.tags),
    streams: arrayOrEmpty(fields.replication).filter(isUnknownRecord).map(parseStream),
    cluster: null,
    history: null,
    settings: null,
  };
}

const parseStream = (stream: UnknownRecord): PatroniProbeResult['streams'][number] => ({
  name: stringOrEmpty(stream.application_name),
  state: stringOrEmpty(stream.state),
  syncState: stringOrEmpty(stream.sync_state),
  address: stringOrNull(stream.client_addr),
});

/** Parses the body of `/cluster`. Returns null if it has no member list, as when the DCS is unreachable. */
export function parsePatroniCluster(body: unknown): PatroniClusterView | null {
  if (!isUnknownRecord(body) || !Array.isArray(body.members)) return null;
  const planned = body.scheduled_switchover;
  return {
    members: body.members.filter(isUnknownRecord).map((member) => ({
      name: stringOrEmpty(member.name),
      // Patroni 3.x may report `master` where 4.x reports `leader`.
      role: member.role === 'master' ? 'leader' : stringOrEmpty(member.role),
      state: stringOrEmpty(member.state),
      host: stringOrNull(member.host),
      timeline: numberOrNull(member.timeline),
      lagBytes: numberOrNull(member.lag),
    })),
    paused: body.pause === true,
    scheduledSwitchover: isUnknownRecord(planned)
      ? { at: stringOrEmpty(planned.at), from: stringOrEmpty(planned.from), to: stringOrNull(planned.to) }
      : null,
  };
}

/** Returns `db1:8008` for `http://db1:8008/patroni`. */
const extractHostAndPort = (url: unknown): string => stringOrEmpty(url).split('/')[2]?.toLowerCase() ?? '';

/**
 * Looks up a member's Patroni name in the body of `/cluster`; before 3.2.0 a node does not report it. Members that share a
 * host differ only in the port of `api_url`. Returns '' if not found.
 */
export function findPatroniNameInCluster(body: unknown, member: Member): string {
  const rows = arrayOrEmpty(recordOrEmpty(body).members).map(recordOrEmpty);
  const row =
    rows.find(({ name }) => findMemberByAddress([member], stringOrNull(name))) ??
    rows.find(({ api_url }) => member.aliases.includes(extractHostAndPort(api_url))) ??
    rows.find(({ host }) => findMemberByAddress([member], stringOrNull(host)));
  return stringOrEmpty(row?.name);
}

/** Parses the body of `/history`: rows of `[timeline, lsn, reason, timestamp?, new_leader?]`, oldest first. */
export function parsePatroniHistory(body: unknown): readonly PatroniHistoryEntry[] {
  return arrayOrEmpty(body)
    .map(arrayOrEmpty)
    .filter((line) => typeof line[0] === 'number')
    .map(([timeline, , reason, at, newLeader]) => ({
      timeline: numberOrZero(timeline),
      reason: stringOrEmpty(reason),
      at: timeOrNull(at),
      newLeader: stringOrNull(newLeader),
    }));
}
