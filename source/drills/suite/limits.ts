/** Computes a suite's limits, from the user's targets (`--max-downtime`, `--max-lost`) and from earlier runs. */

import { median } from '../../base/median.ts';
import { findBackendSystem } from '../../ledger/measured-systems.ts';
import type { DrillLimits, DrillReport, LimitsBySystem } from '../../model/drills/report.ts';
import type { Drill } from '../../systems/contract/drills/types.ts';
import { formatLedgerSubject } from '../judge/evidence.ts';

/** `system` is null for a target that applies to every entry point. `text` is the target as typed, with its flag. */
export type SuiteTarget = { readonly system: string | null; readonly limits: DrillLimits; readonly text: string };

/** A drill as it is defined, and as it was adapted to the stack. */
export type SuiteDrill = { readonly defined: Drill; readonly adapted: Drill; readonly hasApps?: boolean };

/**
 * Whether the drill is designed to cause an outage, as `etcd-quorum-loss` is. An outage that is expected only because the
 * stack has no failover is not deliberate, and a target must catch it.
 */
function isOutageDeliberate({ defined, adapted }: SuiteDrill, system: string): boolean {
  const backend = findBackendSystem(system, adapted.expects);
  return defined.expects[backend]?.outage === 'until-healed' && adapted.expects[system]?.outage === 'until-healed';
}

/** Returns what a target covers among these systems and the applications. Any write that an application loses is a failure. */
export function listCoveredSubjects(target: SuiteTarget, systems: readonly string[], hasApps: boolean): string[] {
  const subjects = hasApps && target.limits.outageMs !== undefined ? [...systems, 'app'] : systems;
  return subjects.filter((subject) => target.system === null || target.system === subject);
}

/** Returns what a target covers in one drill of a suite. An application shares any deliberate outage. */
export function findSystemsOfTarget(target: SuiteTarget, drill: SuiteDrill): readonly string[] {
  const all = Object.keys(drill.adapted.expects);
  const systems = all.filter((system) => target.limits.outageMs === undefined || !isOutageDeliberate(drill, system));
  return listCoveredSubjects(target, systems, drill.hasApps === true && systems.length === all.length);
}

/** Returns the limits of each subject that the targets cover. A target with a name overrides one without. */
export function resolveTargets(
  targets: readonly SuiteTarget[],
  listSubjects: (target: SuiteTarget) => readonly string[],
): LimitsBySystem {
  const generalFirst = targets.toSorted((a, b) => Number(a.system !== null) - Number(b.system !== null));
  const limits: Record<string, DrillLimits> = {};
  for (const target of generalFirst) {
    for (const subject of listSubjects(target)) limits[subject] = { ...limits[subject], ...target.limits };
  }
  return limits;
}

/** Returns the baseline's runs of a drill that have a definite result. Failed runs count only if none passed. */
export function selectBaselineRuns(baseline: readonly DrillReport[], drill: string): readonly DrillReport[] {
  const runs = baseline.filter((run) => run.drill === drill);
  const passed = runs.filter(({ verdict }) => verdict === 'passed');
  return passed.length > 0 ? passed : runs.filter(({ verdict }) => verdict === 'failed');
}

/** `rangeMs` is the width of the predicted range. */
type Sample = Readonly<{ subject: string; outageMs: number | null; lost: number | null; rangeMs: number }>;

function samplesIn({ systems, services = [] }: DrillReport): readonly Sample[] {
  const direct = systems.map(({ system, outageMs, writes, predicted }) => ({
    subject: system,
    outageMs,
    lost: writes.lost,
    rangeMs: predicted.maxMs - predicted.minMs,
  }));
  const throughServices = services.map((result) => ({
    subject: formatLedgerSubject(result),
    outageMs: result.outageMs,
    lost: result.lost,
    rangeMs: direct.find(({ subject }) => subject === result.system)?.rangeMs ?? 0,
  }));
  return [...direct, ...throughServices];
}

/** Returns the limits that a drill's earlier runs (the baseline) imply, for each system or Service they measured. */
export function computeBaselineLimits(baseline: readonly DrillReport[], drill: string, writesPerSecond: number) {
  const samples = selectBaselineRuns(baseline, drill).flatMap(samplesIn);
  const limits: Record<string, DrillLimits> = {};
  for (const [subject, group] of Map.groupBy(samples, (sample) => sample.subject))
    limits[subject] = addNoise(group, writesPerSecond);
  return limits;
}

/** The smallest margin added to the baseline's downtime, because a busy machine may stall for this long. */
const minNoiseMs = 1_000;

/** At least this many seconds of writes are added to the baseline's loss, since asynchronous replication varies. */
const lossWindowSeconds = 1;

const spread = (values: readonly number[]): number => Math.max(...values) - Math.min(...values);

/**
 * Returns the baseline's median plus a margin for noise. For downtime, the margin is at least the width of the
 * predicted range, because a few runs rarely show how much the fault's timing within a lease or ping interval matters.
 */
function addNoise(samples: readonly Sample[], writesPerSecond: number): DrillLimits {
  const outages = samples.map(({ outageMs }) => outageMs).filter((value) => value !== null);
  const outageMs = median(outages);
  const noiseMs = Math.max(minNoiseMs, spread(outages), ...samples.map(({ rangeMs }) => rangeMs));

  const losses = samples.map(({ lost }) => lost).filter((value) => value !== null);
  const lost = median(losses);
  const writesInLossWindow = writesPerSecond * lossWindowSeconds;
  const lossNoise = Math.max(spread(losses), writesInLossWindow, lost ?? 0);

  return {
    // Rounded up to a tenth of a second.
    ...(outageMs !== null && { outageMs: Math.ceil((outageMs + noiseMs) / 100) * 100 }),
    ...(lost !== null && { lost: Math.ceil(lost + lossNoise) }),
  };
}
