import type { DrillReport, DrillVerdict, Measured, SystemResult } from '../systems/kit/drills/types.ts';
import { measuredSystems } from './measured.ts';
import { median } from './words.ts';

/** A system's metrics that are compared across runs, in the order they occur during recovery. Times are in ms. */
export const figures = {
  detectedMs: ({ phases }) => phases.detectedMs,
  electedMs: ({ phases }) => phases.electedMs,
  writableMs: ({ phases }) => phases.writableMs,
  redundantMs: ({ phases }) => phases.redundantMs,
  outageMs: ({ outageMs }) => outageMs,
  twoPrimariesMs: ({ twoPrimariesMs }) => twoPrimariesMs,
  lost: ({ writes }) => writes.lost,
} as const satisfies Record<string, (result: SystemResult) => number | null>;
export type Figure = keyof typeof figures;

/** Each metric's label in tables. */
export const figureNames: readonly (readonly [Figure, string])[] = [
  ['detectedMs', 'detected'],
  ['electedMs', 'elected'],
  ['writableMs', 'writable'],
  ['redundantMs', 'redundant'],
  ['outageMs', 'outage'],
  ['twoPrimariesMs', 'two primaries'],
  ['lost', 'lost writes'],
];

/** `of` is the number of runs in which the metric was measured. */
export type Spread = { readonly min: number; readonly median: number; readonly max: number; readonly of: number };

export type Summary = {
  readonly runs: number;
  /** The worst verdict of all runs. */
  readonly verdict: DrillVerdict;
  readonly verdicts: Readonly<Record<DrillVerdict, number>>;
  /** A metric is null if no run measured it. */
  readonly systems: readonly ({ readonly system: Measured } & Readonly<Record<Figure, Spread | null>>)[];
};

/** The JSON output format of `drill --repeat N --json`. */
export type Repeated = {
  readonly schema: 1;
  readonly drill: string;
  readonly runs: readonly DrillReport[];
  readonly summary: Summary;
};

/** A problem between drills: an `until` that timed out, or Ctrl+C before the last step. It counts like a run's verdict. */
export type StepProblem = Pick<DrillReport, 'verdict' | 'why'>;

/** Combines several runs of one drill into a single result. */
export const repeated = (
  drill: string,
  runs: readonly DrillReport[],
  problems: readonly StepProblem[] = [],
): Repeated => ({
  schema: 1,
  drill,
  runs,
  summary: { ...summary(runs), verdict: worst([...runs, ...problems]) },
});

/** Computes the minimum, median and maximum of each system's metrics, over the runs that measured them. */
export function summary(runs: readonly DrillReport[]): Summary {
  const times = (verdict: DrillVerdict) => runs.filter((report) => report.verdict === verdict).length;
  const verdicts = Object.fromEntries(worstFirst.map((verdict) => [verdict, times(verdict)])) as Summary['verdicts'];
  const systems = measuredSystems().flatMap((system) => {
    const results = runs.flatMap((report) => report.systems.filter((result) => result.system === system));
    if (results.length === 0) return [];
    const spreads = Object.entries(figures).map(([figure, of]) => [figure, spread(results.map(of))] as const);
    return [{ system, ...(Object.fromEntries(spreads) as Record<Figure, Spread | null>) }];
  });
  return { runs: runs.length, verdict: worst(runs), verdicts, systems };
}

const worstFirst = ['failed', 'inconclusive', 'not-run', 'passed'] as const satisfies DrillVerdict[];

/** Returns the worst verdict, where `failed` outranks all others. Returns `not-run` for an empty list. */
export const worst = (reports: readonly Pick<DrillReport, 'verdict'>[]): DrillVerdict =>
  worstFirst.find((verdict) => reports.some((report) => report.verdict === verdict)) ?? 'not-run';

function spread(values: readonly (number | null)[]): Spread | null {
  const measured = values.filter((value) => value !== null);
  const middle = median(measured);
  return middle === null
    ? null
    : { min: Math.min(...measured), median: middle, max: Math.max(...measured), of: measured.length };
}
