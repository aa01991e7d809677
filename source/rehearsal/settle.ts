/** A queue or a timer may repeat a write long after a cut, and so repair a loss or make a duplicate. */
import { formatSeconds } from '../base/format.ts';
import { waitUntil } from '../base/wait.ts';
import { compareRun } from './evidence.ts';
import { listMissing } from './expectation.ts';
import type { Rehearsal, TrialRun } from './state.ts';

const intervalMs = 250;

/** Returns for how long after a trial the application may still write. A command that has ended cannot. */
export function findLateWaitMs({ launcher, path, writes, settleMs, limitMs }: Rehearsal): number {
  if (path?.expectation.timing.hasWorker) return settleMs + (writes?.withinMs ?? 0);
  return launcher === null ? 0 : limitMs;
}

/** Waits until nothing more is to be expected from these trials, or the application exits. */
export async function settle(rehearsal: Rehearsal, runs: readonly TrialRun[]): Promise<void> {
  const { application, writes, path, signal, print } = rehearsal;
  if (writes === null || path === null) return;
  const { hasWorker } = path.expectation.timing;
  const waitMs = findLateWaitMs(rehearsal);
  const listLostIds = (run: TrialRun) => writes.tally(run.requests).lostIds;

  function isIncomplete(run: TrialRun): boolean {
    const data = compareRun(rehearsal, run);
    return listLostIds(run).length > 0 || (data !== null && listMissing(data).length > 0);
  }
  const hasFailed = (run: TrialRun): boolean =>
    run.observation.health !== 'working' ||
    writes.tally(run.requests).duplicatedIds.length > 0 ||
    compareRun(rehearsal, run)?.result === 'repeated';

  // Only a pass needs the whole wait.
  const mayPass = !rehearsal.runs.some(hasFailed);
  function isOpen(run: TrialRun): boolean {
    const { observation, planned, endedAt } = run;
    if (performance.now() >= endedAt + waitMs || hasFailed(run)) return false;
    if (planned.point === undefined) return isIncomplete(run);
    return (hasWorker || observation.mayRetryLater === true) && (mayPass || isIncomplete(run));
  }

  const last = runs.findLast(isOpen);
  if (last === undefined) return;
  const timeoutMs = last.endedAt + waitMs - performance.now();
  const awaited = hasWorker ? 'jobs that the queue delivers again (--settle)' : 'late retries';
  print(`waiting up to ${formatSeconds(timeoutMs)} for ${awaited}`);

  const isSettled = async (): Promise<boolean> => {
    await writes.log.rows.catchUp();
    await writes.readBack(runs.flatMap(listLostIds));
    return application.hasExited() || !runs.some(isOpen);
  };
  await waitUntil(isSettled, { intervalMs, timeoutMs, signal });
  signal.throwIfAborted();
}
