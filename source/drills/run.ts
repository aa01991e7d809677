import { join } from 'node:path';
import type { App } from '../base/app.ts';
import { toProblem } from '../base/errors.ts';
import { latencyMultiplier } from '../base/timeout-multiplier.ts';
import { stackDir, withStateDir } from '../engine/state-dir.ts';
import type { Engine } from '../engine/types.ts';
import { watchdogDelayMs } from '../systems/kit/drills/durations.ts';
import type {
  DrillContext,
  DrillFacts,
  DrillPlan,
  DrillProgress,
  DrillReport,
  Ledger,
  LedgerOptions,
  StackState,
} from '../systems/kit/drills/types.ts';
import { probeApp, waitForAppRecovery } from './app/probe.ts';
import { withRemedies } from './app/remedies.ts';
import { withStrandedClients } from './app/stranded.ts';
import { readPreInjectionFacts } from './facts.ts';
import { changesNetwork } from './faults/fault-network.ts';
import { injectFaults } from './faults/inject-faults.ts';
import type { Journal } from './journal/journal.ts';
import { cleanLedgers, journalLedgerCleanup } from './journal/ledger-cleanup.ts';
import { tryLock } from './journal/lock.ts';
import { type DrillSafetyNet, startSafetyNet } from './journal/safety.ts';
import { openLedger } from './ledgers.ts';
import { backendSystemOf, measuredSystems } from './measured.ts';
import { describePlanChanges } from './plan.ts';
import { writesStopByMs } from './prediction.ts';
import { openProxyLedger } from './proxy-ledger.ts';
import { createDrillRecorder, type DrillRecorder } from './recorder.ts';
import {
  followRedundancy,
  holdFault,
  readBackWrites,
  waitForRecentWrites,
  waitForRedundancy,
  waitForSteadyWrites,
} from './recovery.ts';
import { withLimits } from './report/expectations.ts';
import { measureHostLoad } from './report/host-load.ts';
import { buildAbortedReport, buildDrillReport, buildNotRunReport, type SystemObservations } from './report/results.ts';
import { openWatches } from './watches.ts';

export type DrillRunOptions = {
  readonly plan: DrillPlan;
  /** Rechecks for faults left by other processes; concurrent drills are detected by the lock instead. Never rejects. */
  readonly lookAgain: () => Promise<void>;
  /** Plans the same drill against the current state, so that roles are up to date before any fault is injected. */
  readonly replan: (seen: StackState, last: Partial<DrillFacts>) => DrillPlan;
  readonly ground: DrillContext;
  readonly journal: Journal;
  /** The command line that starts this program as the watchdog. */
  readonly deadManArgv: readonly string[];
  /** Builds the image that network faults need, unless it already exists. */
  readonly ensureNettools: (onStep: (text: string) => void) => Promise<void>;
  readonly perSecond: number;
  /** Returns the applications to health-check throughout the drill. */
  readonly apps: () => Promise<readonly App[]>;
  readonly onProgress: (progress: DrillProgress) => void;
  /** Aborting this signal heals the faults and ends the drill. */
  readonly signal: AbortSignal;
};

/** Timeout for one write attempt, modelled on a typical client. */
const attemptTimeoutMs = 1_000;
const maxAttempts = 200_000;
/** How long to wait for a slow response before concluding that a member is unhealthy. */
const hiccupMs = 2_000;

/**
 * Runs one drill: starts writes, injects the faults, measures, heals and reads the writes back. Faults are always
 * undone before this resolves. Never rejects; errors go into the report. Progress is emitted from the moment of the
 * call, so that no other operation assumes the stack is idle.
 */
export async function runDrill(options: DrillRunOptions): Promise<DrillReport> {
  const recorder = createDrillRecorder(options.plan, options.onProgress);
  recorder.enter('preparing', 'everything to be looked at once more');
  const opened: OpenResources = { ledgers: [], unmeasured: [], close: [] };
  let report: DrillReport;
  try {
    report = await drill(options, recorder, opened);
  } catch (error) {
    report = buildNotRunReport(options.plan, options.ground.project, recorder, [
      describeEndReason(error, options.signal),
    ]);
  }
  const hostLoad = opened.load?.stop();
  for (const close of opened.close.reverse()) {
    try {
      await close();
    } catch (error) {
      recorder.note('paws-top', toProblem(error).message); // keep closing the remaining resources
    }
  }
  // All outputs, live and stored, get this same report; nothing may change the verdict after this point.
  const final: DrillReport = {
    ...withLimits({ ...report, why: [report.why, ...opened.unmeasured].join(' ') }, options.plan.drill.limits),
    ...(hostLoad === undefined ? {} : { hostLoad }),
    timeline: recorder.timeline(),
  };
  recorder.end(final);
  return final;
}

