/** Builds a suite's scorecard, the table of its results, for its document and for JSON. */
import { formatList } from '../../base/format.ts';
import { median } from '../../base/median.ts';
import type { DominantSetting, DrillReport, DrillVerdict, SystemDrillResult } from '../../model/drills/report.ts';
import type { Drill } from '../../systems/contract/drills/types.ts';
import { systemTitle } from '../../systems/systems.ts';
import { drillSupportBySystem } from '../drill-support.ts';
import { selectBaselineRuns } from './limits.ts';

/** The inputs of a suite that its reports do not contain. */
export type SuiteSetup = {
  /** Each drill as it was planned, with its limits. */
  readonly drills: readonly Drill[];
  readonly baseline: readonly DrillReport[];
  /** The drills that apply to the stack, but whose preconditions were not met at the start, or that the platform refused. */
  readonly skipped: readonly { readonly drill: string; readonly why: string }[];
};

/** One system in one run. `system` is null if the run measured none. */
export type ScorecardRow = {
  readonly drill: string;
  readonly system: string | null;
  readonly verdict: DrillVerdict;
  readonly downtimeMs: number | null;
  readonly limitMs: number | null;
  readonly baselineMs: number | null;
  readonly lost: number | null;
};

/** A setting that accounts for most of the downtime in `drills`. `was` is its value in the baseline, if that differs. */
export type ScorecardAdvice = DominantSetting & { readonly drills: readonly string[]; readonly was?: string };

export type Scorecard = Pick<SuiteSetup, 'skipped'> & {
  readonly rows: readonly ScorecardRow[];
  readonly advice: readonly ScorecardAdvice[];
};

/** Shorter outages get no advice, because clients with common timeouts and one retry do not notice them. */
const slowMs = 2_000;

const baselineResults = (baseline: readonly DrillReport[], drill: string, system: string): SystemDrillResult[] =>
  selectBaselineRuns(baseline, drill).flatMap(({ systems }) => systems.filter((result) => result.system === system));

/**
 * Returns the strictest limit on the downtime: the user's, the baseline's, or the recovery deadline (`targetMs`). The
 * deadline is left out if the outage lasts until the fault is healed, because it then counts from the healing.
 */
function findDowntimeLimit(
  drill: Drill | undefined,
  { system, targetMs, predicted }: SystemDrillResult,
): number | null {
  const lastsUntilHealed = predicted.untilHealed === true || drill?.expects[system]?.outage === 'until-healed';
  const limits = [
    drill?.limits?.[system]?.outageMs,
    drill?.baseline?.[system]?.outageMs,
    lastsUntilHealed ? undefined : targetMs,
  ].filter((limit) => limit !== undefined);
  return limits.length === 0 ? null : Math.min(...limits);
}

export function buildScorecard(runs: readonly DrillReport[], { drills, baseline, skipped }: SuiteSetup): Scorecard {
  const rows = runs.flatMap(({ drill, verdict, systems }): ScorecardRow[] => {
    if (systems.length === 0)
      return [{ drill, system: null, verdict, downtimeMs: null, limitMs: null, baselineMs: null, lost: null }];

    const planned = drills.find(({ id }) => id === drill);
    return systems.map((result) => {
      const { system, outageMs, writes } = result;
      const baselineOutages = baselineResults(baseline, drill, system).map((earlier) => earlier.outageMs);
      return {
        drill,
        system,
        verdict: result.verdict,
        downtimeMs: outageMs,
        limitMs: findDowntimeLimit(planned, result),
        baselineMs: median(baselineOutages.filter((ms) => ms != null)),
        lost: writes.lost,
      };
    });
  });
  return { rows, advice: buildAdvice(runs, baseline), skipped };
}

/** `baselineValue` is set if the setting had another value in the baseline. */
type SlowResult = {
  readonly drill: string;
  readonly setting: DominantSetting;
  readonly baselineValue: string | undefined;
};

function findSlowResults(runs: readonly DrillReport[], baseline: readonly DrillReport[]): SlowResult[] {
  const slow: SlowResult[] = [];
  for (const { drill, systems } of runs) {
    for (const { system, outageMs, failures, predicted } of systems) {
      const setting = predicted.dominantSetting;
      const isAcceptable = (outageMs ?? Infinity) < slowMs && failures.length === 0;
      if (setting === undefined || isAcceptable) continue;

      const earlier = baselineResults(baseline, drill, system).at(-1)?.predicted.dominantSetting;
      const hasChanged = earlier?.name === setting.name && earlier.value !== setting.value;
      slow.push({ drill, setting, baselineValue: hasChanged ? earlier.value : undefined });
    }
  }
  return slow;
}

/** Returns one piece of advice for each setting that made a drill slow. */
function buildAdvice(runs: readonly DrillReport[], baseline: readonly DrillReport[]): ScorecardAdvice[] {
  const bySetting = Map.groupBy(findSlowResults(runs, baseline), ({ setting }) => `${setting.name} ${setting.value}`);
  const advice: ScorecardAdvice[] = [];
  for (const results of bySetting.values()) {
    const [first] = results;
    if (first === undefined) continue;

    const baselineValue = results.find((result) => result.baselineValue !== undefined)?.baselineValue;
    const drills = [...new Set(results.map(({ drill }) => drill))];
    advice.push({ ...first.setting, ...(baselineValue !== undefined && { was: baselineValue }), drills });
  }
  return advice;
}

/** Returns a note for each system that lost writes and has advice on how to prevent that. */
function describeLosses(rows: readonly ScorecardRow[]): string[] {
  const notes: string[] = [];
  for (const [system, { lossAdvice }] of drillSupportBySystem) {
    const drills = new Set(rows.filter((row) => row.system === system && row.lost).map(({ drill }) => drill));
    if (drills.size === 0 || lossAdvice === undefined) continue;
    notes.push(`${systemTitle(system)} lost acknowledged writes in ${formatList([...drills])}. ${lossAdvice}`);
  }
  return notes;
}

/** The sentences below the table: why drills did not pass or were skipped, and which settings to look at. */
export const scorecardNotes = (
  runs: readonly DrillReport[],
  { rows, advice, skipped }: Scorecard,
): readonly string[] => [
  ...runs.filter(({ verdict }) => verdict !== 'passed').map(({ drill, why }) => `${drill}: ${why}`),
  ...skipped.map(({ drill, why }) => `${drill} was skipped: ${why}`),
  ...describeLosses(rows),
  ...advice.map(({ name, value, was: baselineValue, drills, tradeOff }) => {
    const change = baselineValue === undefined ? '' : `, ${baselineValue} in the baseline`;
    return `${name} (${value}${change}) dominates the downtime of ${formatList(drills)}. ${tradeOff}`;
  }),
];

export function summarizeScorecard(runs: readonly DrillReport[], { skipped }: Scorecard): string {
  const passed = runs.filter(({ verdict }) => verdict === 'passed').length;
  const skippedNote = skipped.length === 0 ? '' : `, ${skipped.length} skipped`;
  const lossy = runs.filter(
    ({ systems, services = [] }) => systems.some(({ writes }) => writes.lost) || services.some(({ lost }) => lost),
  );
  const lossNote = lossy.length === 0 ? '' : `, ${lossy.length} lost data`;
  return `${passed} of ${runs.length} passed${lossNote}${skippedNote}`;
}
