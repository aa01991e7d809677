/** `drill suite`: runs every drill that applies, and prints one scorecard. */

import { durationPattern, parseDurationMs } from '../../base/duration.ts';
import { StackError } from '../../base/errors.ts';
import { isUnknownRecord } from '../../base/fields.ts';
import { plural } from '../../base/format.ts';
import { readText } from '../../config/text-file.ts';
import type { DrillSequenceStep } from '../../drills/file/drill-file.ts';
import { judgeCoverage } from '../../drills/judge/coverage.ts';
import { applicableDrills } from '../../drills/plan/choose.ts';
import { listAppSections } from '../../drills/report/app-view.ts';
import { isDrillReport } from '../../drills/report/history.ts';
import type { DrillRunner } from '../../drills/runner.ts';
import { computeBaselineLimits, computeTargetLimits, type SuiteTarget } from '../../drills/suite/limits.ts';
import {
  type Scorecard,
  type SuiteSetup,
  scorecardNotes,
  scorecardTable,
  summarizeScorecard,
} from '../../drills/suite/scorecard.ts';
import { harmCodes } from '../../guard/guard.ts';
import { measuredSystems, membersOf } from '../../ledger/measured-systems.ts';
import type { DrillReason, DrillReport, DrillVerdict } from '../../model/drills/report.ts';
import { drillProblemsOf } from '../../model/finding.ts';
import type { StackState } from '../../model/view.ts';
import { isImitation } from '../../systems/contract/drills/fault-kinds.ts';
import type { Drill, DrillMonitor } from '../../systems/contract/drills/types.ts';
import {
  cell,
  formatTable,
  joinBlocks,
  rightAlignedCell,
  type TextOptions,
  wrapWithHangingIndent,
} from '../../text/plain-table.ts';
import { type Flags, invalidValueError } from '../flags.ts';
import { appSectionLines, formatDrillVerdictLine } from './drill-text.ts';

type SuiteOptions = {
  readonly flags: Flags;
  readonly runner: DrillRunner;
  readonly monitor: DrillMonitor;
  readonly stderr: { write(text: string): unknown };
  readonly signal: AbortSignal;
};

export type SuiteResult = {
  readonly runs: readonly DrillReport[];
  readonly suite: SuiteSetup;
  /** What the user asked to be checked, and no drill can check. */
  readonly gaps: readonly DrillReason[];
};

