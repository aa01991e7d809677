/** The details of a member that only the doctor collects. */
export type PatroniFacts = {
  readonly member: string;
  /** The body of GET /config; null if it could not be read. */
  readonly config: Readonly<Record<string, unknown>> | null;
  readonly pendingRestart: Readonly<Record<string, { readonly old: string; readonly new: string }>> | null;
  readonly timeline: number | null;
  /** Whether the member receives WAL by streaming replication; always false on a leader. */
  readonly streaming: boolean;
  /** From the configuration in etcd, or else from the member's own file; null if neither provides it. */
  readonly usesRewind: boolean | null;
  /** Read with SQL; null if Postgres does not answer. */
  readonly postgres: {
    readonly inRecovery: boolean;
    readonly dataChecksums: boolean;
    readonly walLogHints: boolean;
    /** Whether the last attempt to archive a WAL segment failed. */
    readonly archiveFailing: boolean;
    /** Values as SHOW prints them, with units. */
    readonly settings: Readonly<Record<string, string>>;
    readonly slots: readonly {
      readonly name: string;
      readonly active: boolean;
      readonly walStatus: string | null;
      readonly heldBytes: number | null;
      /** Approximate time when the slot was last read, in epoch ms; null if unknown. */
      readonly since: number | null;
    }[];
    /** The maximum WAL that a slot may retain; null if unlimited. */
    readonly slotLimitBytes: number | null;
  } | null;
  /** The result of `patronictl version` in the container. `lastOutputLine` is its last output line. null if it was not run. */
  readonly patronictl: { readonly works: boolean; readonly lastOutputLine: string } | null;
};
