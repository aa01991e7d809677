/**
 * Runs the trials, and makes sure that each failure is blamed on the trial that caused it. state.ts defines the terms.
 * `runTrials`, near the end, takes these steps:
 *
 * 1. Run each trial, leave the application working, and check the data (`concludeTrial`).
 * 2. Wait for late writes, and run a trial again if a restart has cut its wait short (`settleTrials`).
 * 3. Repeat the trials that damaged the data, to rule out chance (`confirmDamage`).
 *
 * If the application exits at any step, `explainExit` looks for the trial that made it exit.
 */

import { hasIdPlaceholder } from '../base/app.ts';
import { StackError } from '../base/errors.ts';
import { clip, formatElapsed, formatSeconds } from '../base/format.ts';
import { pause, waitUntil } from '../base/wait.ts';
import { nameStatement } from '../drills/judge/trial.ts';
import { groupByDamage } from '../drills/judge/trial-groups.ts';
import { isDamaged } from '../model/drills/rehearsal.ts';
import type { Health } from './application.ts';
import { compareRun, findCutRequest } from './evidence.ts';
import { closingMs } from './fault-trial.ts';
import { lastingDamageError, sendCleanWrite } from './learn.ts';
import { findCutContext } from './plan.ts';
import { learnPairs } from './race-trial.ts';
import type { TracedRequest } from './request-log.ts';
import {
  findLateWaitMs,
  isDecided,
  mayWriteLate,
  recordOwedWork,
  settle,
  settleAfterFault,
  settleDuringFault,
} from './settle.ts';
import type { PlannedTrial, Rehearsal, TrialRun } from './state.ts';
import { listIds } from './writes.ts';

/**
 * With the three clean requests of learn.ts, this makes eight samples. A write that only every second request makes is
 * then mistaken for a required one in 1 of 256 rehearsals.
 */
const furtherCleanWrites = 5;
/** A write that every second request makes is absent from this many requests in a row in 1 of 256 runs. */
const maxIncompleteWrites = 8;
const cleanPairs = 3;
/** How long a fault's trial takes, for the estimate of the remaining time. */
const usualFaultMs = 8_000;
const intervalMs = 100;

/** Returns a relay's failure to reach its server. It ends the rehearsal, because the application is not to blame. */
export function findServerError({ relays }: Rehearsal): StackError | null {
  const error = relays.map((relay) => relay.takeServerError()).find((found) => found !== null);
  return error === undefined ? null : new StackError(error.code, `The relay lost its server: ${error.message}`);
}

/** Only cuts and races have a point, which is the statement at which they act. */
const isFault = ({ point }: PlannedTrial): boolean => point === undefined;

async function restart(rehearsal: Rehearsal): Promise<void> {
  await recordOwedWork(rehearsal);
  rehearsal.print('    restarting the application');
  rehearsal.runsSinceStart.length = 0;
  await rehearsal.application.start();
}

/**
 * Whether to restart a working application after its trials, to see whether its start repeats their work. That needs a
 * trial that may have left work in it.
 */
function needsClosingRestart(rehearsal: Rehearsal): boolean {
  const { launcher, runsSinceStart } = rehearsal;
  const holdsWork = (run: TrialRun): boolean => run.observation.health === 'working' && mayWriteLate(rehearsal, run);
  return launcher !== null && runsSinceStart.some(holdsWork);
}

/** Runs one trial. A fault's requests are judged by their sum, so a write without an id counts for the last of them. */
function runTrial(rehearsal: Rehearsal, planned: PlannedTrial): Promise<TrialRun> {
  const { writes, path } = rehearsal;
  if (!isFault(planned) || writes === null || path === null) return runAndRelease(rehearsal, planned);
  const texts = path.expectation.writes.map(({ example }) => example.statement.text);
  return writes.log.sumWrites(texts, () => runAndRelease(rehearsal, planned));
}

async function runAndRelease(rehearsal: Rehearsal, planned: PlannedTrial): Promise<TrialRun> {
  const run = await observeRun(rehearsal, planned).finally(() => {
    rehearsal.heldFault?.release();
    rehearsal.heldFault = null;
  });
  if (isFault(planned)) await settleAfterFault(rehearsal, run);
  return run;
}

