import { existsSync } from 'node:fs';
import type Docker from 'dockerode';
import { StackError } from '../../base/errors.ts';
import type { ResourceUsageSample } from '../../base/usage.ts';
import type { ContainerRef, UsageSampler } from '../platform.ts';
import { type CgroupUsageReader, type CumulativeUsage, memoryExcludingCache, openCgroupUsageReader } from './cgroup.ts';
import { getJson } from './request.ts';

type Sample = CumulativeUsage & { readonly atMs: number };

/** What is kept between a container's samples. A new `pid` means a restart. Without `files`, the engine is asked. */
type Watched = { readonly pid: number; readonly files: CgroupUsageReader | null; last: Sample | null };

const timeoutMs = 3000;
/** The sampling interval for remote engines, where sampling every second would raise the cost of polling by half. */
export const remoteSampleIntervalMs = 5000;

/** Samples usage from kernel files for local containers, otherwise from the engine. After `close`, no file is opened again. */
export function createUsageSampler(
  docker: Docker,
  local: boolean,
  open: typeof openCgroupUsageReader = openCgroupUsageReader,
): UsageSampler & { close(): void } {
  const watched = new Map<string, Watched>();
  let isClosed = false;

  /** Returns what is kept for the container, and starts afresh if it is new or has restarted. */
  function watch({ id, pid }: ContainerRef): Watched {
    const previous = watched.get(id);
    if (previous !== undefined && previous.pid === pid) return previous;
    previous?.files?.close();

    const files = local && !isClosed && pid !== null ? open(id, pid) : null;
    const entry: Watched = { pid: pid ?? 0, files, last: null };
    watched.set(id, entry);
    return entry;
  }

  function forgetAllBut(targets: readonly ContainerRef[]): void {
    const wanted = new Set(targets.map(({ id }) => id));
    for (const [id, { files }] of watched) {
      if (wanted.has(id)) continue;
      files?.close();
      watched.delete(id);
    }
  }

  async function sampleOne(target: ContainerRef): Promise<ResourceUsageSample> {
    if (target.pid === null) throw new StackError('not-running', 'the container is not running');

    const entry = watch(target);
    const { files, last } = entry;
    const sample =
      files === null ? await fetchEngineSample(docker, target.id) : { ...readFiles(files), atMs: performance.now() };
    entry.last = sample;
    return computeUsageRates(last, sample);
  }

  return {
    intervalMs: local ? 0 : remoteSampleIntervalMs,
    sample: async (targets) => {
      forgetAllBut(targets);
      const sampleWithId = async (target: ContainerRef) =>
        [target.id, await sampleOne(target).catch((error: Error) => error)] as const;
      return new Map(await Promise.all(targets.map(sampleWithId)));
    },
    close: () => {
      isClosed = true;
      forgetAllBut([]);
    },
  };
}

export const hasCgroup2 = (): boolean => existsSync('/sys/fs/cgroup/cgroup.controllers');

/** Used for rootless containers on cgroup v1, which share a cgroup: each would show the whole session's usage (Podman 5.4). */
export const unsupportedUsageSampler: UsageSampler = {
  async sample(targets) {
    const error = new StackError('rejected.cgroup-v1', 'measuring the usage of rootless containers requires cgroup v2');
    return new Map(targets.map(({ id }) => [id, error]));
  },
};

function readFiles(files: CgroupUsageReader): CumulativeUsage {
  try {
    return files.read();
  } catch (cause) {
    throw new StackError('not-running', 'the container has just exited', { cause });
  }
}

/** Computes rates, rounded to 0.01 % and whole bytes; null without an earlier sample or if a counter was reset. */
export function computeUsageRates(previous: Sample | null, current: Sample): ResourceUsageSample {
  const seconds = previous === null ? 0 : (current.atMs - previous.atMs) / 1000;

  function rate(before: number | null | undefined, after: number | null): number | null {
    if (seconds <= 0 || before == null || after === null) return null;
    return after < before ? null : (after - before) / seconds;
  }

  // One core is 1e9 ns per second, so 1e5 ns is 0.01 %.
  const cpuNs = rate(previous?.cpuNs, current.cpuNs);

  return {
    cpuPercent: cpuNs === null ? null : Math.round(cpuNs / 1e5) / 100,
    memoryBytes: current.memoryBytes,
    receivedBytesPerSecond: roundOrNull(rate(previous?.received, current.received)),
    sentBytesPerSecond: roundOrNull(rate(previous?.sent, current.sent)),
  };
}

/** Rounds to an integer; digits beyond the measured precision would only make recordings larger. */
const roundOrNull = (value: number | null): number | null => (value === null ? null : Math.round(value));

type Stats = Partial<{
  read: string;
  cpu_stats: { cpu_usage?: { total_usage?: number } };
  memory_stats: { usage?: number; stats?: Record<string, number> };
  networks: Record<string, { rx_bytes?: number; tx_bytes?: number }> | null;
}>;

/** With `one-shot` (API 1.41), the engine does not wait a second to take a second sample. */
async function fetchEngineSample(docker: Docker, id: string): Promise<Sample> {
  const query = { stream: 0, 'one-shot': 1 };
  const call = { operation: 'read container stats', path: `/containers/${id}/stats`, query, timeoutMs };
  return statsToUsageSample((await getJson(docker, call)) as Stats, performance.now());
}

/** Converts a stats response to a sample. Uses the engine's timestamp, because the response may have been delayed. */
export function statsToUsageSample(stats: Stats, fallbackMs: number): Sample {
  const usage = stats.memory_stats?.usage;
  const cpuNs = stats.cpu_stats?.cpu_usage?.total_usage;
  if (usage === undefined || cpuNs === undefined) throw new StackError('not-running', 'the container is not running');

  const detail = stats.memory_stats?.stats ?? {};
  const networks = Object.values(stats.networks ?? {});
  const sum = (name: 'rx_bytes' | 'tx_bytes') =>
    networks.length === 0 ? null : networks.reduce((total, network) => total + (network[name] ?? 0), 0);
  const atMs = Date.parse(stats.read ?? '');

  return {
    cpuNs,
    memoryBytes: memoryExcludingCache(usage, detail.total_inactive_file ?? detail.inactive_file ?? null),
    received: sum('rx_bytes'),
    sent: sum('tx_bytes'),
    atMs: atMs > 0 ? atMs : fallbackMs,
  };
}
