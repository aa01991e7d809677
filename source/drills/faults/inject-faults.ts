import { setTimeout as sleep } from 'node:timers/promises';
import { StackError, toProblem } from '../../base/errors.ts';
import type { MemberAccess } from '../../model/access.ts';
import type { StackState } from '../../model/view.ts';
import type { ContainerEventType } from '../../platform/container.ts';
import type { Platform } from '../../platform/platform.ts';
import { watchdogDelayMs } from '../../systems/kit/drills/durations.ts';
import { formatFault } from '../../systems/kit/drills/fault-kinds.ts';
import type { DrillContext, DrillPlan, DrillTarget, Fault, Ledger } from '../../systems/kit/drills/types.ts';
import { epochToMonotonicMs, type InjectionEventWatch, watchInjectionEvents } from '../injection-time.ts';
import type { DrillSafetyNet } from '../journal/safety-net.ts';
import type { DrillRecorder } from '../recorder.ts';
import { canCauseSplitBrain, leaderOf } from '../recovery.ts';
import { bindRequestFaults, findRequestFault } from '../request-faults.ts';
import { faultedHostOf } from './fault-host.ts';
import { needsNettoolsImage } from './fault-network.ts';
import { type PreparedFault, prepareFault } from './faults.ts';

type InjectionOptions = {
  readonly plan: DrillPlan;
  readonly context: DrillContext;
  readonly access: readonly MemberAccess[];
  readonly ledgers: readonly Ledger[];
  readonly safety: DrillSafetyNet;
  readonly recorder: DrillRecorder;
  readonly stackState: StackState;
  readonly signal: AbortSignal;
};

const targetedFaultsOf = ({ breaks }: DrillPlan) =>
  breaks.flatMap(({ fault, targets, afterMs = 0 }) => targets.map((target) => ({ fault, target, afterMs })));

/** Prepares all faults of the plan without changing anything. @throws StackError `precondition` if one is impossible */
export async function prepareInjections(
  options: Pick<InjectionOptions, 'plan' | 'context' | 'access' | 'recorder' | 'stackState'>,
): Promise<readonly PlannedInjection[]> {
  const { plan, context, access, recorder, stackState } = options;
  const { engine, project } = context;
  // A fault on a host is injected only once, however many of its members are targets.
  const distinct = new Map(targetedFaultsOf(plan).map((item) => [faultedHostOf(item.fault) ?? item, item]));
  const requests = bindRequestFaults({ engine, access, stackState, note: recorder.note });
  const targetIds = targetedFaultsOf(plan).map(({ target }) => target.containerId);
  const faultContext = { engine, project, access, requests, targetIds, maxMs: watchdogDelayMs(plan) };
  const prepared: PlannedInjection[] = [];
  for (const { fault, target, afterMs } of distinct.values()) {
    const ready = await prepareFault(fault, target, faultContext);
    prepared.push({
      ...ready,
      fault,
      target,
      afterMs,
      what: `${formatFault(fault)}: ${faultedHostOf(fault) ?? target.name}`,
    });
  }
  return prepared;
}

/**
 * Injects all faults of the plan, writing each to the journal first. `hasUndo` is true if there is something to undo.
 * @throws StackError after undoing as much as possible; faults that could not be undone stay in the journal
 */
