import { StackError } from '../../../base/errors.ts';
import { numberOrNull } from '../../../base/fields.ts';
import type { MemberAccess } from '../../../model/access.ts';
import type { ContainerDetails } from '../../../platform/container.ts';
import type { Platform } from '../../../platform/platform.ts';
import { requireCapability } from '../../../platform/platform.ts';
import { type ExaminedMember, formatMemberWithAddress } from '../../clients/connection.ts';
import { openEtcdGateway } from '../../clients/etcd-api/gateway.ts';
import { createProbeError, toSocketError } from '../../clients/failures.ts';
import { readOverHttp } from '../../clients/http-reader.ts';
import { doctorQueryTimeoutMs, type ReadFailureCollector } from '../../clients/read-failures.ts';
import { readMemberConfig } from '../../find/config.ts';
import { etcdDiscovery, etcdSetting } from '../discovery.ts';
import { parseEtcdMemberList } from '../probes/responses.ts';
import type { EtcdPeer } from '../types.ts';

/** With fewer fsyncs than this, a single slow one at startup would determine the 99th percentile. */
const minFsyncSamples = 100;

/** Reads a member's status, metrics and data device. Returns null if neither status nor metrics can be read. */
export async function readEtcdFacts(
  examined: ExaminedMember,
  now: number,
  readFailures: ReadFailureCollector,
): Promise<EtcdFacts | null> {
  const { access, details, platform } = examined;
  const { name } = access.member;
  const [status, metrics, device] = await Promise.all([
    readFailures.attempt(`Status of ${name}`, () => readMembership(access)),
    readFailures.attempt(`Metrics of ${name}`, () => readMetrics(access)),
    details && readFailures.attempt(`Data disk of ${name}`, () => readDevice(platform, details)),
  ]);
  if (status === null && metrics === null) return null;

  return {
    member: name,
    memberList: status?.memberList ?? null,
    ...parseEtcdMetrics(metrics ?? '', now),
    device,
  };
}

/** @throws StackError */
export async function readMembership(access: MemberAccess): Promise<Pick<EtcdFacts, 'memberList'>> {
  const gateway = openEtcdGateway(access);
  try {
    const status = await gateway.call('/v3/maintenance/status', {}, doctorQueryTimeoutMs);
    const list = () => gateway.call('/v3/cluster/member/list', { linearizable: false }, doctorQueryTimeoutMs);
    return {
      memberList: status.isLearner === true ? null : parseEtcdMemberList(await list()),
    };
  } catch (error) {
    throw toSocketError(gateway.subject, error);
  } finally {
    gateway.close();
  }
}

async function readMetrics(access: MemberAccess): Promise<string> {
  const { status, text } = await readOverHttp(access, doctorQueryTimeoutMs, {
    key: '/metrics',
    send: (client) => client.getText('/metrics'),
    mayBeRecalled: true,
  });
  if (status === 200) return text;

  const subject = formatMemberWithAddress(access.member.name, access.endpoint);
  throw createProbeError('rejected', subject, undefined, `HTTP ${status} for /metrics`);
}

/** Returns the value from a line such as `name 42` or `name{label="x"} 42`. */
const findMetric = (text: string, name: string): number | null =>
  numberOrNull(new RegExp(`^${name}(?:\\{[^}]*\\})? (\\S+)$`, 'm').exec(text)?.[1]);

/** Reads the quota that is in effect, however it was configured; null if there is none. @throws StackError */
export async function readQuota(access: MemberAccess): Promise<number | null> {
  const quota = findMetric(await readMetrics(access), 'etcd_server_quota_backend_bytes');
  return quota !== null && quota > 0 ? quota : null;
}

type MetricFacts = Pick<EtcdFacts, 'leaderChanges' | 'uptimeMs' | 'fsyncP99Ms'>;

/** Parses the Prometheus text format (etcd server/etcdserver/metrics.go, server/storage/wal/metrics.go). */
export function parseEtcdMetrics(text: string, now: number): MetricFacts {
  const startedAt = findMetric(text, 'process_start_time_seconds');
  return {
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

/** Returns the kernel's device number for the data directory. Fails if the image has no `stat`. */
async function readDevice(platform: Platform, details: ContainerDetails): Promise<string | null> {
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
}

/** Data about a member that only the doctor collects. */
export type EtcdFacts = {
  readonly member: string;
  /** The member list according to this member; null if unavailable, which is always the case for a learner. */
  readonly memberList: readonly EtcdPeer[] | null;
  readonly leaderChanges: number | null;
  readonly uptimeMs: number | null;
  /** The 99th percentile of the WAL fsync duration since the member started. */
  readonly fsyncP99Ms: number | null;
  /** The block device of the data directory. Members with the same value share a disk. */
  readonly device: string | null;
};
