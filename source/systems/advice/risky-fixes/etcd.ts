import { formatList } from '../../../base/format.ts';
import { joinShellWords, shell } from '../../../base/quoting.ts';
import { type CopySource, defineRiskyFix } from './risky-fix.ts';

export const compareEtcdMembers = 'Compare the members, by running on each: etcdctl endpoint status --write-out fields';

/** A voter in etcd's member list that paws-top has not found in the stack. */
type UnknownVoter = {
  readonly memberId: string;
  /** Where its peers look for it. */
  readonly address: string;
  readonly hasStarted: boolean;
  /** How many of the other voters work. */
  readonly answering: number;
  /** The size of the quorum while this voter is still a member. */
  readonly needed: number;
};

/** The only member of its cluster that has ever started. `start` says how to start the other voter. */
export type LoneVoter = {
  readonly member: string;
  readonly start: string;
  /** With a configuration file, etcd ignores its flags. */
  readonly hasConfigFile: boolean;
  /** Null if the data may not survive a change of the member's settings. */
  readonly data: Readonly<{ container: string; service: string; directory: string }> | 'on-host' | null;
};

function listForcedStartSteps({ member, data, hasConfigFile }: LoneVoter): string {
  const setting = hasConfigFile ? '`force-new-cluster: true` to its file' : '`--force-new-cluster` to its command';
  const undo = 'When it leads, remove that setting, and start it again in the same way.';
  if (data === null || data === 'on-host')
    return `Stop ${member}, and copy its data directory.\nAdd ${setting}, and start it.\n${undo}`;

  const { container, service, directory } = data;
  return [
    shell`docker stop ${container} && docker cp ${`${container}:${directory}`} ${container}-backup`,
    `Add ${setting}, and run: ${shell`docker compose up --detach --no-deps ${service}`}`,
    undo,
  ].join('\n');
}

type SplitCluster = {
  /** The members of the cluster that is best kept; null if no cluster has a leader. */
  readonly kept: string | null;
  /** The containers of the other clusters' members. A member without a container has an empty name. */
  readonly containers: readonly string[];
  /** The Patroni members that are known to use only the other clusters. */
  readonly users: readonly string[];
  readonly hasUsers: boolean;
};

function describeMerge({ kept, users, hasUsers }: SplitCluster): string {
  const choice = `etcd ignores --initial-cluster once it has data, so these clusters never merge. Keep one, such as that of ${kept}, and let the other members join it.`;
  if (!hasUsers) return choice;
  const others = users.length > 0 ? formatList(users) : 'any Patroni leader of the others';
  return `${choice} First stop the clients of ${others} and dump the databases there, because those writes are given up.`;
}

export const etcdRiskyFixes = {
  /** Once the others are stopped, only the chosen cluster answers, so the action joins that one. */
  mergeClusters: defineRiskyFix<SplitCluster>({
    precondition: ({ kept, containers }) => kept !== null && !containers.includes(''),
    advice: describeMerge,
    cost: 'that deletes the keys of the other clusters',
    command: ({ containers }) =>
      `${joinShellWords(['docker', 'stop', ...containers])}\nIn paws-top, press x on each stopped member and choose "Rejoin cluster"`,
    otherwise: () => `etcd ignores --initial-cluster once it has data. ${compareEtcdMembers}`,
  }),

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
    command: ({ memberId }) => shell`etcdctl member remove ${memberId}`,
    otherwise: ({ address, hasStarted }) =>
      `Start it at ${address}, with ${hasStarted ? 'its data' : '--initial-cluster-state existing'}. It cannot be removed without a quorum.`,
  }),

  /** Every committed key is in the log of the only member that has ever run (etcd.io, "Disaster recovery"). */
  forceNewCluster: defineRiskyFix<LoneVoter>({
    precondition: ({ data }) => data !== null,
    advice: ({ member, start }) => `${start} If it was added by mistake, make ${member} the only voter again.`,
    cost: 'each start with --force-new-cluster removes all other members, so use it only once',
    command: listForcedStartSteps,
    otherwise: ({ member, start }) => `${start} Do not recreate ${member}, because its data may not survive that.`,
  }),
};
