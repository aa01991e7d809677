import { type CopySource, defineRiskyFix } from './risky-fix.ts';

export const compareEtcdMembers = 'Compare the members, by running on each: etcdctl endpoint status --write-out fields';

/** `answering` counts the other voters that work, and `needed` is the quorum with this one. */
type UnknownVoter = { readonly memberId: string; readonly answering: number; readonly needed: number };

export const etcdRiskyFixes = {
  /** For a member whose data is lost or damaged. A leader proves that the others have a quorum, and so all the keys. */
  rejoin: defineRiskyFix<CopySource>({
    precondition: ({ source }) => source !== null,
    advice: ({ source }) => `Let the member copy the keys from ${source}.`,
    cost: "that deletes the member's own data",
    command: () => 'In paws-top, press x on the member and choose "Rejoin cluster"',
    otherwise: () => `Keep its data, because no other member is known to lead. ${compareEtcdMembers}`,
  }),

  /** Removing a member is a write, and so needs a quorum (etcd.io, "Runtime reconfiguration"). */
  removeVoter: defineRiskyFix<UnknownVoter>({
    precondition: ({ answering, needed }) => answering >= needed,
    advice: () => 'Start it. If it is gone for good, remove it.',
    cost: 'if it still runs elsewhere, it stops, and cannot return with its data',
    command: ({ memberId }) => `etcdctl member remove ${memberId}`,
    otherwise: () =>
      'The quorum needs this voter or another that is down. To see their addresses, run: etcdctl member list',
  }),
};
