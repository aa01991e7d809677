/** The limits of a suite's drills: the user's targets, and what a baseline allows. A drill that exceeds one fails. */
import type {
  Drill,
  DrillLimits,
  DrillReport,
  LimitsBySystem,
  SystemDrillResult,
} from '../../systems/kit/drills/types.ts';
import { median } from '../format-durations.ts';
import { proxyWriteSupportOf } from '../measured-systems.ts';

/** `system` is null for a target that applies to every database. */
export type SuiteTarget = { readonly system: string | null; readonly limits: DrillLimits };

/** A gap below this is a stall of a busy machine, not a regression. */
const minNoiseMs = 1_000;

/** Returns a system's results in the baseline's runs of a drill. Runs without a definite measurement are left out. */
export const baselineResults = (
  baseline: readonly DrillReport[],
  drill: string,
  system: string,
): readonly SystemDrillResult[] =>
  baseline
    .filter((run) => run.drill === drill && (run.verdict === 'passed' || run.verdict === 'failed'))
    .flatMap(({ systems }) => systems.filter((result) => result.system === system));

/**
 * Allows the baseline's median plus its noise: the spread of its runs, or the width of the predicted range if that is
 * larger, since few runs rarely show how much depends on the moment of the fault within a lease or a ping interval.
 */
function baselineLimits(results: readonly SystemDrillResult[], writesPerSecond: number): DrillLimits {
  const outages = results.flatMap(({ outageMs }) => outageMs ?? []);
  const losses = results.flatMap(({ writes }) => writes.lost ?? []);
  const spread = (values: readonly number[]): number => Math.max(...values) - Math.min(...values);
  const [outageMs, lost] = [median(outages), median(losses)];
  const noiseMs = Math.max(
    minNoiseMs,
    spread(outages),
    ...results.map(({ predicted }) => predicted.maxMs - predicted.minMs),
  );
  // Asynchronous replication may lose the last writes of any run. A system that guarantees them fails its drill anyway.
  const lossNoise = Math.max(spread(losses), writesPerSecond, lost ?? 0);
  return {
    ...(outageMs !== null && { outageMs: Math.ceil((outageMs + noiseMs) / 100) * 100 }),
    ...(lost !== null && { lost: Math.ceil(lost + lossNoise) }),
  };
}

/** Returns the strictest limits for each system that the drill measures. */
export function suiteLimitsOf(
  { id, expects }: Drill,
  options: Readonly<{ targets: readonly SuiteTarget[]; baseline: readonly DrillReport[]; writesPerSecond: number }>,
): LimitsBySystem {
  const entries = Object.entries(expects).flatMap(([system, { outage }]) => {
    const general =
      proxyWriteSupportOf(system) === null ? options.targets.filter((target) => target.system === null) : [];
    const named = options.targets.filter((target) => target.system === system);
    const wanted: DrillLimits = Object.assign({}, ...[...general, ...named].map(({ limits }) => limits));
    const allowed = baselineLimits(baselineResults(options.baseline, id, system), options.writesPerSecond);
    // The length of a deliberate outage is the drill's choice, so no target applies to it.
    const outageMs = Math.min(
      (outage === 'until-healed' ? undefined : wanted.outageMs) ?? Infinity,
      allowed.outageMs ?? Infinity,
    );
    const lost = Math.min(wanted.lost ?? Infinity, allowed.lost ?? Infinity);
    const limits = Object.entries({ outageMs, lost }).filter(([, limit]) => limit < Infinity);
    return limits.length === 0 ? [] : [[system, Object.fromEntries(limits)]];
  });
  return Object.fromEntries(entries);
}
