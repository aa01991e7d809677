import type { StackState } from '../../model/view.ts';
import { describeDowntimeEnd, type LeadershipOperations } from '../contract/actions/operations.ts';

export const etcdLeadership: LeadershipOperations = {
  leader: ({ etcd }) => etcd?.leader ?? null,
  candidates: ({ report: { etcd } }, excluded) =>
    (etcd?.members ?? [])
      .filter(({ name, reading, learner }) => reading === 'ok' && !learner && name !== etcd?.leader)
      .map(({ name }) => name)
      .filter((name) => !excluded.includes(name)),
  describeLeaderLoss: (leader, { outage, hasCandidate }) =>
    hasCandidate
      ? `${leader} is the etcd leader: electing a new one takes about 1 s. To avoid that delay, switch over before you ${outage.verb} ${leader}.`
      : `${leader} is the etcd leader and no member can take over: etcd rejects writes ${describeDowntimeEnd(outage)}.`,
  switchoverImpact: 'is the etcd leader and transfers leadership first, so clients are not affected.',
  switchoverCommands: ({ candidate }, state) => [
    `POST /v3/maintenance/transfer-leadership ${JSON.stringify({ targetID: idOf(candidate, state) })}   # ${candidate}`,
  ],
  async switchover({ dependencies }, { candidate }) {
    const { moveEtcdLeader } = await import('./actions/move-leader.ts');
    await moveEtcdLeader({ access: await dependencies.access(), to: candidate });
  },
};

/** Returns a member's id in the decimal form that etcd's API expects. */
function idOf(name: string, { snapshot }: StackState): string {
  const id = snapshot.etcd?.find((member) => member.name === name)?.reading.value?.memberId;
  return id === undefined ? name : BigInt(`0x${id}`).toString();
}
