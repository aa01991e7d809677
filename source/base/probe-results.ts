/**
 * Probe results: what each member reports about itself and its peers, unmodified. The verdict rules reconcile them.
 * Sizes are bytes and times are epoch ms. Fields that a version does not report are null.
 */

/** etcd 3.4–3.6, from Maintenance.Status, Cluster.MemberList and Maintenance.Alarm (etcd api/etcdserverpb/rpc.proto). */
export type EtcdProbeResult = {
  /** The member's ID in hexadecimal, as etcdctl prints it. */
  readonly memberId: string;
  /** The leader's hexadecimal ID according to this member; null if the member knows of no leader. */
  readonly leaderId: string | null;
  readonly term: number;
  readonly raftIndex: number;
  readonly appliedIndex: number | null;
  readonly dbBytes: number;
  readonly dbInUseBytes: number | null;
  readonly learner: boolean;
  readonly version: string;
  /** All alarms in the cluster that this member knows of, including those raised by other members. */
  readonly alarms: readonly EtcdAlarm[];
  /** This member's view of the member list; null if it could not be fetched. */
  readonly roster: readonly EtcdPeer[] | null;
};

/** An alarm (`NOSPACE` or `CORRUPT`) and the hexadecimal ID of the member that raised it. */
export type EtcdAlarm = { readonly memberId: string; readonly alarm: string };

export type EtcdPeer = {
  readonly memberId: string;
  readonly name: string;
  readonly learner: boolean;
  readonly clientUrls: readonly string[];
  readonly peerUrls: readonly string[];
};

/** Patroni 3 and 4, from GET /patroni, /cluster and /history (patroni docs/rest_api.rst). */
export type PatroniProbeResult = {
  /** Patroni's own name for the member. */
  readonly name: string;
  readonly scope: string;
  readonly version: string;
  /** As reported: `primary` (4.x), `master` (3.x), `replica`, `standby_leader`, `demoted`, `promoted`, `uninitialized`. */
  readonly role: string;
  /** `running`, `streaming`, `starting`, `stopped`, `crashed` … */
  readonly state: string;
  readonly timeline: number | null;
  /** The WAL position that a replica has received, or that a primary has written. */
  readonly receivedLsn: number | null;
  readonly replayedLsn: number | null;
  readonly replicationState: string | null;
  readonly syncStandby: boolean;
  readonly quorumStandby: boolean;
  readonly pendingRestart: boolean;
  readonly paused: boolean;
  /** According to this member, no member holds the leader key. */
  readonly clusterUnlocked: boolean;
  readonly failsafe: boolean;
  /** A watchdog is required but cannot be used. */
  readonly isWatchdogFailed?: true;
  /** When this member last reached the DCS (the distributed configuration store, such as etcd). */
  readonly dcsLastSeen: number | null;
  readonly tags: Readonly<Record<string, unknown>>;
  /** The replication connections of this primary. */
  readonly streams: readonly Readonly<{ name: string; state: string; syncState: string; address: string | null }>[];
  readonly cluster: PatroniClusterView | null;
  readonly history: readonly PatroniHistoryEntry[] | null;
  /** From GET /config (docs/dynamic_configuration.rst), with defaults filled in; null if it could not be fetched. */
  readonly settings: PatroniSettings | null;
};

export type PatroniSettings = {
  readonly synchronousMode: 'off' | 'on' | 'quorum';
  /** Strict synchronous mode: writes block while no synchronous standby is available. */
  readonly strict?: true;
  /** A replica with more lag than this is not promoted. */
  readonly maximumLagBytes: number;
  /** These four fields are Patroni's `ttl`, `loop_wait`, `retry_timeout` and `primary_start_timeout`, in ms. */
  readonly ttlMs: number;
  readonly loopWaitMs: number;
  readonly retryTimeoutMs: number;
  readonly primaryStartTimeoutMs: number;
  /** Failsafe mode: without etcd, the primary keeps its role as long as it can reach every member. */
  readonly failsafe: boolean;
  /** A script in the dynamic configuration can veto a promotion. */
  readonly hasPrePromote?: true;
  /** Permanent replication slots that Patroni maintains for non-members; absent if there are none. */
  readonly slots?: readonly string[];
};

