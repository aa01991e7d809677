/**
 * Waits for late writes. A queue or a timer may retry long after a cut, and so repair a loss or make a duplicate.
 * A trial's *owed* work is what it still lacked when paws-top released its fault, or restarted the application. That
 * work counts as missing even if it is done afterwards.
 */
import { formatSeconds } from '../base/format.ts';
import { waitUntil } from '../base/wait.ts';
import { compareRun, hasProvenDuplicate } from './evidence.ts';
import { type Expectation, listMissing } from './expectation.ts';
import type { OwedWork, Rehearsal, TrialRun } from './state.ts';
import type { ExpectedWrite } from './trace/expected.ts';
import { listIds } from './writes.ts';

const intervalMs = 250;

/**
 * Returns for how long after a trial the application may still write: `--settle` if it has a worker, which goes on
 * after the response, and otherwise `--timeout`. A write that is a command (no launcher) has ended with the trial.
 */
export function findLateWaitMs({ launcher, path, writes, settleMs, limitMs }: Rehearsal): number {
  if (path?.expectation.timing.hasWorker) return settleMs + (writes?.withinMs ?? 0);
  return launcher === null ? 0 : limitMs;
}

/**
 * Whether the late writes that matter carry the request's id. A queue's own scripts need not, as they know only the
 * job's number.
 */
export function isLateWorkTraceable({ writes }: Expectation, matters: (write: ExpectedWrite) => boolean): boolean {
  const awaited = writes.filter((write) => matters(write) && write.isRequired);
  // A script has unknown effects (`opaque`), and its answer does not count the changed rows.
  const isScript = ({ example }: ExpectedWrite): boolean => example.action === 'opaque' && !example.isCounted;
  const withoutScripts = awaited.filter((write) => !isScript(write));
  return awaited.some(({ isTraceable }) => isTraceable) && withoutScripts.every(({ isTraceable }) => isTraceable);
}

const listLostIds = ({ writes }: Rehearsal, run: TrialRun): readonly string[] =>
  writes?.tally(run.requests).lostIds ?? [];

function isIncomplete(rehearsal: Rehearsal, run: TrialRun): boolean {
  const data = compareRun(rehearsal, run);
  return listLostIds(rehearsal, run).length > 0 || (data !== null && listMissing(data).length > 0);
}

/** Unlike `isIncomplete`, it counts the work that was done after a release or a restart. */
const isStillIncomplete = (rehearsal: Rehearsal, run: TrialRun): boolean =>
  isIncomplete(rehearsal, { ...run, owed: null });

/** Whether no late write can change the verdict: the trial is a race, broke the application, or stored a duplicate. */
export function isDecided(rehearsal: Rehearsal, run: TrialRun): boolean {
  if (run.observation.health !== 'working' || run.planned.subject.kind === 'race') return true;
  return hasProvenDuplicate(rehearsal, run);
}

export const mayWriteLate = ({ path }: Rehearsal, { observation }: TrialRun): boolean =>
  path?.expectation.timing.hasWorker === true || observation.mayRetryLater === true;

/** Whether a late write may still change the trial's verdict. */
function awaitsLateWrite(rehearsal: Rehearsal, run: TrialRun): boolean {
  const { planned, endedAt, wait } = run;
  const isInTime = wait === 'pending' && performance.now() < endedAt + findLateWaitMs(rehearsal);
  if (!isInTime || isDecided(rehearsal, run)) return false;
  const isFault = planned.point === undefined;
  return mayWriteLate(rehearsal, run) || (isFault && isIncomplete(rehearsal, run));
}

/** Waits while `isOpen` holds for one of the trials that await a late write, or until the application exits. */
async function waitForLateWrites(
  rehearsal: Rehearsal,
  runs: readonly TrialRun[],
  isOpen: (run: TrialRun) => boolean = () => true,
): Promise<void> {
  const { application, writes, path, signal, print } = rehearsal;
  if (writes === null || path === null) return;
  const requests = runs.flatMap((run) => run.requests);
  const unread = requests.filter((request) => writes.tally([request]).unread > 0);
  await writes.readBack([...listIds(unread), ...writes.tally(requests).lostIds]);

  const needsWait = (run: TrialRun): boolean => awaitsLateWrite(rehearsal, run) && isOpen(run);
  // A trial that has run again keeps its place in the list, so the last one need not be the latest.
  const endTimes = runs.filter(needsWait).map(({ endedAt }) => endedAt);
  if (endTimes.length === 0) return;
  const timeoutMs = Math.max(...endTimes) + findLateWaitMs(rehearsal) - performance.now();
  const { hasWorker } = path.expectation.timing;
  const awaited = hasWorker ? 'jobs that the queue delivers again (--settle)' : 'late retries';
  print(`waiting up to ${formatSeconds(timeoutMs)} for ${awaited}`);

  const isSettled = async (): Promise<boolean> => {
    await writes.log.rows.readPending();
    await writes.readBack(writes.tally(requests).lostIds);
    return application.hasExited() || !runs.some(needsWait);
  };
  await waitUntil(isSettled, { intervalMs, timeoutMs, signal });
  signal.throwIfAborted();
}

