import { join } from 'node:path';
import { StackError } from '../base/errors.ts';
import { type FileLock, tryLock } from '../base/process/lock.ts';
import { stackStateDir, writeInStateDir } from '../platform/state-dir.ts';
import { plainStackName } from '../systems/find/choose-stack.ts';

type LockedStack = {
  readonly env: NodeJS.ProcessEnv;
  readonly project: string;
  readonly containers?: readonly string[] | undefined;
};

/** Locks the stack, or only the context's containers. Returns the release. @throws StackError `precondition` */
export async function lockStack({ context }: { readonly context: LockedStack }): Promise<() => unknown> {
  const { env, project, containers } = context;
  // The name of the plain stack changes with its networks, so another process may know it by another one.
  const names = new Set(containers === undefined ? [project] : [plainStackName, project]);
  const locks: FileLock[] = [];
  const release = () => Promise.all(locks.map((lock) => lock.release()));

  try {
    for (const name of names) {
      const folder = join(stackStateDir(env, name), 'drilling');
      const lock = await writeInStateDir(folder, () => tryLock(folder, containers));
      if ('heldBy' in lock) {
        const message = `process ${lock.heldBy.pid} is running a drill or changing the stack; wait for it to finish`;
        throw new StackError('precondition.busy', message);
      }
      locks.push(lock);
    }
    return release;
  } catch (error) {
    await release();
    throw error;
  }
}
