/** Runs trials, waits for their late effects, and repeats those that damaged the data. */
import { hasIdPlaceholder } from '../../base/app.ts';
import { StackError } from '../../base/errors.ts';
import { clip, formatElapsed, plural } from '../../base/format.ts';
import { waitUntil } from '../../base/wait.ts';
import { isDamaged } from '../../systems/kit/drills/rehearsal-types.ts';
import { compareRun, findCutRequest } from './evidence.ts';
import { sendCleanWrite } from './learn.ts';
import { findLateWaitMs, settle } from './settle.ts';
import type { PlannedTrial, Rehearsal, TrialRun } from './state.ts';
import { listIds } from './writes.ts';

/** A write that every second request makes passes for a constant one in 1 of 256 runs. */
const furtherCleanWrites = 5;
const usualFaultMs = 8_000;
const intervalMs = 100;

/** The application is not to blame while the server itself is away. */
export function findServerError({ relays }: Rehearsal): StackError | null {
  const error = relays.map((relay) => relay.takeServerError()).find((found) => found !== null);
  return error === undefined ? null : new StackError(error.code, `The relay lost its server: ${error.message}`);
}

async function restart({ application, print }: Rehearsal): Promise<void> {
  print('    restarting the application');
  await application.start();
}

function observeTrial(rehearsal: Rehearsal, planned: PlannedTrial): Promise<TrialRun> {
  const { writes, path } = rehearsal;
  if (planned.point !== undefined || writes === null || path === null) return runTrial(rehearsal, planned);
  const texts = path.expectation.writes.map(({ example }) => example.statement.text);
  return writes.log.sumWrites(texts, () => runTrial(rehearsal, planned));
}

async function runTrial(rehearsal: Rehearsal, planned: PlannedTrial): Promise<TrialRun> {
  const { writes, signal } = rehearsal;
  const earlierWrites = writes?.log.requests.length;
  const observation = await planned.run();
  signal.throwIfAborted();
  writes?.log.requireWithinLimits();
  const serverError = findServerError(rehearsal);
  if (serverError !== null) throw serverError;

  const requests = writes?.log.requests.slice(earlierWrites) ?? [];
  const run = { planned, observation, requests, endedAt: performance.now(), check: null, repetition: null };
  // The requests of a fault are judged by their sum, to which a late write counts only until the next trial.
  if (planned.point === undefined) await settle(rehearsal, [run]);
  return run;
}

/** Leaves the application working, so that the next trial is not blamed for this one. */
async function recover(rehearsal: Rehearsal, { planned, observation, requests }: TrialRun): Promise<void> {
  const { application, path, writes } = rehearsal;
  // The end of a black hole closes connections.
  const needsCheck = observation.health === 'working' && planned.subject.kind === 'blackhole';
  const { health } = needsCheck ? await application.checkHealth() : observation;
  if (health !== 'working') return restart(rehearsal);

  const last = requests.at(-1);
  if (path === null || writes === null || last === undefined || planned.point === undefined) return;
  const { result } = path.expectation.compare(last, true);
  if (result === 'dropped') {
    // Only a fresh process shows whether the cut has broken this write, or whether not every request makes it.
    await restart(rehearsal);
    await learnFromCleanWrites(rehearsal, 1);
  } else if (result !== 'repeated' && requests.length === 2 && path.expectation.isComplete(last))
    path.expectation.addSample(last);
}

async function learnFromCleanWrites({ path, writes, limitMs, signal }: Rehearsal, count: number): Promise<void> {
  for (let sent = 0; sent < count && path !== null && writes !== null; sent++) {
    const request = await sendCleanWrite(writes);
    await path.expectation.waitForWork(request, signal, limitMs);
    path.expectation.addSample(request);
  }
}

async function verify(rehearsal: Rehearsal, run: TrialRun, mayBeLate: boolean): Promise<void> {
  const id = (findCutRequest(run) ?? run.requests.at(-1))?.id ?? '';
  const check = (await rehearsal.verifyData?.(id, mayBeLate ? findLateWaitMs(rehearsal) : 0)) ?? null;
  if (run.check === null || (run.check.result === 'passed' && check?.result !== 'skipped')) run.check = check;
}

/** An exit after the last trial is blamed on the last one that left work to do. Returns whether there was one. */
export async function recordLateExit(rehearsal: Rehearsal): Promise<boolean> {
  const { application, runs } = rehearsal;
  const suspect = findLateSuspect(runs);
  if (suspect === undefined || !application.hasExited()) return false;
  suspect.observation = { ...suspect.observation, ...application.withExit(suspect.observation) };
  await restart(rehearsal);
  return true;
}

