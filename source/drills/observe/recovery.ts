/**
 * The waits of a drill, before and after its fault. A system recovers in two steps: it accepts writes again, which its
 * ledger of test writes shows, and then it is "redundant" again, with all members back, which the monitor shows.
 */

import { StackError, toProblem } from '../../base/errors.ts';
import { plural } from '../../base/format.ts';
import { pause, waitUntil } from '../../base/wait.ts';
import {
  findBackendSystem,
  findMeasuredSystem,
  proxyWriteSupportOf,
  systemReportOf,
} from '../../ledger/measured-systems.ts';
import { tallyWrites } from '../../ledger/tally.ts';
import type { Ledger, MeasuredSystem, WriteAttempt } from '../../model/drills/ledger.ts';
import type { LossUnknown } from '../../model/drills/outage.ts';
import type { Report } from '../../model/report.ts';
import type { StackState } from '../../model/view.ts';
import { isReady, serversGoal } from '../../systems/contract/actions/ready.ts';
import { maxRecoveryWaitMs } from '../../systems/contract/drills/durations.ts';
import { causesPeerTimeouts } from '../../systems/contract/drills/fault-kinds.ts';
import type { DrillMonitor, DrillPlan, Fault } from '../../systems/contract/drills/types.ts';
import { systems } from '../../systems/systems.ts';
import { drillSupportBySystem } from '../drill-support.ts';
import { findRequestFault } from '../inject/request-faults.ts';
import type { DrillRecorder } from './recorder.ts';

/** Whether the old primary may keep acknowledging writes that will be lost. */
export const canCauseSplitBrain = (fault: Fault): boolean =>
  causesPeerTimeouts(fault) || findRequestFault(fault.kind)?.request.leavesOldPrimary === true;

/** Returns the leader of the system (or of a proxy's backend) according to the report. Null if unknown. */
export function leaderOf(report: Report, system: MeasuredSystem): string | null {
  // A system's first role is its leader.
  const roles = drillSupportBySystem.get(findBackendSystem(system, report))?.roles ?? {};
  const [leaderRole] = Object.values(roles);
  return leaderRole?.membersIn(report)[0] ?? null;
}

/** Whether the verdict is ok for the system, its backend, and the systems that monitor it: all members are back and agree. */
const isRedundant = ({ report }: StackState, system: MeasuredSystem): boolean =>
  systemReportOf(report, system) !== null &&
  Object.keys(systems).every((name) => {
    // For example, Sentinel monitors Redis.
    const isMonitor = findMeasuredSystem(name, report) === system && proxyWriteSupportOf(name) === null;
    const isInvolved = name === system || name === findBackendSystem(system, report) || isMonitor;
    return !isInvolved || (systemReportOf(report, name)?.verdict ?? 'ok') === 'ok';
  });

/** Whether the system accepts writes, even if it is degraded. */
export function isSystemWritable({ report }: StackState, system: MeasuredSystem): boolean {
  const systemReport = systemReportOf(report, findBackendSystem(system, report));
  if (systemReport?.writable !== undefined) return systemReport.writable === true;
  return leaderOf(report, system) !== null && systemReport?.verdict !== 'down';
}

type RecoveryContext = {
  readonly plan: DrillPlan;
  readonly monitor: DrillMonitor;
  readonly ledgers: readonly Ledger[];
  readonly recorder: DrillRecorder;
  readonly before: StackState;
  readonly injectedAt: number;
  readonly signal: AbortSignal;
};

const intervalMs = 100;
/** How long writes must succeed before a fault is injected. */
const leadInMs = 2_000;
const leadInTimeoutMs = 20_000;
/** How long writes must succeed after the fault to count as resumed. */
const steadyMs = 1_000;
const stallTimeoutMs = 10_000;
/** The time allowed for full recovery after healing. */
const recoveryTimeoutMs = 120_000;