/** Whether the trial's verdict is open, and its wait for late writes has not ended. */
const isPending = (rehearsal: Rehearsal, run: TrialRun): boolean =>
  run.wait === 'pending' && !isDecided(rehearsal, run);

/** Waits until nothing more is to be expected from these trials, or the application exits. */
export async function settle(rehearsal: Rehearsal, runs: readonly TrialRun[]): Promise<void> {
  const { application, writes, path } = rehearsal;
  if (writes === null || path === null) return;
  const pending = runs.filter((run) => isPending(rehearsal, run));
  await waitForLateWrites(rehearsal, pending);
  if (!application.hasExited()) for (const run of pending) run.wait = 'over';
}

/**
 * Waits only while a fault visibly lacks work. With a worker, the trial then stays pending, because a queue that keeps
 * its finished jobs, or removes them in a script, does not show that it will deliver one again.
 */
async function settleOpenWork(rehearsal: Rehearsal, run: TrialRun, lacksWork: () => boolean): Promise<void> {
  if (!isPending(rehearsal, run)) return;
  await waitForLateWrites(rehearsal, [run], lacksWork);
  const mayBeDeliveredAgain = mayWriteLate(rehearsal, run) && !lacksWork();
  if (!rehearsal.application.hasExited() && !mayBeDeliveredAgain) run.wait = 'over';
}

/**
 * Waits for the late writes that cannot be awaited after all faults. A fault's requests are judged by their sum, which
 * counts a late write without the id only until the next trial.
 */
export async function settleAfterFault(rehearsal: Rehearsal, run: TrialRun): Promise<void> {
  const { path } = rehearsal;
  if (path === null) return;
  const { expectation } = path;
  if (!isLateWorkTraceable(expectation, ({ isJudged }) => isJudged)) return settle(rehearsal, [run]);
  const lacksWork = (): boolean => isIncomplete(rehearsal, run) || expectation.mayHaveLeftJob(run.requests);
  await settleOpenWork(rehearsal, run, lacksWork);
}

function copyOwedWork(rehearsal: Rehearsal, run: TrialRun, until: OwedWork['until']): OwedWork {
  return { until, requests: run.requests.map((request) => request.copy()), lostIds: listLostIds(rehearsal, run) };
}

/** Waits for late writes while the fault lasts, because its release closes connections and so frees a hanging job. */
export async function settleDuringFault(rehearsal: Rehearsal, run: TrialRun): Promise<void> {
  const { writes, path, heldFault, signal } = rehearsal;
  if (writes === null || path === null || run.planned.subject.kind === 'outage') return;
  if (!isIncomplete(rehearsal, run)) return;
  await settleOpenWork(rehearsal, run, () => isIncomplete(rehearsal, run));
  // The release ends the attempts that still hang, so a worker's retries of them can only begin now.
  if (run.wait === 'pending') run.endedAt = performance.now();
  if (run.wait !== 'over' || !isIncomplete(rehearsal, run)) return;

  run.owed = copyOwedWork(rehearsal, run, 'release');
  heldFault?.release();
  // Whether the release completes the work no longer changes the verdict, but shows which fix is needed.
  const isDone = async (): Promise<boolean> => {
    await writes.readBack(listLostIds(rehearsal, run));
    return !isStillIncomplete(rehearsal, run);
  };
  await waitUntil(isDone, { intervalMs, timeoutMs: path.expectation.reachMs, signal });
}

/**
 * Records which writes each trial still lacks. Call it before a restart, which may complete that work, or discard late
 * retries. It asks the application nothing, since the application may have stopped working.
 */
export async function recordOwedWork(rehearsal: Rehearsal): Promise<void> {
  await rehearsal.writes?.log.rows.readPending();
  const repetitions = rehearsal.runs.map(({ repetition }) => repetition).filter((run) => run !== null);
  for (const run of [...rehearsal.runs, ...repetitions]) {
    if (run.owed?.until === 'release' && isStillIncomplete(rehearsal, run))
      run.owed = { ...run.owed, until: 'restart' };
    if (run.owed !== null || isDecided(rehearsal, run)) continue;
    const lostIds = listLostIds(rehearsal, run);
    const owesWork = isIncomplete(rehearsal, run);
    // An id that counts as lost may have been stored since. Only `settle` reads it again, and the time for settling may
    // have run out while the application was hanging.
    const isUnclear = lostIds.length > 0 || (owesWork && mayWriteLate(rehearsal, run));
    if (run.wait === 'pending') run.wait = isUnclear || awaitsLateWrite(rehearsal, run) ? 'interrupted' : 'over';
    if (owesWork) run.owed = copyOwedWork(rehearsal, run, 'restart');
  }
}
