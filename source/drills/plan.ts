import type { Drill, DrillFacts, DrillPlan, DrillReason, StackState } from '../systems/kit/drills/types.ts';
import { systems } from '../systems/systems.ts';
import { adaptDrillToStack } from './fit.ts';
import { reasonCodes, reasonIf, reasonTexts } from './judge.ts';
import { systemReportOf } from './measured.ts';
import { faultToleranceOf, findUnmetPreconditions } from './precondition.ts';
import { predictDowntime } from './prediction.ts';
import { resolveDrillTargets } from './targets.ts';

/** Resolves a drill against the stack's current state: targets, predictions, tolerance and blockers. Has no side effects. */
export function planDrill(drill: Drill, state: StackState, facts: DrillFacts): DrillPlan {
  const adapted = adaptDrillToStack(drill, state, facts);
  const breaks = adapted.breaks.map(({ target, ...rest }) => ({
    ...rest,
    targets: resolveDrillTargets(target, state),
  }));
  const blockers = findUnmetPreconditions(adapted, breaks, state, facts);
  const tolerance = Object.keys(systems).flatMap((system) => {
    const canLose = systemReportOf(state.report, system) === null ? null : faultToleranceOf(system, state.report);
    return canLose === null ? [] : [[system, canLose]];
  });
  return {
    drill: adapted,
    breaks,
    predictions: predictDowntime(adapted, breaks, state, facts),
    tolerance: Object.fromEntries(tolerance),
    missing: reasonTexts(blockers),
    missingCodes: reasonCodes(blockers),
    confirm: facts.remote === null ? confirmationNameOf(adapted, breaks) : hostsOf(breaks, state) || facts.remote,
  };
}

/** In a multi-host stack, returns the names of the hosts where a fault is injected. */
function hostsOf(breaks: DrillPlan['breaks'], { snapshot }: StackState): string {
  const targeted = new Set(breaks.flatMap(({ targets }) => targets.map(({ container }) => container)));
  return [...new Set(snapshot.containers.flatMap(({ name, host }) => (targeted.has(name) ? (host ?? []) : [])))].join();
}

/** Returns the single target's name, or the drill's id if there are several targets or none. */
function confirmationNameOf(drill: Drill, breaks: DrillPlan['breaks']): string {
  const names = [...new Set(breaks.flatMap(({ targets }) => targets.map((target) => target.name)))];
  return names.length === 1 && names[0] !== undefined ? names[0] : drill.id;
}

/** Returns the reasons why the confirmed plan no longer matches the current one. Empty if it still does. */
export function describePlanChanges(planned: DrillPlan, now: DrillPlan): readonly DrillReason[] {
  if (now.missing.length > 0)
    return now.missing.map((text, index) => ({ code: now.missingCodes?.[index] ?? 'precondition', text }));
  const [before, after] = [planned.breaks.flatMap((one) => one.targets), now.breaks.flatMap((one) => one.targets)];
  const [oldNames, names] = [before, after].map((targets) => targets.map(({ name }) => name).join(', '));
  const change =
    oldNames === names ? `the container of ${names} was replaced` : `the target changed from ${oldNames} to ${names}`;
  const isSame = oldNames === names && after.every((one) => before.some((old) => old.containerId === one.containerId));
  return reasonIf(!isSame, 'precondition.stack-changed', `${change} after the drill was planned; run the drill again`);
}
