/** Injects a plan's faults. Each is prepared, and its undo is journaled, before anything is changed. */
import { setTimeout as sleep } from 'node:timers/promises';
import { ignoreError } from '../../base/debug.ts';
import { StackError, toProblem } from '../../base/errors.ts';
import type { MemberAccess } from '../../model/access.ts';
import type { Ledger } from '../../model/drills/ledger.ts';
import type { StackState } from '../../model/view.ts';
import { helperNotStartedCode, type PreparedFault } from '../../platform/faults/injector.ts';
import { watchdogDelayMs } from '../../systems/contract/drills/durations.ts';
import { faultedHostOf, formatFault, imitatesFailover } from '../../systems/contract/drills/fault-kinds.ts';
import type { DrillContext, DrillPlan, DrillTarget, Fault, UndoStep } from '../../systems/contract/drills/types.ts';
import { systemByName } from '../../systems/systems.ts';
import { drillSupportBySystem } from '../drill-support.ts';
import type { ConnectionHabits } from '../imitation/connection-habits.ts';
import { listOpenConnections, requireOpenConnections } from '../imitation/single-server.ts';
import { type DrillRecorder, epochToMonotonicMs } from '../observe/recorder.ts';
import { canCauseSplitBrain, leaderOf } from '../observe/recovery.ts';
import type { DrillSafetyNet } from '../run/safety-net.ts';
import { type FaultContext, prepareFault } from './faults.ts';
import { prepareRequestFault } from './request-faults.ts';

type InjectionOptions = {
  readonly plan: DrillPlan;
  readonly context: DrillContext;
  readonly access: readonly MemberAccess[];
  readonly ledgers: readonly Ledger[];
  readonly safety: DrillSafetyNet;
  readonly recorder: DrillRecorder;
  readonly stackState: StackState;
  /** Set by a drill, which refuses an imitated failover without connections itself, in `observeConnectionHabits`. */
  readonly observesConnections?: true;
  readonly habits?: ConnectionHabits | undefined;
  readonly signal: AbortSignal;
};

type PreparationOptions = Pick<
  InjectionOptions,
  'plan' | 'context' | 'access' | 'recorder' | 'stackState' | 'observesConnections' | 'habits'
>;

type PlannedInjection = PreparedFault<UndoStep> & { readonly afterMs: number; readonly what: string };

const listTargetedFaults = ({ breaks }: DrillPlan) =>
  breaks.flatMap(({ fault, targets, afterMs = 0 }) => targets.map((target) => ({ fault, target, afterMs })));

/** Finds the open connections on which an imitated failover acts. Without any it has no effect, so two checks refuse it. */
async function findAffectedConnections(fault: Fault, target: DrillTarget, options: PreparationOptions) {
  // The first check is `requireOpenConnections`, which throws here. It is for `break`; a drill has a check of its own.
  const listConnections = options.observesConnections ? listOpenConnections : requireOpenConnections;
  const connections = await listConnections(fault, target, options.access);
  // The second is in a blackhole's script, which fails during the injection if it finds no connection. `mayBeNone` turns
  // it off for a server whose applications connect for each request, where having none is normal.
  const mayBeNone = options.habits?.withoutPool.includes(target.name) === true;
  return { ...connections, mayBeNone };
}

/**
 * Prepares all faults of the plan without changing anything. `released` aborts when they are not needed any more. With
 * `waitSignal`, the platform may wait for an obstacle to pass, until that signal aborts.
 */
async function prepareInjections(
  options: PreparationOptions,
  released: AbortSignal,
  waitSignal?: AbortSignal,
): Promise<PlannedInjection[]> {
  const { plan, context, access, recorder, stackState } = options;
  const { platform, project } = context;
  const targeted = listTargetedFaults(plan);
  const withData = targeted.filter(({ target }) => systemByName(target.system)?.data !== undefined);
  const faultContext: FaultContext = {
    platform,
    project,
    access,
    hostTargets: targeted.map(({ target }) => target.containerId),
    dataTargets: withData.map(({ target }) => target.containerId),
    maxMs: watchdogDelayMs(plan),
    signal: released,
    ...(waitSignal && { waitSignal }),
    prepareRequest: (fault, target) =>
      prepareRequestFault(fault, target, { platform, access, stackState, note: recorder.note }),
  };

  // Deduplicate the faults on a host, so that each is injected once, however many of the host's members are targets.
  // A host has at most one: only `buildHostDrill` makes such faults, and it gives all members the same one, without delay.
  // Other faults are keyed by object identity, so none of them is dropped.
  const distinct = new Map(targeted.map((item) => [faultedHostOf(item.fault) ?? item, item]));
  const prepared: PlannedInjection[] = [];
  for (const { fault, target, afterMs } of distinct.values()) {
    const what = `${formatFault(fault)}: ${faultedHostOf(fault) ?? target.name}`;
    const findConnections = () => findAffectedConnections(fault, target, options);
    const { undo, inject } = await prepareFault(fault, target, { ...faultContext, findConnections });
    // Look again just before an imitated failover, because the connections may have closed since the preparation.
    const injectIfConnected: typeof inject = (interrupt) => findConnections().then(() => inject(interrupt));
    prepared.push({ undo, inject: imitatesFailover(fault) ? injectIfConnected : inject, afterMs, what });
  }
  return prepared;
}

/** Finds out whether the platform refuses a fault, for example by its security policy. @throws StackError `precondition` */
export async function checkFaults(options: PreparationOptions & Pick<InjectionOptions, 'signal'>): Promise<void> {
  const release = new AbortController();
  try {
    await prepareInjections(options, release.signal, options.signal);
  } catch (error) {
    const system = options.plan.breaks[0]?.targets[0]?.system ?? '';
    const alternative = drillSupportBySystem.get(system)?.unprivilegedDrill;
    const isRefusedByPolicy = error instanceof StackError && error.code === 'precondition.pod-security';
    if (!isRefusedByPolicy || alternative === undefined) throw error;
    throw new StackError(error.code, `${error.message}; the drill ${alternative.id} needs no privilege`);
  } finally {
    release.abort();
  }
}

