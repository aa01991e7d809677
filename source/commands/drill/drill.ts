/**
 * Turns what `drill` was asked to run (one drill, a drill file, `suite` or `random`) into a sequence of steps, and runs
 * them. The user confirms once for the whole sequence.
 */

import { describeCheckedApp, redactedAppName } from '../../application/app.ts';
import type { WorkloadSettings } from '../../application/workload/workload.ts';
import type { HealthCheckedApp } from '../../base/app.ts';
import { errorCodeOf, StackError, toProblem } from '../../base/errors.ts';
import { sanitizeLine } from '../../base/format.ts';
import { pause } from '../../base/wait.ts';
import type { DrillFileResolver, DrillSequenceStep } from '../../drills/file/drill-file.ts';
import { decideVerdict } from '../../drills/judge/judgement.ts';
import { drillCatalogue } from '../../drills/plan/catalogue.ts';
import { applicableDrills, findDrill } from '../../drills/plan/choose.ts';
import { pickRandomDrills } from '../../drills/plan/random.ts';
import {
  type DrillStep,
  type PlanningSession,
  planWhenReady,
  readyTimeoutMs,
  waitForCondition,
  waitForFirstState,
} from '../../drills/plan/when-ready.ts';
import type { DrillRunner } from '../../drills/runner.ts';
import type { SuiteResult } from '../../drills/suite/plan.ts';
import { formatDrillDuration } from '../../model/drills/format.ts';
import type { DrillReason, DrillReport } from '../../model/drills/report.ts';
import type { StackState } from '../../model/view.ts';
import type { DrillPlan, DrillProgress } from '../../systems/contract/drills/types.ts';
import { askAboutAppCertificates } from '../../trust/app-certificates.ts';
import type { TerminalPrompt } from '../consent.ts';
import { parseAppFlags } from './app-flags.ts';
import type { DrillFlags } from './declaration.ts';
import { promptToConfirmDrill } from './drill-confirm.ts';
import { parseLimits } from './drill-limits.ts';
import type { DrillRunResults } from './drill-results.ts';
import { formatDrillPlan } from './plan-text.ts';
import { prepareSuite } from './suite.ts';

export type RunDrillsOptions = PlanningSession & {
  readonly flags: DrillFlags;
  readonly args: readonly string[];
  /** The contents of `--file`, already parsed and validated. */
  readonly file?: DrillFileResolver | undefined;
  /** Returns the applications listed in the project's configuration. */
  readonly projectApps?: () => Promise<readonly HealthCheckedApp[]>;
  readonly workload?: WorkloadSettings | undefined;
  readonly stdout: { write(text: string): Promise<void> };
  readonly confirm: TerminalPrompt;
};

/** How long a later drill of a sequence waits for the stack to be ready again. */
const nextDrillTimeoutMs = 120_000;

/** Runs the drills that the command line selects, one by one. @throws StackError `usage` if it selects none */
export async function runDrills(options: RunDrillsOptions): Promise<DrillRunResults> {
  const { flags, monitor, signal } = options;
  const state = await waitForFirstState(monitor, signal);
  const selected = await selectSteps(options, state);
  const { name, steps, conclude, apps: fileApps = [] } = selected;
  const apps = [...fileApps, ...parseAppFlags(flags)];
  const listedApps = apps.length > 0 ? apps : ((await options.projectApps?.()) ?? []);
  if (!flags.dryRun) await askAboutAppCertificates(listedApps);

  const sequence = new StepRunner(options, { ...selected, apps, listedApps, firstState: state });
  for (const step of steps) {
    if (signal.aborted || (await sequence.runStep(step)) === 'stop') break;
  }

  const { runs, clientLanes, stepFailures, runnable } = sequence;
  // If the last step is a drill, its own report shows the interruption, so the sequence counts as complete.
  const drillCount = steps.filter(({ kind }) => kind === 'drill').length;
  const isComplete = steps.at(-1)?.kind === 'drill' && runs.length === drillCount;
  const stopped = signal.aborted;
  const unfinished = stopped && !isComplete;
  if (conclude === undefined) return { name, runs, clientLanes, stepFailures, runnable, stopped, unfinished };

  const { runs: scoredRuns, suite, coverage } = conclude(runs);
  return {
    name,
    runs: scoredRuns,
    clientLanes,
    stepFailures: [...stepFailures, ...coverage.failures],
    doubts: coverage.doubts,
    runnable: runnable && decideVerdict(coverage) === 'passed',
    stopped,
    unfinished,
    suite,
  };
}

type AfterStep = 'continue' | 'stop';

