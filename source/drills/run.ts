import { join } from 'node:path';
import type { HealthCheckedApp } from '../base/app.ts';
import { errorCodeOf, fallbackOnStackError, toProblem } from '../base/errors.ts';
import { latencyMultiplier } from '../base/timeout-multiplier.ts';
import type { StackState } from '../model/view.ts';
import { stackStateDir, writeInStateDir } from '../platform/state-dir.ts';
import { watchdogDelayMs } from '../systems/kit/drills/durations.ts';
import type {
  DrillContext,
  DrillFacts,
  DrillPlan,
  DrillProgress,
  DrillReason,
  DrillReport,
} from '../systems/kit/drills/types.ts';
import { startAppProbe, waitForAppRecovery } from './app/probe.ts';
import { addRemediesToReport } from './app/remedies.ts';
import { addStrandedClientsToReport } from './app/stranded.ts';
import { readPreInjectionFacts } from './facts.ts';
import { openFailoverWatches } from './failover-watches.ts';
import { needsNettoolsImage } from './faults/fault-network.ts';
import { injectFaults, prepareInjections } from './faults/inject-faults.ts';
import type { Journal } from './journal/journal.ts';
import { journalLedgerCleanup, stopAndCleanLedgers } from './journal/ledger-cleanup.ts';
import { tryLock } from './journal/lock.ts';
import { type DrillSafetyNet, startSafetyNet } from './journal/safety-net.ts';
import { drillStoppedReason, joinSentences, reasonIf } from './judge.ts';
import { openLedgers } from './ledgers.ts';
import { watchForLostConnection } from './orchestrator/lost-connection.ts';
import { addServiceResults, openServiceWriters } from './orchestrator/service-writes.ts';
import { findStalePlanReasons, unmetPreconditionsOf } from './plan.ts';
import { writeStopDeadlineMs } from './prediction.ts';
import { createDrillRecorder, type DrillRecorder } from './recorder.ts';
import {
  readBackWrites,
  trackRedundancy,
  waitForRecentWrites,
  waitForRedundancy,
  waitForSteadyWrites,
  waitWhileFaultIsHeld,
} from './recovery.ts';
import { startHostLoadSampling } from './report/host-load.ts';
import { enforceDrillLimits } from './report/limits.ts';
import { buildAbortedReport, buildDrillReport, buildNotRunReport } from './report/results.ts';
import { trackTopology } from './report/topology-history.ts';
import { captureStateBeforeDrill } from './state-loss.ts';

export type DrillRunOptions = {
  readonly plan: DrillPlan;
  /** Rechecks for faults left by other processes; concurrent drills are detected by the lock instead. Never rejects. */
  readonly refreshFacts: () => Promise<void>;
  /** Plans the same drill against the current state, so that roles are up to date before any fault is injected. */
  readonly replan: (state: StackState, last: Partial<DrillFacts>) => DrillPlan;
  readonly context: DrillContext;
  readonly journal: Journal;
  /** The command line that starts this program as the watchdog. */
  readonly watchdogArgv: readonly string[];
  /** Builds the image that network faults need, unless it already exists. */
  readonly ensureNettools: (onStep: (text: string) => void) => Promise<void>;
  readonly perSecond: number;
  readonly apps: () => Promise<readonly HealthCheckedApp[]>;
  readonly onProgress: (progress: DrillProgress) => void;
  /** Aborting this signal heals the faults and ends the drill. */
  readonly signal: AbortSignal;
};

/** The timeout for one write attempt. It is similar to that of a typical client. */
const attemptTimeoutMs = 1_000;
const maxAttempts = 200_000;
/** How long to wait for a slow response before concluding that a member is unhealthy. */
const slowResponseMs = 2_000;

/**
 * Runs one drill: starts writes, injects the faults, measures, heals and reads the writes back. Faults are always
 * undone before this resolves. Never rejects; errors go into the report. Progress is emitted from the moment of the
 * call, so that no other operation assumes the stack is idle.
 */
export async function runDrill(options: DrillRunOptions): Promise<DrillReport> {
  const recorder = createDrillRecorder(options.plan, options.onProgress);
  recorder.enter('preparing', 'the preconditions to be checked');
  const opened: OpenResources = { unmeasured: [], close: [] };
  const identity = { plan: options.plan, stack: options.context.project, recorder };
  const report = await performDrill(options, recorder, opened).catch((error: unknown) =>
    buildNotRunReport(identity, [toAbortReason(error, options.signal)]),
  );
  const hostLoad = opened.load?.stop();
  opened.connection?.stop();
  for (const close of opened.close.reverse()) {
    try {
      await close();
    } catch (error) {
      recorder.note('paws-top', toProblem(error).message); // keep closing the remaining resources
    }
  }
  // All outputs, live and stored, get this same report; nothing may change the verdict after this point.
  const why = [report.why, ...opened.unmeasured].join(' ');
  const limited = enforceDrillLimits({ ...report, why }, options.plan.drill.limits);
  const judged = opened.connection?.discount(limited) ?? limited;
  const final = { ...judged, ...(hostLoad === undefined ? {} : { hostLoad }), timeline: recorder.timeline() };
  recorder.end(final);
  return final;
}

