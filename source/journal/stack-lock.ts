/** The lock that lets only one drill, action or command change a stack at a time. */

import { AsyncLocalStorage } from 'node:async_hooks';
import { join } from 'node:path';
import { ignoreError } from '../base/debug.ts';
import { StackError } from '../base/errors.ts';
import { type FileLock, tryLock } from '../base/process/lock.ts';
import { plainStackName } from '../base/topology.ts';
import { stackStateDir, writeInStateDir } from '../platform/state-dir.ts';

type LockedStack = {
  readonly env: NodeJS.ProcessEnv;
  readonly project: string;
  readonly containers?: readonly string[] | undefined;
};

export const lockFolderOf = (env: NodeJS.ProcessEnv, project: string): string =>
  join(stackStateDir(env, project), 'drilling');

/** Locks the stack, or only the given containers. Not reentrant. Returns a release function. @throws StackError `precondition` */
export async function lockForFaults({ env, project, containers }: LockedStack): Promise<() => unknown> {
  // Containers without a Compose project form the "plain" stack, whose name changes with its networks. Another process
  // may know it by another name, so the fixed `plainStackName` is locked too.
  const names = new Set(containers === undefined ? [project] : [plainStackName, project]);
  const locks: FileLock[] = [];
  const release = () => Promise.all(locks.map((lock) => lock.release()));

  try {
    for (const name of names) locks.push(await acquireLock(lockFolderOf(env, name), containers));
    return release;
  } catch (error) {
    await release();
    throw error;
  }
}

/** Changes can nest, as with a switchover within `up`. They share the lock, and the last one releases it. */
const heldLocks = new Map<string, { readonly lock: Promise<FileLock>; readonly user: object; depth: number }>();
/** Who holds the lock for the code that runs within `withStackLock`. */
const currentUser = new AsyncLocalStorage<object>();

export const isHeldForChange = (lockFolder: string): boolean => heldLocks.has(lockFolder);

/**
 * Locks the stack for a change. The lock is shared with the calls that have the same `user`, such as an action's journal,
 * and with all calls from within its holder's `withStackLock`. @throws StackError `precondition` if another has it
 */
export async function lockStack(env: NodeJS.ProcessEnv, project: string, own: object = {}): Promise<FileLock> {
  const user = currentUser.getStore() ?? own;
  const lockFolder = lockFolderOf(env, project);
  const held = heldLocks.get(lockFolder) ?? { lock: acquireLock(lockFolder), user, depth: 0 };
  if (held.user !== user) return acquireLock(lockFolder);

  heldLocks.set(lockFolder, held);
  held.depth += 1;
  const lock = await held.lock.catch((error: unknown) => {
    heldLocks.delete(lockFolder);
    throw error;
  });
  return {
    async release() {
      held.depth -= 1;
      if (held.depth > 0) return;
      heldLocks.delete(lockFolder);
      await lock.release().catch(ignoreError('release the lock'));
    },
  };
}

/** Runs a change under the lock. @throws StackError `precondition` if another holds it */
export async function withStackLock<T>(
  env: NodeJS.ProcessEnv,
  project: string,
  change: () => Promise<T>,
  user: object = currentUser.getStore() ?? {},
): Promise<T> {
  const lock = await lockStack(env, project, user);
  return currentUser.run(user, change).finally(() => lock.release());
}

async function acquireLock(lockFolder: string, containers?: readonly string[]): Promise<FileLock> {
  const lock = await writeInStateDir(lockFolder, () => tryLock(lockFolder, containers));
  if ('release' in lock) return lock;
  const message = `process ${lock.heldBy.pid} is running a drill or changing the stack; wait for it to finish`;
  throw new StackError('precondition.busy', message);
}