async function observeRun(rehearsal: Rehearsal, planned: PlannedTrial): Promise<TrialRun> {
  const { writes, signal } = rehearsal;
  const earlierWrites = writes?.log.requests.length;
  const observation = await planned.run();
  signal.throwIfAborted();
  writes?.log.requireWithinLimits();
  const serverError = findServerError(rehearsal);
  if (serverError !== null) throw serverError;

  await writes?.log.rows.readPending();
  const requests = writes?.log.requests.slice(earlierWrites) ?? [];
  const run: TrialRun = {
    planned,
    observation,
    requests,
    endedAt: performance.now(),
    hasKeptConnection: false,
    check: null,
    wait: 'pending',
    owed: null,
    repetition: null,
  };
  rehearsal.runsSinceStart.push(run);
  if (isFault(planned)) await settleDuringFault(rehearsal, run);
  run.hasKeptConnection = rehearsal.heldFault?.hasOpenConnection() ?? false;
  return run;
}

/** Releasing a black hole closes the silent connections. The trial fails if that breaks the application. */
async function checkAfterBlackHole(rehearsal: Rehearsal, run: TrialRun): Promise<void> {
  const { application, launcher, limitMs, signal } = rehearsal;
  await pause(closingMs, signal);
  let found = await application.checkHealth();
  // An application may go on answering while it shuts down, or until a timer notices the closed connection.
  if (found.health === 'working' && run.hasKeptConnection && launcher !== null) {
    rehearsal.print(`waiting ${formatSeconds(limitMs)} to see whether the application survives the closed connections`);
    await waitUntil(() => application.hasExited(), { intervalMs, timeoutMs: limitMs, signal });
    found = await application.checkHealth();
  }
  if (found.health === 'working') return;
  // The restart comes first, because it records missing work only for a trial that has not failed yet.
  await restart(rehearsal);
  run.observation = { ...run.observation, ...found, recoveryMs: null };
}

/** Leaves the application working, so that the next trial is not blamed for this one. @throws StackError `precondition` */
async function recover(rehearsal: Rehearsal, run: TrialRun): Promise<void> {
  const { planned, observation, requests } = run;
  const { application, path, writes } = rehearsal;
  if (observation.health !== 'working') return restart(rehearsal);
  if (planned.subject.kind === 'blackhole') return checkAfterBlackHole(rehearsal, run);

  const last = requests.at(-1);
  if (path === null || writes === null || last === undefined || isFault(planned)) return;
  // The last request checked the recovery and met no cut, so it should have made the usual writes.
  const { result } = path.expectation.compareStatements(last, { isAcknowledged: true });
  if (result === 'dropped' || result === 'repeated') {
    // Only a fresh process shows whether the cut has broken this write, or whether clean requests differ in it.
    await settle(rehearsal, [run]);
    run.observation = { ...observation, ...application.preferExit(observation), isRestarted: true };
    if (!isDecided(rehearsal, run)) await verify(rehearsal, run);
    if (await learnAfterRestart(rehearsal)) return;
    run.observation = {
      ...observation,
      health: 'stalled',
      why: 'new writes are acknowledged, but stored only in part',
    };
    throw lastingDamageError();
  }
  // The last request can be a clean sample if it is the only one after the cut, and had no damage to repair.
  const isOnlyOneAfterCut = requests.length === 2;
  if (!isOnlyOneAfterCut || showsDamage(rehearsal, run)) return;
  if (path.expectation.holdsRetry(last, findCutRequest(run)?.cut ?? null)) return;
  if (path.expectation.isComplete(last)) path.expectation.addSample(last);
}

/**
 * Sends clean requests, adds them to the samples, and returns whether any was usable. Damage can outlast a restart, as a
 * lock in a table does. A request that lacks a write therefore counts as clean only between two that have it, or if the
 * application may have stopped making that write by itself.
 */
