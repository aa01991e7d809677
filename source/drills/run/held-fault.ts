/**
 * Holds a fault, as for `paws-top break`: injects it, keeps it in place while the caller works, and undoes it. Unlike a
 * drill, it sends no test writes and gives no verdict.
 */
import { type ErrorCode, StackError, toProblem } from '../../base/errors.ts';
import { pause, repeatUntil, retryOnce, waitUntil, whenAborted } from '../../base/wait.ts';
import { type Journal, openJournal } from '../../journal/journal.ts';
import { lockForFaults } from '../../journal/stack-lock.ts';
import type { DrillReason } from '../../model/drills/report.ts';
import type { StackState } from '../../model/view.ts';
import type { DrillMonitor, DrillPlan } from '../../systems/contract/drills/types.ts';
import { endsByItself } from '../file/drill-file.ts';
import { injectFaults } from '../inject/inject-faults.ts';
import { reasonTexts } from '../judge/reasons.ts';
import { createDrillRecorder, type DrillRecorder } from '../observe/recorder.ts';
import { trackRedundancy, waitForRedundancy } from '../observe/recovery.ts';
import { readPreInjectionFacts } from '../plan/facts.ts';
import { findStalePlanReasons, planDrill } from '../plan/plan.ts';
import { waitUntilReady } from '../plan/readiness.ts';
import type { DrillRunner, DrillRunnerOptions } from '../runner.ts';
import { createRunId, requireState } from './run.ts';
import { type DrillSafetyNet, startSafetyNet } from './safety-net.ts';

export type HoldOptions = DrillRunnerOptions & {
  readonly plan: DrillPlan;
  readonly runner: Pick<DrillRunner, 'refresh' | 'facts'>;
  readonly monitor: DrillMonitor;
  /** The fault is undone after this long. The watchdog's deadline and the platforms' own timers are later. */
  readonly maxMs: number;
  /** Receives warnings, and what was undone. */
  readonly print: (line: string) => void;
  /** Aborting gives up the injection or ends the fault, and shortens the wait for the recovery. */
  readonly signal: AbortSignal;
  /** Runs once the fault is confirmed. The fault is undone when this settles. */
  readonly whileHeld: (plan: DrillPlan) => Promise<unknown>;
  /** Called when the undo begins, which may be before `whileHeld` has settled. */
  readonly onUndo?: () => void;
};

type HoldSession = HoldOptions & {
  readonly journal: Journal;
  /** The prefix of this fault's journal entries. */
  readonly run: string;
  readonly recorder: DrillRecorder;
  /** Undoes the journaled fault on `heal`. Its watchdog process does so if paws-top dies. */
  readonly safety: DrillSafetyNet;
  readonly before: StackState;
};

const intervalMs = 500;
const lockWaitMs = 15_000;
/** How long to wait for the recovery after an interrupt. With the undo, it fits in the 15 s allowed for exiting. */
const recoveryAfterInterruptMs = 10_000;

/** Throws the reasons why a plan cannot run, if there are any. @throws StackError with the code of the first */
export function rejectIfBlocked(reasons: readonly DrillReason[]): void {
  const [first] = reasons;
  if (first === undefined) return;
  throw new StackError(first.code as ErrorCode, `cannot inject the fault: ${reasonTexts(reasons).join('; ')}`);
}

/**
 * Injects the plan's fault, holds it, undoes it, and waits until the stack has recovered.
 * @throws StackError if the fault is refused, ends early or is not undone, or if the stack does not recover
 */
export async function holdFault(options: HoldOptions): Promise<void> {
  const refusal = await options.context.findRefusal?.();
  if (refusal) rejectIfBlocked([refusal]);

  const unlock = await waitForLock(options);
  try {
    await injectAndHold(options);
  } finally {
    await unlock();
  }
}

/** Retries a busy lock, because the previous test's process may still be waiting for the stack to recover. */
async function waitForLock({ context, signal }: HoldOptions): Promise<() => unknown> {
  const tryToLock = () =>
    lockForFaults(context).catch((error: unknown) => {
      if (error instanceof StackError && error.code === 'precondition.busy') return error;
      throw error;
    });

  const wait = { intervalMs, timeoutMs: lockWaitMs, signal };
  const outcome = await repeatUntil(tryToLock, (result) => !(result instanceof StackError), wait);
  if (outcome instanceof StackError) throw outcome;
  return outcome;
}

