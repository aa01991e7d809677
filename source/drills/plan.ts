import type { Drill, DrillFacts, DrillPlan, StackState } from '../systems/kit/drills/types.ts';
import { systems } from '../systems/systems.ts';
import { adaptDrillToStack } from './fit.ts';
import { systemReportOf } from './measured.ts';
import { faultToleranceOf, findUnmetPreconditions } from './precondition.ts';
import { predictDowntime } from './prediction.ts';
import { targetsOf } from './targets.ts';

/**
 * Plans a drill against the current state: its targets, predictions from the live configuration, the remaining
 * tolerance, and any blockers. The plan's drill is adapted to expect what this stack guarantees. Has no side effects.
 */
export function planDrill(drill: Drill, state: StackState, facts: DrillFacts): DrillPlan {
  const adapted = adaptDrillToStack(drill, state, facts);
  const breaks = adapted.breaks.map(({ target, ...faultSpec }) => ({
    ...faultSpec,
    targets: targetsOf(target, state),
  }));
  const tolerance = Object.keys(systems).flatMap((system) => {
    const canLose = systemReportOf(state.report, system) === null ? null : faultToleranceOf(system, state.report);
    return canLose === null ? [] : [[system, canLose]];
  });
  return {
    drill: adapted,
    breaks,
    predictions: predictDowntime(adapted, breaks, state, facts),
    tolerance: Object.fromEntries(tolerance),
    missing: findUnmetPreconditions(adapted, breaks, state, facts),
    confirm: facts.remote === null ? confirmationNameOf(adapted, breaks) : hostsOf(breaks, state) || facts.remote,
  };
}

/** In a multi-host stack, returns the names of the hosts where a fault is injected. */
function hostsOf(breaks: DrillPlan['breaks'], { snapshot }: StackState): string {
  const broken = new Set(breaks.flatMap(({ targets }) => targets.map(({ container }) => container)));
  return [...new Set(snapshot.containers.flatMap(({ name, host }) => (broken.has(name) ? (host ?? []) : [])))].join(
    ',',
  );
}

/** Returns the single target's name, or the drill's id if there are several targets or none. */
function confirmationNameOf(drill: Drill, breaks: DrillPlan['breaks']): string {
  const names = [...new Set(breaks.flatMap(({ targets }) => targets.map((target) => target.name)))];
  return names.length === 1 && names[0] !== undefined ? names[0] : drill.id;
}

/** Returns the reasons why the confirmed plan no longer matches the current one. Empty if it still does. */
export function describePlanChanges(planned: DrillPlan, now: DrillPlan): readonly string[] {
  if (now.missing.length > 0) return now.missing;
  const targets = (plan: DrillPlan) => plan.breaks.flatMap((one) => one.targets);
  const names = (plan: DrillPlan) =>
    targets(plan)
      .map(({ name }) => name)
      .join(', ');
  if (names(planned) !== names(now)) {
    return [`roles have moved meanwhile: it would be ${names(now)} now, not ${names(planned)}`];
  }
  const ids = new Set(targets(planned).map(({ containerId }) => containerId));
  return targets(now).every(({ containerId }) => ids.has(containerId))
    ? []
    : [`the container of ${names(now)} is another one by now: ask again`];
}
