import { statfs } from 'node:fs/promises';
import { StackError } from '../../base/errors.ts';
import { judgeLimit, nearLimitRatio } from '../../model/limits.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import type { Platform } from '../../platform/platform.ts';
import { requireCapability } from '../../platform/platform.ts';
import { systemErrorCodeOf } from '../../systems/clients/failures.ts';
import type { Gauge } from '../../systems/contract/diagnosis/inspection.ts';

export type DiskSpace = { readonly usedBytes: number; readonly availableBytes: number };

/** A large disk with this much free space is not nearly full, whatever the percentage. */
const ampleBytes = 2 ** 30;
/** File systems reject writes shortly before the last block is used. */
const negligibleBytes = 2 ** 20;

const capacityOf = ({ usedBytes, availableBytes }: DiskSpace): number =>
  usedBytes + (availableBytes < negligibleBytes ? 0 : availableBytes);

const nearlyFullAt = (capacity: number): number => Math.max(nearLimitRatio * capacity, capacity - ampleBytes);

export const hasRoom = (space: DiskSpace): boolean => space.usedBytes < nearlyFullAt(capacityOf(space));

/** `stopsWrites`: the member takes the clients' writes, and cannot without room on this disk. */
export function toDiskGauge(member: string, directory: string, space: DiskSpace, stopsWrites = false): Gauge {
  const limit = capacityOf(space);
  const folder = directory.startsWith('/') ? directory : `the data of ${member}`;
  const fix = `Free up space on the disk that holds ${folder}, or enlarge it. Do not delete files from the data directory.`;
  const judgeSpace = judgeLimit('cannot write data, because its disk is full', fix, nearlyFullAt(limit));
  const isDown = stopsWrites && space.usedBytes >= limit;
  const judge: Gauge['judge'] = (row) =>
    judgeSpace(row).map((finding) => (isDown ? { ...finding, level: 'down' } : finding));
  return { member, name: 'disk space', unit: 'bytes', used: space.usedBytes, limit, judge };
}

/** A member with a single volume keeps its data there. */
export function findOnlyVolume({ mounts = [] }: ContainerDetails): string | null {
  const [first, second] = mounts.filter(({ type }) => type === 'volume');
  return second === undefined ? (first?.destination ?? null) : null;
}

/** Reads the disk through /proc, at almost no cost. Returns null unless the engine is local and permissions allow it. */
export async function readLocalDiskSpace(
  platform: Platform,
  { pid, container, origin }: ContainerDetails,
  directory: string,
): Promise<DiskSpace | null> {
  // A replaceable container is a Swarm task or belongs to a Kubernetes pod.
  if (pid === null || !(platform.hosts?.of(container.id) ?? platform).local || origin.isReplaceable) return null;
  const path = directory.startsWith('/') ? `/proc/${pid}/root${directory}` : `/proc/${pid}/cwd/${directory}`;
  try {
    const { bsize, blocks, bfree, bavail } = await statfs(path);
    return { usedBytes: (blocks - bfree) * bsize, availableBytes: bavail * bsize };
  } catch (error) {
    if (['EACCES', 'EPERM', 'ENOENT', 'ESRCH'].includes(systemErrorCodeOf(error))) return null;
    throw error;
  }
}

/** Runs `df` in the container. POSIX defines the columns of `df -Pk`. @throws StackError */
export async function runDf(
  platform: Platform,
  { container }: ContainerDetails,
  directory: string,
): Promise<DiskSpace> {
  const { output } = await requireCapability(platform, 'control').command(container.id, ['df', '-Pk', '--', directory]);
  // Such as "/dev/sda1  1000000  400000  600000  40% /data": size, used and available are in KiB.
  const [, used, available] = /\s\d+\s+(\d+)\s+(\d+)\s+\d+%/.exec(output) ?? [];
  if (used === undefined) throw new StackError('rejected', `df failed in the container: ${output.trim()}`);
  return { usedBytes: Number(used) * 1_024, availableBytes: Number(available) * 1_024 };
}