function toAbortReason(error: unknown, signal: AbortSignal): DrillReason {
  if (signal.aborted) return drillStoppedReason;
  const problem = toProblem(error);
  const { message, cause } = problem;
  const text = cause === null || message.includes(cause) ? message : `${message} (${cause})`;
  return { code: errorCodeOf(problem), text };
}

type OpenResources = {
  /** One sentence per proxy or Service that could not be measured, giving the reason. */
  readonly unmeasured: string[];
  connection?: ReturnType<typeof watchForLostConnection>;
  load?: ReturnType<typeof startHostLoadSampling>;
  readonly close: (() => unknown)[];
};

async function performDrill(options: DrillRunOptions, recorder: DrillRecorder, opened: OpenResources) {
  const { plan, replan, context, perSecond, signal } = options;
  const identity = { plan, stack: context.project, recorder };
  const notRun = (code: string, text: string) => buildNotRunReport(identity, [{ code, text }]);
  await options.refreshFacts();
  const folder = join(stackStateDir(context.env, context.project), 'drilling');
  const lock = await writeInStateDir(folder, () => tryLock(folder));
  if (!('release' in lock)) {
    const text = `process ${lock.heldBy.pid} is running a drill or changing the stack; wait for it to finish`;
    return notRun('precondition.busy', text);
  }
  opened.close.push(lock.release);
  // A drill that is already blocked must not write to the databases.
  if (plan.missing.length > 0) return buildNotRunReport(identity, unmetPreconditionsOf(plan));
  const { orchestrator } = context.engine;
  if (orchestrator === undefined && plan.breaks.some(({ fault }) => needsNettoolsImage(fault)))
    await options.ensureNettools((step) => recorder.enter('preparing', `the helper image (${step})`));
  recorder.enter('preparing', 'connections to the members');
  const run = `${plan.drill.id.replaceAll(/[^a-z0-9]/gi, '')}${recorder.startedAt.toString(36)}`.slice(-40);
  const access = await context.survey();
  const timeoutMs = Math.round(attemptTimeoutMs * latencyMultiplier());
  const ledgerOptions = { access, run, perSecond, timeoutMs, maxAttempts };
  const onClose = (close: () => unknown): void => void opened.close.push(close);
  const onUnmeasured = (text: string): void => {
    recorder.note('paws-top', text);
    opened.unmeasured.push(joinSentences([text]));
  };
  const ledgers = await openLedgers(plan, { ...ledgerOptions, engine: context.engine }, onClose, onUnmeasured);
  const monitor = await context.openMonitor();
  onClose(() => monitor.stop());
  // An orchestrator may refuse a fault, for example by its security policy. Find that out before anything is written.
  const stackState = orchestrator && (await monitor.refresh().then(monitor.latest));
  if (stackState) await prepareInjections({ plan, context, access, recorder, stackState });
  const systems = ledgers.map(({ system }) => system);
  const watches = await openFailoverWatches({ access, systems, onSignal: recorder.signal });
  opened.close.push(() => watches.close());
  const safety = await startSafetyNet({ ...options, run, recorder });
  const cleanupEntry = await journalLedgerCleanup(ledgers, run, safety, watchdogDelayMs(plan));
  try {
    const durability = await Promise.all(ledgers.map((ledger) => ledger.durability()));
    for (const ledger of ledgers) await ledger.open();
    const forServices = { plan, ledgerOptions, safety, recorder, onClose, onUnmeasured };
    const services =
      orchestrator && stackState ? await openServiceWriters({ ...forServices, orchestrator, state: stackState }) : [];
    const writers = [...ledgers, ...services.map(({ ledger }) => ledger)];
    recorder.follow(ledgers);
    for (const ledger of writers) ledger.start();
    const startedProbes = (await options.apps()).map((app) => startAppProbe(app));
    opened.close.push(() => startedProbes.map((probe) => probe.stop()));
    opened.load = startHostLoadSampling();
    recorder.enter('writing', '2 s of successful test writes');
    await waitForSteadyWrites(writers, signal);
    await waitForAppRecovery(startedProbes, signal, slowResponseMs); // one late response is not an outage
    const probes = startedProbes.filter((probe) => !probe.isDiscovered || probe.error() === null);
    recorder.chart([
      ...services.map(({ service, ledger }) => ({ name: service, attempts: ledger.attempts })),
      ...probes,
    ]);
    const unhealthy = probes.flatMap(({ name, error }) =>
      reasonIf(error() !== null, 'precondition.app-unhealthy', `${name} is already unhealthy: ${error()}`),
    );
    if (unhealthy.length > 0) return buildNotRunReport(identity, unhealthy);

    await monitor.refresh();
    // One late response can look like a state change, so wait briefly for the state to match the plan.
    const matchesPlan = (state: StackState) => findStalePlanReasons(plan, replan(state, {})).length === 0;
    const before = (await monitor.until(matchesPlan, slowResponseMs, signal)) ?? monitor.latest();
    if (before === null) return notRun('precondition.not-polled', 'the stack has not been polled yet; try again');
    const addStateToReport = await captureStateBeforeDrill(systems, before, access);
    const finalPlan = replan(before, await readPreInjectionFacts(plan, access));
    const changes = findStalePlanReasons(plan, finalPlan);
    if (changes.length > 0) return buildNotRunReport(identity, changes);
    const redundancy = trackRedundancy(monitor, systems);
    const topology = trackTopology(finalPlan, monitor, before);
    opened.close.push(redundancy.stop, topology.stop);
    if (orchestrator !== undefined) opened.connection = watchForLostConnection(monitor);

    recorder.enter('breaking', 'the fault to take effect');
    const shared = { ...options, plan: finalPlan, ledgers, recorder };
    const injection = await injectFaults({ ...shared, access, safety, stackState: before });
    // Writes need not stop before the last fault has taken effect.
    const allInjectedMs = performance.now() - injection.injectedAt;
    recorder.enter('recovering', 'writes to resume');
    const recovery = { ...shared, monitor, before, injectedAt: injection.injectedAt };
    await waitWhileFaultIsHeld({ ...recovery, ledgers: writers });

    recorder.enter('healing', 'the stack to be healthy again');
    const healingAt = injection.hasUndo ? performance.now() : null;
    const first = await healFaults(safety, recorder);
    // If the members cannot be listed now, their earlier addresses are the best guess.
    const moved = injection.hasUndo ? await context.survey().catch(fallbackOnStackError([])) : [];
    for (const ledger of writers) ledger.relocate?.(moved);
    const isRedundant = await waitForRedundancy(recovery, redundancy);
    // Retry a failed heal: the engine may be reachable again, or the watchdog may have undone the fault.
    const undone = first === 'failed' && (await healFaults(safety, recorder)) !== 'failed' ? 'undone' : first;

    if (isRedundant) await waitForRecentWrites(writers, signal);
    if (probes.length > 0) {
      recorder.enter('healing', 'the application to recover');
      await waitForAppRecovery(probes, signal);
    }
    recorder.enter('reading', 'the test writes to be read back');
    const after = monitor.latest();
    const writtenUntil = performance.now();
    await Promise.all(writers.map((ledger) => ledger.stop()));
    // Until all members have recovered, a demoted member may still act as primary, so the read would be unreliable.
    const skipRead = signal.aborted && !isRedundant;
    const reads = skipRead ? [] : await Promise.all(ledgers.map((ledger) => readBackWrites(ledger, after, recorder)));
    const observations = ledgers.map((ledger, index) => ({
      ledger,
      read: reads[index] ?? null,
      durability: durability[index] ?? '',
      stopsByMs: allInjectedMs + writeStopDeadlineMs(ledger.system, before),
      isLedgerFull: ledger.attempts().length >= maxAttempts,
    }));
    // If the user stopped the drill, do not require all members to have recovered.
    const healed = undone !== 'failed' && (isRedundant || signal.aborted);
    const ending = { healed, healingAt, stopped: signal.aborted, wasHealedExternally: undone === 'already-undone' };
    const measurements = { observations, probes, before, after, perSecond, writtenUntil };
    const measured = buildDrillReport({ ...identity, plan: finalPlan, ...measurements, ...ending });
    const withServices = await addServiceResults(measured, services, {
      ...shared,
      ...measurements,
      healingAt,
      skipRead,
    });
    const report = await addStateToReport({ ...withServices, topology: topology.result(after) }, after);
    const clientContext = { ...context, connections: access, signal, note: recorder.note };
    return await addRemediesToReport(await addStrandedClientsToReport(report, after, clientContext));
  } catch (error) {
    // Undo any remaining faults: a measurement error must not leave the stack broken.
    const undone = await healFaults(safety, recorder);
    return buildAbortedReport(identity, toAbortReason(error, signal), undone !== 'failed');
  } finally {
    await stopAndCleanLedgers(ledgers, cleanupEntry, safety, recorder);
  }
}

/** Undoes the faults. Those that cannot be undone stay in the journal for the watchdog and the next heal. */
async function healFaults(safety: DrillSafetyNet, recorder: DrillRecorder) {
  try {
    if (await safety.heal()) return 'undone';
    recorder.note('paws-top', 'another process had already undone the fault');
    return 'already-undone';
  } catch (error) {
    recorder.note('paws-top', toProblem(error).message);
    return 'failed';
  }
}
