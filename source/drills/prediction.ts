import type { Drill, DrillPlan, Facts, Measured, Prediction, Seen } from '../systems/kit/drills/types.ts';
import { breakables } from './breakables.ts';
import { behind, measuredSystems, passing } from './measured.ts';

/** Where the faults come one after the other, it is the last that decides, and the first from which is counted. */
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
 * How long writes will be out, for each system that the drill watches: from the injection to the first write that lasts,
 * or, where writes are out until the fault is mended, to the first one after that.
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

/** What is under way then has ended by now. ms */
const atOnce = 1000;
/** Where a drill stops all writes until it is mended: by when they have stopped, from the injection. ms */
export const stopsByMs = (system: Measured, seen: Seen): number =>
  breakables.get(behind(system))?.stopsByMs?.(seen) ?? atOnce;
