/** What a Patroni member reports about itself, unmodified, and its part of the report. Sizes are bytes and times are epoch ms. */

import type { ErrorFields } from '../../base/errors.ts';
import type { Level } from '../../base/levels.ts';
import type { ReadingStatus } from '../../base/reading.ts';
import type { Tolerance } from '../../base/tolerance.ts';
import type { MemberRowBase } from '../../model/report.ts';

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
  /** Patroni's `ttl`. This and the next three settings are converted to ms. */
  readonly ttlMs: number;
  readonly loopWaitMs: number;
  readonly retryTimeoutMs: number;
  readonly primaryStartTimeoutMs: number;
  /** Failsafe mode: without etcd, the primary keeps its role as long as it can reach every member. */
  readonly failsafe: boolean;
  /** Set for a standby cluster: the server that its leader streams from, or null if it only restores archived WAL. */
  readonly standbySource?: string | null;
  /** A script in the dynamic configuration can veto a promotion. */
  readonly hasPrePromote?: true;
  /** The dynamic configuration has `postgresql.pg_hba`. */
  readonly hasHbaRules?: true;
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

export type PatroniReport = Tolerance & {
  readonly verdict: Level;
  readonly scope: string | null;
  readonly leader: string | null;
  readonly writable: boolean | null;
  readonly timeline: number | null;
  readonly paused: boolean;
  readonly syncMode: 'off' | 'on' | 'quorum' | null;
  /** Time for which no heartbeat write has been acknowledged, in ms; absent if writes succeed or none are sent. */
  readonly unwrittenMs?: number;
  readonly members: readonly PatroniRow[];
};
