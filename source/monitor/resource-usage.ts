import { toProblem } from '../base/errors.ts';
import { emptyReading, type LastProbeResult, type Reading, toReading } from '../base/reading.ts';
import type { Container } from '../base/topology.ts';
import type { ResourceUsageSample } from '../base/usage.ts';
import type { ContainerDetails } from '../platform/container.ts';
import type { Platform, UsageSampler } from '../platform/platform.ts';
import type { SkippedTime } from './idle-polling.ts';

/** A `reading` is displayed. A `baseline` is not: it only sets the point from which the next rates are measured. */
export type SamplePurpose = 'reading' | 'baseline';

/** Keeps the latest resource usage of each container, and samples only the requested ones. */
export function createResourceUsageTracker(now: () => number, skippedTime: SkippedTime) {
  const lastResults = new Map<string, LastProbeResult<ResourceUsageSample>>();
  /** The sampler of the current connection. A reconnect brings a new platform object, and so a new sampler. */
  let active: { platform: Platform; sampler: UsageSampler } | null = null;
  let sampledAt = Number.NEGATIVE_INFINITY;
  const samplingIntervalMs = (): number => active?.sampler.intervalMs ?? 0;

  /** A container counts as new until it has two samples, which rates require. */
  const isNew = ({ container }: ContainerDetails): boolean => {
    const lastResult = lastResults.get(container.id);
    return lastResult === undefined || (lastResult.problem === null && lastResult.value?.cpuPercent === null);
  };

  /** An off-screen container is not sampled, so its last reading ages and becomes stale. */
  function read(container: Container, at: number, intervalMs: number): Reading<ResourceUsageSample> {
    const lastResult = lastResults.get(container.id);
    if (lastResult === undefined) return emptyReading;
    // The reading's status follows from its age, which excludes the time for which polls were skipped on purpose.
    return toReading(
      lastResult,
      at - skippedTime(lastResult.at),
      intervalMs + samplingIntervalMs(),
      container.state === 'running',
    );
  }

  return {
    async sample(
      platform: Platform,
      details: readonly ContainerDetails[],
      isWanted: (name: string) => boolean,
      purpose: SamplePurpose = 'reading',
    ) {
      if (platform.usage === undefined) return;

      if (active?.platform !== platform) active = { platform, sampler: platform.usage() };
      const running = details.filter(({ container }) => container.state === 'running' && isWanted(container.name));
      // An expensive sampler has a minimum interval. The 0.9 lets a poll that comes slightly early take its sample.
      const isTooSoon = performance.now() - sampledAt < 0.9 * samplingIntervalMs();
      if (isTooSoon && !running.some(isNew)) return;

      sampledAt = performance.now();
      const startedAt = now();
      const sampled = await active.sampler.sample(running.map(({ container, pid }) => ({ id: container.id, pid })));
      if (purpose === 'baseline') return;

      for (const { container } of running) {
        const result = sampled.get(container.id);
        if (result === undefined) continue;

        const before = lastResults.get(container.id);
        lastResults.set(
          container.id,
          result instanceof Error
            ? { value: before?.value ?? null, at: before?.at ?? null, tookMs: null, problem: toProblem(result) }
            : { value: result, at: now(), tookMs: now() - startedAt, problem: null },
        );
      }
    },
    withUsage: (containers: readonly Container[], at: number, intervalMs: number) =>
      containers.map((container) => ({ ...container, usage: read(container, at, intervalMs) })),
    keepOnly(ids: ReadonlySet<string>): void {
      for (const id of lastResults.keys()) if (!ids.has(id)) lastResults.delete(id);
    },
  };
}
