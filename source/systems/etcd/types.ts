/** What an etcd member reports about itself, unmodified, and its part of the report. Sizes are bytes and times are epoch ms. */

import type { Level } from '../../base/levels.ts';
import type { MemberRowBase, QuorumReport } from '../../model/report.ts';

/** etcd 3.4–3.6, from Maintenance.Status, Cluster.MemberList and Maintenance.Alarm (etcd api/etcdserverpb/rpc.proto). */
export type EtcdProbeResult = {
  /** The member's ID in hexadecimal, as etcdctl prints it. */
  readonly memberId: string;
  /** In hexadecimal. Absent if only the member's metrics can be read. */
  readonly clusterId?: string;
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

export type EtcdReport = {
  readonly verdict: Level;
  readonly leader: string | null;
  readonly term: number | null;
  readonly quorum: QuorumReport;
  readonly members: readonly EtcdRow[];
};