/** Resolves once every ledger's writes are steadily acknowledged. @throws StackError on timeout */
export async function waitForSteadyWrites(ledgers: readonly Ledger[], signal: AbortSignal): Promise<void> {
  const isFlowing = (ledger: Ledger): boolean => ackSpanMs(listAcks(ledger)) >= leadInMs;
  if (await waitUntil(() => ledgers.every(isFlowing), { intervalMs, timeoutMs: leadInTimeoutMs, signal })) return;

  const silent = ledgers.filter((ledger) => !isFlowing(ledger));
  const why = silent.map((ledger) => {
    const lastError = ledger.attempts().findLast((attempt) => attempt.why !== null)?.why;
    const detail = lastError == null ? '' : `: ${lastError}`;
    return `${ledger.system} does not acknowledge test writes${detail}`;
  });
  throw new StackError('precondition.not-writable', why.join('; '));
}

/** Leaves the fault in place for a fixed time, or until every system accepts writes again or has missed its deadline. */
export async function waitWhileFaultIsHeld(context: RecoveryContext): Promise<void> {
  const { plan, ledgers, signal } = context;
  const { hold } = plan.drill;
  if (typeof hold === 'object') {
    await pause(hold.ms, signal);
    return;
  }

  const start = performance.now();
  const isDecided = (ledger: Ledger): boolean =>
    hasResumedWrites(ledger, context) || performance.now() - start >= maxRecoveryWaitMs(plan, ledger.system);
  await waitUntil(() => ledgers.every(isDecided), { intervalMs, timeoutMs: Number.POSITIVE_INFINITY, signal });
}

/**
 * Waits until every ledger's writes are steady, so that a drill ends neither during a short stall nor before the recovery
 * deadline. The stack can look healthy before writes succeed: PgBouncer refuses clients for server_login_retry (15 s).
 */
export async function waitForRecentWrites(
  { plan, ledgers, signal, injectedAt }: Pick<RecoveryContext, 'plan' | 'ledgers' | 'signal' | 'injectedAt'>,
  healingAt: number,
): Promise<void> {
  const stallDeadline = performance.now() + stallTimeoutMs;
  const isOverdue = ({ system }: Ledger): boolean =>
    performance.now() >= Math.max(stallDeadline, healingAt + (plan.drill.expects[system]?.targetMs ?? 0));
  const isSteady = (ledger: Ledger): boolean => {
    const { isMultiWriter } = ledger;
    const attempts = ledger.attempts();
    const times = { from: injectedAt, injectedAt, to: performance.now() };
    const { availability } = tallyWrites({ attempts, read: null, isMultiWriter, ...times });
    return availability.ending === 'steady';
  };

  const isDecided = (ledger: Ledger): boolean => isSteady(ledger) || isOverdue(ledger);
  await waitUntil(() => ledgers.every(isDecided), { intervalMs, timeoutMs: Number.POSITIVE_INFINITY, signal });
}

/** Tracks the time at which each system last became redundant, in monotonic ms. It is null while a system is not redundant. */
export function trackRedundancy(monitor: DrillMonitor, systems: readonly MeasuredSystem[]) {
  const since: Record<MeasuredSystem, number | null> = {};
  const ended = new AbortController();
  const noTimeoutMs = 2 ** 31 - 1; // the longest delay that setTimeout accepts
  for (const system of systems) {
    const follow = async (): Promise<void> => {
      for (;;) {
        await monitor.until((state) => isRedundant(state, system), noTimeoutMs, ended.signal);
        since[system] = performance.now();
        await monitor.until((state) => !isRedundant(state, system), noTimeoutMs, ended.signal);
        since[system] = null;
      }
    };
    follow().catch(() => {}); // rejects when stopped
  }
  return { since: (system: MeasuredSystem): number | null => since[system] ?? null, stop: () => ended.abort() };
}