const findLateSuspect = (runs: readonly TrialRun[]): TrialRun | undefined =>
  runs.findLast(({ observation }) => observation.mayRetryLater) ?? runs.at(-1);

/** A late write may have broken what held straight after its trial. */
async function verifyAgain(rehearsal: Rehearsal, runs: readonly TrialRun[]): Promise<void> {
  const hasWorker = rehearsal.path?.expectation.timing.hasWorker ?? false;
  const suspects = runs.filter(({ observation }) => hasWorker || observation.mayRetryLater);
  const isForOneWrite = hasIdPlaceholder({ command: rehearsal.verify ?? '' });
  const blamed = isForOneWrite ? suspects : suspects.filter((run) => run === findLateSuspect(suspects));
  for (const run of blamed) await verify(rehearsal, run, false);
}

async function confirmDamage(rehearsal: Rehearsal, runs: readonly TrialRun[]): Promise<void> {
  const { signal, print } = rehearsal;
  const showsDamage = (run: TrialRun): boolean => isDamaged(compareRun(rehearsal, run));
  const listDamaged = () => runs.filter((run) => run.observation.health === 'working' && showsDamage(run));
  if (listDamaged().length === 0) return;
  await learnFromCleanWrites(rehearsal, furtherCleanWrites);

  const damaged = listDamaged();
  if (damaged.length > 0) print(`repeating ${plural(damaged.length, 'failed trial')}`);
  for (const run of damaged) {
    const repetition = await observeTrial(rehearsal, run.planned);
    run.repetition = repetition;
    await recover(rehearsal, repetition);
  }

  const repetitions = damaged.map(({ repetition }) => repetition).filter((repetition) => repetition !== null);
  const isOver = (): boolean => rehearsal.application.hasExited() || repetitions.every(showsDamage);
  await waitUntil(isOver, { intervalMs, timeoutMs: findLateWaitMs(rehearsal), signal });
  await recordLateExit(rehearsal);
  // The checks must know of this damage, or they would blame it on the next trial.
  for (const repetition of repetitions.slice(-1)) await verify(rehearsal, repetition, false);
}

/** A few trials wait for a timeout, so the median says more about the next one than the mean. */
function formatTimeLeft(durations: readonly number[], trialsLeft: number, faultsAfter: number): string {
  const median = durations.toSorted((a, b) => a - b)[Math.floor(durations.length / 2)];
  return median === undefined ? '' : `(about ${formatElapsed(median * trialsLeft + usualFaultMs * faultsAfter)} left)`;
}

/** After the last fault, a restart is worth its time only for a read, a check or a repetition. */
function needsApplication(rehearsal: Rehearsal): boolean {
  const { runs, plannedCount, writes, verifyData } = rehearsal;
  const faults = runs.filter(({ planned }) => planned.point === undefined);
  if (runs.length < plannedCount || faults.length === 0 || writes?.hasRead || verifyData !== null) return true;
  return faults.some((run) => isDamaged(compareRun(rehearsal, run)));
}

/** Runs the cuts, or the faults. A fault may end in a restart, which must not cancel the late retry of a cut. */
export async function runTrials(rehearsal: Rehearsal, trials: readonly PlannedTrial[]): Promise<void> {
  const { writes, path, plannedCount, print } = rehearsal;
  const first = rehearsal.runs.length;
  const durations: number[] = [];
  for (const [index, planned] of trials.entries()) {
    const { id, statement } = planned.subject;
    const timeLeft = formatTimeLeft(durations, trials.length - index, plannedCount - first - trials.length);
    const parts = [`${first + index + 1}/${plannedCount}`, id, clip(statement?.summary ?? '', 40), timeLeft];
    print(`  ${parts.filter(Boolean).join('  ')}`);

    const startedAt = performance.now();
    const run = await observeTrial(rehearsal, planned);
    rehearsal.runs.push(run);
    if (run.observation.health !== 'working' && !needsApplication(rehearsal)) return rehearsal.onTrialEnded();
    await recover(rehearsal, run);
    await writes?.readBack(listIds(run.requests));
    await verify(rehearsal, run, Boolean(run.observation.mayRetryLater || path?.expectation.timing.hasWorker));
    durations.push(performance.now() - startedAt);
    rehearsal.onTrialEnded();
  }

  const runs = rehearsal.runs.slice(first);
  await settle(rehearsal, runs);
  await recordLateExit(rehearsal);
  await verifyAgain(rehearsal, runs);
  await confirmDamage(rehearsal, runs);
}
