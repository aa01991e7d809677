import type { Drill, DrillPlan, Facts, Measured, Prediction, Seen } from '../systems/kit/drills/types.ts';
import { breakables } from './breakables.ts';
import { behind, measuredSystems, passing } from './measured.ts';

/** Shifts a prediction for staggered faults: the last fault determines recovery, but times count from the first. */
function later(prediction: Prediction, lastMs: number): Prediction {
  if (lastMs === 0 || prediction.maxMs === 0) return prediction;
  const { minMs, maxMs, boundMs, why } = prediction;
  return {
    ...prediction,
    minMs: minMs + lastMs,
    maxMs: maxMs + lastMs,
    boundMs: boundMs + lastMs,
    why: `the last fault comes ${lastMs / 1000} s after the first; ${why}`,
  };
}

/**
 * Predicts the write downtime of each measured system: from the injection to the first write that survives, or, if
 * writes stay down until the fault is undone, to the first write after the undo.
 */
export function predict(drill: Drill, breaks: DrillPlan['breaks'], seen: Seen, facts: Facts): DrillPlan['predictions'] {
  const broken = breaks.flatMap(({ fault, targets }) => targets.map(({ name, system }) => ({ fault, name, system })));
  const question = { broken, hold: drill.hold, seen, facts };
  const watched = measuredSystems().filter((system) => drill.expects[system] !== undefined);
  const lastMs = Math.max(0, ...breaks.map(({ afterMs = 0 }) => afterMs));
  return Object.fromEntries(
    watched.flatMap((system) => {
      const direct = breakables.get(behind(system))?.predict?.(question);
      if (direct === undefined) return [];
      const own = later(passing(system)?.predict?.(question, direct) ?? direct, lastMs);
      return [[system, direct.untilHealed ? { ...own, untilHealed: true } : own]];
    }),
  );
}

/** The default time for in-flight writes to finish after the injection, in ms. */
const atOnce = 1000;
/** For a drill that blocks all writes until healed: the time by which they must stop, in ms since the injection. */
export const stopsByMs = (system: Measured, seen: Seen): number =>
  breakables.get(behind(system))?.stopsByMs?.(seen) ?? atOnce;
