/** What a PostgreSQL server reports about itself, unmodified. Sizes are bytes and times are in ms. */

/** A PostgreSQL client. Older recordings have no address. */
export type PostgresClientIdentity = { readonly application: string; readonly address?: string };

export type BlockingSession = PostgresClientIdentity & {
  readonly pid: number;
  readonly state: string;
  readonly ms: number;
};

/** PostgreSQL 12–18, from one query per poll. */
export type PostgresProbeResult = {
  readonly inRecovery: boolean;
  readonly readOnly: boolean;
  readonly version: string;
  /** Commits and rollbacks per second since the previous poll; null on the first poll. */
  readonly tps: number | null;
  readonly connections: number;
  readonly maxConnections: number;
  /** The number of sessions that are waiting for a sync standby to confirm a commit (wait_event SyncRep). */
  readonly waitingForSync: number;
  /** Conditions that block sessions or vacuum, or that use up the connection slots; absent if there are none. */
  readonly held?: {
    /** The longest time that a commit has been waiting for a streaming sync standby. */
    readonly syncMs?: number;
    /** Lock waits: the number of waiting sessions, the longest wait, and the root blocker (which is not waiting itself). */
    readonly locks?: { readonly sessions: number; readonly ms: number; readonly by: BlockingSession | null };
    /** The oldest transaction that blocks vacuum; `ms` is how long it has been open. */
    readonly old?: BlockingSession;
    /** Connections are (nearly) exhausted: `of` is the limit for ordinary roles, `by` lists the heaviest clients. */
    readonly crowded?: Readonly<{
      of: number;
      by: readonly (PostgresClientIdentity & { readonly connections: number })[];
    }>;
    /** No connection slot is free for an ordinary role. */
    readonly full?: true;
  };
  /**
   * Inactive replication slots that retain more WAL than half of max_slot_wal_keep_size (or than max_wal_size, if that
   * limit is not set). `bytes` is null if the WAL was already removed. Absent if there are no such slots.
   */
  readonly slots?: readonly Readonly<{ name: string; bytes: number | null; limitBytes: number | null }>[];
  /** On a primary: the databases that an in-place restore has not finished restoring; absent if there are none. */
  readonly partlyRestored?: readonly string[];
  /** The permanent logical replication slots; absent if there are none. */
  readonly logicalSlots?: readonly string[];
  /** A standby's recovery_min_apply_delay, such as `1h`; absent if it is 0. */
  readonly applyDelay?: string;
  /** This standby has no WAL receiver, so it is not streaming. */
  readonly lacksWalReceiver?: true;
  /** Time since this standby's WAL receiver last heard from the primary; absent if it is under a few seconds. */
  readonly unheardMs?: number;
  readonly sizeBytes: number | null;
  readonly synchronousStandbyNames: string;
  readonly synchronousCommit: string;
  readonly replication: readonly {
    readonly name: string;
    readonly address: string | null;
    readonly state: string;
    readonly syncState: string;
    /** Bytes behind the primary's current WAL position. */
    readonly sentLagBytes: number | null;
    readonly replayLagBytes: number | null;
  }[];
};
