import { globSync, readdirSync, readFileSync } from 'node:fs';
import Docker from 'dockerode';
import { type CgroupUsageReader, openCgroupUsageReader } from '../../source/platform/docker/cgroup.ts';

/** Kernel ticks per second, as /proc counts processor time; 100 on every Linux that Node runs on. */
const ticksPerSecond = 100;

/**
 * Returns the CPU time in ms of each of a process's threads, and of its exited children. The scheduler counts the former
 * in nanoseconds (Documentation/scheduler/sched-stats.rst); the latter are only in ticks (proc(5), fields 16 and 17).
 */
function readCpuTimes(pid: number): readonly (readonly [counter: string, ms: number])[] {
  const stat = read(`/proc/${pid}/stat`);
  if (stat === null) return [];
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  const childrenMs = ((Number(fields[13]) + Number(fields[14])) * 1_000) / ticksPerSecond;
  const threads = globSync(`/proc/${pid}/task/*/schedstat`).flatMap((path) => {
    const text = read(path);
    return text === null ? [] : [[path, Number.parseInt(text, 10) / 1e6] as const];
  });
  return [...threads, [`children of ${pid}`, childrenMs]];
}

/** Returns how often a process's main thread has gone to sleep, and so has been woken; null if the process is gone. */
export function countWakeUps(pid: number): number | null {
  const status = read(`/proc/${pid}/task/${pid}/status`);
  return status === null ? null : Number(/^voluntary_ctxt_switches:\s+(\d+)/m.exec(status)?.[1]);
}

/** Returns a process's current RSS, peak RSS and proportional set size (PSS), in bytes. */
export function memory(pid: number): { residentBytes: number; peakBytes: number; shareBytes: number } {
  const status = read(`/proc/${pid}/status`) ?? '';
  const share = read(`/proc/${pid}/smaps_rollup`) ?? '';
  return {
    residentBytes: kilobytes(status, 'VmRSS'),
    peakBytes: kilobytes(status, 'VmHWM'),
    shareBytes: kilobytes(share, 'Pss'),
  };
}

/** The container engine's own processes: daemon, containerd, one shim per container, port proxies. */
export function engineProcesses(): number[] {
  return readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name))
    .map(Number)
    .filter((pid) => /^(dockerd|containerd|docker-proxy|podman|conmon)/.test(read(`/proc/${pid}/comm`) ?? ''));
}

/** Starts a meter. The returned function gives the CPU time in ms that the still running threads have used since. */
export function cpuMeter(pids: readonly number[]): () => number {
  const before = new Map(pids.flatMap(readCpuTimes));
  return () => pids.flatMap(readCpuTimes).reduce((sum, [counter, ms]) => sum + ms - (before.get(counter) ?? 0), 0);
}

/**
 * Like `cpuMeter`, for all running containers, and for one reading only. It reads their cgroups, which costs the engine
 * nothing, and includes exited processes, such as a probe's PostgreSQL backend.
 */
export async function containersCpuMeter(): Promise<() => number> {
  const docker = new Docker();
  const running = await docker.listContainers();
  // A container may be removed at any time, and then counts no more than an exited thread.
  const inspected = await Promise.allSettled(running.map(({ Id }) => docker.getContainer(Id).inspect()));
  const readers = inspected
    .filter((result) => result.status === 'fulfilled')
    .flatMap(({ value }) => openCgroupUsageReader(value.Id, value.State.Pid) ?? []);
  if (readers.length === 0 && running.length > 0)
    throw new Error("cannot read the containers' cgroups; run the benchmark on the engine's machine");

  const before = readers.map(readContainerCpuMs);
  return () => {
    const usedMs = readers.map((reader, index) => readContainerCpuMs(reader) - (before[index] ?? 0));
    for (const reader of readers) reader.close();
    return usedMs.filter(Number.isFinite).reduce((sum, ms) => sum + ms, 0);
  };
}

function readContainerCpuMs(reader: CgroupUsageReader): number {
  try {
    return reader.read().cpuNs / 1e6;
  } catch {
    return Number.NaN; // the container has exited
  }
}

function read(path: string): string | null {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return null; // the process is gone, or permission is denied
  }
}

const kilobytes = (text: string, field: string): number =>
  Number(new RegExp(`^${field}:\\s+(\\d+) kB`, 'm').exec(text)?.[1] ?? Number.NaN) * 1024;
