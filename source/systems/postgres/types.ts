/** What a PostgreSQL server reports about itself, and its part of the report. Sizes are in bytes, and times in ms. */

import type { Level } from '../../base/levels.ts';
import type { Tolerance } from '../../base/tolerance.ts';
import type { MemberRowBase } from '../../model/report.ts';
import type { OpenProbe } from '../clients/connection.ts';
import type { AdvertisedAddress, RequiredProgram } from '../contract/diagnosis/prerequisites.ts';
import type { PredictionStep } from '../contract/drills/prediction-steps.ts';

/** A PostgreSQL client. `address` is absent if the server gives none. */
export type PostgresClientIdentity = { readonly application: string; readonly address?: string };

/** What a session is there for. It decides whether its wait matters, and whether it may be ended. `monitor` is paws-top. */
export type SessionKind =
  'client' | 'backup' | 'maintenance' | 'autovacuum' | 'replay' | 'subscription' | 'prepared' | 'monitor';

export type BlockingSession = PostgresClientIdentity & {
  readonly pid: number;
  readonly kind: SessionKind;
  /** Empty if the role may not see it. */
  readonly state: string;
  /** The time in this state. */
  readonly ms: number;
  /** Names a prepared transaction, which has no session. */
  readonly prepared?: { readonly gid: string; readonly database: string };
};

/** The cause of a chain of waits. */
export type Blockage = {
  /** The holder at the root, which does not wait itself; null if it is unknown. */
  readonly by: BlockingSession | null;
  /** The session that waits for the holder's table lock with the most sessions queued `behind` it. */
  readonly head?: BlockingSession & { readonly behind: number };
};

/** The number of sessions in a chain, and the longest wait. */
export type LockWait = Blockage & { readonly sessions: number; readonly ms: number };

/**
 * The largest chain of lock waits of each kind: `locks` holds up clients, `replication` holds up the replay of WAL or a
 * subscription, and `expected` is harmless, because only maintenance, backups or advisory locks wait.
 */
export type ServerWaits = {
  readonly locks?: LockWait;
  /** `isLogical`: a subscription waits. `isBlockerCertain`: the wait is for a lock; otherwise, `by` is a guess. */
  readonly replication?: LockWait & { readonly isLogical: boolean; readonly isBlockerCertain: boolean };
  readonly expected?: LockWait;
};

/**
 * Sessions of one client that have been in the same state for several seconds. `session` is the most recent of them,
 * and `waits` is set if they wait for a lock. `isByDesign` marks a harmless wait, such as one for an advisory lock.
 */
export type StalledSessions = {
  readonly session: BlockingSession;
  readonly pids: readonly number[];
  readonly waits?: Blockage & { readonly isByDesign: boolean };
};

