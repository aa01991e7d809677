import { StackError } from '../../../base/errors.ts';
import type { EtcdProbeResult } from '../../../base/usage.ts';
import type { Access } from '../../../engine/types.ts';
import { openEtcdGateway } from '../ask/gateway.ts';
import { parseStatus } from '../ask/responses.ts';

const statusTimeoutMs = 1_000;
/** etcd itself limits the transfer to one election timeout, 1 s by default. */
const transferTimeoutMs = 7_000;

/**
 * Transfers etcd leadership to the member `to` or, if null, to the first other responding voter, and returns a message.
 * Only the leader can do this, so it gets the request (etcd server/etcdserver/server.go, moveLeader). @throws
 * StackError
 */
export async function moveEtcdLeader({
  access,
  to,
}: {
  readonly access: readonly Access[];
  readonly to: string | null;
}): Promise<string> {
  const members = access.filter(({ member, endpoint }) => member.system === 'etcd' && endpoint !== null);
  const gateways = members.map((connection) => ({
    name: connection.member.name,
    gateway: openEtcdGateway(connection),
  }));
  try {
    const answers = await Promise.all(
      gateways.map(async ({ name, gateway }) => {
        const status = await gateway.call('/v3/maintenance/status', {}, statusTimeoutMs).catch(() => null);
        return { name, gateway, claim: status === null ? null : parseStatus(status, name) };
      }),
    );
    const answering = answers.flatMap(({ claim, ...rest }) => (claim === null ? [] : [{ ...rest, claim }]));
    const leader = answering.find(({ claim }) => claim.leaderId === claim.memberId);
    if (leader === undefined) throw new StackError('rejected', 'no etcd member that answers leads');
    const target = answering.find(({ name, claim }) => name === (to ?? name) && canLead(claim, leader.claim));
    if (target === undefined) {
      throw new StackError(
        'rejected',
        `${to ?? 'no other etcd member'} does not answer, leads already, or cannot vote`,
      );
    }
    const targetID = BigInt(`0x${target.claim.memberId}`).toString();
    await leader.gateway.call('/v3/maintenance/transfer-leadership', { targetID }, transferTimeoutMs);
    return `${leader.name} handed leadership to ${target.name}`;
  } finally {
    for (const { gateway } of gateways) gateway.close();
  }
}

const canLead = (claim: EtcdProbeResult, leader: EtcdProbeResult): boolean =>
  claim.memberId !== leader.memberId && !claim.learner;