async function learnFromCleanWrites(rehearsal: Rehearsal, { isRestarted = false } = {}): Promise<boolean> {
  const { path, writes, limitMs, signal } = rehearsal;
  if (path === null || writes === null) return false;
  const { expectation } = path;
  let incomplete: TracedRequest[] = [];
  let learned = 0;
  while (learned < furtherCleanWrites && incomplete.length < maxIncompleteWrites) {
    const request = await sendCleanWrite(writes);
    await expectation.waitForWork(request, signal, limitMs);
    if (expectation.lacksWrite(request)) {
      incomplete.push(request);
      continue;
    }
    const samples = learned === 0 ? [request] : [...incomplete, request];
    for (const sample of samples) expectation.addSample(sample);
    learned += samples.length;
    incomplete = [];
  }
  const hasWriteStopped = incomplete.length > 0 && (isRestarted || learned > 0);
  const { requests } = writes.log;
  if (!hasWriteStopped || !expectation.mayHaveStoppedByDesign(incomplete, requests)) return learned > 0;

  // The write has stopped for good, but a lock file that a trial left would look the same. So the write is reported if
  // it stopped at a trial. The trials go on, since they may still prove other damage.
  for (const write of new Set(incomplete.flatMap((request) => expectation.listAbsentWrites(request)))) {
    const lastWithWrite = requests.findLastIndex((request) => !expectation.listAbsentWrites(request).includes(write));
    const aroundStop = requests.slice(lastWithWrite, lastWithWrite + 2);
    const isAtTrial = aroundStop.some((request) => isDisturbed(rehearsal, request));
    if (isAtTrial) rehearsal.endedWrites.push(write);
  }
  for (const sample of incomplete) expectation.addSample(sample);
  return true;
}

/** Whether the request met a trial's cut or fault, or checked the recovery from it. */
function isDisturbed({ runs, replacedRuns }: Rehearsal, request: TracedRequest): boolean {
  const all = [...runs, ...replacedRuns].flatMap((run) => [run.requests, run.repetition?.requests ?? []]);
  // A fault's run begins with clean requests, the last of which has `precedesFault`. In other runs, all requests count.
  return all.some((requests) => requests.indexOf(request) > requests.findIndex(({ precedesFault }) => precedesFault));
}

async function learnAfterRestart(rehearsal: Rehearsal): Promise<boolean> {
  await restart(rehearsal);
  return learnFromCleanWrites(rehearsal, { isRestarted: true });
}

const findWriteId = (run: TrialRun): string => (findCutRequest(run) ?? run.requests.at(-1))?.id ?? '';

/**
 * Runs the user's checks for a trial. With `mayBeLate`, a failing check is repeated while late writes may still arrive.
 * A new result replaces only a pass, so that a failure is never forgotten.
 */
async function verify(rehearsal: Rehearsal, run: TrialRun, { mayBeLate = false } = {}): Promise<void> {
  const waitMs = mayBeLate ? findLateWaitMs(rehearsal) : 0;
  const check = (await rehearsal.verifyData?.(findWriteId(run), waitMs)) ?? null;
  if (run.check === null || (run.check.result === 'passed' && check?.result !== 'skipped')) run.check = check;
}

/** Runs the trial again, in place of its current run. A failed check is kept, as later checks skip old damage. */
async function replaceRun(rehearsal: Rehearsal, previous: TrialRun): Promise<TrialRun> {
  const { runs, replacedRuns } = rehearsal;
  replacedRuns.push(previous);
  const run = await runTrial(rehearsal, previous.planned);
  run.repetition = previous.repetition;
  if (previous.check?.result === 'failed') run.check = previous.check;
  runs[runs.indexOf(previous)] = run;
  return run;
}

/** Runs the trial again in a process of its own, and waits for its late work. */
async function runAlone(rehearsal: Rehearsal, previous: TrialRun): Promise<TrialRun> {
  const { application, runsSinceStart, isolated, signal } = rehearsal;
  const { planned } = previous;
  if (runsSinceStart.length > 0) await restart(rehearsal);
  isolated.add(planned);
  const run = await replaceRun(rehearsal, previous);
  await concludeTrial(rehearsal, run);
  // If `concludeTrial` has restarted the application, there is no late work left to wait for.
  if (!runsSinceStart.includes(run)) return run;

  await settle(rehearsal, [run]);
  // `settle` does not wait for a trial that has failed already.
  if (mayWriteLate(rehearsal, run)) {
    const timeoutMs = Math.max(0, run.endedAt + findLateWaitMs(rehearsal) - performance.now());
    await waitUntil(() => application.hasExited(), { intervalMs, timeoutMs, signal });
  }
  await recordLateExit(rehearsal);
  return run;
}

/**
 * Finds the trial that made the application exit. The suspects are the last of the trials that ran in that process, and
 * those that may write late. Each runs alone until the application exits. If it never does, all stay suspected.
 */
