/**
 * Runs one drill: checks the plan, starts writing, injects and measures, and judges once. A ledger sends test writes to
 * one system and records their outcomes. The safety net journals how to undo each change, so that a watchdog process
 * can clean up if paws-top dies.
 */

import { type AppProbe, proveAppReads, waitForHealthyApps } from '../../application/probe.ts';
import { startWorkload } from '../../application/workload/workload.ts';
import type { HealthCheckedApp } from '../../base/app.ts';
import { StackError, toProblem } from '../../base/errors.ts';
import { latencyMultiplier } from '../../base/timeout-multiplier.ts';
import { lockForFaults } from '../../journal/stack-lock.ts';
import { openLedgers } from '../../ledger/ledgers.ts';
import type { Ledger } from '../../model/drills/ledger.ts';
import type { DrillReport } from '../../model/drills/report.ts';
import type { StackState } from '../../model/view.ts';
import { watchdogDelayMs, withAppWait } from '../../systems/contract/drills/durations.ts';
import { isImitation } from '../../systems/contract/drills/fault-kinds.ts';
import type { DrillMonitor } from '../../systems/contract/drills/types.ts';
import { startProbeFor } from '../imitation/await-recovery.ts';
import { observeConnectionHabits } from '../imitation/connection-habits.ts';
import { checkFaults } from '../inject/inject-faults.ts';
import type { PlannedCheck } from '../judge/evidence.ts';
import { reasonIf } from '../judge/reasons.ts';
import { openFailoverWatches } from '../observe/failover-watches.ts';
import { startHostLoadSampling } from '../observe/host-load.ts';
import { createDrillRecorder } from '../observe/recorder.ts';
import { waitForSteadyWrites } from '../observe/recovery.ts';
import { buildAbortedReport, buildNotRunReport, toAbortReason } from '../observe/results.ts';
import { openServiceWriters, type ServiceWriter } from '../observe/service-writes.ts';
import { captureStateBeforeDrill } from '../observe/state-loss.ts';
import { readPreInjectionFacts } from '../plan/facts.ts';
import { findStalePlanReasons, unmetPreconditionsOf } from '../plan/plan.ts';
import { waitUntilReady } from '../plan/readiness.ts';
import { healFaults, injectAndMeasure } from './inject-and-observe.ts';
import { journalLedgerCleanup, stopAndCleanLedgers } from './ledger-cleanup.ts';
import { startSafetyNet } from './safety-net.ts';
import { type DrillRunOptions, type DrillSession, maxAttempts, type Writer, type WritingSession } from './session.ts';
import { buildUnusedWorkloadReport } from './unused-workload.ts';

/** The timeout for one write attempt. It is similar to that of a typical client. */
const attemptTimeoutMs = 1_000;

const leaveOutProxy = 'leave the proxy out with "services: {NAME: none}" in .paws-top.yaml, or remove its address';

/**
 * Runs one drill: starts writes, injects the faults, measures, heals and reads the writes back. Faults are always
 * undone before this resolves. Never rejects; errors go into the report. Progress is emitted from the moment of the
 * call, so that no other operation assumes the stack is idle.
 */
export async function runDrill(options: DrillRunOptions): Promise<DrillReport> {
  const recorder = createDrillRecorder(options.plan, options.onProgress);
  recorder.enter('preparing', 'the preconditions to be checked');
  const closers: (() => unknown)[] = [];
  const unmeasured: PlannedCheck[] = [];
  const session: DrillSession = {
    ...options,
    recorder,
    onClose: (close) => void closers.push(close),
    unmeasured,
    onUnmeasured(check) {
      recorder.note('paws-top', `${check.subject} is not measured: ${check.obstacle.text}`);
      unmeasured.push(check);
    },
  };

  const report = await performDrill(session).catch((error: unknown) =>
    buildNotRunReport(identityOf(session), [toAbortReason(error, options.signal)]),
  );
  for (const close of closers.reverse()) {
    try {
      await close();
    } catch (error) {
      recorder.note('paws-top', toProblem(error).message); // keep closing the remaining resources
    }
  }

  // All outputs, live and stored, get this same report.
  const final = { ...report, timeline: recorder.timeline() };
  recorder.end(final);
  return final;
}

const identityOf = ({ plan, context, recorder }: DrillSession) => ({ plan, stack: context.project, recorder });