type Sequence = Pick<SelectedSteps, 'name' | 'steps' | 'stopOnFailure'> & {
  /** The applications from the drill file and the flags. */
  readonly apps: readonly HealthCheckedApp[];
  /** The applications to show to the user: `apps`, or else those of the project. */
  readonly listedApps: readonly HealthCheckedApp[];
  readonly firstState: StackState;
};

class StepRunner {
  readonly runs: DrillReport[] = [];
  readonly clientLanes: DrillProgress['clientLanes'][] = [];
  readonly stepFailures: DrillReason[] = [];
  /** In a dry run, turns false once a plan has blockers, which a plan lists in `missing`. */
  runnable = true;

  readonly #options: RunDrillsOptions;
  readonly #sequence: Sequence;
  #isConfirmed = false;

  constructor(options: RunDrillsOptions, sequence: Sequence) {
    this.#options = options;
    this.#sequence = sequence;
  }

  async runStep(step: DrillSequenceStep): Promise<AfterStep> {
    const { flags, monitor, signal } = this.#options;
    if (step.kind === 'drill') return flags.dryRun ? this.#previewDrill(step) : this.#runDrill(step);
    if (flags.dryRun) return 'continue';
    if (step.kind === 'wait') {
      await pause(step.ms, signal);
      return 'continue';
    }

    if ((await waitForCondition(monitor, step, signal)) || signal.aborted) return 'continue';
    const text = `the condition "${step.condition}" was not met within ${step.withinMs / 1000} s`;
    this.stepFailures.push({ code: 'drill.until-timeout', text });
    return 'stop';
  }

  async #previewDrill(step: DrillStep): Promise<AfterStep> {
    // Once one drill is blocked, the others do not wait for the stack again.
    const plan = await planWhenReady(this.#options, step, this.runnable ? readyTimeoutMs : 0);
    await this.#options.stdout.write(formatDryRun(plan, this.#sequence.listedApps, this.#options));
    if (plan.missing.length > 0) this.runnable = false;
    return 'continue';
  }

