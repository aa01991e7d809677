/** A container's resource usage, sampled from cgroup and /proc, or from the engine. */
export type ResourceUsageSample = {
  /** 100 = one core; null on the first sample. */
  readonly cpuPercent: number | null;
  /** Excludes reclaimable page cache, as `docker stats` does. */
  readonly memoryBytes: number;
  readonly receivedBytesPerSecond: number | null;
  readonly sentBytesPerSecond: number | null;
};