/** A run id becomes part of keys and table names, so it is short and has only letters and digits. */
export function createRunId(drillId: string, startedAt: number): string {
  const name = drillId.replaceAll(/[^a-z0-9]/gi, '');
  // The pid keeps ids unique: drills on different containers share a journal, and may start in the same millisecond.
  return `${name}${process.pid.toString(36)}${startedAt.toString(36)}`.slice(-40);
}

async function performDrill(session: DrillSession): Promise<DrillReport> {
  const { plan, context, recorder, perSecond, signal, onClose } = session;
  const { platform, project } = context;
  const refusal = await context.findRefusal?.();
  if (refusal) return buildNotRunReport(identityOf(session), [refusal]);

  await session.refreshFacts();
  onClose(await lockForFaults(session.context));
  // A drill that is already blocked must not write to the databases.
  if (plan.missing.length > 0) return buildNotRunReport(identityOf(session), unmetPreconditionsOf(plan));

  const injector = await platform.faults?.open();
  const kinds = plan.breaks.map(({ fault }) => fault.kind);
  await injector?.setUp?.(kinds, project, (step) => recorder.enter('preparing', `the helper image (${step})`));

  recorder.enter('preparing', 'connections to the members');
  const run = createRunId(plan.drill.id, recorder.startedAt);
  const access = await context.discoverMembers();
  const timeoutMs = Math.round(attemptTimeoutMs * latencyMultiplier());
  const ledgerOptions = { access, run, perSecond, timeoutMs, maxAttempts };
  const opener = session.createLedgerThread?.();
  onClose(() => opener?.close());
  const ledgers = await openLedgers(plan, { ...ledgerOptions, platform, opener }, onClose, (subject, text) =>
    session.onUnmeasured({ subject, obstacle: { text, alternative: leaveOutProxy } }),
  );
  const monitor = await context.openMonitor();
  onClose(() => monitor.stop());
  await monitor.refresh();
  const state = requireState(monitor);
  await checkFaults({ ...session, access, stackState: state, observesConnections: true });

  const systems = ledgers.map(({ system }) => system);
  const watches = await openFailoverWatches({ access, systems, onSignal: recorder.signal });
  onClose(() => watches.close());

  const safety = await startSafetyNet({ ...session, run });
  const apps = await session.apps();
  const cleanupEntry = await journalLedgerCleanup(ledgers, run, safety, cleanupDelayMs(session, apps));
  let load: ReturnType<typeof startHostLoadSampling> | undefined;
  let report: DrillReport;

  try {
    const openServices = () => openServiceWriters({ ...session, state, ledgerOptions, safety });
    const writers = await openWriters(ledgers, openServices);
    load = startHostLoadSampling();
    const probes = await startWriting(session, writers, apps);
    report = await breakIfStillSafe({ ...session, access, monitor, safety, writers, probes }, apps);
  } catch (error) {
    // Undo any remaining faults: a measurement error must not leave the stack broken.
    const healOutcome = await healFaults(safety, recorder);
    report = buildAbortedReport(identityOf(session), toAbortReason(error, signal), healOutcome !== 'failed');
  } finally {
    await stopAndCleanLedgers(ledgers, cleanupEntry, safety, recorder);
  }
  return load === undefined ? report : { ...report, hostLoad: load.stop() };
}

/** An upper bound on how long a drill waits for an application's reads and for `--workload`. */
const maxClientWaitMs = 3_600_000;

/** Returns when the watchdog may remove the test writes. Any removed before the final read would count as lost. */
function cleanupDelayMs({ plan, workload }: DrillSession, apps: readonly HealthCheckedApp[]): number {
  const waitsForClients = workload !== undefined || apps.some((app) => 'write' in app);
  const clientWaitMs = waitsForClients ? maxClientWaitMs + (workload?.stopAfterMs ?? 0) : 0;
  return watchdogDelayMs(withAppWait(plan, apps)) + clientWaitMs;
}

export function requireState(monitor: DrillMonitor): StackState {
  const state = monitor.latest();
  if (state === null) throw new StackError('precondition.not-polled', 'the stack has not been polled yet; try again');
  return state;
}

