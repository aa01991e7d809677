/** The part of a drill from the injection to the report. The test writes are already flowing when it begins. */
import { endAppChecks, readBackAppWrites, waitForAppRecovery } from '../../application/probe.ts';
import { addRemediesToReport } from '../../application/remedies.ts';
import { addStrandedClientsToReport } from '../../application/stranded.ts';
import { fallbackOnStackError, toProblem } from '../../base/errors.ts';
import { describeAttachments } from '../../journal/attachments.ts';
import type { DrillReport } from '../../model/drills/report.ts';
import type { StackState } from '../../model/view.ts';
import { prepareImitationHold } from '../imitation/await-recovery.ts';
import { injectFaults } from '../inject/inject-faults.ts';
import { isChangedByRelay } from '../judge/attached.ts';
import { formatLedgerSubject } from '../judge/evidence.ts';
import { watchForLostConnection } from '../observe/lost-connection.ts';
import { noteOrchestratorResponse } from '../observe/platform-response.ts';
import type { DrillRecorder } from '../observe/recorder.ts';
import {
  readBackWrites,
  trackRedundancy,
  waitForRecentWrites,
  waitForRedundancy,
  waitWhileFaultIsHeld,
} from '../observe/recovery.ts';
import { buildDrillReport, type LedgerObservations } from '../observe/results.ts';
import { selectDrillTopology, trackTopology } from '../observe/topology-history.ts';
import { writeStopDeadlineMs } from '../plan/prediction.ts';
import { holdFaultForApps } from './hold-for-apps.ts';
import type { DrillSafetyNet } from './safety-net.ts';
import { maxAttempts, type Writer, type WritingSession } from './session.ts';

/** Injects the faults, keeps them in place, undoes them, reads the test writes back, and builds the report. */
export async function injectAndMeasure(
  session: WritingSession,
  before: StackState,
  addStateToReport: (report: DrillReport, after: StackState | null) => Promise<DrillReport>,
): Promise<DrillReport> {
  const { plan, context, monitor, access, writers, recorder, signal, onClose } = session;
  const topology = trackTopology((state) => selectDrillTopology(plan, state), monitor, before);
  onClose(topology.stop);
  const writtenSystems = writers.map(({ ledger }) => ledger.system);
  const connection = watchForLostConnection(monitor, access, writtenSystems);
  onClose(connection.stop);

  const wasAttachedBefore = await isFaultChangedByRelay(session);
  const { injectedAt, allInjectedMs, healingAt, healOutcome, isRedundant, imitation } = await breakAndHeal(
    session,
    before,
  );
  const areMembersUnreachable = connection.isLost();
  const wasChangedByRelay = wasAttachedBefore || (await isFaultChangedByRelay(session));
  await session.startedWorkload?.finish();
  // An imitation has already ended the applications' checks, before its fault was undone.
  if (imitation === undefined) await endAppChecks(session.probes, signal);
  if (isRedundant && (session.probes.length > 0 || session.startedWorkload !== undefined)) {
    // Wait for steady writes again after waiting for the clients, because a brief stall at the end fails the drill.
    const ledgers = writers.map(({ ledger }) => ledger);
    await waitForRecentWrites({ plan, ledgers, signal, injectedAt }, healingAt ?? injectedAt);
  }

  recorder.enter('reading', 'the test writes to be read back');
  const after = monitor.latest();
  const writtenUntil = performance.now();
  await Promise.all(writers.map(({ ledger }) => ledger.stop()));

  // Until all members have recovered, a demoted member may still act as primary, so the read would be unreliable.
  const skipsRead = signal.aborted && !isRedundant;

  async function observe(writer: Writer): Promise<LedgerObservations> {
    const { ledger } = writer;
    const subject = formatLedgerSubject({ ...writer, system: ledger.system });
    const readBack = skipsRead ? null : await readBackWrites(ledger, after, recorder, subject);
    return {
      ...writer,
      read: readBack?.ids ?? null,
      lossUnknown: readBack?.lossUnknown,
      stopsByMs: allInjectedMs + writeStopDeadlineMs(ledger.system, before),
      isLedgerFull: ledger.attempts().length >= maxAttempts,
    };
  }

  const observations = await Promise.all(writers.map(observe));
  await readBackAppWrites(session.probes, signal);

  const judged = buildDrillReport({
    ...session,
    stack: context.project,
    observations,
    before,
    after,
    writtenUntil,
    healingAt,
    imitation,
    // If the user stopped the drill, do not require all members to have recovered.
    healed: healOutcome !== 'failed' && (isRedundant || signal.aborted),
    isHealingUnknown: healOutcome !== 'failed' && areMembersUnreachable,
    stopped: signal.aborted,
    wasHealedExternally: healOutcome === 'already-undone',
    wasConnectionLost: connection.wasLost(),
    wasUndoDelayed: session.safety.wasUndoDelayed(),
    wasChangedByRelay,
  });
  await noteOrchestratorResponse(session, before);

  const report = await addStateToReport({ ...judged, topology: topology.result(after) }, after);
  const clientContext = { ...context, connections: access, signal, note: recorder.note };
  const withStrandedClients = await addStrandedClientsToReport(report, after, clientContext);
  return addRemediesToReport(withStrandedClients);
}

