import { join } from 'node:path';
import type { App } from '../base/app.ts';
import { toProblem } from '../base/errors.ts';
import { distance } from '../base/patience.ts';
import { keepingIn, stackDir } from '../engine/state-dir.ts';
import type { Engine } from '../engine/types.ts';
import { deadlineMs } from '../systems/kit/drills/durations.ts';
import type {
  DrillPlan,
  DrillProgress,
  DrillReport,
  Facts,
  Ground,
  Ledger,
  LedgerOptions,
  Seen,
} from '../systems/kit/drills/types.ts';
import { withCures } from './app/cures.ts';
import { appsBack, probeApp } from './app/probe.ts';
import { withStranded } from './app/stranded.ts';
import { lastFacts } from './facts.ts';
import { breakThings } from './faults/breaking.ts';
import { changesNetwork } from './faults/fault-network.ts';
import type { Journal } from './journal/journal.ts';
import { tryLock } from './journal/lock.ts';
import { type Safety, standBy } from './journal/safety.ts';
import { openLedger, runOf } from './ledgers.ts';
import { behind, measuredSystems } from './measured.ts';
import { whatMoved } from './plan.ts';
import { stopsByMs } from './prediction.ts';
import { openProxyLedger } from './proxy-ledger.ts';
import { createRecorder, type Recorder } from './recorder.ts';
import { backAgain, followRedundancy, held, readBack, writesFlow, writingSteadily } from './recovery.ts';
import { withLimits } from './report/expectations.ts';
import { measureHostLoad } from './report/host-load.ts';
import { brokenOff, type Found, notRun, reportOf } from './report/results.ts';
import { openWatches } from './watches.ts';

