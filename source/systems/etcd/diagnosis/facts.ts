/** What the rules know about an etcd member beyond its poll. */
import { StackError } from '../../../base/errors.ts';
import { numberOrNull } from '../../../base/fields.ts';
import { requireCapability } from '../../../platform/platform.ts';
import { formatMemberWithAddress } from '../../clients/connection.ts';
import { createProbeError } from '../../clients/failures.ts';
import { readOverHttp } from '../../clients/http-reader.ts';
import type { MemberFact } from '../../contract/diagnosis/facts.ts';
import { expensiveCheckIntervalMs, probeTimeoutMs } from '../../contract/diagnosis/inspection.ts';
import { readMemberConfig } from '../../find/config.ts';
import { etcdDiscovery, etcdSetting } from '../discovery.ts';

/** With fewer fsyncs than this, a single slow one at startup would determine the 99th percentile. */
const minFsyncSamples = 100;

type Metrics = {
  /** The quota that is in effect, however it was configured; null if there is none. */
  readonly quotaBytes: number | null;
  readonly leaderChanges: number | null;
  readonly uptimeMs: number | null;
  /** The 99th percentile of the WAL fsync duration since the member started. */
  readonly fsyncP99Ms: number | null;
};

export const etcdMetrics: MemberFact<Metrics> = {
  name: 'etcd.metrics',
  describe: (member) => `the metrics of ${member}`,
  maxAgeMs: expensiveCheckIntervalMs,
  async read({ access }) {
    const { status, text } = await readOverHttp(access, probeTimeoutMs, {
      key: '/metrics',
      send: (client) => client.getText('/metrics'),
      mayBeRecalled: true,
    });
    if (status === 200) return parseEtcdMetrics(text, Date.now());

    const subject = formatMemberWithAddress(access.member.name, access.endpoint);
    throw createProbeError('rejected', subject, undefined, `HTTP ${status} for /metrics`);
  },
};

/** Returns the value from a line such as `name 42` or `name{label="x"} 42`. */
const findMetric = (text: string, name: string): number | null =>
  numberOrNull(new RegExp(`^${name}(?:\\{[^}]*\\})? (\\S+)$`, 'm').exec(text)?.[1]);

/** Parses the Prometheus text format (etcd server/etcdserver/metrics.go, server/storage/wal/metrics.go). */
export function parseEtcdMetrics(text: string, now: number): Metrics {
  const startedAt = findMetric(text, 'process_start_time_seconds');
  const quota = findMetric(text, 'etcd_server_quota_backend_bytes') ?? 0;
  return {
    quotaBytes: quota > 0 ? quota : null,
    leaderChanges: findMetric(text, 'etcd_server_leader_changes_seen_total'),
    uptimeMs: startedAt === null ? null : Math.max(0, Math.round(now - 1_000 * startedAt)),
    fsyncP99Ms: percentile99(text, 'etcd_disk_wal_fsync_duration_seconds'),
  };
}

/** Returns the upper bound of the bucket with the 99th percentile, in ms; `MAX_SAFE_INTEGER` for the +Inf bucket. */
function percentile99(text: string, name: string): number | null {
  // Matches `name_bucket{le="0.128"} 42`. The counts are cumulative.
  const bucket = new RegExp(`^${name}_bucket\\{(?:[^}]*,)?le="([^"]+)"[^}]*\\} (\\S+)$`, 'gm');
  const buckets = [...text.matchAll(bucket)].map(([, le, count]) => ({ le, count: Number(count) }));
  const total = buckets.at(-1)?.count ?? 0;
  if (total < minFsyncSamples) return null;
  const upperBound = buckets.find(({ count }) => count >= 0.99 * total)?.le;
  return upperBound === '+Inf' ? Number.MAX_SAFE_INTEGER : Math.round(1_000 * Number(upperBound));
}

/** The kernel's device number for the data directory. Members with the same one share a disk. It needs `stat`. */
export const dataDevice: MemberFact<string | null> = {
  name: 'etcd.device',
  describe: (member) => `the data disk of ${member}`,
  async read({ platform, details }) {
    if (details === null) return null;

    const { mounts, container } = details;
    const onlyMount = mounts?.length === 1 ? mounts[0]?.destination : undefined;
    const folder = etcdSetting(await readMemberConfig(platform, details, etcdDiscovery), 'data-dir') ?? onlyMount;
    if (folder === undefined)
      throw new StackError('rejected.setting-unknown', "data-dir is not set in etcd's command, environment or file");

    const control = requireCapability(platform, 'control');
    const { exitCode, output } = await control.command(container.id, ['stat', '-c', '%d', folder]);
    const device = /^\d+$/.exec(output.trim())?.[0];
    if (exitCode !== 0 || device === undefined)
      throw new StackError('rejected.stat-failed', '`stat` failed in the container');
    return device;
  },
};
