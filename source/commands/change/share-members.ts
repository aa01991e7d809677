import { ignoreError } from '../../base/debug.ts';
import type { ActionDependenciesOpener } from '../../changes/session.ts';

/** A connection polls its members, which would take CPU time from a long build or start. */
const idleMs = 2_000;

/** Lets the observer, the guard and the steps of one project share a connection, because opening one takes a second. */
export function shareMembers(open: ActionDependenciesOpener): {
  readonly open: ActionDependenciesOpener;
  close(): Promise<void>;
} {
  let opened: ReturnType<ActionDependenciesOpener> | null = null;
  let userCount = 0;
  let timer: NodeJS.Timeout | undefined;

  async function close(): Promise<void> {
    clearTimeout(timer);
    const closing = opened;
    opened = null;
    await closing?.then((connection) => connection.close()).catch(ignoreError('close a connection'));
  }
  function release(): void {
    userCount -= 1;
    if (userCount === 0) timer = setTimeout(close, idleMs).unref();
  }
  return {
    close,
    async open(project) {
      clearTimeout(timer);
      userCount += 1;
      opened ??= open(project);
      const { dependencies } = await opened.catch((error: unknown) => {
        opened = null;
        release();
        throw error;
      });
      return { dependencies, close: release };
    },
  };
}