export type RunOptions = {
  readonly plan: DrillPlan;
  /** Rechecks for faults left by other processes; concurrent drills are detected by the lock instead. Never rejects. */
  readonly lookAgain: () => Promise<void>;
  /** Plans the same drill against the current state, so that roles are up to date before any fault is injected. */
  readonly replan: (seen: Seen, last: Partial<Facts>) => DrillPlan;
  readonly ground: Ground;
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
const attemptDeadlineMs = 1_000;
const mostAttempts = 200_000;
/** How long to wait for a slow response before concluding that a member is unhealthy. */
const hiccupMs = 2_000;

/**
 * Runs one drill: starts writes, injects the faults, measures, heals and reads the writes back. Faults are always
 * undone before this resolves. Never rejects; errors go into the report. Progress is emitted from the moment of the
 * call, so that no other operation assumes the stack is idle.
 */
export async function runDrill(options: RunOptions): Promise<DrillReport> {
  const recorder = createRecorder(options.plan, options.onProgress);
  recorder.enter('preparing', 'everything to be looked at once more');
  const opened: Opened = { ledgers: [], unmeasured: [], close: [] };
  let report: DrillReport;
  try {
    report = await drill(options, recorder, opened);
  } catch (error) {
    report = notRun(options.plan, options.ground.project, recorder, [whyEnded(error, options.signal)]);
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

function whyEnded(error: unknown, signal: AbortSignal): string {
  const { message, cause } = toProblem(error);
  if (signal.aborted) return 'it was stopped';
  return cause === null || message.includes(cause) ? message : `${message} (${cause})`;
}

type Opened = {
  ledgers: readonly Ledger[];
  /** One sentence per proxy that could not be measured, giving the reason. */
  readonly unmeasured: string[];
  load?: ReturnType<typeof measureHostLoad>;
  readonly close: (() => unknown)[];
};

async function drill(options: RunOptions, recorder: Recorder, opened: Opened): Promise<DrillReport> {
  const { plan, replan, ground, perSecond, signal } = options;
  await options.lookAgain();
  const folder = join(stackDir(ground.env, ground.project), 'drilling');
  const lock = await keepingIn(folder, () => tryLock(folder));
  if (!('release' in lock)) {
    return notRun(plan, ground.project, recorder, [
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
  const safety = await standBy({ ...options, run, recorder });
  const cleaning = await noteCleaning(ledgers, run, safety, deadlineMs(plan) + cleaningMs);
  try {
    const durability = await Promise.all(ledgers.map((ledger) => ledger.durability()));
    for (const ledger of ledgers) await ledger.open();
    recorder.follow(ledgers);
    for (const ledger of ledgers) ledger.start();
    const asked = (await options.apps()).map((app) => probeApp(app));
    opened.close.push(() => asked.map((probe) => probe.stop()));
    opened.load = measureHostLoad();
    recorder.enter('writing', 'writes to flow for 2 s');
    await writingSteadily(ledgers, signal);
    const probes = asked.filter((probe) => !probe.isFound || probe.trouble() === null);
    const unwell = probes.flatMap((probe) => {
      const why = probe.trouble();
      return why === null ? [] : [`${probe.name} is not well before anything is broken: ${why}`];
    });
    if (unwell.length > 0) return notRun(plan, ground.project, recorder, unwell);

    await watch.refresh();
    // One late response can look like a state change, so wait briefly for the state to match the plan.
    const unmoved = (seen: Seen) => whatMoved(plan, replan(seen, {})).length === 0;
    const before = (await watch.until(unmoved, hiccupMs, signal)) ?? watch.latest();
    if (before === null) return notRun(plan, ground.project, recorder, ['nothing is seen of the stack']);
    const again = replan(before, await lastFacts(plan, access));
    const moved = whatMoved(plan, again);
    if (moved.length > 0) return notRun(plan, ground.project, recorder, moved);

    const redundancy = followRedundancy(
      watch,
      ledgers.map(({ system }) => system),
    );
    opened.close.push(redundancy.stop);

    recorder.enter('breaking', 'the fault to take effect');
    const broken = await breakThings({ ...options, plan: again, access, ledgers, safety, recorder, seen: before });
    recorder.enter('recovering', 'writes to go on');
    const given = { ...options, plan: again, watch, ledgers, recorder, before, injectedAt: broken.injectedAt };
    await held(given);

    recorder.enter('healing', 'everything to be put back');
    const healingAt = broken.mends ? performance.now() : null;
    const first = await healed(safety, recorder);
    const back = await backAgain({ ...given, redundancy });
    // Retry a failed heal: the engine may be reachable again, or the watchdog may have undone the fault.
    const undone = first === 'failed' && (await healed(safety, recorder)) !== 'failed' ? 'undone' : first;

    if (back) await writesFlow(ledgers, signal);
    if (probes.length > 0) {
      recorder.enter('healing', 'the application to answer');
      await appsBack(probes, signal);
    }
    recorder.enter('reading', 'what was written to be read back');
    const after = watch.latest();
    const writtenUntil = performance.now();
    await Promise.all(ledgers.map((ledger) => ledger.stop()));
    // Until all members have recovered, a demoted member may still act as primary, so the read would be unreliable.
    const cutShort = signal.aborted && !back;
    const reads = await Promise.all(ledgers.map((ledger) => (cutShort ? null : readBack(ledger, after, recorder))));
    const found = ledgers.map((ledger, index): Found => {
      return {
        ledger,
        read: reads[index] ?? null,
        durability: durability[index] ?? '',
        stopsByMs: stopsByMs(ledger.system, before),
        full: ledger.attempts().length >= mostAttempts,
      };
    });
    const report = reportOf({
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
    return await withStranded(report, after, { ...ground, ways: access, signal, note: recorder.note }).then(withCures);
  } catch (error) {
    // Undo any remaining faults: a measurement error must not leave the stack broken.
    const undone = await healed(safety, recorder);
    return brokenOff(plan, ground.project, recorder, { why: whyEnded(error, signal), healed: undone !== 'failed' });
  } finally {
    await clean(ledgers, cleaning, safety, recorder);
  }
}

/** Undoes the faults. Those that cannot be undone stay in the journal for the watchdog and the next heal. */
async function healed(safety: Safety, recorder: Recorder): Promise<'undone' | 'meddled' | 'failed'> {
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
  { note }: Recorder,
  opened: Opened,
): Promise<readonly Ledger[]> {
  const systems = measuredSystems().filter((system) => plan.drill.expects[system] !== undefined);
  const options = { ...given, deadlineMs: Math.round(attemptDeadlineMs * distance()), most: mostAttempts };
  for (const system of systems) {
    const isProxy = behind(system) !== system;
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

/** Exceeds the duration of any drill apart from its fault. If the process dies sooner, cleanup runs immediately. */
const cleaningMs = 900_000;

function noteCleaning(ledgers: readonly Ledger[], run: string, safety: Safety, withinMs: number): Promise<string> {
  const undo = ledgers.map(({ system, database }) => ({
    op: 'clean-ledger' as const,
    name: `ledger of ${system}`,
    system: behind(system), // the system that stores the writes, not the proxy in front of it
    run: runOf(system, run),
    ...(database === undefined ? {} : { database }),
  }));
  return safety.noteLedgers(undo, withinMs);
}

async function clean(ledgers: readonly Ledger[], entry: string, safety: Safety, recorder: Recorder): Promise<void> {
  try {
    await Promise.all(
      ledgers.map(async (ledger) => {
        await ledger.stop();
        await ledger.clean();
      }),
    );
    await safety.forget(entry);
  } catch (error) {
    // The entry stays in the journal, so the next heal retries the cleanup.
    recorder.note('paws-top', `the test writes could not be removed: ${toProblem(error).message}`);
  }
}
