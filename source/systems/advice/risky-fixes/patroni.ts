import { formatList } from '../../../base/format.ts';
import { joinShellWords, shell } from '../../../base/quoting.ts';
import { describeSlotUse, isAbandoned, type SlotUse } from './postgres.ts';
import { type CopySource, defineRiskyFix } from './risky-fix.ts';

type Election = {
  /** Patroni's name for the replica that lacks the least WAL. */
  readonly candidate: string | undefined;
  /** Whether every member that is not a replica is known to be down. An unresponsive one may still accept writes. */
  readonly areOthersDown: boolean;
};

type EmptyCluster = {
  readonly scope: string;
  /** `--group` and its value, with Citus. */
  readonly groupOption: readonly string[];
  readonly hasInitializeKey: boolean;
  readonly stopped: readonly string[];
};

/** Puts a cluster's name before patronictl's options, or after them if it would be taken for one. */
export const placeOperand = (name: string, options: readonly string[] = []): readonly string[] =>
  name.startsWith('-') ? [...options, '--', name] : [name, ...options];

/** `isForMember`: the command does not enter a container by itself, so the user must run it on a member. */
export type PatronictlCommand = { readonly command: string; readonly isForMember: boolean };

export const patroniRiskyFixes = {
  /** For a replica whose log shows that it lacks WAL or has diverged. The action checks that the copy can be made. */
  reinitialise: defineRiskyFix<CopySource>({
    precondition: ({ source }) => source !== null,
    advice: ({ source }) => `Rebuild the replica from ${source}.`,
    cost: 'that deletes its data, so first dump any rows that only it has',
    command: () => 'In paws-top, press x on the member and choose "Reinitialise"',
    otherwise: () => 'Keep its data, because no leader answers. Compare the members: patronictl list',
  }),

  /** For a cluster in which Patroni will promote no replica. */
  failOver: defineRiskyFix<Election>({
    precondition: ({ candidate, areOthersDown }) => candidate !== undefined && areOthersDown,
    advice: ({ candidate = 'NAME' }) =>
      `If the last leader is gone for good, run ${shell`patronictl failover --candidate ${candidate}`}.`,
    cost: 'the commits that this replica lacks are lost',
    otherwise: () => 'To see which member led last, run patronictl history.',
  }),

  /** For a cluster whose promotable members are all empty. `failover` promotes the replica with the most WAL. */
  promoteSurvivor: defineRiskyFix<{ candidate: string; failover: PatronictlCommand; areAllKnown: boolean }>({
    precondition: ({ areAllKnown }) => areAllKnown,
    advice: ({ candidate, failover }) =>
      `Bring the volumes back. If they are gone for good, promote ${candidate}${failover.isForMember ? ' with this command on a member' : ''}; the others then copy it.`,
    cost: 'the commits that only the lost volumes had are lost',
    command: ({ failover }) => failover.command,
    otherwise: () => 'Start the other members, which may have later commits. To compare them, run: patronictl list',
  }),

  /** Patroni creates a permanent slot again within one cycle, unless it is removed from the configuration. */
  dropSlot: defineRiskyFix<SlotUse>({
    precondition: isAbandoned,
    advice: () => "Start the slot's consumer. If it is gone for good, remove the slot from Patroni's configuration.",
    cost: 'no member keeps the changes that the consumer has not read',
    command: ({ name }) => shell`patronictl edit-config --set slots.${name}=null`,
    otherwise: describeSlotUse,
  }),

  /** For a cluster whose running members are all empty. `stopped` names the members that are not running. */
  forgetCluster: defineRiskyFix<EmptyCluster>({
    precondition: ({ hasInitializeKey, stopped }) => hasInitializeKey && stopped.length === 0,
    advice: () => 'Bring the volumes back, or start afresh with this command on a member.',
    cost: 'the new cluster is empty, and the old data cannot join it',
    command: ({ scope, groupOption }) => joinShellWords(['patronictl', 'remove', ...placeOperand(scope, groupOption)]),
    otherwise: ({ stopped }) =>
      stopped.length > 0
        ? `Start ${formatList(stopped)}, where the data may still be.`
        : 'Bring the volumes back. To see which cluster and members the DCS knows, run: patronictl list',
  }),

  /** The keys of etcd's two APIs are separate (Patroni's manual, "Etcdv3"). */
  moveToEtcd3: defineRiskyFix<{ isWritable: boolean | null | undefined; canEnableV2: boolean }>({
    precondition: ({ isWritable }) => isWritable === false,
    advice: ({ canEnableV2 }) =>
      `${canEnableV2 ? 'Start etcd with --enable-v2. Or stop' : 'Stop'} all members, rename \`etcd\` to \`etcd3\` in their settings, and start the last leader first.`,
    cost: 'with `etcd3`, Patroni forgets which member has the latest writes',
    otherwise: ({ canEnableV2 }) =>
      canEnableV2
        ? 'Start etcd with --enable-v2.'
        : 'All members must move to `etcd3` at once. First see whether one still leads: paws-top status --verbose',
  }),
};
