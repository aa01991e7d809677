import type { Leadership } from '../kit/actions/operations.ts';
import { describeDowntimeEnd } from '../kit/actions/operations.ts';
import type { StackState } from '../kit/types.ts';

export const etcdLeadership: Leadership = {
  leader: ({ etcd }) => etcd?.leader ?? null,
  heirs: ({ report: { etcd } }, without) =>
    (etcd?.members ?? [])
      .filter(({ name, reading, learner }) => reading === 'ok' && !learner && name !== etcd?.leader)
      .flatMap(({ name }) => (without.includes(name) ? [] : [name])),
  stops: (leader, { away, heir }) =>
    heir
      ? `${leader} leads etcd: another is elected within about a second; none is needed when leadership is moved before the ${away.verb}.`
      : `${leader} leads etcd and nobody can take over: etcd takes no writes ${describeDowntimeEnd(away)}.`,
  handsOver: 'leads etcd and hands over first: nobody notices.',
  literal: ({ candidate }, seen) => [
    `POST /v3/maintenance/transfer-leadership ${JSON.stringify({ targetID: idOf(candidate, seen) })}   # ${candidate}`,
  ],
  async move({ means }, { candidate }) {
    const { moveEtcdLeader } = await import('./actions/move-leader.ts');
    await moveEtcdLeader({ access: await means.access(), to: candidate });
  },
};

/** Returns a member's id in the decimal form that etcd's API expects. */
function idOf(name: string, { snapshot }: StackState): string {
  const id = snapshot.etcd?.find((member) => member.name === name)?.reading.value?.memberId;
  return id === undefined ? name : BigInt(`0x${id}`).toString();
}
