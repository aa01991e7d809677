/** What a Redis server reports about itself, unmodified, and its part of the report. Sizes are bytes and times are epoch ms. */

import type { Level } from '../../base/levels.ts';
import type { MemberRowBase } from '../../model/report.ts';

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
  /** Set if the link has not been up since the server started or became a replica, as in its first synchronisation. */
  readonly hasNeverLinked?: true;
  /** master_replid and master_replid2. Nodes that share an id have a common data history. Empty if unknown. */
  readonly replicationIds: readonly string[];
  /** second_repl_offset: the first offset that is not part of the history of master_replid2. Absent without that id. */
  readonly forkOffset?: number;
  /** Replication offset: master_repl_offset, or slave_repl_offset on a replica. */
  readonly offset: number;
  readonly replicas: readonly Readonly<{ address: string; state: string; offset: number; lagSeconds: number }>[];
  readonly opsPerSecond: number;
  readonly memoryBytes: number;
  readonly maxMemoryBytes: number | null;
  readonly clients: number;
  readonly keys: number;
  readonly loading: boolean;
  /** The error replies to other clients by their code, such as `NOAUTH`, from Redis 6.2 on. Absent if there are none. */
  readonly errorCounts?: Readonly<Record<string, number>>;
  /** The managed service that INFO names, such as `ElastiCache`. */
  readonly provider?: string;
  /** The server's error if INFO is renamed or denied. Only the role and the version are known then; the counts are 0. */
  readonly infoRefusal?: string;
  /** For a Redis Cluster node: its view of the cluster. */
  readonly cluster?: RedisClusterView;
  /** The Sentinels never promote this replica, because it has `replica-priority 0`. */
  readonly neverMaster?: true;
  /** It has `replica-announced no`: the Sentinels may promote it, but do not list it. */
  readonly isUnannounced?: true;
  /**
   * Why all writes are rejected: `maxmemory` is reached and nothing can be evicted, the append-only file or last snapshot
   * could not be written, fewer than `min-replicas-to-write` replicas are in sync, or the node's Redis Cluster is down.
   */
  readonly full?: 'memory' | 'disk' | 'snapshot' | 'replicas' | 'cluster';
  /** A master's min-replicas-to-write; absent if it is 0, unknown or not met. */
  readonly minReplicas?: number;
  /** Present if too few replicas are in sync. */
  readonly replicasInSync?: { readonly good: number; readonly wanted: number };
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

export type RedisRow = MemberRowBase & {
  readonly role: 'master' | 'slave' | null;
  /** True if the server is part of a replication group; false if it is standalone. */
  readonly replicated: boolean;
  readonly offset: number | null;
  readonly lagBytes: number | null;
  readonly opsPerSecond: number | null;
  readonly memoryBytes: number | null;
  readonly clients: number | null;
  readonly link: string | null;
  readonly latencyMs: number | null;
};

export type RedisReport = {
  readonly verdict: Level;
  /** The name under which Sentinels monitor the master, such as `mymaster`. `master` is the member in that role. */
  readonly masterName: string | null;
  readonly master: string | null;
  /** Redis Cluster only, which has no single master: the masters of all shards. */
  readonly masters?: readonly string[];
  /** The managed service that runs it, such as `ElastiCache`. Its failover cannot be seen, so `canLose` is only a lower bound. */
  readonly provider?: string;
  /** Time for which no heartbeat write has been acknowledged, in ms; absent if writes succeed or none are sent. */
  readonly unwrittenMs?: number;
  /** How many members can fail at once without an outage. */
  readonly canLose: number;
  /** What `canLose` would be if no look-up of a host name stalled the Sentinels. Absent if it equals `canLose`. */
  readonly canLoseAtBest?: number;
  readonly members: readonly RedisRow[];
};