async function injectAndHold(options: HoldOptions): Promise<void> {
  const { context, print, signal } = options;
  const injector = await context.platform.faults?.open();
  const kinds = options.plan.breaks.map(({ fault }) => fault.kind);
  await injector?.setUp?.(kinds, context.project, print);

  const { plan, before, access } = await planAgain(options);
  for (const line of [...(plan.warnings ?? []), ...(plan.commands ?? [])]) print(line);

  function note(_source: string, text: string, at?: number): void {
    // A note with a time, such as that of the injection itself, is meant for a drill's timeline, and is not printed.
    if (at === undefined) print(text);
  }

  const recorder = { ...createDrillRecorder(plan, () => {}), note };
  const run = createRunId('break', recorder.startedAt);
  const base = { ...options, plan, recorder, run, journal: openJournal(context) };
  const safety = await startSafetyNet(base);
  const session = { ...base, safety, before };

  signal.throwIfAborted();
  const { hasUndo, injectedAt } = await injectFaults({ ...session, access, ledgers: [], stackState: before });
  // An error during the hold is thrown only after the undo and the recovery.
  const [outcome] = await Promise.allSettled([waitWhileHeld(session, hasUndo)]);
  options.onUndo?.();
  const wasInPlace = await undoFault(session);
  await waitForRecovery(session, injectedAt);

  if (outcome.status === 'rejected') throw outcome.reason;
  if (hasUndo && !wasInPlace && lastsUntilUndone(options.plan)) throw endedEarlyError();
}

/** False for a fault that is over at once, such as a switchover, or that ends by itself, such as a restart. */
const lastsUntilUndone = ({ drill, breaks }: DrillPlan): boolean =>
  drill.hold !== 'none' && !breaks.some(({ fault }) => endsByItself(fault));

/** Plans again under the lock, so that the safety checks see any role or container that has changed meanwhile. */
async function planAgain({ plan: confirmed, runner, monitor, context, maxMs, signal }: HoldOptions) {
  await runner.refresh(false);
  const access = await context.discoverMembers();
  await monitor.refresh();

  // This process holds the lock, so no other drill counts as running.
  const facts = { ...runner.facts(), running: null };
  const matchesPlan = (state: StackState): boolean =>
    findStalePlanReasons(confirmed, planDrill(confirmed.drill, state, facts)).length === 0;
  // If the stack does not match the confirmed plan in time, plan on its latest state to find the reasons.
  const before = (await waitUntilReady({ monitor, plan: confirmed, signal }, matchesPlan)) ?? requireState(monitor);

  const lastFacts = await readPreInjectionFacts(confirmed, context, access);
  const plan = planDrill(confirmed.drill, before, { ...facts, ...lastFacts });
  rejectIfBlocked(findStalePlanReasons(confirmed, plan));
  return { plan: { ...plan, drill: { ...plan.drill, hold: { ms: maxMs } } }, before, access };
}

/** @throws StackError if the time is up, or if another process undoes the fault */
async function waitWhileHeld(session: HoldSession, isJournaled: boolean): Promise<void> {
  const { plan, journal, run, maxMs, print, signal, whileHeld } = session;
  const ended = new AbortController();
  const stopped = AbortSignal.any([ended.signal, signal]);

  async function isUndone(): Promise<boolean> {
    if (!isJournaled) return false;
    const { entries } = await journal.list();
    return !entries.some(({ id }) => id.startsWith(`${run}-`));
  }

  async function throwIfEndedEarly(): Promise<void> {
    const wasUndone = await waitUntil(isUndone, { intervalMs, timeoutMs: maxMs, signal: stopped });
    if (stopped.aborted) return;

    const message = `the fault reached its limit of ${maxMs / 1_000} s and was ended; raise --timeout to hold it longer`;
    const error = wasUndone ? endedEarlyError() : new StackError('timeout.fault-expired', message);
    print('the fault is ending early');
    throw error;
  }

  try {
    await Promise.race([whileHeld(plan), throwIfEndedEarly()]);
  } finally {
    ended.abort();
  }
}

function endedEarlyError(): StackError {
  const causes = 'by paws-top heal, the watchdog, the platform or another program';
  return new StackError('rejected.fault-ended-early', `the fault was ended early, ${causes}; run the test again`);
}

/** Returns whether there was still something to undo. */
async function undoFault({ safety }: HoldSession): Promise<boolean> {
  const wasJournaled = await retryOnce(() => safety.heal()).catch((cause: unknown) => {
    if (!(cause instanceof StackError)) throw cause;
    const message = `${toProblem(cause).message}; the watchdog keeps trying, run paws-top heal to check`;
    throw new StackError('rejected.undo-failed', message);
  });
  return wasJournaled && safety.hasUndoneFault();
}

async function waitForRecovery(session: HoldSession, injectedAt: number): Promise<void> {
  const { plan, monitor } = session;
  const systems = Object.keys(plan.drill.expects);
  const giveUp = new AbortController();
  void whenAborted(session.signal)
    .then(() => pause(recoveryAfterInterruptMs))
    .then(() => giveUp.abort());

  const redundancy = trackRedundancy(monitor, systems);
  // `waitForRedundancy` expects ledgers of test writes, but reads only their system names.
  const recovery = { ...session, injectedAt, ledgers: systems.map((system) => ({ system })), signal: giveUp.signal };
  const hasRecovered = await waitForRedundancy(recovery, redundancy).finally(redundancy.stop);
  if (hasRecovered) return;

  const reason = monitor.latest()?.report.verdict.reasons[0]?.text ?? 'a member is not back';
  const message = `the fault was undone, but the stack has not recovered (${reason}); see paws-top status`;
  throw new StackError('timeout.not-recovered', message);
}
