/**
 * Reads a member's status without a login, which needs a quorum. In etcd 3.6.0 to 3.6.11 and 3.5.28 to 3.5.31,
 * Maintenance.Status even needs the root role (v3rpc/maintenance.go). The client port publishes the same facts over HTTP
 * (etcdserver/api/etcdhttp; etcdserver/raft.go, `raft.status`).
 */

import { numberOrZero, recordOrEmpty, stringOrEmpty } from '../../../base/fields.ts';
import type { PollHints } from '../../clients/connection.ts';
import { refreshIntervalMs } from '../../clients/connection.ts';
import { createProbeError } from '../../clients/failures.ts';
import type { MemberHttpClient } from '../../clients/http.ts';
import type { EtcdProbeResult } from '../types.ts';
import { memberListRefreshMs } from './responses.ts';

/** `memberId` is empty if the member publishes no Raft status. */
export async function readPublicRaftStatus(client: MemberHttpClient) {
  const raft = recordOrEmpty(recordOrEmpty((await client.get('/debug/vars')).body)['raft.status']);
  const leaderId = stringOrEmpty(raft.lead);
  return {
    memberId: stringOrEmpty(raft.id),
    leaderId: leaderId === '' || leaderId === '0' ? null : leaderId,
    term: numberOrZero(raft.term),
    raftIndex: numberOrZero(raft.commit),
    appliedIndex: numberOrZero(raft.applied) || null,
  };
}

/** Returns a function that reads the status. The metrics are large and change slowly, so they are read less often. */
export function createPublicStatusReader(
  client: MemberHttpClient,
  subject: string,
): (hints?: PollHints) => Promise<EtcdProbeResult> {
  let metrics = '';
  let metricsReadAt = Number.NEGATIVE_INFINITY;
  const metric = (name: string) => Number(new RegExp(`^${name} (\\S+)$`, 'm').exec(metrics)?.[1] ?? 0);

  return async (hints) => {
    const [raft, health] = await Promise.all([readPublicRaftStatus(client), client.get('/health?serializable=true')]);
    if (raft.memberId === '') throw createProbeError('garbage', subject, undefined, '/debug/vars has no Raft status');

    if (hints?.isThorough || performance.now() - metricsReadAt > refreshIntervalMs(memberListRefreshMs, hints)) {
      metrics = (await client.getText('/metrics')).text;
      metricsReadAt = performance.now();
    }

    const healthReason = stringOrEmpty(recordOrEmpty(health.body).reason);
    const alarm = /^ALARM (\w+)/.exec(healthReason)?.[1];
    return {
      ...raft,
      dbBytes: metric('etcd_mvcc_db_total_size_in_bytes'),
      dbInUseBytes: metric('etcd_mvcc_db_total_size_in_use_in_bytes') || null,
      learner: metric('etcd_server_is_learner') === 1,
      version: /^etcd_server_version\{server_version="([^"]+)"/m.exec(metrics)?.[1] ?? '',
      // The member that raised the alarm is not published. The ID 0 stands for the whole cluster.
      alarms: alarm === undefined ? [] : [{ memberId: '0', alarm }],
      roster: null,
    };
  };
}