export async function injectFaults(
  options: InjectionOptions,
): Promise<{ readonly hasUndo: boolean; readonly injectedAt: number }> {
  const { plan, context, ledgers, safety, recorder, stackState, signal } = options;
  const targetedFaults = targetedFaultsOf(plan);
  // Each engine timestamps its faults with its own clock.
  const watches = new Map<Platform, InjectionEventWatch>();
  const injectionWatchFor = ({ containerId }: DrillTarget): InjectionEventWatch => {
    const engine = context.engine.hosts?.of(containerId) ?? context.engine;
    const watch = watches.get(engine) ?? watchInjectionEvents(engine);
    watches.set(engine, watch);
    return watch;
  };
  const journalFault = ({ what, undo }: PlannedInjection) =>
    undo.length === 0 ? null : safety.recordFault(what, undo, watchdogDelayMs(plan));
  let unanswered = false;
  try {
    await Promise.all(targetedFaults.map(({ target }) => injectionWatchFor(target).ready));
    const prepared = await prepareInjections(options);
    // Journal all immediate faults first. A delayed fault is journaled only when it is due, because healing assumes
    // that a fault takes effect shortly after its entry was written.
    for (const planned of prepared) if (planned.afterMs === 0) await journalFault(planned);
    signal.throwIfAborted();
    for (const { fault, target } of targetedFaults) keepWritingToOldPrimary(ledgers, fault, target, stackState);
    const times: number[] = [];
    const failures: unknown[] = [];
    const giveUp = new AbortController();
    const abortSignal = AbortSignal.any([signal, giveUp.signal]);
    const injected = prepared.map(async (planned) => {
      try {
        if (planned.afterMs > 0) {
          await sleep(planned.afterMs, undefined, { signal: abortSignal });
          await journalFault(planned);
          abortSignal.throwIfAborted();
        }
        const { at, done } = await inject(planned, injectionWatchFor(planned.target), recorder, context.engine);
        times.push(at);
        recorder.injected(Math.min(...times));
        await done;
      } catch (error) {
        failures.push(error);
        giveUp.abort();
      }
    });
    // Wait for all injections: one in progress cannot be undone, and a graceful stop can take arbitrarily long.
    await Promise.all(injected);
    unanswered = failures.some(isUnanswered);
    if (failures.length > 0) throw failures[0];
    return { hasUndo: prepared.some(({ undo }) => undo.length > 0), injectedAt: Math.min(...times) };
  } catch (error) {
    await safety.heal({ unanswered }).catch((reason: unknown) => recorder.note('paws-top', toProblem(reason).message));
    throw error;
  } finally {
    for (const watch of watches.values()) watch.close();
  }
}

/** True if the request got no response, so it may still take effect. */
const isUnanswered = (error: unknown): boolean =>
  error instanceof StackError && ['timeout', 'closed', 'no-engine'].includes(error.kind);

type PlannedInjection = PreparedFault & {
  readonly fault: Fault;
  readonly target: DrillTarget;
  readonly afterMs: number;
  readonly what: string;
};

/** Injects one fault. `at` is when it took effect, in monotonic ms. `done` settles when the call returns. */
async function inject(
  { inject, fault, target, what }: PlannedInjection,
  injections: InjectionEventWatch,
  { note }: DrillRecorder,
  { orchestrator }: Platform,
): Promise<{ readonly at: number; readonly done: Promise<unknown> }> {
  const requestedAt = performance.now();
  const since = Date.now();
  const done = inject();
  done.catch(() => {}); // the caller awaits `done`
  const request = findRequestFault(fault.kind)?.request;
  // The clocks of an orchestrator's nodes are unknown, so their timestamps are not used.
  if (request !== undefined && (request.timestampClock === undefined || orchestrator !== undefined)) {
    note('paws-top', what, requestedAt);
    return { at: requestedAt, done };
  }
  if (orchestrator !== undefined) {
    const { at: epochMs, confirmed = done } = await done;
    const at = epochToMonotonicMs(epochMs);
    note('k8s', what, at);
    return { at, done: confirmed };
  }
  // A graceful stop can take arbitrarily long, but the engine emits an event as soon as it begins.
  const names = eventNames[fault.kind];
  const event = names === undefined ? null : injections.timeOf(target.containerId, names, since, eventWaitMs);
  const eventAt = await Promise.race([event, done.then(never)]);
  const usesEngineClock = eventAt !== null || needsNettoolsImage(fault) || request?.timestampClock === 'engine';
  const at = epochToMonotonicMs(eventAt ?? (await done).at, usesEngineClock ? injections.skewMs() : 0);
  note(eventAt === null ? 'paws-top' : 'docker', what, at);
  return { at, done };
}
const never = (): Promise<never> => new Promise(() => {});

/** Keeps writing to the old primary, whatever role it reports, if the fault may leave it unaware of the failover. */
function keepWritingToOldPrimary(ledgers: readonly Ledger[], fault: Fault, target: DrillTarget, state: StackState) {
  if (!canCauseSplitBrain(fault)) return;
  const ledger = ledgers.find(({ system }) => system === target.system);
  if (ledger !== undefined && leaderOf(state.report, ledger.system) === target.name) ledger.forceWrites(target.name);
}

/** The engine events emitted for each fault that the engine itself performs. Other faults have no entry. */
const eventNames: Partial<Record<Fault['kind'], readonly ContainerEventType[]>> = {
  kill: ['signalled', 'exited'],
  stop: ['signalled', 'stopped', 'exited'],
  restart: ['signalled', 'restarted', 'exited'],
  pause: ['paused'],
  isolate: ['network-disconnected'],
};
const eventWaitMs = 3_000;
