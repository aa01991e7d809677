import { withTimeout } from '../../base/wait.ts';

/** A poll that is ready to run. `isTimed` is true if its round-trip time is displayed. */
export type DuePoll = { readonly run: () => Promise<void>; readonly isTimed: boolean };

/** After this long, the remaining polls begin together, so that none waits for a member that is distant or hangs. */
const maxDelayMs = 25;

/**
 * Runs the timed polls first, one at a time, and then all others together. If all ran at once, a round-trip time would
 * mostly measure how long this process was busy with other polls. Resolves when every poll has ended.
 */
export async function runPolls(due: readonly DuePoll[]): Promise<void> {
  const waiting = due.toSorted((a, b) => Number(b.isTimed) - Number(a.isTimed));

  async function runTimedPolls(): Promise<void> {
    while (waiting[0]?.isTimed) await waiting.shift()?.run();
  }

  const timedPolls = runTimedPolls();
  if (due.some(({ isTimed }) => isTimed)) await withTimeout(timedPolls, maxDelayMs, () => {});
  // Emptying `waiting` also ends the loop above, so no poll runs twice.
  await Promise.all([timedPolls, ...waiting.splice(0).map(({ run }) => run())]);
}
