/** Reads a local container's CPU, memory and network counters from the kernel's files, which puts no load on the engine. */

import { closeSync, openSync, readFileSync, readSync } from 'node:fs';
import { join } from 'node:path';
import { logIgnoredError } from '../../base/debug.ts';

/** A container's cumulative resource usage, read from kernel files. */
export type CumulativeUsage = {
  readonly cpuNs: number;
  readonly memoryBytes: number;
  /** null if the container has no network interface of its own. */
  readonly received: number | null;
  readonly sent: number | null;
};

/** A small file that is kept open, so each sample costs one system call instead of five. */
type OpenFile = { read(): string; close(): void };

export type CgroupUsageReader = { read(): CumulativeUsage; close(): void };

/** Stands in for a controller's name on cgroup v2, whose single hierarchy has an empty name in /proc/PID/cgroup. */
const cgroupV2 = '';

/**
 * Opens a container's usage files: cgroup v1 or v2, and /proc/PID/net/dev. Returns null if a file is missing or /proc/PID
 * is not the container's (the engine is remote or the process has exited). `root` replaces `/` in tests.
 */
export function openCgroupUsageReader(id: string, pid: number, root = '/'): CgroupUsageReader | null {
  const opened: OpenFile[] = [];

  const open = (path: string) => {
    const file = openFile(path);
    opened.push(file);
    return file;
  };

  const close = () => {
    for (const file of opened) file.close();
  };

  try {
    const read = createReader(id, pid, root, open);
    if (read !== null) return { read, close };
  } catch (error) {
    logIgnoredError("read a container's cgroup", error);
    // A file is missing or unreadable; the caller falls back to the engine API.
  }

  close();
  return null;
}

/**
 * Counts the container's processes that the kernel OOM-killed since the container started (`docker inspect` reports
 * only on the main process). Returns null if the count is not available on this machine.
 */
export function readOomKillCount(id: string, pid: number, root = '/'): number | null {
  try {
    const { paths, resolveFile } = locateCgroups(pid, root);
    // Only v1 lists `memory` separately. A path without the container's ID means that the PID is another process's.
    const isCgroupV1 = paths.get('memory')?.includes(id);
    if (!isCgroupV1 && !paths.get(cgroupV2)?.includes(id)) return null;
    const path = isCgroupV1 ? resolveFile('memory', 'memory.oom_control') : resolveFile(cgroupV2, 'memory.events');
    return parseStatField(readFileSync(path, 'utf8'), 'oom_kill');
  } catch (error) {
    if (error instanceof Error && 'code' in error) return null; // the process exited, or the engine is remote
    throw error;
  }
}

/** Controllers are mounted at boot, and the table of mounts grows with every container, so it is read once. */
const mountsByRoot = new Map<string, ReturnType<typeof parseCgroupMounts>>();

function locateCgroups(pid: number, root: string) {
  const paths = parseCgroupPaths(readFileSync(join(root, `proc/${pid}/cgroup`), 'utf8'));
  const mounts = mountsByRoot.get(root) ?? parseCgroupMounts(readFileSync(join(root, 'proc/self/mountinfo'), 'utf8'));
  mountsByRoot.set(root, mounts);

  const resolveFile = (controller: string, name: string): string => {
    const mount = mounts.get(controller);
    const path = paths.get(controller);
    // The callers treat a missing controller like a missing file.
    if (mount === undefined || path === undefined) throw Object.assign(new Error(), { code: 'ENOENT' });
    return join(root, mount.point, relativeTo(mount.root, path), name);
  };

  return { paths, resolveFile };
}

function createReader(
  id: string,
  pid: number,
  root: string,
  open: (path: string) => OpenFile,
): (() => CumulativeUsage) | null {
  const { paths, resolveFile } = locateCgroups(pid, root);
  const openCgroupFile = (controller: string, name: string) => open(resolveFile(controller, name));
  const net = open(join(root, `proc/${pid}/net/dev`));
  const readNetwork = () => parseNetworkBytes(net.read());

  // As in `readOomKillCount`, a path without the container's ID means that the PID is another process's.
  const isCgroupV1 = paths.get('memory')?.includes(id);
  if (isCgroupV1) {
    const cpu = openCgroupFile('cpuacct', 'cpuacct.usage');
    const memory = openCgroupFile('memory', 'memory.usage_in_bytes');
    const stat = openCgroupFile('memory', 'memory.stat');

    return () => ({
      cpuNs: Number(cpu.read()),
      memoryBytes: memoryExcludingCache(Number(memory.read()), parseStatField(stat.read(), 'total_inactive_file')),
      ...readNetwork(),
    });
  }
  if (!paths.get(cgroupV2)?.includes(id)) return null;

  const cpu = openCgroupFile(cgroupV2, 'cpu.stat');
  const memory = openCgroupFile(cgroupV2, 'memory.current');
  const stat = openCgroupFile(cgroupV2, 'memory.stat');

  return () => ({
    cpuNs: (parseStatField(cpu.read(), 'usage_usec') ?? 0) * 1000,
    memoryBytes: memoryExcludingCache(Number(memory.read()), parseStatField(stat.read(), 'inactive_file')),
    ...readNetwork(),
  });
}