type PlannedSuite = {
  readonly steps: readonly DrillSequenceStep[];
  /** Counts the drills that a policy or the guard refused among the skipped ones. */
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
const isRefusedByPolicy = ({ verdict, codes = [] }: DrillReport): boolean =>
  verdict === 'not-run' && codes.some((code) => policyCodes.includes(code));

/** Returns the runs of the drills that were refused every time, which count as skipped. */
function findRunsOfRefusedDrills(runs: readonly DrillReport[]): readonly DrillReport[] {
  // A suite in which everything was refused has tested nothing. It keeps its runs, and so its verdict `not-run`.
  if (runs.every(isRefusedByPolicy)) return [];

  const allowedDrills = new Set(runs.filter((run) => !isRefusedByPolicy(run)).map(({ drill }) => drill));
  return runs.filter(({ drill }) => !allowedDrills.has(drill));
}

const notReadyError = (why: string): StackError =>
  new StackError('precondition.not-ready', `cannot run the suite: ${why}`);

/** Selects the drills and their limits. One that cannot run on the healthy stack is skipped. @throws StackError */
export async function planSuite(
  { flags, runner, monitor, stderr, signal }: SuiteOptions,
  firstState: StackState,
  readyTimeoutMs: number,
): Promise<PlannedSuite> {
  const systems = measuredSystems().filter((system) => membersOf(firstState.snapshot, system).length > 0);
  const targets = parseTargets(flags, systems);
  const baseline = flags.baseline === undefined ? [] : await readBaseline(flags.baseline);
  // The argument says whether to check that the kernel can delay packets. That is done below, if a drill needs it.
  await runner.refresh(false);

  const isOk = ({ report }: StackState) => drillProblemsOf(report.verdict).length === 0;
  const state = (await monitor.until(isOk, readyTimeoutMs, signal)) ?? monitor.latest() ?? firstState;
  // An imitation tests one application's use of one server, not the stack.
  const drills = applicableDrills(state).filter((drill) => !isImitation(drill));
  if (drills.some(({ breaks }) => breaks.some(({ fault }) => fault.kind === 'delay')))
    await runner.refresh(true, (text) => stderr.write(`${text}\n`));

  const plans = drills.map((drill) => ({ drill, plan: runner.plan(drill, state) }));
  const ready = plans.filter(({ plan }) => plan.missing.length === 0);
  const skipped = plans
    .filter(({ plan }) => plan.missing.length > 0)
    .map(({ drill, plan }) => ({ drill: drill.id, why: plan.missing.join('; ') }));

  // On a stack that is not healthy, the few drills that can still run would pass for the whole suite.
  const [problem] = drillProblemsOf(state.report.verdict);
  if (problem !== undefined) throw notReadyError(problem.text);
  if (ready.length === 0) throw notReadyError(skipped[0]?.why ?? 'no drill applies to this stack');

  const hasComparableRun = ready.some(({ drill }) => baseline.some((run) => run.drill === drill.id));
  if (flags.baseline !== undefined && !hasComparableRun)
    throw invalidValueError(`the baseline ${flags.baseline} has no run of a drill that applies to this stack`);

  // Planning adapts a drill's definition to this stack. The limits are added to the definitions, which are what runs.
  // The scorecard gets their adapted form.
  const selected = ready.map(({ drill, plan }) => ({ defined: drill, adapted: plan.drill }));
  const drillsToRun = selected.map((drill): Drill => {
    const limits = computeTargetLimits(drill, targets);
    const allowed = computeBaselineLimits(baseline, drill.defined.id, flags.rate);
    return { ...drill.defined, ...(!isEmpty(limits) && { limits }), ...(!isEmpty(allowed) && { baseline: allowed }) };
  });
  const scorecardDrills = drillsToRun.map((drill) => runner.plan(drill, state).drill);

  function conclude(allRuns: readonly DrillReport[]): SuiteResult {
    const refusedRuns = findRunsOfRefusedDrills(allRuns);
    const runs = allRuns.filter((run) => !refusedRuns.includes(run));
    const refused = new Map(refusedRuns.map(({ drill, why }) => [drill, { drill, why }]));
    const allSkipped = [...skipped, ...refused.values()];
    const coveringDrills = selected.filter(({ defined }) => !refused.has(defined.id));

    return {
      runs,
      suite: { drills: scorecardDrills, baseline, skipped: allSkipped },
      gaps: judgeCoverage({ targets, baseline, drills: coveringDrills, skipped: allSkipped }),
    };
  }

  stderr.write(`The suite has ${plural(ready.length, 'drill')}: ${ready.map(({ drill }) => drill.id).join(', ')}\n`);
  for (const { drill, why } of skipped) stderr.write(`Skipping ${drill}: ${why}\n`);
  // Concluding without any runs gives the gaps that are already certain.
  for (const { text } of conclude([]).gaps) stderr.write(`The suite cannot pass: ${text}\n`);
  return { steps: drillsToRun.map((drill) => ({ kind: 'drill', drill, limits: {} })), conclude };
}

const isEmpty = (record: object): boolean => Object.keys(record).length === 0;

/** Parses `--max-downtime` and `--max-lost`. Each is a comma-separated list of `VALUE` or `SYSTEM=VALUE`. */
export function parseTargets(
  { maxDowntime, maxLost }: Pick<Flags, 'maxDowntime' | 'maxLost'>,
  systems: readonly string[],
  scope = 'this stack',
): readonly SuiteTarget[] {
  function parseList(flag: string, list: string | undefined, example: string, parseLimit: LimitParser): SuiteTarget[] {
    const entries = list?.split(',') ?? [];
    return entries.map((entry) => {
      const [, system = null, value = ''] = /^(?:([^=]*)=)?(.*)$/s.exec(entry.trim()) ?? [];
      if (system !== null && !systems.includes(system))
        throw invalidValueError(`${flag} must name a system of ${scope}: ${systems.join(', ')}`);

      const limits = parseLimit(value);
      if (limits === null)
        throw invalidValueError(
          `${flag} must be a value such as ${example}, or a list such as ${systems[0]}=${example}`,
        );
      return { system, limits, text: `${flag} ${entry.trim()}` };
    });
  }

  return [
    ...parseList('--max-downtime', maxDowntime, '30s', parseDowntimeLimit),
    ...parseList('--max-lost', maxLost, '0', parseLossLimit),
  ];
}

/** Returns null if the value is invalid. */
type LimitParser = (value: string) => SuiteTarget['limits'] | null;

const parseDowntimeLimit: LimitParser = (value) =>
  durationPattern.test(value) ? { outageMs: parseDurationMs(value) } : null;
const parseLossLimit: LimitParser = (value) => (/^\d+$/.test(value) ? { lost: Number(value) } : null);

const maxBaselineBytes = 64 * 2 ** 20;

/** Reads the output of `drill --json`, for a suite or a single drill. @throws StackError `usage` */
async function readBaseline(path: string): Promise<readonly DrillReport[]> {
  const invalid = (why: string) =>
    invalidValueError(`the baseline ${path} ${why}; create one with: paws-top drill suite --json > FILE`);
  const text = await readText(path, maxBaselineBytes);
  let value: unknown;

  try {
    value = JSON.parse(text);
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    throw invalid('is not valid JSON');
  }

  const runs: unknown = isUnknownRecord(value) ? (value.runs ?? [value]) : null;
  if (!Array.isArray(runs) || !runs.every(isDrillReport) || !runs.every(hasValidFigures))
    throw invalid('does not contain drill results');
  return runs;
}

const isNumberOrUnmeasured = (value: unknown): boolean => value == null || Number.isFinite(value);

function hasValidFigures({ systems, services = [] }: DrillReport): boolean {
  const areSystemsValid = systems.every(
    ({ outageMs, writes, predicted: { minMs, maxMs } }) =>
      [outageMs, writes.lost].every(isNumberOrUnmeasured) && [minMs, maxMs].every(Number.isFinite),
  );
  if (!areSystemsValid || !Array.isArray(services)) return false;

  return services.every(
    (result) => isUnknownRecord(result) && [result.outageMs, result.lost].every(isNumberOrUnmeasured),
  );
}

const verdictColours = { passed: 'green', failed: 'red', inconclusive: 'yellow', 'not-run': 'dim' } as const;

export function formatScorecard(
  runs: readonly DrillReport[],
  scorecard: Scorecard,
  verdict: DrillVerdict,
  options: TextOptions,
): string {
  const { titles, isFigure, rows } = scorecardTable(scorecard);
  const toCell = (text: string, column: number) => (isFigure(column) ? rightAlignedCell(text) : cell(text));
  const table = formatTable(
    titles.map((title, column) => toCell(title.toUpperCase(), column)),
    rows.map((row) => [...row.cells.slice(0, -1).map(toCell), cell(row.verdict, verdictColours[row.verdict])]),
    options,
  );
  const notes = scorecardNotes(runs, scorecard).flatMap((text) => wrapWithHangingIndent('- ', text, options.width));
  const sections = runs.flatMap((run) =>
    listAppSections(run).map((section) => {
      // A workload has a `code` only if it failed the drill or made it inconclusive. Only then is its output shown.
      const output = run.workload?.code === undefined ? [] : section.output;
      return appSectionLines({ ...section, subject: `${run.drill} · ${section.subject}`, output }, options);
    }),
  );
  const heading = formatDrillVerdictLine(verdict, ['suite', summarizeScorecard(runs, scorecard)], options);
  return `${joinBlocks([[heading], table, ...(notes.length === 0 ? [] : [notes]), ...sections], options)}\n`;
}