function describeEndReason(error: unknown, signal: AbortSignal): string {
  const { message, cause } = toProblem(error);
  if (signal.aborted) return 'it was stopped';
  return cause === null || message.includes(cause) ? message : `${message} (${cause})`;
}

type OpenResources = {
  ledgers: readonly Ledger[];
  /** One sentence per proxy that could not be measured, giving the reason. */
  readonly unmeasured: string[];
  load?: ReturnType<typeof measureHostLoad>;
  readonly close: (() => unknown)[];
};

async function drill(options: DrillRunOptions, recorder: DrillRecorder, opened: OpenResources): Promise<DrillReport> {
  const { plan, replan, ground, perSecond, signal } = options;
  await options.lookAgain();
  const folder = join(stackDir(ground.env, ground.project), 'drilling');
  const lock = await withStateDir(folder, () => tryLock(folder));
  if (!('release' in lock)) {
    return buildNotRunReport(plan, ground.project, recorder, [
      `process ${lock.heldBy.pid} is running a drill, or changing the stack: wait until it is done`,
    ]);
  }
  opened.close.push(lock.release);
  if (plan.breaks.some(({ fault }) => changesNetwork(fault))) {
    await options.ensureNettools((step) => recorder.enter('preparing', step));
  }
  recorder.enter('preparing', 'the ledgers, and those who watch');
  const run = `${plan.drill.id.replaceAll(/[^a-z0-9]/gi, '')}${recorder.startedAt.toString(36)}`.slice(-40);
  const access = await ground.survey();
  const ledgers = await openLedgers(plan, { access, run, perSecond, engine: ground.engine }, recorder, opened);
  const watch = await ground.openWatch();
  opened.close.push(() => watch.stop());
  const watches = await openWatches({
    access,
    systems: ledgers.map(({ system }) => system),
    onSignal: recorder.signal,
  });
  opened.close.push(() => watches.close());
  const safety = await startSafetyNet({ ...options, run, recorder });
  const cleaning = await journalLedgerCleanup(ledgers, run, safety, watchdogDelayMs(plan));
  try {
    const durability = await Promise.all(ledgers.map((ledger) => ledger.durability()));
    for (const ledger of ledgers) await ledger.open();
    recorder.follow(ledgers);
    for (const ledger of ledgers) ledger.start();
    const startedProbes = (await options.apps()).map((app) => probeApp(app));
    opened.close.push(() => startedProbes.map((probe) => probe.stop()));
    opened.load = measureHostLoad();
    recorder.enter('writing', 'writes to flow for 2 s');
    await waitForSteadyWrites(ledgers, signal);
    const probes = startedProbes.filter((probe) => !probe.isFound || probe.trouble() === null);
    const unhealthy = probes.flatMap((probe) => {
      const why = probe.trouble();
      return why === null ? [] : [`${probe.name} is not well before anything is broken: ${why}`];
    });
    if (unhealthy.length > 0) return buildNotRunReport(plan, ground.project, recorder, unhealthy);

    await watch.refresh();
    // One late response can look like a state change, so wait briefly for the state to match the plan.
    const matchesPlan = (seen: StackState) => describePlanChanges(plan, replan(seen, {})).length === 0;
    const before = (await watch.until(matchesPlan, hiccupMs, signal)) ?? watch.latest();
    if (before === null) return buildNotRunReport(plan, ground.project, recorder, ['nothing is seen of the stack']);
    const again = replan(before, await readPreInjectionFacts(plan, access));
    const moved = describePlanChanges(plan, again);
    if (moved.length > 0) return buildNotRunReport(plan, ground.project, recorder, moved);

    const redundancy = followRedundancy(
      watch,
      ledgers.map(({ system }) => system),
    );
    opened.close.push(redundancy.stop);

    recorder.enter('breaking', 'the fault to take effect');
    const broken = await injectFaults({ ...options, plan: again, access, ledgers, safety, recorder, seen: before });
    recorder.enter('recovering', 'writes to go on');
    const given = { ...options, plan: again, watch, ledgers, recorder, before, injectedAt: broken.injectedAt };
    await holdFault(given);

    recorder.enter('healing', 'everything to be put back');
    const healingAt = broken.mends ? performance.now() : null;
    const first = await healed(safety, recorder);
    const back = await waitForRedundancy({ ...given, redundancy });
    // Retry a failed heal: the engine may be reachable again, or the watchdog may have undone the fault.
    const undone = first === 'failed' && (await healed(safety, recorder)) !== 'failed' ? 'undone' : first;

    if (back) await waitForRecentWrites(ledgers, signal);
    if (probes.length > 0) {
      recorder.enter('healing', 'the application to answer');
      await waitForAppRecovery(probes, signal);
    }
    recorder.enter('reading', 'what was written to be read back');
    const after = watch.latest();
    const writtenUntil = performance.now();
    await Promise.all(ledgers.map((ledger) => ledger.stop()));
    // Until all members have recovered, a demoted member may still act as primary, so the read would be unreliable.
    const cutShort = signal.aborted && !back;
    const reads = await Promise.all(
      ledgers.map((ledger) => (cutShort ? null : readBackWrites(ledger, after, recorder))),
    );
    const found = ledgers.map((ledger, index): SystemObservations => {
      return {
        ledger,
        read: reads[index] ?? null,
        durability: durability[index] ?? '',
        stopsByMs: writesStopByMs(ledger.system, before),
        full: ledger.attempts().length >= maxAttempts,
      };
    });
    const report = buildDrillReport({
      plan: again,
      stack: ground.project,
      recorder,
      found,
      probes,
      before,
      after,
      perSecond,
      writtenUntil,
      // If the user stopped the drill, do not require all members to have recovered.
      healed: undone !== 'failed' && (back || signal.aborted),
      healingAt,
      stopped: signal.aborted,
      meddled: undone === 'meddled',
    });
    return await withStrandedClients(report, after, { ...ground, ways: access, signal, note: recorder.note }).then(
      withRemedies,
    );
  } catch (error) {
    // Undo any remaining faults: a measurement error must not leave the stack broken.
    const undone = await healed(safety, recorder);
    return buildAbortedReport(plan, ground.project, recorder, {
      why: describeEndReason(error, signal),
      healed: undone !== 'failed',
    });
  } finally {
    await cleanLedgers(ledgers, cleaning, safety, recorder);
  }
}