/** Subtracts the cache like `docker stats` (docker/cli cli/command/container/stats_helpers.go, calculateMemUsageUnixNoCache). */
export function memoryExcludingCache(used: number, inactive: number | null): number {
  return inactive !== null && inactive < used ? used - inactive : used;
}

/** Maps each controller in /proc/PID/cgroup to its path. A line looks like `4:cpu,cpuacct:/docker/ID`. */
function parseCgroupPaths(text: string): Map<string, string> {
  const paths = new Map<string, string>();
  for (const line of text.split('\n')) {
    const match = /^\d+:([^:]*):(.*)$/.exec(line);
    if (match === null) continue;
    const [, controllers = '', path = '/'] = match;
    for (const controller of controllers.split(',')) paths.set(controller, path);
  }
  return paths;
}

/** Maps each controller to its mount point and mounted subtree, from /proc/self/mountinfo (proc(5)). */
export function parseCgroupMounts(text: string): Map<string, { point: string; root: string }> {
  const mounts = new Map<string, { point: string; root: string }>();
  for (const line of text.split('\n')) {
    // For example: 35 26 0:30 / /sys/fs/cgroup/memory rw,nosuid - cgroup cgroup rw,memory
    const [before = '', after = ''] = line.split(' - ');
    const [, , , root = '/', point = ''] = before.split(' ');
    const [type, , options = ''] = after.split(' ');
    const controllers = listControllers(type, options);
    for (const controller of controllers) if (!mounts.has(controller)) mounts.set(controller, { point, root });
  }
  return mounts;
}

const relativeTo = (root: string, path: string): string =>
  root !== '/' && path.startsWith(`${root}/`) ? path.slice(root.length) : path;

/** Reads a value from lines of the form `name number`; null if no line has that name. */
export function parseStatField(text: string, name: string): number | null {
  const label = `${name} `;
  if (text.startsWith(label)) return Number.parseInt(text.slice(label.length), 10);

  const newlineIndex = text.indexOf(`\n${label}`);
  if (newlineIndex === -1) return null;
  return Number.parseInt(text.slice(newlineIndex + 1 + label.length), 10);
}

/** Sums the bytes of all non-loopback interfaces in /proc/PID/net/dev (proc(5)); null if there are none. */
export function parseNetworkBytes(text: string): { received: number | null; sent: number | null } {
  let received = 0;
  let sent = 0;
  let hasInterface = false;
  for (const line of text.split('\n')) {
    // `eth0:` is followed by eight counters for receiving and eight for sending; each group begins with the bytes.
    const match = /^\s*([^:\s]+):\s*(.+)$/.exec(line);
    if (match === null || match[1] === 'lo') continue;
    const numbers = (match[2] ?? '').split(/\s+/);
    received += Number(numbers[0]);
    sent += Number(numbers[8]);
    hasInterface = true;
  }
  return hasInterface ? { received, sent } : { received: null, sent: null };
}

function openFile(path: string): OpenFile {
  const descriptor = openSync(path, 'r');
  return {
    read: () => buffer.toString('latin1', 0, readSync(descriptor, buffer, 0, buffer.length, 0)),
    close: () => closeSync(descriptor),
  };
}

/** Safe to share because reads are synchronous. memory.stat is about 1.5 kB; net/dev is 120 bytes per interface. */
const buffer = Buffer.allocUnsafe(16 * 1024);

function listControllers(mountType: string | undefined, options: string): readonly string[] {
  if (mountType === 'cgroup2') return [cgroupV2];
  return mountType === 'cgroup' ? options.split(',') : [];
}
