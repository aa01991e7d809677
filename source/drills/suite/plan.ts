/** Plans a suite, which runs every drill that applies to the stack. The baseline is the reports of an earlier run. */
import { StackError } from '../../base/errors.ts';
import { harmCodes } from '../../guard/guard.ts';
import type { DrillReport } from '../../model/drills/report.ts';
import { drillProblemsOf } from '../../model/finding.ts';
import type { StackState } from '../../model/view.ts';
import { isImitation } from '../../systems/contract/drills/fault-kinds.ts';
import type { Drill } from '../../systems/contract/drills/types.ts';
import type { DrillSequenceStep } from '../file/drill-file.ts';
import { judgeCoverage } from '../judge/coverage.ts';
import type { Judgement } from '../judge/judgement.ts';
import { applicableDrills } from '../plan/choose.ts';
import { type PlanningSession, readyTimeoutMs } from '../plan/when-ready.ts';
import { computeBaselineLimits, findSystemsOfTarget, resolveTargets, type SuiteTarget } from './limits.ts';
import type { SuiteSetup } from './scorecard.ts';

export type SuiteResult = {
  readonly runs: readonly DrillReport[];
  readonly suite: SuiteSetup;
  /** What the suite leaves out. */
  readonly coverage: Judgement;
};

type SuiteLimits = {
  readonly targets: readonly SuiteTarget[];
  readonly baseline: readonly DrillReport[];
  /** Test writes per second. */
  readonly rate: number;
  readonly hasApps: boolean;
};

export type PlannedSuite = {
  readonly steps: readonly DrillSequenceStep[];
  /** Builds the result from the runs. Drills that were refused for safety or by a policy are listed as skipped. */
  conclude(runs: readonly DrillReport[]): SuiteResult;
};

/**
 * The codes with which a Kubernetes policy or the guard against data loss refuses a drill. A refusal depends on which
 * member has the targeted role when the drill's turn comes, so it cannot always be foreseen.
 */
const policyCodes: readonly string[] = [
  'precondition.pod-security',
  'precondition.refused',
  ...Object.values(harmCodes),
];
const isRefusedByPolicy = ({ verdict, codes }: DrillReport): boolean =>
  verdict === 'not-run' && codes.some((code) => policyCodes.includes(code));

/** Returns the runs of the drills that were refused every time, which count as skipped. */
function findRunsOfRefusedDrills(runs: readonly DrillReport[]): readonly DrillReport[] {
  // If every drill was refused, nothing was tested. Keep the runs, so that the suite's verdict is `not-run`.
  if (runs.every(isRefusedByPolicy)) return [];

  const allowedDrills = new Set(runs.filter((run) => !isRefusedByPolicy(run)).map(({ drill }) => drill));
  return runs.filter(({ drill }) => !allowedDrills.has(drill));
}

const notReadyError = (why: string): StackError =>
  new StackError('precondition.not-ready', `cannot run the suite: ${why}`);

/** Selects the drills and their limits, and skips any drill whose preconditions are not met. @throws StackError */
export async function planSuite(
  { runner, monitor, stderr, signal }: PlanningSession,
  firstState: StackState,
  { targets, baseline, rate, hasApps }: SuiteLimits,
): Promise<PlannedSuite> {
  // The argument says whether to check that the kernel can delay packets. That is done below, if a drill needs it.
  await runner.refresh(false);

  const isOk = ({ report }: StackState) => drillProblemsOf(report.verdict).length === 0;
  const state = (await monitor.until(isOk, readyTimeoutMs, signal)) ?? monitor.latest() ?? firstState;
  // Leave out imitated failovers, which test an application and not the stack.
  const drills = applicableDrills(state).filter((drill) => !isImitation(drill));
  if (drills.some(({ breaks }) => breaks.some(({ fault }) => fault.kind === 'delay')))
    await runner.refresh(true, (text) => stderr.write(`${text}\n`));

  const plans = drills.map((drill) => ({ drill, plan: runner.plan(drill, state) }));
  const ready = plans.filter(({ plan }) => plan.missing.length === 0);
  const skipped = plans
    .filter(({ plan }) => plan.missing.length > 0)
    .map(({ drill, plan }) => ({ drill: drill.id, why: plan.missing.join('; '), codes: plan.missingCodes ?? [] }));

  // Refuse an unhealthy stack. Otherwise the suite could pass with only the few drills that can still run.
  const [problem] = drillProblemsOf(state.report.verdict);
  if (problem !== undefined) throw notReadyError(problem.text);
  if (ready.length === 0) throw notReadyError(skipped[0]?.why ?? 'no drill applies to this stack');

  // Planning adapts a drill's definition to this stack. The suite runs the definitions, with limits added, and the
  // scorecard shows the adapted drills.
  const selected = ready.map(({ drill, plan }) => ({ defined: drill, adapted: plan.drill, hasApps }));
  const drillsToRun = selected.map((drill): Drill => {
    const limits = resolveTargets(targets, (target) => findSystemsOfTarget(target, drill));
    const allowed = computeBaselineLimits(baseline, drill.defined.id, rate);
    return { ...drill.defined, ...(!isEmpty(limits) && { limits }), ...(!isEmpty(allowed) && { baseline: allowed }) };
  });
  const scorecardDrills = drillsToRun.map((drill) => runner.plan(drill, state).drill);

  function conclude(allRuns: readonly DrillReport[]): SuiteResult {
    const refusedRuns = findRunsOfRefusedDrills(allRuns);
    const runs = allRuns.filter((run) => !refusedRuns.includes(run));
    const refused = new Map(refusedRuns.map(({ drill, why, codes }) => [drill, { drill, why, codes }]));
    const allSkipped = [...skipped, ...refused.values()];
    const coveringDrills = selected.filter(({ defined }) => !refused.has(defined.id));

    return {
      runs,
      suite: { drills: scorecardDrills, baseline, skipped: allSkipped },
      coverage: judgeCoverage({ targets, baseline, drills: coveringDrills, skipped: allSkipped }),
    };
  }

  return { steps: drillsToRun.map((drill) => ({ kind: 'drill', drill, limits: {} })), conclude };
}

const isEmpty = (record: object): boolean => Object.keys(record).length === 0;
