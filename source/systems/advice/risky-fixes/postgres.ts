import { quoteLiteral, shell } from '../../../base/quoting.ts';
import { type CopySource, defineRiskyFix } from './risky-fix.ts';

/** Sessions that were seen to hold up others. `kind` tells clients from backups and PostgreSQL's own workers. */
type Sessions = { readonly name: string; readonly kind: string; readonly pids: readonly number[] };

/** More pids would make the statement unreadable, and this many free enough connections to go on. */
const maxListedPids = 20;

function formatCall(name: string, pids: readonly number[]): string {
  if (pids.length === 1) return `select ${name}(${pids[0]})`;
  return `select ${name}(pid) from unnest(array[${pids.slice(0, maxListedPids).join(', ')}]) as pid`;
}

export type SlotUse = {
  readonly name: string;
  readonly isActive: boolean;
  /** Whether the slot may belong to a member that is away, and would need it when it returns. */
  readonly mayBeOfMember: boolean;
};

export const isAbandoned = ({ isActive, mayBeOfMember }: SlotUse): boolean => !isActive && !mayBeOfMember;
export const describeSlotUse = ({ name }: SlotUse): string =>
  `Keep the slot, because it may be in use. To see its state, run: select * from pg_replication_slots where slot_name = ${quoteLiteral(name)}`;

/** `gid` is an SQL literal. */
type PreparedTransaction = { readonly gid: string; readonly database: string; readonly ms: number };

/** A transaction manager that works finishes a prepared transaction within moments. */
const stalePreparedMs = 8_000;

/** What is connected to a primary. A number is null if it cannot be read. */
export type PrimaryUse = {
  readonly name: string;
  readonly timeline: number | null;
  readonly clients: number | null;
  readonly standbys: number | null;
};

export const postgresRiskyFixes = {
  /**
   * For a standby whose replay of WAL is paused. `wasRequested`: its log says that resuming continues the replay.
   * `hasPrimarySettings`: a comparison with the primary has ruled out a setting that is too low, which also pauses it.
   */
  resumeReplay: defineRiskyFix<{ member: string; wasRequested: boolean; hasPrimarySettings: boolean }>({
    precondition: ({ wasRequested, hasPrimarySettings }) => wasRequested && hasPrimarySettings,
    advice: ({ member }) => `The replay was paused on request, so you can resume it on ${member}.`,
    cost: 'the standby gives up the earlier state of the data, which the pause may be meant to keep',
    command: () => 'select pg_wal_replay_resume()',
    otherwise: ({ member }) =>
      `Look for "recovery has paused" in the log of ${member}, which says what resuming would do.`,
  }),

  endSessions: defineRiskyFix<Sessions>({
    // Other kinds are not ended: a backup would be lost, and PostgreSQL's own workers would only start over.
    precondition: ({ kind }) => kind === 'client' || kind === 'monitor',
    advice: ({ pids }) => `Make the client finish, or end its ${pids.length === 1 ? 'session' : 'sessions'}.`,
    cost: 'that rolls back its uncommitted changes',
    command: ({ pids }) => formatCall('pg_terminate_backend', pids),
    otherwise: ({ name }) => `Wait for ${name} to finish`,
  }),

  cancelStatement: defineRiskyFix<Sessions & { readonly blocker: string }>({
    precondition: ({ kind }) => kind === 'client' || kind === 'maintenance',
    advice: ({ name, blocker }) =>
      `Wait for ${blocker} to finish, or cancel ${name === blocker ? 'it' : `the statement of ${name}`}.`,
    cost: 'that rolls back its transaction',
    command: ({ pids }) => formatCall('pg_cancel_backend', pids),
    otherwise: ({ blocker }) => `Wait for ${blocker} to finish`,
  }),

  rollBackPrepared: defineRiskyFix<PreparedTransaction>({
    precondition: ({ ms }) => ms >= stalePreparedMs,
    advice: ({ gid, database }) =>
      `Ask its transaction manager for the outcome. Then, in the database ${database}, run \`COMMIT PREPARED ${gid}\`, or roll it back.`,
    cost: 'a rollback discards changes that other databases may have committed',
    command: ({ gid }) => `ROLLBACK PREPARED ${gid}`,
    otherwise: () => 'Wait for its transaction manager. To see its age, run: select * from pg_prepared_xacts',
  }),

  dropSlot: defineRiskyFix<SlotUse>({
    precondition: isAbandoned,
    advice: () => "Start the slot's consumer. If it is gone for good, drop the slot.",
    cost: 'the consumer could return only with a new copy of the data',
    command: ({ name }) => `select pg_drop_replication_slot(${quoteLiteral(name)})`,
    otherwise: describeSlotUse,
  }),

  /** For a standby whose log shows that it lacks WAL or has diverged. */
  rebuildStandby: defineRiskyFix<CopySource>({
    precondition: ({ source }) => source !== null,
    advice: ({ source }) => `Copy ${source} into a new directory. If that succeeds, restart the standby on the copy.`,
    cost: 'rows that only the standby has are not in the copy, so keep its old directory',
    command({ source }) {
      // The name of a replica, or of a server that is watched by address, is no host name.
      const host = source !== null && /^[\w.-]+$/.test(source) ? source : 'HOST';
      return shell`pg_basebackup --host ${host} --username ROLE --pgdata DIRECTORY --write-recovery-conf --checkpoint fast`;
    },
    otherwise: () => 'Keep its data, because no primary answers. Compare the servers with pg_controldata.',
  }),

  /**
   * For two primaries, of which `spare` has neither clients nor standbys, and `kept` has clients. If `spare` may be
   * newer, `kept` needs standbys too. Neither sign is enough alone: standbys and exporters stay with a former primary,
   * and clients that connect per request are rarely seen. As this is only one sample, the user must still confirm it.
   */
  stopUnusedPrimary: defineRiskyFix<{ spare: PrimaryUse; kept: PrimaryUse }>({
    precondition({ spare, kept }) {
      const isUnused = spare.clients === 0 && spare.standbys === 0;
      const mayBeNewer = spare.timeline === null || kept.timeline === null || spare.timeline > kept.timeline;
      return isUnused && Boolean(kept.clients) && (!mayBeNewer || Boolean(kept.standbys));
    },
    advice: ({ spare, kept }) =>
      `Either ${spare.name} is unused, or its clients connect only briefly. Check which server gets your application's writes. Only if that is ${kept.name}, stop ${spare.name}, and replace it with a new standby.`,
    cost: 'the writes that only it has stay behind, so keep its data directory',
    otherwise: () =>
      'Stop neither until all clients and standbys use the one with the data that you need. To list them, run on each: select client_addr, usename, state from pg_stat_activity',
  }),
};