/** Opens the direct ledgers, and those that write through a Kubernetes Service, which share their system's durability. */
async function openWriters(
  ledgers: readonly Ledger[],
  openServices: () => Promise<readonly ServiceWriter[]>,
): Promise<readonly Writer[]> {
  const direct = await Promise.all(ledgers.map(async (ledger) => ({ ledger, durability: await ledger.durability() })));
  for (const ledger of ledgers) await ledger.open();

  const durabilityOf = (system: string) => direct.find(({ ledger }) => ledger.system === system)?.durability ?? '';
  const services = await openServices();
  return [...direct, ...services.map((writer) => ({ ...writer, durability: durabilityOf(writer.ledger.system) }))];
}

/** Starts the test writes and the health checks, and waits until they are steady. Returns the applications to judge. */
async function startWriting(
  session: DrillSession,
  writers: readonly Writer[],
  apps: readonly HealthCheckedApp[],
): Promise<readonly AppProbe[]> {
  const { recorder, signal } = session;
  const ledgers = writers.map(({ ledger }) => ledger);
  const services = writers.filter(({ service }) => service !== undefined);
  const direct = writers.filter(({ service }) => service === undefined);
  recorder.follow(direct.map(({ ledger }) => ledger));
  for (const ledger of ledgers) ledger.start();
  const started = apps.map((app) => startProbeFor(session.plan, app));
  session.onClose(() => started.map((probe) => probe.stop()));

  recorder.enter('writing', '2 s of successful test writes');
  await waitForSteadyWrites(ledgers, signal);
  await waitForHealthyApps(started, signal);

  // An unhealthy application is left out if it was only discovered. One that the user named blocks the drill later.
  const probes = started.filter((probe) => !probe.isDiscovered || probe.error() === null);
  for (const { name, error } of started.filter((probe) => !probes.includes(probe)))
    recorder.note('paws-top', `${name} is not checked, because it is already unhealthy: ${error()}`);
  recorder.chart([
    ...services.map(({ service = '', ledger }) => ({ name: service, attempts: ledger.attempts })),
    ...probes,
  ]);
  return probes;
}

/** Plans again, so that the safety checks see any changed role or container, and then injects the faults. */
async function breakIfStillSafe(session: WritingSession, apps: readonly HealthCheckedApp[]): Promise<DrillReport> {
  const { plan, replan, context, monitor, access, writers, probes, recorder } = session;
  const unhealthy = probes.flatMap(({ name, error }) =>
    reasonIf(error() !== null, 'precondition.app-unhealthy', `${name} is already unhealthy: ${error()}`),
  );
  if (unhealthy.length > 0) return buildNotRunReport(identityOf(session), unhealthy);
  if (probes.length === 0 && isImitation(plan.drill)) {
    const text = `${plan.drill.id} tests an application, but none is checked; add --app with a URL that writes to the database`;
    return buildNotRunReport(identityOf(session), [{ code: 'precondition.no-app', text }]);
  }

  await proveAppReads(probes, session);
  const hasWorkload = session.workload !== undefined;
  const habits = isImitation(plan.drill) ? await observeConnectionHabits(session, hasWorkload) : undefined;
  const startedWorkload = session.workload && (await startWorkload(session.workload, { ...session, apps }));

  await monitor.refresh();
  const matchesPlan = (state: StackState) => findStalePlanReasons(plan, replan(state, {})).length === 0;
  // If the stack does not match the plan in time, go on with its latest state, so that `changes` says why.
  const before = (await waitUntilReady(session, matchesPlan)) ?? requireState(monitor);
  const systems = writers.map(({ ledger }) => ledger.system);
  const addStateToReport = await captureStateBeforeDrill(systems, before, access);
  const finalPlan = replan(before, await readPreInjectionFacts(plan, context, access));
  const changes = findStalePlanReasons(plan, finalPlan);
  if (changes.length > 0) return buildNotRunReport(identityOf(session), changes);

  // Inject nothing if the user's workload has not connected or has already ended, since it would miss the fault.
  if (startedWorkload?.expectFault() === false) return buildUnusedWorkloadReport(startedWorkload, session);

  for (const warning of finalPlan.warnings ?? []) recorder.note('paws-top', warning);
  return injectAndMeasure(
    { ...session, plan: withAppWait(finalPlan, apps), habits, startedWorkload },
    before,
    addStateToReport,
  );
}
