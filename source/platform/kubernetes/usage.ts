import { StackError } from '../../base/errors.ts';
import type { ResourceUsageSample } from '../../base/usage.ts';
import type { UsageSampler } from '../platform.ts';
import { nullIfStatus, statusCodeOf } from './client/api.ts';
import { findInstance, type Namespace } from './namespace.ts';
import { type Labels, parseQuantity } from './objects.ts';

type PodMetrics = { readonly containers?: readonly { readonly name: string; readonly usage: Labels }[] };

/** metrics-server scrapes every 15 s in its own manifests (--metric-resolution). */
const intervalMs = 15_000;
const retryMissingApiMs = 300_000;

/** Samples CPU and memory from the metrics API, which reports no network traffic. */
export function createUsageSampler(namespace: Namespace): UsageSampler {
  const { api } = namespace;
  let missingApi: { readonly error: StackError; readonly at: number } | null = null;
  let hasMetricsApi = false;

  async function requireMetricsApi(): Promise<void> {
    if (missingApi !== null && performance.now() - missingApi.at < retryMissingApiMs) throw missingApi.error;
    if (hasMetricsApi) return;

    await api.json({ path: '/apis/metrics.k8s.io/v1beta1' }).catch((error: unknown) => {
      if (statusCodeOf(error) !== 404) throw error;
      const message = 'the cluster has no metrics API; install metrics-server to see CPU and memory';
      missingApi = { error: new StackError('rejected.no-metrics-api', message), at: performance.now() };
      throw missingApi.error;
    });
    hasMetricsApi = true;
  }

  return {
    intervalMs,
    async sample(containers) {
      const apiCheck = requireMetricsApi();
      apiCheck.catch(() => {}); // reported for each container
      // One request covers all containers of a pod.
      const metricsByPod = new Map<string, Promise<PodMetrics | null>>();

      async function sampleOne(id: string): Promise<ResourceUsageSample> {
        await apiCheck;
        const instance = findInstance(namespace, id);
        const name = instance?.pod.metadata.name ?? '';
        const path = api.pathOf(`pods/${name}`, 'metrics.k8s.io/v1beta1');

        // A new pod is not found until metrics-server has scraped it.
        if (instance !== undefined && !metricsByPod.has(name))
          metricsByPod.set(name, api.json<PodMetrics>({ path }).catch(nullIfStatus(404)));

        const metrics = await metricsByPod.get(name);
        const usage = metrics?.containers?.find((container) => container.name === instance?.spec.name)?.usage;
        const cores = parseQuantity(usage?.cpu);
        const bytes = parseQuantity(usage?.memory);
        if (cores === null || bytes === null) throw new StackError('rejected', 'the metrics API has no sample yet');

        return {
          cpuPercent: Math.round(cores * 10_000) / 100,
          memoryBytes: Math.round(bytes),
          receivedBytesPerSecond: null,
          sentBytesPerSecond: null,
        };
      }

      const entries = containers.map(async ({ id }) => {
        const sampleOrError = await sampleOne(id).catch((error: Error) => error);
        return [id, sampleOrError] as const;
      });
      return new Map(await Promise.all(entries));
    },
  };
}
