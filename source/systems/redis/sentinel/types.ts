/** What a Sentinel reports about itself, unmodified, and its part of the report. Sizes are bytes and times are epoch ms. */

import type { Level } from '../../../base/levels.ts';
import type { MemberRowBase, QuorumReport } from '../../../model/report.ts';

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
  /** Includes the unannounced replicas, which `replicas` omits. */
  readonly replicaCount: number;
  readonly sentinels: readonly SentinelPeer[];
  /** The reply to CKQUORUM; null if it was not queried. */
  readonly usable: { readonly ok: boolean; readonly text: string } | null;
};

export type SentinelPeer = {
  readonly address: string;
  readonly flags: readonly string[];
  readonly sdown: boolean;
  /** The id of a Sentinel. Absent for a replica. */
  readonly id?: string;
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

export type SentinelReport = {
  readonly verdict: Level;
  /** `needed` Sentinels must agree that the master is down; `majority` must vote for the one that runs the failover. */
  readonly quorum: QuorumReport & { readonly majority: number };
  readonly tilt: boolean;
  readonly members: readonly SentinelRow[];
};