/** Whether a client is connected through paws-top's relay (an attachment), and so sees this fault differently. */
async function isFaultChangedByRelay({ plan, context }: WritingSession): Promise<boolean> {
  if (!plan.breaks.some(({ fault }) => isChangedByRelay(fault))) return false;
  const attachments = await describeAttachments(context.env, context.project);
  return attachments.length > 0;
}

/**
 * Injects the faults, holds them, undoes them, and waits for the stack to recover. In the result, `isRedundant` means that
 * all members are back, `healingAt` is null if the fault left nothing to undo, and only an imitation has `imitation`.
 */
async function breakAndHeal(session: WritingSession, before: StackState) {
  const { context, monitor, safety, writers, probes, recorder, signal } = session;
  const allLedgers = writers.map(({ ledger }) => ledger);
  // This leaves out the extra ledgers that write through a Kubernetes Service.
  const ledgers = writers.filter(({ service }) => service === undefined).map(({ ledger }) => ledger);
  const systems = ledgers.map(({ system }) => system);
  const redundancy = trackRedundancy(monitor, systems);
  session.onClose(redundancy.stop);

  // An imitation acts out a failover on a single server, to test an application. For other drills, this is null.
  const holdImitation = await prepareImitationHold(session);
  recorder.enter('breaking', 'the fault to take effect');
  const { injectedAt, hasUndo } = await injectFaults({
    ...session,
    ledgers,
    stackState: before,
    observesConnections: true,
  });
  // Deadlines for writes to stop count from here, when the last fault has taken effect.
  const allInjectedMs = performance.now() - injectedAt;

  recorder.enter('recovering', holdImitation === null ? 'writes to resume' : 'the application to recover');
  const recovery = { ...session, ledgers, before, injectedAt };
  const imitation = await holdImitation?.();
  if (imitation === undefined) await waitWhileFaultIsHeld({ ...recovery, ledgers: allLedgers });
  if (imitation === undefined && hasUndo) await holdFaultForApps(session, injectedAt);

  recorder.enter('healing', 'the stack to be healthy again');
  const healingAt = hasUndo ? performance.now() : null;
  let healOutcome = await healFaults(safety, recorder);

  async function waitForMembers(): Promise<boolean> {
    // If the members cannot be listed now, their earlier addresses are the best guess.
    const currentAccess = hasUndo ? await context.discoverMembers().catch(fallbackOnStackError([])) : [];
    for (const ledger of allLedgers) ledger.relocate?.(currentAccess);
    return waitForRedundancy(recovery, redundancy);
  }
  let isRedundant = await waitForMembers();

  // Retry a failed heal: the engine may be reachable again, or the watchdog may have undone the fault.
  if (healOutcome === 'failed' && (await healFaults(safety, recorder)) !== 'failed') {
    healOutcome = 'undone';
    isRedundant ||= await waitForMembers();
  }

  if (isRedundant) await waitForRecentWrites({ ...recovery, ledgers: allLedgers }, healingAt ?? injectedAt);
  if (probes.length > 0 && imitation === undefined) {
    recorder.enter('healing', 'the application to recover');
    await waitForAppRecovery(probes, signal);
  }
  return { injectedAt, allInjectedMs, healingAt, healOutcome, isRedundant, imitation };
}

/** Undoes the faults. Those that cannot be undone stay in the journal for the watchdog and the next heal. */
export async function healFaults(safety: DrillSafetyNet, recorder: DrillRecorder) {
  try {
    if (await safety.heal()) return 'undone';
    recorder.note('paws-top', 'another process had already undone the fault');
    return 'already-undone';
  } catch (error) {
    recorder.note('paws-top', toProblem(error).message);
    return 'failed';
  }
}