/** The result of one poll of a server, with or without Patroni. It supports PostgreSQL 12–18. */
export type PostgresProbeResult = {
  readonly inRecovery: boolean;
  readonly readOnly: boolean;
  readonly version: string;
  /** Commits and rollbacks per second since the previous poll; null on the first poll. */
  readonly tps: number | null;
  readonly connections: number | null;
  readonly maxConnections: number;
  /** The number of sessions that are waiting for a sync standby to confirm a commit (wait_event SyncRep). */
  readonly waitingForSync: number;
  /** Conditions that block sessions or vacuum, or that use up the connection slots; absent if there are none. */
  readonly held?: ServerWaits & {
    /** The longest time that a commit has been waiting for a streaming sync standby. */
    readonly syncMs?: number;
    /** Long-busy sessions, largest group first. They are harmless, but explain why a pool or a server is full. */
    readonly stalled?: readonly StalledSessions[];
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
  /** The permanent physical replication slots; absent if there are none. `wasUsed`: the slot has ever reserved WAL. */
  readonly physicalSlots?: readonly Readonly<{ name: string; isActive: boolean; wasUsed: boolean }>[];
  /** The sections of the status query that the server refused, each with its error message; absent if there are none. */
  readonly refused?: Readonly<Record<string, string>>;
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

/** The status of a server without Patroni, which also has to tell where it stands in its cluster. */
export type PostgresServerStatus = PostgresProbeResult & {
  /** Set by initdb, and the same on every physical copy. Empty if it may not be read. */
  readonly systemId: string;
  readonly timeline: number | null;
  /** The WAL position that a primary has written, or that a standby has replayed. */
  readonly lsn: number | null;
  /** The server that a standby streams from; null if it has no primary_conninfo, absent if the role may not read that. */
  readonly upstream?: (ServerAddress & { readonly applicationName: string }) | null;
  /** The upstream in primary_conninfo of a standby that lost standby.signal, and so became a primary without a promotion. */
  readonly formerUpstream?: ServerAddress;
  /** The connections, without those of monitors and consoles. Absent if they cannot be read. */
  readonly applicationConnections?: number;
  readonly isStreaming: boolean;
  readonly isReplayPaused?: true;
  /** The last attempt to archive a WAL segment failed. */
  readonly isArchiveFailing?: true;
  /** Present during a smart shutdown, with the clients that have the most connections. */
  readonly shutdown?: { readonly waitsFor: readonly (PostgresClientIdentity & { readonly connections: number })[] };
  /** The login lacks pg_monitor, so the details of replication and of other roles' sessions are hidden. */
  readonly lacksMonitorRole?: true;
  /** The role that lacks pg_monitor, quoted for SQL. Present with `lacksMonitorRole`. */
  readonly login?: string;
  /** The replication slot that this server uses as a standby. */
  readonly slotName?: string;
  /** The managed service whose roles or functions the server has, such as `RDS`. */
  readonly provider?: string;
  readonly manager?: ManagerStatus;
};

export type ServerAddress = { readonly host: string; readonly port: number };

/** A program that manages a cluster, such as repmgr. To add one, create its folder and register it in systems.ts. */
export type PostgresManager = {
  readonly name: string;
  /** Whether it manages a server that has these shared_preload_libraries or slots, or this operator on Kubernetes. */
  manages(server: {
    readonly libraries: readonly string[];
    readonly slots?: readonly string[];
    readonly operator?: string | undefined;
  }): boolean;
  /** Opens the probe of what the manager knows about one server. */
  readonly openProbe: OpenProbe<Omit<ManagerStatus, 'name'>>;
};

/** A manager's view of one server. It is plain data, so that the verdict and recordings need no manager's code. */
export type ManagerStatus = {
  readonly name: string;
  /** What this server does when its primary fails; null if it waits for an operator, or if that is `unchecked`. */
  readonly failover: AutomaticFailover | null;
  /** Why it is unknown whether this server would take over. */
  readonly unchecked?: string;
  /** What keeps this server from taking over, although it is meant to. It is a note if it may be deliberate. */
  readonly obstacle?: { readonly text: string; readonly fix: string; readonly isNote?: true };
  /** The deliberate setting that keeps this server from taking over, such as `priority is 0`. */
  readonly exclusion?: string;
  /** The programs that the manager runs on this server in a failover, and the address that it gives the other servers. */
  readonly programs?: readonly RequiredProgram[];
  readonly address?: AdvertisedAddress;
  /** The manager turns a former primary into a standby before it accepts writes again. */
  readonly demotesOldPrimary?: true;
  /** The manager creates, advances and drops the physical replication slots, so the user must not. */
  readonly ownsSlots?: true;
  /** The manager lets commits go on without a sync standby when the only one is lost. */
  readonly relaxesSync?: true;
  /** The manager requires only as many sync standbys as are available, however many are lost. */
  readonly isSyncOptional?: boolean;
  /** Nothing is known of the manager but its name. */
  readonly isUnread?: true;
  /** The host of the separate program that decides on failovers. */
  readonly monitor?: string;
  /** The servers that are registered with the manager. */
  readonly servers?: readonly ServerAddress[];
  /** The servers that only vote. */
  readonly witnesses?: readonly ServerAddress[];
};

export type AutomaticFailover = {
  /** A promotion needs the majority of this many servers, not counting the primary. */
  readonly voters: number;
  /** A promotion also needs one of these voters, which share the primary's location. Absent if all voters share it. */
  readonly nearbyVoters?: readonly ServerAddress[];
  /** The steps from the primary's death to the promotion. */
  readonly steps: readonly PredictionStep[];
  /** Extends a drill's recovery deadline, because the manager's settings make it wait on purpose. */
  readonly deadlineMs?: number;
};

export type PostgresRow = MemberRowBase & {
  /** Null if the server has never answered, or if it was the primary and is down. */
  readonly role: 'primary' | 'standby' | 'sync_standby' | 'quorum_standby' | null;
  /** A standby is `running` if it does not tell whether it streams. */
  readonly state: 'running' | 'streaming' | 'not streaming' | null;
  /** The member or address that a standby streams from. */
  readonly upstream: string | null;
  readonly timeline: number | null;
  /** Replay lag behind the primary. */
  readonly lagBytes: number | null;
  readonly tps: number | null;
  readonly connections: number | null;
  readonly maxConnections: number | null;
  readonly sizeBytes: number | null;
  readonly latencyMs: number | null;
};

export type PostgresReport = Tolerance & {
  readonly verdict: Level;
  /** The primary. */
  readonly leader: string | null;
  readonly writable: boolean | null;
  readonly timeline: number | null;
  /** The name of the manager, such as `repmgr`; null if there is none. */
  readonly manager: string | null;
  /** The managed service that runs the cluster, such as `RDS`. Its failover cannot be seen, so `canLose` is only a lower bound. */
  readonly provider?: string;
  /** A program in the stack that may be set up to promote a standby, such as `Pgpool-II`. paws-top cannot tell. */
  readonly possibleManager?: string;
  /** Whether a standby is set up to take over by itself; null if that cannot be seen. */
  readonly hasAutomaticFailover: boolean | null;
  /** Time for which no heartbeat write has been acknowledged, in ms; absent if writes succeed or none are sent. */
  readonly unwrittenMs?: number;
  readonly members: readonly PostgresRow[];
};

/** A row of pg_replication_slots. Only a logical slot has a database and a plugin. */
export type ReplicationSlot = {
  readonly name: string;
  readonly active: boolean;
  readonly walStatus: string | null;
  readonly heldBytes: number | null;
  readonly database: string | null;
  readonly plugin: string | null;
};

export type ServerSlots = {
  readonly slots: readonly ReplicationSlot[];
  /** The maximum WAL that a slot may retain; null if unlimited. */
  readonly slotLimitBytes: number | null;
  readonly maxWalBytes: number | null;
};
