import type { Drill, DrillPlan, Facts, Seen } from '../systems/kit/drills/types.ts';
import { systems } from '../systems/systems.ts';
import { fitted } from './fit.ts';
import { partOf } from './measured.ts';
import { canLoseOf, missingFor } from './precondition.ts';
import { predict } from './prediction.ts';
import { targetsOf } from './targets.ts';

/**
 * A drill against the stack as it is seen: who is meant, what is predicted from the live configuration, what may still be
 * lost, and what stands in the way. The drill in the plan is fitted to the stack: it expects what this one promises. Pure.
 */
export function planDrill(drill: Drill, seen: Seen, facts: Facts): DrillPlan {
  const fit = fitted(drill, seen, facts);
  const breaks = fit.breaks.map(({ target, ...how }) => ({ ...how, targets: targetsOf(target, seen) }));
  const tolerance = Object.keys(systems).flatMap((system) => {
    const canLose = partOf(seen.report, system) === null ? null : canLoseOf(system, seen.report);
    return canLose === null ? [] : [[system, canLose]];
  });
  return {
    drill: fit,
    breaks,
    predictions: predict(fit, breaks, seen, facts),
    tolerance: Object.fromEntries(tolerance),
    missing: missingFor(fit, breaks, seen, facts),
    confirm: facts.remote === null ? nameOf(fit, breaks) : hostsOf(breaks, seen) || facts.remote,
  };
}

/** Of several hosts, those where something breaks. */
function hostsOf(breaks: DrillPlan['breaks'], { snapshot }: Seen): string {
  const broken = new Set(breaks.flatMap(({ targets }) => targets.map(({ container }) => container)));
  return [...new Set(snapshot.containers.flatMap(({ name, host }) => (broken.has(name) ? (host ?? []) : [])))].join(
    ',',
  );
}

/** The only target's name; the drill's id when there are several, or none yet. */
function nameOf(drill: Drill, breaks: DrillPlan['breaks']): string {
  const names = [...new Set(breaks.flatMap(({ targets }) => targets.map((target) => target.name)))];
  return names.length === 1 && names[0] !== undefined ? names[0] : drill.id;
}

/** Why what was confirmed is no longer what would be done. */
export function whatMoved(planned: DrillPlan, now: DrillPlan): readonly string[] {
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
