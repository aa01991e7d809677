import { median } from '../../base/median.ts';
import { measuredSystems } from '../../ledger/measured-systems.ts';
import type { MeasuredSystem } from '../../model/drills/ledger.ts';
import type { DrillReport, DrillVerdict, SystemDrillResult } from '../../model/drills/report.ts';

/** A system's metrics that are compared across runs, in the order they occur during recovery. Times are in ms. */
export const drillMetricGetters = {
  detectedMs: ({ phases }) => phases.detectedMs,
  electedMs: ({ phases }) => phases.electedMs,
  writableMs: ({ phases }) => phases.writableMs,
  redundantMs: ({ phases }) => phases.redundantMs,
  outageMs: ({ outageMs }) => outageMs,
  twoPrimariesMs: ({ twoPrimariesMs }) => twoPrimariesMs,
  lost: ({ writes }) => writes.lost,
} as const satisfies Record<string, (result: SystemDrillResult) => number | null>;
export type DrillMetric = keyof typeof drillMetricGetters;

/** Returns a run's metric for a system: that of its worst shard or endpoint, or null if any of them lacks it. */
export function findWorstMetric(report: DrillReport, system: MeasuredSystem, metric: DrillMetric): number | null {
  const values = report.systems.filter((result) => result.system === system).map(drillMetricGetters[metric]);
  return values.length > 0 && values.every((value) => typeof value === 'number') ? Math.max(...values) : null;
}

export const drillMetricLabels: readonly (readonly [DrillMetric, string])[] = [
  ['detectedMs', 'detected'],
  ['electedMs', 'elected'],
  ['writableMs', 'writable'],
  ['redundantMs', 'redundant'],
  ['outageMs', 'downtime (RTO)'],
  ['twoPrimariesMs', 'split brain'],
  ['lost', 'data loss (RPO)'],
];

/** The spread of one metric over several runs. `of` is the number of runs that measured it. */
export type MetricSpread = { readonly min: number; readonly median: number; readonly max: number; readonly of: number };

/** A metric is null if no run measured it. */
type SpreadsByMetric = Readonly<Record<DrillMetric, MetricSpread | null>>;

export type RunsSummary = {
  readonly runs: number;
  readonly verdict: DrillVerdict;
  readonly verdicts: Readonly<Record<DrillVerdict, number>>;
  readonly systems: readonly ({ readonly system: MeasuredSystem } & SpreadsByMetric)[];
};

/** The JSON output format of `drill --repeat N --json`. */
export type RepeatedDrillResult = {
  readonly schema: 1;
  readonly drill: string;
  readonly runs: readonly DrillReport[];
  readonly summary: RunsSummary;
};

/** A problem outside any drill, such as an `until` step that timed out or an interrupt. It affects the overall verdict. */
export type StepProblem = Pick<DrillReport, 'verdict' | 'why'>;

export function combineRuns(drill: string, runs: readonly DrillReport[], problems: readonly StepProblem[] = []) {
  const summary = { ...summarizeRuns(runs), verdict: worstVerdict([...runs, ...problems]) };
  return { schema: 1, drill, runs, summary } satisfies RepeatedDrillResult;
}

/** Computes the minimum, median and maximum of each system's metrics, over the runs that measured them. */
export function summarizeRuns(runs: readonly DrillReport[]): RunsSummary {
  const countRuns = (verdict: DrillVerdict) => runs.filter((report) => report.verdict === verdict).length;
  const counts = worstFirst.map((verdict) => [verdict, countRuns(verdict)]);
  const verdicts = Object.fromEntries(counts) as RunsSummary['verdicts'];

  const measured = measuredSystems().filter((system) =>
    runs.some((report) => report.systems.some((result) => result.system === system)),
  );
  const metrics = Object.keys(drillMetricGetters) as DrillMetric[];
  const systems = measured.map((system) => {
    const spreads = metrics.map((metric) => {
      const values = runs.map((report) => findWorstMetric(report, system, metric));
      return [metric, computeSpread(values)] as const;
    });
    return { system, ...(Object.fromEntries(spreads) as SpreadsByMetric) };
  });
  return { runs: runs.length, verdict: worstVerdict(runs), verdicts, systems };
}

const worstFirst = ['failed', 'inconclusive', 'not-run', 'passed'] as const satisfies DrillVerdict[];

/** Returns the worst verdict, where `failed` outranks all others. Returns `not-run` for an empty list. */
export const worstVerdict = (reports: readonly Pick<DrillReport, 'verdict'>[]): DrillVerdict =>
  worstFirst.find((verdict) => reports.some((report) => report.verdict === verdict)) ?? 'not-run';

function computeSpread(values: readonly (number | null)[]): MetricSpread | null {
  const measured = values.filter((value) => value !== null);
  const middle = median(measured);
  if (middle === null) return null;
  return { min: Math.min(...measured), median: middle, max: Math.max(...measured), of: measured.length };
}