  async #runDrill(step: DrillStep): Promise<AfterStep> {
    const isFirstDrill = this.runs.length === 0;
    const plan = isFirstDrill
      ? await planWhenReady(this.#options, step, readyTimeoutMs)
      : await this.#planLaterDrill(step);
    if (plan === null) return 'stop';

    // The runner refuses a plan with blockers, so there is nothing to confirm.
    if (!this.#isConfirmed && plan.missing.length === 0) await this.#confirm(plan);
    const report = await this.#runPlan(plan);
    this.runs.push(report);

    // Never inject another fault into a stack that has not healed.
    if (!report.healed) return 'stop';
    const hasFailed = report.verdict !== 'passed' || this.stepFailures.length > 0;
    return this.#sequence.stopOnFailure && hasFailed ? 'stop' : 'continue';
  }

  /** Returns null instead of throwing, so that the results of the earlier drills are still reported. */
  async #planLaterDrill(step: DrillStep): Promise<DrillPlan | null> {
    try {
      return await planWhenReady(this.#options, step, nextDrillTimeoutMs);
    } catch (error) {
      const problem = toProblem(error);
      if (!this.#options.signal.aborted) this.stepFailures.push({ code: errorCodeOf(problem), text: problem.message });
      return null;
    }
  }

  async #confirm(plan: DrillPlan): Promise<void> {
    const { runner, monitor, stderr } = this.#options;
    const { name, steps, listedApps, firstState } = this.#sequence;
    for (const app of listedApps) if ('write' in app) stderr.write(`application: ${describeCheckedApp(app)}\n`);

    const commands = listCommands(steps, runner, monitor.latest() ?? firstState);
    const subject = steps.length === 1 ? plan : { name, plan, commands };
    await promptToConfirmDrill(this.#options, runner.facts(), subject);
    this.#isConfirmed = true;
  }

  #runPlan(plan: DrillPlan): Promise<DrillReport> {
    const { flags, workload, runner, stderr, signal } = this.#options;
    stderr.write(formatDrillPlan(plan));

    const printProgress = createProgressPrinter(stderr);
    const run = this.runs.length;

    const onProgress = (progress: DrillProgress): void => {
      this.clientLanes[run] = progress.clientLanes ?? [];
      printProgress(progress);
    };

    return runner.run(plan, { apps: this.#sequence.apps, workload, perSecond: flags.rate, signal, onProgress });
  }
}

/** Lists the fault commands of all steps, resolved for the current roles, because one confirmation covers them all. */
function listCommands(steps: readonly DrillSequenceStep[], runner: DrillRunner, state: StackState): readonly string[] {
  const drills = steps.filter((step) => step.kind === 'drill').map(({ drill }) => drill);
  const plans = drills.map((drill) => runner.plan(typeof drill === 'string' ? findDrill(drill, state) : drill, state));
  return [...new Set(plans.flatMap(({ commands = [] }) => commands))];
}

function formatDryRun(plan: DrillPlan, apps: readonly HealthCheckedApp[], options: RunDrillsOptions): string {
  const workload = options.workload && redactedAppName(options.workload);
  if (options.flags.json) return `${JSON.stringify({ ...plan, apps: apps.map(redactedAppName), workload }, null, 2)}\n`;

  const appList = apps.map(describeCheckedApp).join(', ') || 'none';
  const workloadLine = workload === undefined ? '' : `workload: ${workload}\n`;
  return `${formatDrillPlan(plan)}applications to check: ${appList}\n${workloadLine}`;
}

type SelectedSteps = {
  readonly name: string;
  readonly steps: readonly DrillSequenceStep[];
  /** Stop at the first failure, because each step of a drill file depends on the previous one. */
  readonly stopOnFailure: boolean;
  /** Builds a suite's result from its runs. Absent unless the steps are a suite. */
  readonly conclude?: (runs: readonly DrillReport[]) => SuiteResult;
  /** The applications in the drill file, checked in addition to those from the flags. */
  readonly apps?: readonly HealthCheckedApp[];
};

async function selectSteps(options: RunDrillsOptions, state: StackState): Promise<SelectedSteps> {
  const { flags, args, file, projectApps } = options;
  const [id] = args;
  const hasApps = async () => parseAppFlags(flags).length > 0 || ((await projectApps?.()) ?? []).length > 0;

  const repeat = (steps: readonly DrillSequenceStep[]) => Array.from({ length: flags.repeat }, () => steps).flat();

  if (file !== undefined) {
    if (id !== undefined)
      throw new StackError('usage.conflicting-flags', `cannot use both the drill name "${id}" and --file`);
    const sequence = file({ stackState: state, hasApps: await hasApps() });
    return { ...sequence, steps: repeat(sequence.steps), stopOnFailure: true };
  }
  if (id === undefined) {
    const ids = [...drillCatalogue.map((drill) => drill.id), 'random', 'suite'].join(', ');
    throw new StackError('usage.missing-argument', `missing drill name (valid: ${ids})`);
  }
  if (id === 'suite') {
    const planned = await prepareSuite(options, state, await hasApps());
    return { ...planned, name: id, steps: repeat(planned.steps), stopOnFailure: false };
  }
  if (id === 'random') {
    const drills = pickRandomDrills({ seed: flags.seed, steps: flags.steps, drills: applicableDrills(state) });
    const steps = drills.map((drill): DrillSequenceStep => ({ kind: 'drill', drill, limits: {} }));
    return { name: `random --seed ${flags.seed}`, steps: repeat(steps), stopOnFailure: false };
  }

  const drill = findDrill(id, state);
  const systems = Object.keys(options.runner.plan(drill, state).drill.expects);
  const limits = parseLimits(flags, { systems, hasApps: await hasApps(), scope: 'this drill' });
  return { name: id, steps: repeat([{ kind: 'drill', drill, limits }]), stopOnFailure: false };
}

/** Returns a progress callback that prints each stage and each timeline entry once. */
export function createProgressPrinter(stderr: { write(text: string): unknown }): (progress: DrillProgress) => void {
  let printedHeading = '';
  // Track entries by text, not by index: the timeline is sorted by time, and late entries are inserted in the middle.
  // The same text can occur several times, so count how often it has been printed.
  const printedCounts = new Map<string, number>();
  return (progress) => {
    // Each part of the preparation is printed, because building an image can take a minute.
    const heading = progress.stage === 'preparing' ? progress.waitsFor : progress.stage;
    if (heading !== printedHeading && progress.waitsFor !== '') {
      printedHeading = heading;
      stderr.write(`${progress.stage}: waiting for ${progress.waitsFor}\n`);
    }
    const occurrences = new Map<string, number>();
    for (const { atMs, source, text } of progress.timeline) {
      const entry = `${source}: ${text}`;
      const times = (occurrences.get(entry) ?? 0) + 1;
      occurrences.set(entry, times);
      if (times <= (printedCounts.get(entry) ?? 0)) continue;

      printedCounts.set(entry, times);
      const sign = atMs >= 0 ? '+' : '';
      const offset = progress.injectedAt === null ? '' : `${sign}${formatDrillDuration(atMs)} `;
      stderr.write(`  ${offset}${sanitizeLine(entry)}\n`);
    }
  };
}
