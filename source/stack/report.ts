/** These types define the output of `status --json` and the data that the UI renders. Times are ms, sizes are bytes. */

import type { ErrorFields } from '../base/errors.ts';
import type { ReadingStatus } from '../base/reading.ts';
import type { ConnectionRoute, ContainerHealth, ContainerState, SystemName } from '../base/topology.ts';
import type { BySystem, ReportsBySystem } from '../systems/systems.ts';
import type { Evidence } from './evidence.ts';
import type { StrandedClient, UnhealedFault } from './snapshot.ts';

export type Level = 'ok' | 'degraded' | 'down' | 'unknown';

/** A stable identifier such as `patroni.no-leader`. Each is listed in manual/codes.md. */
export type ReasonCode = `${Reason['system']}.${string}`;

export type Reason = {
  readonly system: SystemName | 'containers' | 'engine';
  readonly code: ReasonCode;
  readonly member?: string;
  /** The cluster name, if the system has several clusters. */
  readonly cluster?: string;
  readonly level: Level;
  readonly text: string;
  /** A suggested fix, given when clients are blocked. */
  readonly mend?: string;
};

/** Fields that every member row has besides its metrics: how fresh the data is, and the error if the probe failed. */
export type MemberRowBase = ErrorFields & {
  readonly name: string;
  readonly reading: ReadingStatus;
  readonly ageMs: number | null;
  /** The name of the member's container. */
  readonly container: string;
  readonly via: ConnectionRoute | null;
};

export type ContainerRow = ErrorFields & {
  readonly name: string;
  readonly service: string | null;
  /** The replica name, such as `api-2`, if the service is scaled. */
  readonly replica?: string;
  /** The host name, if the stack spans several hosts. */
  readonly host?: string;
  readonly id: string;
  readonly image: string;
  readonly role: SystemName | 'backend' | null;
  readonly state: ContainerState;
  readonly health: ContainerHealth;
  readonly exitCode: number | null;
  readonly cpuPercent: number | null;
  readonly memoryBytes: number | null;
  readonly memoryLimitBytes: number | null;
  readonly receivedBytesPerSecond: number | null;
  readonly sentBytesPerSecond: number | null;
  readonly restarts: number;
  /** Epoch ms, by the engine's clock. */
  readonly startedAt: number | null;
  readonly uptimeMs: number | null;
  readonly reading: ReadingStatus;
  readonly ageMs: number | null;
};

export type EtcdRow = MemberRowBase & {
  readonly leader: boolean;
  readonly learner: boolean;
  readonly version: string | null;
  readonly term: number | null;
  readonly raftIndex: number | null;
  readonly appliedIndex: number | null;
  /** How many Raft entries this member is behind the most advanced member. */
  readonly lag: number | null;
  readonly dbBytes: number | null;
  readonly alarms: readonly string[];
  readonly latencyMs: number | null;
};

export type PatroniRow = MemberRowBase & {
  /** `leader`, `sync_standby`, `quorum_standby`, `replica`, `standby_leader` or another reported role; null if unknown. */
  readonly role: string | null;
  readonly state: string | null;
  readonly timeline: number | null;
  /** Replay lag behind the leader. */
  readonly lagBytes: number | null;
  readonly pendingRestart: boolean;
  readonly tags: Readonly<Record<string, unknown>>;
  readonly latencyMs: number | null;
  readonly postgres: ErrorFields & {
    readonly reading: ReadingStatus;
    readonly ageMs: number | null;
    readonly tps: number | null;
    readonly connections: number | null;
    readonly maxConnections: number | null;
    readonly sizeBytes: number | null;
    readonly inRecovery: boolean | null;
  };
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

export type SentinelRow = MemberRowBase & {
  /** The master according to this Sentinel: a member's name, or an address if no member has that address. */
  readonly masterSeen: string | null;
  readonly sdown: boolean | null;
  readonly odown: boolean | null;
  readonly epoch: number | null;
  readonly tilt: boolean | null;
  readonly latencyMs: number | null;
};

export type QuorumReport = Readonly<{ size: number; needed: number; healthy: number; canLose: number }>;

export type EtcdReport = {
  readonly verdict: Level;
  readonly leader: string | null;
  readonly term: number | null;
  readonly quorum: QuorumReport;
  readonly members: readonly EtcdRow[];
};

export type PatroniReport = {
  readonly verdict: Level;
  readonly scope: string | null;
  readonly leader: string | null;
  readonly writable: boolean | null;
  readonly timeline: number | null;
  readonly paused: boolean;
  readonly syncMode: 'off' | 'on' | 'quorum' | null;
  /** Time for which no heartbeat write has been acknowledged, in ms; absent if writes succeed or none are sent. */
  readonly unwrittenMs?: number;
  readonly canLose: number;
  readonly members: readonly PatroniRow[];
};

export type RedisReport = {
  readonly verdict: Level;
  readonly masterName: string | null;
  readonly master: string | null;
  /** Redis Cluster only, which has no single master: the masters of all shards. */
  readonly masters?: readonly string[];
  /** Time for which no heartbeat write has been acknowledged, in ms; absent if writes succeed or none are sent. */
  readonly unwrittenMs?: number;
  readonly canLose: number;
  readonly members: readonly RedisRow[];
};

export type SentinelReport = {
  readonly verdict: Level;
  /** `needed` Sentinels must agree that the master is down; `majority` must vote for the one that runs the failover. */
  readonly quorum: QuorumReport & { readonly majority: number };
  readonly tilt: boolean;
  readonly members: readonly SentinelRow[];
};

/** The report of one of a system's several clusters. `report[system]` has the same shape and holds the first cluster. */
export type ClusterReport = {
  readonly [Kind in SystemName]: { readonly system: Kind; readonly name: string } & ReportsBySystem[Kind];
}[SystemName];

export type HostRow = ErrorFields & {
  readonly name: string;
  /** State of the connection to the host's container engine. */
  readonly state: 'connected' | 'reconnecting';
  /** Number of this stack's containers on the host. */
  readonly containers: number;
  /** True if every cluster would keep or elect a writable leader after losing this host. */
  readonly mayLose: boolean;
};

export type Report = {
  readonly schema: 1;
  readonly at: string;
  readonly stack: string;
  readonly profile: string | null;
  readonly verdict: { readonly level: Level; readonly reasons: readonly Reason[] };
  readonly engine: ErrorFields & { readonly state: 'connected' | 'reconnecting'; readonly version: string | null };
  readonly containers: readonly ContainerRow[];
  /** Absent if there is only one host. */
  readonly hosts?: readonly HostRow[];
  /** Clients that are still connected to a former leader; absent if there are none. */
  readonly stranded?: readonly StrandedClient[];
  /** Faults and temporary changes whose undo has not been confirmed; absent if there are none. */
  readonly unhealed?: readonly UnhealedFault[];
  /** The result of the last inspection, whose reasons are in the verdict; absent if there has been none. */
  readonly evidence?: Omit<Evidence, 'reasons'>;
  /** All clusters of the systems that have more than one; absent if no system does. */
  readonly clusters?: readonly ClusterReport[];
} & BySystem<ReportsBySystem>;
