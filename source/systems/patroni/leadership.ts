import { formatDuration, formatList } from '../../base/format.ts';
import type { StackState } from '../../model/view.ts';
import {
  describeDowntimeEnd,
  describeToleratedLoss,
  type LeadershipOperations,
  type MemberOutage,
} from '../contract/actions/operations.ts';
import { takeoverTimeoutMs } from '../contract/actions/switchover.ts';
import { formatPatroniRequest } from './actions/rest.ts';
import { hasNofailoverTag } from './failover-candidates.ts';
import { effectivePatroniSettings } from './probes/settings.ts';
import { isLeaderServing, isSyncRole } from './rows.ts';
import type { PatroniRow } from './types.ts';

/** Returns the streaming replicas that may be promoted, except those in `excluded`. */
const eligibleReplicas = ({ report: { patroni } }: StackState, excluded: readonly string[]): readonly PatroniRow[] =>
  (patroni?.members ?? []).filter(
    (row) =>
      row.reading === 'ok' &&
      row.state === 'streaming' &&
      !hasNofailoverTag(row) &&
      row.name !== patroni?.leader &&
      !excluded.includes(row.name),
  );

export const patroniLeadership: LeadershipOperations = {
  leader: ({ patroni }) => patroni?.leader ?? null,
  /** The failover candidates are the sync standbys or, with asynchronous replication, all eligible replicas. */
  candidates(state, excluded) {
    const rows = eligibleReplicas(state, excluded);
    const candidates = state.report.patroni?.syncMode === 'off' ? rows : rows.filter(({ role }) => isSyncRole(role));
    return candidates.map(({ name }) => name);
  },
  /** Returns the replica that Patroni makes the sync standby if the current one goes down, even briefly. */
  nextCandidate: (state, excluded) => eligibleReplicas(state, excluded).find(({ role }) => role === 'replica')?.name,
  isSyncStandby: (name, { patroni }) => isSyncRole(patroni?.members.find((row) => row.name === name)?.role),
  describeLeaderLoss(leader, { outage, hasCandidate }, state) {
    if (!hasCandidate)
      return `${leader} is the leader, and no replica can take over: writes stop ${describeDowntimeEnd(outage)}.`;
    if (outage.isGraceful)
      return `${leader} is the leader: writes stop for about 3 s, or 1.5 s if you switch over first.`;
    const { ttlMs, loopWaitMs } = effectivePatroniSettings(state);
    return `${leader} is the leader: writes stop for up to ${formatDuration(ttlMs + loopWaitMs)} until its lease expires, or about 1.5 s if you switch over first.`;
  },
  switchoverImpact: 'is the leader and switches over first: writes stop for about 1.5 s, with no data loss.',
  switchoverCommands: (move) => [formatPatroniRequest('POST', '/switchover', move)],
  async switchover({ dependencies, log, signal }, { leader, candidate }) {
    const { switchOverWithRetry } = await import('./actions/switchover.ts');
    await switchOverWithRetry({ access: await dependencies.access(), leader, candidate }, log);
    const isDone = ({ report: { patroni } }: StackState) => patroni?.leader !== leader && isLeaderServing(patroni);
    const what = `${candidate} has replaced ${leader} as the leader`;
    await dependencies.waitUntil(isDone, { timeoutMs: takeoverTimeoutMs, what, signal });
  },
};

export function describeReplicaImpact(names: readonly string[], outage: MemberOutage, state: StackState): string {
  const { report } = state;
  if (!names.some((name) => patroniLeadership.isSyncStandby?.(name, report)))
    return describeToleratedLoss(names, 'the leader keeps accepting writes', outage);
  const { ttlMs, loopWaitMs } = effectivePatroniSettings(state);
  const waitMs = outage.isGraceful ? loopWaitMs : ttlMs + loopWaitMs;
  return `${formatList(names)}: commits wait up to ${formatDuration(waitMs)} until Patroni picks another sync standby; no data is lost.`;
}

/**
 * Whether the leader streams to all responsive replicas and has a sync standby if it had one before. Uses the leader's
 * Postgres as the source, because Patroni notices a lost stream one cycle later.
 */
export function isReplicationRestored(before: StackState, { snapshot, report }: StackState, since: number): boolean {
  const leader = snapshot.patroni?.find(({ name }) => name === report.patroni?.leader);
  // Without a leader, or without a login to its Postgres, nothing can be checked, so the caller is not kept waiting.
  if (leader === undefined) return true;
  if (leader.postgres.value == null) return leader.postgres.problem?.kind === 'unauthorized';
  if (leader.postgres.status !== 'ok' || (leader.postgres.at ?? 0) < since) return false;

  const replicas = (snapshot.patroni ?? []).filter((node) => node !== leader && node.reading.status === 'ok');
  const { replication } = leader.postgres.value;
  const hasSyncStandby = replication.some(({ syncState }) => syncState === 'sync' || syncState === 'quorum');
  const hadSyncStandby = before.report.patroni?.members.some(({ role }) => isSyncRole(role));
  const streaming = replication.filter(({ state }) => state === 'streaming');
  return streaming.length >= replicas.length && (hasSyncStandby || !hadSyncStandby);
}