export type PatroniClusterView = {
  readonly members: readonly {
    readonly name: string;
    /** `leader`, `standby_leader`, `sync_standby`, `quorum_standby`, `replica`. */
    readonly role: string;
    readonly state: string;
    readonly host: string | null;
    readonly timeline: number | null;
    /** null if Patroni reports "unknown". */
    readonly lagBytes: number | null;
  }[];
  readonly paused: boolean;
  readonly scheduledSwitchover: { readonly at: string; readonly from: string; readonly to: string | null } | null;
};

/** One entry of Patroni's history: the timeline that ended, the reason, the time and the new leader. */
export type PatroniHistoryEntry = {
  readonly timeline: number;
  readonly reason: string;
  readonly at: number | null;
  readonly newLeader: string | null;
};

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

/** Redis 6–8, from INFO. */
export type RedisProbeResult = {
  readonly version: string;
  readonly runId: string;
  /** The role as Redis names it. */
  readonly role: 'master' | 'slave';
  /** KeyDB's `active-replica`: a master that also replicates from other writable masters. */
  readonly active?: true;
  readonly masterAddress: string | null;
  /** The state of the link to the master, `up` or `down`; null on a master. */
  readonly link: string | null;
  /** master_replid and master_replid2. Nodes that share an id have a common data history. Absent in older recordings. */
  readonly replicationIds?: readonly string[];
  /** Replication offset: master_repl_offset, or slave_repl_offset on a replica. */
  readonly offset: number;
  readonly replicas: readonly Readonly<{ address: string; state: string; offset: number; lagSeconds: number }>[];
  readonly opsPerSecond: number;
  readonly memoryBytes: number;
  readonly maxMemoryBytes: number | null;
  readonly clients: number;
  readonly keys: number;
  readonly loading: boolean;
  /** For a Redis Cluster node: its view of the cluster. */
  readonly cluster?: RedisClusterView;
  /** The Sentinels never promote this replica, because it has `replica-priority 0`. */
  readonly neverMaster?: true;
  /**
   * Why all writes are rejected: `maxmemory` is reached and nothing can be evicted, the append-only file or last snapshot
   * could not be written, fewer than `min-replicas-to-write` replicas are in sync, or the node's Redis Cluster is down.
   */
  readonly full?: 'memory' | 'disk' | 'snapshot' | 'replicas' | 'cluster';
};

export type RedisClusterView = {
  /** Whether the cluster accepts commands. */
  readonly ok: boolean;
  readonly nodes: readonly {
    readonly id: string;
    readonly address: string;
    /** The ID of the master that this node replicates; null if the node is a master. */
    readonly masterId: string | null;
    readonly failed: boolean;
    readonly slots: number;
    /** Marks the node that reported this view. */
    readonly self?: true;
  }[];
};

/** One Sentinel's view, from SENTINEL MASTERS, REPLICAS, SENTINELS, CKQUORUM and INFO sentinel. */
export type SentinelProbeResult = Readonly<{ myId: string; tilt: boolean; masters: readonly SentinelMaster[] }>;

export type SentinelMaster = {
  readonly name: string;
  /** `ip:port` of the master according to this Sentinel. */
  readonly address: string;
  readonly sdown: boolean;
  readonly odown: boolean;
  readonly failoverInProgress: boolean;
  readonly flags: readonly string[];
  readonly quorum: number;
  readonly configEpoch: number;
  readonly downAfterMs: number;
  readonly failoverTimeoutMs: number;
  readonly replicas: readonly SentinelPeer[];
  readonly sentinels: readonly SentinelPeer[];
  /** The reply to CKQUORUM; null if it was not queried. */
  readonly usable: { readonly ok: boolean; readonly text: string } | null;
};

export type SentinelPeer = { readonly address: string; readonly flags: readonly string[]; readonly sdown: boolean };

/** A container's resource usage, sampled from cgroup and /proc, or from the engine. */
export type ResourceUsageSample = {
  /** 100 = one core; null on the first sample. */
  readonly cpuPercent: number | null;
  /** Excludes reclaimable page cache, as `docker stats` does. */
  readonly memoryBytes: number;
  readonly receivedBytesPerSecond: number | null;
  readonly sentBytesPerSecond: number | null;
};
