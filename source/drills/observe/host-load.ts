import { cpus, loadavg } from 'node:os';
import { monitorEventLoopDelay } from 'node:perf_hooks';
import { minStallMs, watchOwnStalls } from '../../ledger/own-stalls.ts';
import { formatDrillDuration } from '../../model/drills/format.ts';
import type { HostLoad } from '../../model/drills/report.ts';
import { readTextOrNull } from '../../platform/address.ts';

const sampleMs = 500;
/** Load is averaged over this many ms, because starting a container briefly keeps every core busy. */
const windowMs = 5_000;
/** The thresholds at which host load distorts a drill's timings. */
const overloadThresholds = { eventLoopDelayMs: minStallMs, cpuPressurePercent: 80, runnablePerCore: 4 } as const;

export type LoadSample = {
  /** Monotonic ms. */
  readonly at: number;
  readonly runnablePerCore: number;
  /** The total time since boot in which some task waited for a CPU. Null if the kernel does not report it. */
  readonly stalledMs: number | null;
};

/** Measures the load of this machine until `stop`, which returns the result. */
export function startHostLoadSampling(): { readonly stop: () => HostLoad } {
  // availableParallelism() would be wrong here: it follows a container's quota, but /proc/loadavg covers the machine.
  const cores = Math.max(1, cpus().length);
  const delay = monitorEventLoopDelay({ resolution: 20 });
  delay.enable();
  const stopWatchingStalls = watchOwnStalls();

  const samples = [takeSample(cores)];
  const timer = setInterval(() => samples.push(takeSample(cores)), sampleMs).unref();
  return {
    stop() {
      clearInterval(timer);
      delay.disable();
      stopWatchingStalls();
      const maxDelayMs = delay.max / 1e6; // the histogram is in nanoseconds
      return summarizeHostLoad([...samples, takeSample(cores)], maxDelayMs);
    },
  };
}

/** Samples the load (see proc_loadavg(5) and Linux's accounting/psi.rst). Other platforms provide only the load average. */
function takeSample(cores: number): LoadSample {
  // The 2 in "0.20 0.18 0.12 2/80 11206".
  const runnable = / (\d+)\//.exec(readTextOrNull('/proc/loadavg') ?? '')?.[1];
  // The total in "some avg10=0.00 avg60=0.00 avg300=0.00 total=12345".
  const stalledUs = /^some .*total=(\d+)/.exec(readTextOrNull('/proc/pressure/cpu') ?? '')?.[1];
  return {
    at: performance.now(),
    runnablePerCore: Number(runnable ?? loadavg()[0] ?? 0) / cores,
    stalledMs: stalledUs === undefined ? null : Number(stalledUs) / 1_000,
  };
}

/** Returns the load in the busiest five seconds of the samples, or over all samples if they cover less time. */
export function summarizeHostLoad(samples: readonly LoadSample[], eventLoopDelayMs: number): HostLoad {
  const windows: (readonly LoadSample[])[] = [];
  for (const [index, first] of samples.entries()) {
    const end = samples.findIndex(({ at }) => at - first.at >= windowMs);
    if (end >= 0) windows.push(samples.slice(index, end + 1));
  }
  if (windows.length === 0) windows.push(samples);

  const pressures = windows.map((window) => pressurePercent(window)).filter((percent) => percent !== null);
  const means = windows.map((window) => window.reduce((sum, next) => sum + next.runnablePerCore, 0) / window.length);
  const load = {
    eventLoopDelayMs: Math.round(eventLoopDelayMs),
    cpuPressurePercent: pressures.length === 0 ? null : Math.round(Math.max(...pressures)),
    runnablePerCore: Math.round(10 * Math.max(...means)) / 10,
  };
  return { overloaded: overloadSymptoms(load).length > 0, ...load };
}

function pressurePercent(window: readonly LoadSample[]): number | null {
  const first = window[0];
  const last = window.at(-1);
  if (first?.stalledMs == null || last?.stalledMs == null || last.at - first.at < sampleMs) return null;
  return Math.min(100, (100 * (last.stalledMs - first.stalledMs)) / (last.at - first.at));
}

function overloadSymptoms(load: Omit<HostLoad, 'overloaded'>): string[] {
  const { eventLoopDelayMs, cpuPressurePercent, runnablePerCore } = load;
  const symptoms: string[] = [];
  if (eventLoopDelayMs >= overloadThresholds.eventLoopDelayMs)
    symptoms.push(`paws-top stalled for ${formatDrillDuration(eventLoopDelayMs)}`);
  if ((cpuPressurePercent ?? 0) >= overloadThresholds.cpuPressurePercent)
    symptoms.push(`CPU pressure ${cpuPressurePercent} %`);
  if (runnablePerCore >= overloadThresholds.runnablePerCore)
    symptoms.push(`${runnablePerCore} runnable tasks per core`);
  return symptoms;
}

/** Returns the overload warning that every report format includes. Empty if the host was not overloaded. */
export function overloadNotes({ hostLoad }: { readonly hostLoad?: HostLoad }): readonly string[] {
  if (hostLoad?.overloaded !== true) return [];
  const cause = `The host running paws-top was overloaded during the drill (${overloadSymptoms(hostLoad).join(', ')})`;
  return [`${cause}, so the measured times may be inflated.`];
}
