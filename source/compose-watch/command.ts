/** The rest of `up --watch`, once the project is up: it watches in the foreground, and prints a line for each step. */

import { StackError, shellExitCodes } from '../base/errors.ts';
import { formatFullList, sanitizeLine } from '../base/format.ts';
import { whenAborted } from '../base/wait.ts';
import type { ProgressOutput } from '../changes/progress.ts';
import { WatchSession, type WatchSessionOptions, type WatchState } from './session.ts';
import { describeActivity, listFailureLines } from './text.ts';

type CommandOptions = Omit<WatchSessionOptions, 'onActivity' | 'onState' | 'onNotice'> & {
  readonly stderr: ProgressOutput;
  readonly signal?: AbortSignal | undefined;
};

/** Returns 130 after Ctrl+C, 0 if the watched services were taken down, and 1 if watching is refused or fails. */
export async function watchInForeground({ stderr, signal, ...options }: CommandOptions): Promise<number> {
  const print = (text: string): void => void stderr.write(`${sanitizeLine(text)}\n`);
  let hasWatched = false;

  function onState(state: WatchState): void {
    if (state === 'paused') print('paused until the drill or change has ended');
    if (state !== 'watching') return;
    hasWatched = true;
    print(`watching ${formatFullList(session.activities.list().map(({ service }) => service))}; Ctrl+C ends it`);
  }

  const session: WatchSession = new WatchSession({
    ...options,
    onState,
    onNotice: print,
    onActivity(change) {
      const text = describeActivity(change);
      if (text !== null) print(text);
      for (const line of change.failure ? listFailureLines(change.failure) : []) stderr.write(`  ${line}\n`);
    },
  });

  try {
    await (signal === undefined ? session.ended : Promise.race([session.ended, whenAborted(signal)]));
    if (signal?.aborted) {
      const interrupted = await session.stopForExit();
      print(interrupted ?? 'no longer watching; the containers keep running');
      return shellExitCodes.interrupted;
    }
  } catch (error) {
    if (!(error instanceof StackError)) throw error;
    stderr.write(`${error.message}\n`);
    return 1;
  }
  print('nothing to watch: no service that declares develop.watch has a container');
  return hasWatched ? 0 : 1;
}