async function explainExit(rehearsal: Rehearsal, exit: Health, runsInProcess: readonly TrialRun[]): Promise<void> {
  const { runs, isolated, print } = rehearsal;
  const last = runsInProcess.at(-1) ?? runs.at(-1);
  const planned = [last, ...runsInProcess.filter((run) => mayWriteLate(rehearsal, run))].map((run) => run?.planned);
  const listSuspects = (): TrialRun[] => runs.filter((run) => planned.includes(run.planned));

  for (const suspect of listSuspects().toSorted((a, b) => b.endedAt - a.endedAt)) {
    if (isolated.has(suspect.planned) && suspect.observation.health === 'working') continue;
    print(`  repeating ${suspect.planned.subject.id} alone, to see whether it makes the application exit`);
    const { observation } = await runAlone(rehearsal, suspect);
    if (observation.health === 'exited') return;
  }
  for (const suspect of listSuspects().filter(({ observation }) => observation.health === 'working'))
    suspect.observation = { ...suspect.observation, ...exit, health: 'working', isSuspected: true };
}

/**
 * If the application has exited since the last trial ended, restarts it and finds the trial to blame. Returns whether
 * it had exited.
 */
export async function recordLateExit(rehearsal: Rehearsal): Promise<boolean> {
  const { application, runs } = rehearsal;
  if (runs.length === 0 || !application.hasExited()) return false;
  const exit = application.preferExit({ health: 'working', why: null });
  const runsInProcess = [...rehearsal.runsSinceStart];
  const onlyTrial = runsInProcess.length === 1 ? runsInProcess[0]?.planned : undefined;
  const cause = runs.find(({ planned }) => planned === onlyTrial);
  if (cause !== undefined) cause.observation = { ...cause.observation, ...exit };
  await restart(rehearsal);
  if (cause === undefined) await explainExit(rehearsal, exit, runsInProcess);
  return true;
}

/** Repeats the user's checks, because a late write may have broken data that was correct straight after its trial. */
async function verifyAgain(rehearsal: Rehearsal, runs: readonly TrialRun[]): Promise<void> {
  const suspects = runs.filter((run) => mayWriteLate(rehearsal, run));
  const last = suspects.at(-1);
  if (last === undefined) return;
  if (suspects.length === 1 || hasIdPlaceholder({ command: rehearsal.verify ?? '' })) {
    for (const run of suspects) await verify(rehearsal, run);
    return;
  }

  // A check of all data cannot tell whose write has broken it.
  const waitMs = 0;
  const check = await rehearsal.verifyData?.(findWriteId(last), waitMs);
  if (check?.result !== 'failed' && check?.result !== 'unknown') return;
  const result = check.result === 'failed' ? 'shared' : 'unknown';
  for (const run of suspects) if (run.check?.result !== 'failed') run.check = { ...check, result };
}

const showsDamage = (rehearsal: Rehearsal, run: TrialRun): boolean => isDamaged(compareRun(rehearsal, run));

function groupDamagedRuns(rehearsal: Rehearsal, runs: readonly TrialRun[]): TrialRun[][] {
  const damaged = runs.filter((run) => run.observation.health === 'working' && showsDamage(rehearsal, run));
  return groupByDamage(damaged, (run) => compareRun(rehearsal, run));
}

/** Repeats the first trial of each group, and returns these second runs. */
async function repeatGroups(rehearsal: Rehearsal, groups: readonly (readonly TrialRun[])[]): Promise<TrialRun[]> {
  const repetitions: TrialRun[] = [];
  for (const [index, group] of groups.entries()) {
    const planned = group[0]?.planned;
    if (planned === undefined) continue;
    rehearsal.print(`  confirming ${index + 1}/${groups.length}  ${planned.subject.id}`);
    const repetition = await runTrial(rehearsal, planned);
    for (const run of group) run.repetition = repetition;
    repetitions.push(repetition);
    await recover(rehearsal, repetition);
  }
  return repetitions;
}

/**
 * Repeats the other trials of each group whose first trial showed no damage in its second run. That trial's damage may
 * have been chance, which must not hide theirs.
 */
function repeatUnconfirmed(rehearsal: Rehearsal, groups: readonly (readonly TrialRun[])[]): Promise<TrialRun[]> {
  const others = groups.flatMap((group) => group.slice(1));
  const unconfirmed = others.filter(({ repetition }) => repetition !== null && !showsDamage(rehearsal, repetition));
  return repeatGroups(rehearsal, groupDamagedRuns(rehearsal, unconfirmed));
}

/** Repeats a stalled cut in a new process, because a worker may stall only after several cuts, and not with `--only`. */
async function confirmStall(rehearsal: Rehearsal, runs: readonly TrialRun[]): Promise<void> {
  const stalled = runs.find(({ planned, observation }) => planned.point && observation.health === 'stalled');
  if (stalled === undefined || stalled === runs[0]) return;
  await restart(rehearsal);
  await repeatGroups(rehearsal, [[stalled]]);
}

