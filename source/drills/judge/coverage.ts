/**
 * A suite decides whether CI passes, so it fails if it cannot check something that the user asked for. That is either a
 * "target", which here is a limit that the user gave the suite, or a drill of the baseline (the reports of an earlier run).
 */
import type { DrillReason, DrillReport } from '../../model/drills/report.ts';
import { drillCatalogue } from '../plan/catalogue.ts';
import { hostCutId } from '../plan/host-drills.ts';
import { podDrillIds } from '../plan/pod-drills.ts';
import { findSystemsOfTarget, type SuiteDrill, type SuiteTarget, selectBaselineRuns } from '../suite/limits.ts';

export type SuiteCoverage = {
  readonly targets: readonly SuiteTarget[];
  readonly baseline: readonly DrillReport[];
  readonly drills: readonly SuiteDrill[];
  readonly skipped: readonly { readonly drill: string; readonly why: string }[];
};

/** Returns a failure for each target that applies to no drill, and for each of the baseline's drills that does not run. Pure. */
export function judgeCoverage({ targets, baseline, drills, skipped }: SuiteCoverage): readonly DrillReason[] {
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