/**
 * Injects all faults of the plan, writing each to the journal first. `hasUndo` is true if there is something to undo.
 * @throws StackError after undoing as much as possible; faults that could not be undone stay in the journal
 */
export async function injectFaults(
  options: InjectionOptions,
): Promise<{ readonly hasUndo: boolean; readonly injectedAt: number }> {
  const { plan, ledgers, safety, recorder, stackState, signal } = options;
  const release = new AbortController();
  let failures: readonly unknown[] = [];
  try {
    const prepared = await prepareInjections(options, release.signal);
    // Journal all immediate faults first. A delayed fault is journaled only when it is due, because healing assumes
    // that a fault takes effect shortly after its entry was written.
    const entryIds: EntryIds = new Map();
    for (const planned of prepared) if (planned.afterMs === 0) await journalFault(planned, entryIds, options);
    signal.throwIfAborted();

    for (const { fault, target } of listTargetedFaults(plan))
      keepWritingToOldPrimary(ledgers, fault, target, stackState);
    failures = await injectAll(prepared, entryIds, options);
    if (failures.length > 0) throw failures[0];
    const injectedAt = recorder.injectedAt() ?? performance.now();
    return { hasUndo: prepared.some(({ undo }) => undo.length > 0), injectedAt };
  } catch (error) {
    // An interrupted command may already have handed its work to a service such as systemd. With `unanswered`, healing
    // waits for a fault that takes effect late.
    const mayBeRunning = signal.aborted && failures.length > 0 && plan.commands !== undefined;
    const unanswered = mayBeRunning || failures.some(isUnanswered);
    // If no fault command succeeded, the same cause, such as a refused login, probably fails the undo command too. With
    // `wasNeverInjected`, healing tolerates that, provided that the fault's check finds nothing.
    const wasNeverInjected = recorder.injectedAt() === null && failures.every(isFailedCommand);
    await safety
      .heal({ unanswered, wasNeverInjected })
      .catch((reason: unknown) => recorder.note('paws-top', toProblem(reason).message));
    throw error;
  } finally {
    release.abort();
  }
}

type EntryIds = Map<PlannedInjection, string>;

async function journalFault(
  planned: PlannedInjection,
  entryIds: EntryIds,
  { plan, safety }: InjectionOptions,
): Promise<void> {
  const { what, undo } = planned;
  if (undo.length > 0) entryIds.set(planned, await safety.recordFault(what, undo, watchdogDelayMs(plan)));
}

/**
 * Injects each fault when it is due, and returns the errors. It waits for all: an injection in progress cannot be undone,
 * and a graceful stop can take arbitrarily long.
 */
async function injectAll(
  prepared: readonly PlannedInjection[],
  entryIds: EntryIds,
  options: InjectionOptions,
): Promise<unknown[]> {
  const { recorder, safety } = options;
  const giveUp = new AbortController();
  const signal = AbortSignal.any([options.signal, giveUp.signal]);
  const injectionTimes = new Map<PlannedInjection, number>();
  const publishEarliestTime = (): void =>
    recorder.injected(injectionTimes.size === 0 ? null : Math.min(...injectionTimes.values()));
  const failures: unknown[] = [];

  async function inject(planned: PlannedInjection): Promise<void> {
    if (planned.afterMs > 0) {
      await sleep(planned.afterMs, undefined, { signal });
      await journalFault(planned, entryIds, options);
      signal.throwIfAborted();
    }

    const { at: epochMs, source, confirmed } = await planned.inject(signal);
    const at = epochToMonotonicMs(epochMs);
    recorder.note(source, planned.what, at);
    injectionTimes.set(planned, at);
    publishEarliestTime();
    await confirmed;
  }

  const injections = prepared.map((planned) =>
    inject(planned).catch(async (error: unknown) => {
      // The injection time was recorded when the request was sent. Withdraw it if the request was refused.
      if (isRefused(error) && injectionTimes.delete(planned)) publishEarliestTime();
      failures.push(error);
      giveUp.abort();
      // If the helper container did not start, nothing was injected. Remove the entry, since its undo would fail too.
      const entryId = entryIds.get(planned);
      if (entryId !== undefined && isHelperMissing(error))
        await safety.removeEntry(entryId).catch(ignoreError('remove a journal entry'));
    }),
  );
  await Promise.all(injections);
  return failures;
}

const isRefused = (error: unknown): boolean => error instanceof StackError && error.kind === 'unauthorized';

const isHelperMissing = (error: unknown): boolean => error instanceof StackError && error.code === helperNotStartedCode;

const isFailedCommand = (error: unknown): boolean =>
  error instanceof StackError && error.code === 'rejected.command-failed';

/** True if the request got no response, so it may still take effect. */
const isUnanswered = (error: unknown): boolean =>
  error instanceof StackError && ['timeout', 'closed', 'no-engine'].includes(error.kind);

/** Keeps writing to the old primary, whatever role it reports, if the fault may leave it unaware of the failover. */
function keepWritingToOldPrimary(ledgers: readonly Ledger[], fault: Fault, target: DrillTarget, state: StackState) {
  if (!canCauseSplitBrain(fault)) return;
  const ledger = ledgers.find(({ system }) => system === target.system);
  if (ledger !== undefined && leaderOf(state.report, ledger.system) === target.name) ledger.forceWrites(target.name);
}
