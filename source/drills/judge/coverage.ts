/**
 * Judges what a suite leaves out. It fails if it cannot check a "target", which here is a limit that the user gave it, or
 * a drill of the baseline (the reports of an earlier run). Any other skipped drill is a doubt, unless it has no target.
 */
import { formatList } from '../../base/format.ts';
import type { DrillReason, DrillReport } from '../../model/drills/report.ts';
import { drillCatalogue } from '../plan/catalogue.ts';
import { hostCutId } from '../plan/host-drills.ts';
import { podDrillIds } from '../plan/pod-drills.ts';
import { findSystemsOfTarget, type SuiteDrill, type SuiteTarget, selectBaselineRuns } from '../suite/limits.ts';
import type { Judgement } from './judgement.ts';

/** `codes` are those of the preconditions that the drill did not meet. */
export type SkippedDrill = { readonly drill: string; readonly why: string; readonly codes: readonly string[] };

export type SuiteCoverage = {
  readonly targets: readonly SuiteTarget[];
  readonly baseline: readonly DrillReport[];
  readonly drills: readonly SuiteDrill[];
  readonly skipped: readonly SkippedDrill[];
};

/** A healthy stack without such a member, as without a sync standby, cannot have that fault. */
const lacksTarget = ({ codes }: SkippedDrill): boolean => codes.includes('precondition.no-target');

export function judgeCoverage(coverage: SuiteCoverage): Judgement {
  const { drills, skipped } = coverage;
  const untested = skipped.filter((drill) => !lacksTarget(drill));
  const doubts = [...Map.groupBy(untested, ({ why }) => why)].map(([why, group]) => ({
    code: 'drill.skipped',
    problem: `The suite skipped ${formatList(group.map(({ drill }) => drill))}: ${why}`,
    remedy: 'solve that, or list the other drills in a drill file',
  }));
  return { proved: drills.map(({ defined }) => `${defined.id} can run`), failures: findGaps(coverage), doubts };
}

/** Returns a failure for each target that applies to no drill, and for each of the baseline's drills that does not run. */
function findGaps({ targets, baseline, drills, skipped }: SuiteCoverage): readonly DrillReason[] {
  const failures: DrillReason[] = [];
  for (const target of targets) {
    if (drills.some((drill) => findSystemsOfTarget(target, drill).length > 0)) continue;
    const text = `${target.text} applies to no drill that can run; remove the target, or make its drills possible`;
    failures.push({ code: 'drill.limit-not-measured', text });
  }

  const running = drills.map(({ defined }) => defined.id);
  for (const id of new Set(baseline.map(({ drill }) => drill))) {
    if (running.includes(id) || selectBaselineRuns(baseline, id).length === 0) continue;
    const why = skipped.find(({ drill }) => drill === id)?.why;
    // A drill that neither runs nor was skipped does not apply to this stack.
    if (why === undefined && !shouldStillApply(id, running)) continue;
    const text = `${id} is in the baseline, but cannot run now: ${why ?? 'it does not apply to this stack'}`;
    failures.push({ code: 'drill.baseline-skipped', text });
  }
  return failures;
}

/** Whether a drill of the baseline is still expected to run. Hosts change, so the same drill on any host will do. */
function shouldStillApply(id: string, running: readonly string[]): boolean {
  // The family of `host-cut:db1` is `host-cut`. Drills defined in a drill file have no known family, and never apply.
  const [family = ''] = id.split(':');
  // A drill of the catalogue is expected, but not its variant for a named member (`DRILL:MEMBER`), which no suite runs.
  if (drillCatalogue.some((drill) => drill.id === family)) return family === id;
  const isPlatformDrill = family === hostCutId || podDrillIds().includes(family);
  return isPlatformDrill && !running.some((other) => other.startsWith(`${family}:`));
}