/** Gives the repetitions what the first runs had: time for their late writes, and a restart. */
async function settleRepetitions(rehearsal: Rehearsal, repetitions: readonly TrialRun[]): Promise<void> {
  const { application, signal } = rehearsal;
  const isOver = (): boolean => application.hasExited() || repetitions.every((run) => showsDamage(rehearsal, run));
  await waitUntil(isOver, { intervalMs, timeoutMs: findLateWaitMs(rehearsal), signal });
  await recordLateExit(rehearsal);
  if (needsClosingRestart(rehearsal)) await restart(rehearsal);
}

/** Learns from more clean requests, and then repeats one trial of each group with the same damage. */
async function confirmDamage(rehearsal: Rehearsal, runs: readonly TrialRun[]): Promise<void> {
  // More clean samples may settle an `unknown`: with few, a value that was the same by chance looks like a constant.
  const isUnclear = runs.some((run) => compareRun(rehearsal, run)?.result === 'unknown');
  if (!isUnclear && groupDamagedRuns(rehearsal, runs).length === 0) return;
  if (!(await learnFromCleanWrites(rehearsal))) await learnAfterRestart(rehearsal);

  const groups = groupDamagedRuns(rehearsal, runs);
  const repetitions = await repeatGroups(rehearsal, groups);
  await settleRepetitions(rehearsal, repetitions);
  repetitions.push(...(await repeatUnconfirmed(rehearsal, groups)));
  await settleRepetitions(rehearsal, repetitions.slice(groups.length));
  // The checks must know of this damage, or they would blame it on the next trial.
  const last = repetitions.at(-1);
  if (last !== undefined) await verify(rehearsal, last);
}

/** `trials` are all cuts, all faults or all races. `done` of them have run since `startedAt`. */
function printProgress(rehearsal: Rehearsal, trials: readonly PlannedTrial[], done: number, startedAt: number): void {
  const { runs, plannedCount, print } = rehearsal;
  const subject = trials[done]?.subject;
  const parts = [`${runs.length + 1}/${plannedCount}`, subject?.id, clip(subject ? nameStatement(subject) : '', 40)];
  if (done > 0) {
    const left = trials.length - done;
    const groups = groupDamagedRuns(rehearsal, runs.slice(-done)).length;
    // Each group is confirmed once, after some clean requests, and the trials to come will add groups.
    const confirmations = groups === 0 ? 0 : (groups * trials.length) / done + furtherCleanWrites / 2;
    const trialsMs = ((performance.now() - startedAt) / done) * (left + confirmations);
    const settleMs = rehearsal.path?.expectation.timing.hasWorker && subject?.kind !== 'race' ? rehearsal.settleMs : 0;
    const laterTrials = plannedCount - runs.length - left;
    const areFaultsLeft = laterTrials > 0 && !trials.some(isFault);
    const laterMs = usualFaultMs * laterTrials + (areFaultsLeft ? settleMs : 0);
    parts.push(`(about ${formatElapsed(trialsMs + settleMs + laterMs)} left)`);
  }
  print(`  ${parts.filter(Boolean).join('  ')}`);
}

/**
 * Whether a broken application must be restarted. After the last fault, that is worth its time only for a read, a check,
 * a repetition, or an earlier fault's late writes.
 */
function needsApplication(rehearsal: Rehearsal): boolean {
  const { runs, plannedCount, writes, verifyData } = rehearsal;
  const faults = runs.filter(({ planned }) => isFault(planned));
  const isAfterLastFault = runs.length >= plannedCount && faults.length > 0;
  if (!isAfterLastFault || writes?.hasRead || verifyData !== null) return true;
  const awaitsWorker = (run: TrialRun): boolean =>
    run.wait !== 'over' && mayWriteLate(rehearsal, run) && !isDecided(rehearsal, run);
  return needsClosingRestart(rehearsal) || faults.some((run) => showsDamage(rehearsal, run) || awaitsWorker(run));
}

/** Gets the application working again, reads the trial's writes back, and runs the user's checks. */
async function concludeTrial(rehearsal: Rehearsal, run: TrialRun): Promise<void> {
  await recover(rehearsal, run);
  if (run.planned.subject.kind === 'race') return rehearsal.onTrialEnded();
  // If a fault's wait is over, its requests have been read back already.
  const isRead = isFault(run.planned) && run.wait === 'over';
  if (!isRead) await rehearsal.writes?.readBack(listIds(run.requests));
  await verify(rehearsal, run, { mayBeLate: mayWriteLate(rehearsal, run) });
  rehearsal.onTrialEnded();
}