/** Undoes the faults. Those that cannot be undone stay in the journal for the watchdog and the next heal. */
async function healed(safety: DrillSafetyNet, recorder: DrillRecorder): Promise<'undone' | 'meddled' | 'failed'> {
  try {
    if (await safety.heal()) return 'undone';
    recorder.note('paws-top', 'somebody else had undone it before');
    return 'meddled';
  } catch (error) {
    recorder.note('paws-top', toProblem(error).message);
    return 'failed';
  }
}

async function openLedgers(
  plan: DrillPlan,
  given: Pick<LedgerOptions, 'access' | 'run' | 'perSecond'> & { readonly engine: Engine },
  { note }: DrillRecorder,
  opened: OpenResources,
): Promise<readonly Ledger[]> {
  const systems = measuredSystems().filter((system) => plan.drill.expects[system] !== undefined);
  const options = { ...given, deadlineMs: Math.round(attemptTimeoutMs * latencyMultiplier()), most: maxAttempts };
  for (const system of systems) {
    const isProxy = backendSystemOf(system) !== system;
    const ledger = await (isProxy ? openProxyLedger(system, options) : openLedger(system, options));
    if (typeof ledger === 'string') {
      const text = `${system} is not measured: ${ledger}`;
      note('paws-top', text);
      opened.unmeasured.push(text.replace(/\.?$/, '.'));
      continue;
    }
    opened.ledgers = [...opened.ledgers, ledger];
    opened.close.push(() => ledger.close());
  }
  return opened.ledgers;
}
