import { StackError } from '../../../base/errors.ts';
import type { EtcdPeer, EtcdProbeResult } from '../../../base/usage.ts';
import type { Access } from '../../../engine/types.ts';
import { createPersistentProbe, subjectOf } from '../../kit/connection.ts';
import { nullOnFailure } from '../../kit/deadline.ts';
import { openJsonClient } from '../../kit/http.ts';
import type { Probe } from '../../kit/probe.ts';
import { memberListIntervalMs, parseEtcdMemberList, parseStatus, toGatewayError } from './responses.ts';

/**
 * Opens a probe that fetches one etcd member's status on every poll and its member list every 5 s. Both are local
 * reads, so they work without a quorum. Alarms come from the status, because the alarm API goes through Raft. The probe
 * prefers the JSON gateway (on by default), which needs half the CPU time of gRPC and 18 MB less memory. It uses etcd3
 * if the gateway is disabled or if credentials or TLS are required.
 */
export function openEtcdProbe(access: Access, deadlineMs: number): Probe<EtcdProbeResult> {
  const plain = !access.tls && access.credentials.password === null;
  let probe: Probe<EtcdProbeResult> | null = plain ? openGatewayProbe(access, deadlineMs) : null;
  let usesGateway = plain;
  let closed = false;

  const openGrpcProbe = async (): Promise<Probe<EtcdProbeResult>> => {
    const { openEtcdClientProbe } = await import('./client.ts');
    const opened = openEtcdClientProbe(access, deadlineMs);
    if (closed) opened.close();
    return opened;
  };
  return {
    async ask() {
      probe ??= await openGrpcProbe();
      try {
        return await probe.ask();
      } catch (error) {
        // With a separate HTTP port (`--listen-client-http-urls`), etcd serves only gRPC on this port.
        const needsGrpc = error instanceof StackError && (error.cause === noGateway || error.kind === 'garbage');
        if (!needsGrpc || !usesGateway) throw error;
        usesGateway = false;
        probe.close();
        probe = await openGrpcProbe();
        return probe.ask();
      }
    },
    close() {
      closed = true;
      probe?.close();
    },
  };
}

/** Marks the "no JSON gateway" error, which does not indicate that the member is unhealthy. */
const noGateway = new Error('etcd runs without its JSON gateway');

function openGatewayProbe(access: Access, deadlineMs: number): Probe<EtcdProbeResult> {
  const subject = subjectOf(access.member.name, access.endpoint);
  let roster: readonly EtcdPeer[] | null = null;
  let memberListFetchedAt = Number.NEGATIVE_INFINITY;

  return createPersistentProbe({
    subject,
    endpoint: access.endpoint,
    deadlineMs,
    open: (endpoint) => openJsonClient(endpoint, false, subject),
    async ask(client) {
      const startedAt = performance.now();
      const { status, body } = await client.post('/v3/maintenance/status', {});
      if (status === 404) throw new StackError('rejected', `${subject} has no JSON gateway`, { cause: noGateway });
      if (status !== 200) throw toGatewayError(body, subject);
      if (performance.now() - memberListFetchedAt > memberListIntervalMs) {
        const timeoutMs = Math.max(10, Math.floor(0.8 * deadlineMs - (performance.now() - startedAt)));
        const list = client.post('/v3/cluster/member/list', { linearizable: false }, AbortSignal.timeout(timeoutMs));
        const answer = await nullOnFailure(list, timeoutMs);
        roster = answer?.status === 200 ? parseEtcdMemberList(answer.body) : answer === null ? roster : null;
        memberListFetchedAt = performance.now();
      }
      return { ...parseStatus(body, subject), roster };
    },
  });
}
