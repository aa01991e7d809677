import { setTimeout as sleep } from 'node:timers/promises';
import { toProblem } from '../../../base/errors.ts';
import type { PushNotification } from '../../../base/events.ts';
import { sanitizeLine } from '../../../base/format.ts';
import { findMemberByAddress } from '../../../base/members.ts';
import type { MemberAccess } from '../../../model/access.ts';
import type { FailoverSubscription } from '../../system.ts';
import { isLeaderRole } from '../leader.ts';
import { fetchClusterBody } from '../probes/fetch-cluster.ts';
import { findPatroniNameInCluster, parsePatroniCluster } from '../probes/probe.ts';
import { findNonEtcdDcs } from './assess.ts';

const pollIntervalMs = 200;

/** Times a failover by a watch on the leader key if the DCS is a monitored etcd, and otherwise by polling the REST API. */
export async function watchFailover(
  access: readonly MemberAccess[],
  emit: (push: PushNotification) => void,
): Promise<FailoverSubscription> {
  const members = access.map(({ member }) => member);
  const usesMonitoredEtcd = findNonEtcdDcs(members) === null && members.some(({ system }) => system === 'etcd');
  if (usesMonitoredEtcd) {
    const { watchLeaderKey } = await import('./etcd/watch-leader-key.ts');
    return watchLeaderKey(access, emit);
  }

  const patroni = access.filter(({ member }) => member.system === 'patroni');
  return pollLeaderKey(patroni, emit);
}

/**
 * Polls the replicas, and reports the first loss and the first change of the leader key. Each `GET /cluster` reads the
 * DCS (patroni/api.py). The leader is not polled, because a fault may cut it off from the DCS, and each request would
 * then hang and occupy one of its threads.
 */
async function pollLeaderKey(access: readonly MemberAccess[], emit: (push: PushNotification) => void) {
  const ended = new AbortController();
  const members = access.map(({ member }) => member);

  /** Returns the holder's name as paws-top shows it; null if there is no holder, undefined if the member cannot tell. */
  async function readHolder(observer: MemberAccess): Promise<string | null | undefined> {
    const body = await fetchClusterBody(observer);
    const rows = parsePatroniCluster(body)?.members;
    if (rows === undefined) return undefined;

    const row = rows.find(({ role }) => isLeaderRole(role));
    if (row === undefined) return null;

    const member =
      findMemberByAddress(members, row.name) ??
      members.find((candidate) => findPatroniNameInCluster(body, candidate) === row.name);
    return member?.name ?? sanitizeLine(row.name);
  }

  const notify = (kind: PushNotification['kind'], source: string, text: string, leader?: string) =>
    emit({ kind, system: 'patroni', at: performance.now(), source, text, event: null, ...(leader && { leader }) });

  const initialHolders = await Promise.all(access.map(readHolder));
  const initialLeader = initialHolders.find(Boolean);
  // The replicas are polled concurrently, and only the first that sees the key lost reports it.
  let isDetected = false;

  async function pollUntilElected(observer: MemberAccess): Promise<void> {
    const { name } = observer.member;
    while (!ended.signal.aborted) {
      await sleep(pollIntervalMs, undefined, { ref: false });
      const holder = await readHolder(observer);
      if (holder === undefined || holder === initialLeader || ended.signal.aborted) continue;

      if (!isDetected)
        notify('detected', name, `${initialLeader} lost the leader key (polled every ${pollIntervalMs} ms)`);
      isDetected = true;
      if (holder === null) continue;

      notify('elected', name, `${holder} holds the leader key`, holder);
      ended.abort();
    }
  }

  const giveUp = (why: string) => notify('note', 'paws-top', `cannot follow Patroni's leader key: ${why}`);
  if (initialLeader == null) giveUp('no member reports its holder');
  const replicas = initialLeader == null ? [] : access.filter(({ member }) => member.name !== initialLeader);
  for (const replica of replicas) pollUntilElected(replica).catch((error: unknown) => giveUp(toProblem(error).message));
  return { close: () => ended.abort() };
}