/** Waits until every system is redundant again, and records when. Returns false after two minutes or if the drill is stopped. */
export async function waitForRedundancy(
  context: Omit<RecoveryContext, 'ledgers'> & { readonly ledgers: readonly Pick<Ledger, 'system'>[] },
  redundancy: ReturnType<typeof trackRedundancy>,
): Promise<boolean> {
  const { plan, monitor, ledgers, recorder, signal, injectedAt, before } = context;
  await monitor.refresh();
  // Ignore snapshots older than the current one, which is the first since the fault was undone.
  const healedAt = monitor.latest()?.snapshot.at ?? 0;
  const deadline = performance.now() + recoveryTimeoutMs;

  try {
    const isRedundantBySystem = await Promise.all(
      ledgers.map(async ({ system }) => {
        const isMet = (state: StackState) => state.snapshot.at >= healedAt && isRedundant(state, system);
        const recovered = await monitor.until(isMet, recoveryTimeoutMs, signal);
        const since = redundancy.since(system) ?? 0;
        // Use the time at which the system itself recovered. If it never lost redundancy, use the current time.
        if (recovered !== null) recorder.redundant(system, since > injectedAt ? since : performance.now());
        return recovered !== null;
      }),
    );
    const targets = plan.breaks.flatMap((injection) => injection.targets);
    const targetContainers = new Set(targets.map(({ container }) => container).filter(Boolean));

    const isFullyRecovered = (state: StackState) =>
      isReady(serversGoal, state, { since: healedAt, before }) &&
      haveTargetsReturned(targetContainers, before.report, state.report);
    const recoveredState = await monitor.until(isFullyRecovered, Math.max(0, deadline - performance.now()), signal);
    return isRedundantBySystem.every(Boolean) && recoveredState !== null;
  } catch (error) {
    if (signal.aborted) return false;
    throw error;
  }
}

/** Whether the targets run again. A pod may return under a new name, so for a missing name the counts are compared. */
export function haveTargetsReturned(names: ReadonlySet<string>, before: Report, current: Report): boolean {
  const countRunning = ({ containers }: Report): number => containers.filter(({ state }) => state === 'running').length;
  return [...names].every((name) => {
    const row = current.containers.find((container) => container.name === name);
    return row === undefined ? countRunning(current) >= countRunning(before) : row.state === 'running';
  });
}

/** Reads the ledger's writes back from the current primary. Returns null if there is none or the read fails. */
export async function readBackWrites(
  ledger: Ledger,
  state: StackState | null,
  recorder: DrillRecorder,
  label: string = ledger.system,
): Promise<{ readonly ids: ReadonlySet<string>; readonly lossUnknown: LossUnknown | undefined } | null> {
  const { system } = ledger;
  const primary = state === null || !isSystemWritable(state, system) ? null : leaderOf(state.report, system);
  if (primary === null) {
    recorder.note('paws-top', `${label}: cannot read the test writes back: no writable leader`);
    return null;
  }

  try {
    const read = await ledger.read(primary);
    recorder.note('paws-top', `${label}: ${plural(read.size, 'test write')} read back from ${primary}`);
    const lossUnknown = await ledger.explainMissing?.(primary, read);
    return { ids: read, lossUnknown: lossUnknown ?? undefined };
  } catch (error) {
    recorder.note('paws-top', `${label}: cannot read the test writes back: ${toProblem(error).message}`);
    return null;
  }
}

/** Whether writes have succeeded for `steadyMs` since the last fault. If a failover is expected, the old leader is ignored. */
function hasResumedWrites(ledger: Ledger, { injectedAt, before, plan }: RecoveryContext): boolean {
  const lastFaultAt = injectedAt + Math.max(0, ...plan.drill.breaks.map(({ afterMs = 0 }) => afterMs));
  const expectsNewLeader = plan.drill.expects[ledger.system]?.change === 'new-leader' && !ledger.isMultiWriter;
  const oldLeader = expectsNewLeader ? leaderOf(before.report, ledger.system) : null;
  const acks = listAcks(ledger).filter(({ sentAt, member }) => sentAt >= lastFaultAt && member !== oldLeader);
  return ackSpanMs(acks) >= steadyMs;
}

const listAcks = (ledger: Ledger) => ledger.attempts().filter(({ outcome }) => outcome === 'acked');

/** Returns the time from the first acknowledgement to the last, or -1 if there is none. */
function ackSpanMs(acks: readonly WriteAttempt[]): number {
  const first = acks[0];
  const last = acks.at(-1);
  return first === undefined || last === undefined ? -1 : (last.endedAt ?? 0) - (first.endedAt ?? 0);
}
