import { describeSlotUse, isAbandoned, type SlotUse } from './postgres.ts';
import { type CopySource, defineRiskyFix } from './risky-fix.ts';

type Election = {
  /** Patroni's name for the replica that lacks the least WAL. */
  readonly candidate: string | undefined;
  /** Whether every member that is not a replica is known to be down. A silent one may still accept writes. */
  readonly areOthersDown: boolean;
};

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
    advice: ({ candidate }) => `If it is gone for good, run patronictl failover --candidate ${candidate}.`,
    cost: 'the commits that this replica lacks are lost',
    otherwise: () => 'To see which member that was, run patronictl history.',
  }),

  /** Patroni creates a permanent slot again within one cycle, unless it is removed from the configuration. */
  dropSlot: defineRiskyFix<SlotUse>({
    precondition: isAbandoned,
    advice: () => "Start the slot's consumer. If it is gone for good, remove the slot from Patroni's configuration.",
    cost: 'no member keeps the changes that the consumer has not read',
    command: ({ name }) => `patronictl edit-config --set slots.${name}=null`,
    otherwise: describeSlotUse,
  }),
};
