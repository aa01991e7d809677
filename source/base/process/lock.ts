import { existsSync } from 'node:fs';
import { mkdir, readdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { StackError } from '../errors.ts';
import { repeatUntil } from '../wait.ts';
import { currentProcessIdentity, isProcessAlive, type ProcessIdentity } from './identity.ts';

export type FileLock = { release(): Promise<void> };

/** How long a contender waits for competing claims to be withdrawn before it treats one of them as the holder. */
const contentionWaitMs = 500;
const pollIntervalMs = 25;
let claimCounter = 0;

/**
 * Tries to take an inter-process lock, which is released if its holder dies. It also works within one process. Creates
 * `folder`. Returns the holder if the lock is not immediately available.
 *
 * Each contender creates a claim file named by pid and start time, then lists the directory. If its claim is the only
 * live one, it has the lock. Simultaneous contenders see each other, and only the one whose file sorts first stays.
 * A dead process's claim is deleted, never taken over, so contenders for its lock cannot race.
 *
 * With `parts`, only those are locked. The claim lists them, one on each line; an empty claim covers everything.
 */
export async function tryLock(
  folder: string,
  parts: readonly string[] = [],
): Promise<FileLock | { readonly heldBy: ProcessIdentity }> {
  await mkdir(folder, { recursive: true, mode: 0o700 });
  const [holder] = await listLiveClaims(folder, parts);
  if (holder !== undefined) return { heldBy: holder.owner };

  const ownClaim = claimFileName(await currentProcessIdentity());
  const release = () => rm(join(folder, ownClaim), { force: true });
  // Write the claim under another name first. A rival that saw it still empty would take it to cover everything.
  const draft = join(folder, `${ownClaim}.new`);
  await writeFile(draft, parts.join('\n'), { mode: 0o600 });
  await rename(draft, join(folder, ownClaim));

  try {
    const findRival = async () => (await listLiveClaims(folder, parts)).find(({ name }) => name !== ownClaim);
    const wait = { intervalMs: pollIntervalMs, timeoutMs: contentionWaitMs };
    // Only a rival whose name sorts after ours may still withdraw.
    const rival = await repeatUntil(findRival, (claim) => claim === undefined || claim.name < ownClaim, wait);
    if (rival === undefined) return { release };
    await release();
    return { heldBy: rival.owner };
  } catch (error) {
    await release();
    throw error;
  }
}

export async function findLockHolder(folder: string): Promise<ProcessIdentity | null> {
  if (!existsSync(folder)) return null;
  const [holder] = await listLiveClaims(folder);
  return holder?.owner ?? null;
}

/** Runs `work` under the lock. @throws StackError `precondition.busy` if another process holds it for all of `waitMs` */
export async function withLock<T>(
  folder: string,
  work: () => Promise<T>,
  { waitMs, what }: { readonly waitMs: number; readonly what: string },
): Promise<T> {
  const wait = { intervalMs: () => pollIntervalMs * (1 + Math.random()), timeoutMs: waitMs };
  const claim = () => tryLock(folder);
  const lock = await repeatUntil(claim, (outcome) => 'release' in outcome, wait);
  if ('release' in lock) return work().finally(lock.release);
  throw new StackError('precondition.busy', `process ${lock.heldBy.pid} is already ${what}; wait for it to finish`);
}

/** Whether two claims have a part in common. One that lists no parts covers all of them. */
export const doPartsOverlap = (a: readonly string[] = [], b: readonly string[] = []): boolean =>
  a.length === 0 || b.length === 0 || a.some((part) => b.includes(part));

async function coversAnyPart(claimPath: string, parts: readonly string[]): Promise<boolean> {
  if (parts.length === 0) return true;
  try {
    const text = await readFile(claimPath, 'utf8');
    return doPartsOverlap(text.split('\n').filter(Boolean), parts);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return false; // just released
    throw error;
  }
}

type LockClaim = { readonly name: string; readonly owner: ProcessIdentity };

const claimFileName = ({ pid, startedAt }: ProcessIdentity) =>
  `${pid}_${encodeURIComponent(startedAt)}_${claimCounter++}`;

/** Returns the claims of live processes on `parts`, sorted by name, and deletes those of dead processes. */
async function listLiveClaims(folder: string, parts: readonly string[] = []): Promise<readonly LockClaim[]> {
  const living: LockClaim[] = [];
  for (const name of (await readdir(folder)).sort()) {
    // The inverse of `claimFileName`.
    const [, pid, startedAt] = /^(\d+)_(.+)_\d+$/.exec(name) ?? [];
    if (pid === undefined || startedAt === undefined) continue;
    const owner = { pid: Number(pid), startedAt: decodeURIComponent(startedAt) };
    if (!(await isProcessAlive(owner))) await rm(join(folder, name), { force: true });
    else if (await coversAnyPart(join(folder, name), parts)) living.push({ name, owner });
  }
  return living;
}