/** Concludes a trial that may have shared its process with others, whose late work may be the cause of an exit. */
async function concludeSharedTrial(rehearsal: Rehearsal, run: TrialRun): Promise<void> {
  const runsInProcess = [...rehearsal.runsSinceStart];
  await concludeTrial(rehearsal, run);
  const { health, why, output = [] } = run.observation;
  if (health === 'exited' && runsInProcess.length > 1)
    await explainExit(rehearsal, { health, why, output }, runsInProcess);
}

/**
 * Waits for the late writes of the trials from index `first` on. If a restart that another trial caused has ended a
 * trial's wait, its result means nothing. It then runs a second time and, if that happens again, alone in a new
 * process. That is quicker than a whole wait after each trial.
 */
async function settleTrials(rehearsal: Rehearsal, first: number): Promise<void> {
  const { runs, replacedRuns, isolated, print } = rehearsal;
  function needsAnotherRun(run: TrialRun): boolean {
    const isOpen = run.wait === 'interrupted' && !isDecided(rehearsal, run) && run.check?.result !== 'failed';
    return isOpen && !isolated.has(run.planned);
  }

  do {
    for (const interrupted of runs.slice(first).filter(needsAnotherRun)) {
      await recordLateExit(rehearsal);
      // The search for the cause of an exit may have repeated it meanwhile.
      if (!runs.includes(interrupted)) continue;
      const { planned } = interrupted;
      print(`  repeating ${planned.subject.id}, because a restart ended its wait`);
      if (replacedRuns.some((run) => run.planned === planned)) await runAlone(rehearsal, interrupted);
      else await concludeSharedTrial(rehearsal, await replaceRun(rehearsal, interrupted));
    }
    await settle(rehearsal, runs.slice(first));
    await recordLateExit(rehearsal);
  } while (runs.slice(first).some(needsAnotherRun));
}

/**
 * Runs either the cuts or the faults. They run apart, because a fault may end in a restart, which must not cancel the
 * late retry of a cut.
 */
export async function runTrials(rehearsal: Rehearsal, trials: readonly PlannedTrial[]): Promise<void> {
  const first = rehearsal.runs.length;
  const startedAt = performance.now();
  for (const [index, planned] of trials.entries()) {
    printProgress(rehearsal, trials, index, startedAt);
    await recordLateExit(rehearsal);
    const run = await runTrial(rehearsal, planned);
    rehearsal.runs.push(run);
    const { health } = run.observation;
    // An exit is certainly this trial's only if no other trial has run in the process.
    const isOwnFailure = health === 'exited' ? rehearsal.runsSinceStart.length === 1 : health !== 'working';
    if (isOwnFailure && !needsApplication(rehearsal)) return rehearsal.onTrialEnded();
    await concludeSharedTrial(rehearsal, run);
  }

  await settleTrials(rehearsal, first);
  const runs = rehearsal.runs.slice(first);
  await verifyAgain(rehearsal, runs);
  // At its start, an application may repeat finished work. Test that even if no trial has caused a restart.
  if (needsClosingRestart(rehearsal)) {
    await restart(rehearsal);
    await verifyAgain(rehearsal, runs);
  }
  await confirmDamage(rehearsal, runs);
  await confirmStall(rehearsal, runs);
}

export async function runRaces(rehearsal: Rehearsal, trials: readonly PlannedTrial[]): Promise<void> {
  const context = findCutContext(rehearsal);
  if (context === null || trials.length === 0) return;
  rehearsal.print('learning what the request stores if it is sent twice in sequence');
  await learnPairs(context, cleanPairs);

  const startedAt = performance.now();
  for (const [index, planned] of trials.entries()) {
    printProgress(rehearsal, trials, index, startedAt);
    const run = await runTrial(rehearsal, planned);
    rehearsal.runs.push(run);
    await concludeSharedTrial(rehearsal, run);
  }

  const runs = rehearsal.runs.slice(-trials.length);
  if (groupDamagedRuns(rehearsal, runs).length > 0) await learnPairs(context, furtherCleanWrites);
  const groups = groupDamagedRuns(rehearsal, runs);
  await repeatGroups(rehearsal, groups);
  await repeatUnconfirmed(rehearsal, groups);
}
