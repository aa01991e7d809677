import { ignoreError } from '../../../base/debug.ts';
import { StackError } from '../../../base/errors.ts';
import type { MemberAccess } from '../../../model/access.ts';
import { openEtcdGateway } from '../../clients/etcd-api/gateway.ts';
import { parseEtcdStatus } from '../probes/responses.ts';
import type { EtcdProbeResult } from '../types.ts';

const statusTimeoutMs = 1_000;
/** etcd itself limits the transfer to one election timeout, 1 s by default. */
const transferTimeoutMs = 7_000;

type Transfer = { readonly access: readonly MemberAccess[]; readonly to: string | null };

/**
 * Transfers leadership to the member `to`, or to the first responding follower if `to` is null, and returns a summary.
 * The request must go to the leader (etcd server/etcdserver/server.go, moveLeader). @throws StackError
 */
export async function moveEtcdLeader({ access, to }: Transfer): Promise<string> {
  const members = access.filter(({ member, endpoint }) => member.system === 'etcd' && endpoint !== null);
  const gateways = members.map((target) => ({ name: target.member.name, gateway: openEtcdGateway(target) }));
  try {
    const answers = await Promise.all(
      gateways.map(async ({ name, gateway }) => {
        const body = await gateway
          .call('/v3/maintenance/status', {}, statusTimeoutMs)
          .catch(ignoreError("read etcd's status", null));
        return body === null ? null : { name, gateway, status: parseEtcdStatus(body, name) };
      }),
    );
    const answering = answers.filter((answer) => answer !== null);
    const leader = answering.find(({ status }) => status.leaderId === status.memberId);
    if (leader === undefined) throw new StackError('rejected.no-leader', 'no responding etcd member is the leader');

    const candidates = to === null ? answering : answering.filter(({ name }) => name === to);
    const target = candidates.find(({ status }) => canLead(status, leader.status));
    if (target === undefined) {
      const why =
        to === null ? 'no other voter answered' : `${to} did not answer, is a learner or is already the leader`;
      throw new StackError('rejected.no-candidate', `cannot move the etcd leader: ${why}`);
    }

    // We keep member ids in hexadecimal, and the API expects them in decimal.
    const targetID = BigInt(`0x${target.status.memberId}`).toString();
    await leader.gateway.call('/v3/maintenance/transfer-leadership', { targetID }, transferTimeoutMs);
    return `${leader.name} transferred leadership to ${target.name}`;
  } finally {
    for (const { gateway } of gateways) gateway.close();
  }
}

const canLead = (status: EtcdProbeResult, leader: EtcdProbeResult): boolean =>
  status.memberId !== leader.memberId && !status.learner;
