/** Checks that a Sentinel can write to its configuration's folder. It saves its state by renaming a new file there. */

import { readFile, stat } from 'node:fs/promises';
import { posix } from 'node:path';
import { ignoreError } from '../../../../base/debug.ts';
import { sanitizeLine } from '../../../../base/format.ts';
import { shell } from '../../../../base/quoting.ts';
import { createReason } from '../../../../model/member-reasons.ts';
import { type ContainerLog, readLogLines } from '../../../../platform/log-lines.ts';
import { requireCapability } from '../../../../platform/platform.ts';
import type { ExaminedMember } from '../../../clients/connection.ts';
import type { MemberFact } from '../../../contract/diagnosis/facts.ts';
import { expensiveCheckIntervalMs } from '../../../contract/diagnosis/inspection.ts';
import type { Rule } from '../../../contract/diagnosis/rule.ts';
import { sentinelInfo } from './facts.ts';

export const writableFolderRule: Rule<'sentinel'> = {
  when: 'always',
  find: ({ members, read, readEach }) =>
    readEach(sentinelInfo, members).flatMap((sentinel) => {
      const { name, details, isHealthy } = sentinel;
      const file = sentinel.value.config_file ?? '';
      // Skip a file that is mounted by itself: no permission helps there, and the doctor reports that case.
      if (!isHealthy || !file.startsWith('/') || details?.mounts?.some(({ destination }) => destination === file))
        return [];

      const folder = posix.dirname(file);
      const denial = read(deniedAccess(folder), sentinel);
      if (denial === null) return [];

      const text = `${name} cannot save its configuration: ${folder} is not writable, so a restart would undo a failover`;
      const command = shell`chown ${denial.user ?? 'USER'} ${folder} && chmod u+w ${folder}`;
      const fix = `As root in each such container, run: ${command}\nThen run SENTINEL FLUSHCONFIG. The mount must not be read-only.`;
      return createReason('sentinel.config-not-saved', 'degraded', name, sanitizeLine(text), fix);
    }),
};

/** `user` is the one that runs the Sentinel, if that is known. */
type Denial = { readonly user?: string };

const deniedAccess = (folder: string): MemberFact<Denial | null> => ({
  name: 'sentinel.folder',
  describe: (member) => `whether ${member} can save its configuration`,
  maxAgeMs: expensiveCheckIntervalMs,
  read: (sentinel) => findDenial(sentinel, folder),
});

/** @throws StackError */
async function findDenial({ platform, details }: ExaminedMember, folder: string): Promise<Denial | null> {
  if (details === null) return null;

  // Running `test -w` in the container is expensive, so first look for a sign in the folder's mode or in the log.
  const { id } = details.container;
  const isWritableByMode = platform.local && details.pid !== null ? await isWritableByOwner(details.pid, folder) : null;
  if (isWritableByMode === true) return null;
  if (isWritableByMode === null && !(await hasFailedToSave({ platform, id }))) return null;

  const processes = await requireCapability(platform, 'processes')({ id, pid: details.pid });
  const user = processes.find(({ argv }) => argv.includes('[sentinel]'))?.owner;
  const options = user === undefined || platform.rootless ? {} : { user };
  const { exitCode } = await requireCapability(platform, 'control').command(id, ['test', '-w', folder], options);
  // Only the exit code 1 means "not writable". Any other failure is that of running the test.
  return exitCode === 1 ? options : null;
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
