/** Checks that a Sentinel can write to its configuration's folder. It saves its state by renaming a new file there. */

import { readFile, stat } from 'node:fs/promises';
import { posix } from 'node:path';
import { ignoreError } from '../../../base/debug.ts';
import { sanitizeLine } from '../../../base/format.ts';
import { shell } from '../../../base/quoting.ts';
import type { Finding } from '../../../model/finding.ts';
import { createReason } from '../../../model/member-reasons.ts';
import { type ContainerLog, readLogLines } from '../../../platform/log-lines.ts';
import { requireCapability } from '../../../platform/platform.ts';
import type { ExaminedMember } from '../../clients/connection.ts';

/** `configFile` is from INFO. @throws StackError */
export async function findUnwritableFolder(target: ExaminedMember, configFile: string): Promise<readonly Finding[]> {
  const { platform, details, access } = target;
  if (details === null || !configFile.startsWith('/')) return [];
  // Skip a file that is mounted by itself: no permission helps there, and the doctor reports that case.
  if (details.mounts?.some(({ destination }) => destination === configFile)) return [];

  // Running `test -w` in the container is expensive, so first look for a sign in the folder's mode or in the log.
  const { id } = details.container;
  const folder = posix.dirname(configFile);
  const isWritableByMode = platform.local && details.pid !== null ? await isWritableByOwner(details.pid, folder) : null;
  if (isWritableByMode === true) return [];
  if (isWritableByMode === null && !(await hasFailedToSave({ platform, id }))) return [];

  const processes = await requireCapability(platform, 'processes')({ id, pid: details.pid });
  const user = processes.find(({ argv }) => argv.includes('[sentinel]'))?.owner;
  const options = user === undefined || platform.rootless ? {} : { user };
  const { exitCode } = await requireCapability(platform, 'control').command(id, ['test', '-w', folder], options);
  // Only the exit code 1 means "not writable". Any other failure is that of running the test.
  if (exitCode !== 1) return [];

  const { name } = access.member;
  const text = `${name} cannot save its configuration: ${folder} is not writable, so a restart would undo a failover`;
  const command = shell`chown ${options.user ?? 'USER'} ${folder} && chmod u+w ${folder}`;
  const fix = `As root in each such container, run: ${command}\nThen run SENTINEL FLUSHCONFIG. The mount must not be read-only.`;
  return [createReason('sentinel.config-not-saved', 'degraded', name, sanitizeLine(text), fix)];
}

/** A Sentinel saves only after a change, so its error may be old. Hence the inspection's recent lines will not do. */
async function hasFailedToSave(log: ContainerLog): Promise<boolean> {
  const lines = await readLogLines(log, { tail: 200 });
  return lines.some(({ text }) => text.includes('not able to save'));
}

/**
 * Whether the process owns the folder and may write to it. Null if the folder's mode does not tell, or may not be read.
 */
async function isWritableByOwner(pid: number, folder: string): Promise<boolean | null> {
  const reading = Promise.all([stat(`/proc/${pid}/root${folder}`), readFile(`/proc/${pid}/status`, 'utf8')]);
  const [stats, status = ''] = (await reading.catch(ignoreError('read the mode of a folder'))) ?? [];
  if (stats === undefined) return null;
  const ownerWriteBit = 0o200;
  if ((stats.mode & ownerWriteBit) === 0) return false;
  // A root process may be an entrypoint that runs the Sentinel as another user.
  return stats.uid !== 0 && stats.uid === Number(/^Uid:\s+(\d+)/m.exec(status)?.[1]) ? true : null;
}
