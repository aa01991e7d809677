import type { EtcdPeer } from '../../../base/usage.ts';

/** Data about a member that only the doctor collects. */
export type EtcdFacts = {
  readonly member: string;
  readonly clusterId: string | null;
  /** The member list according to this member; null if unavailable, which is always the case for a learner. */
  readonly memberList: readonly EtcdPeer[] | null;
  readonly dbBytes: number | null;
  readonly quotaBytes: number | null;
  readonly leaderChanges: number | null;
  readonly uptimeMs: number | null;
  /** 99 % of WAL fsyncs since start took no longer than this, ms. */
  readonly fsyncP99Ms: number | null;
  /** The block device of the data directory. Members with the same value share a disk. */
  readonly device: string | null;
};
