import { isImitation } from '../../systems/contract/drills/fault-kinds.ts';
import type { Drill } from '../../systems/contract/drills/types.ts';

/**
 * Picks random drills from a seed. The same seed and set of drills, in any order, give the same list on every machine.
 * Skips imitations and drills that exceed the tolerance, and avoids immediate repeats. Empty if no drill qualifies.
 */
export function pickRandomDrills(options: {
  readonly seed: number;
  readonly steps: number;
  readonly drills: readonly Drill[];
}): readonly Drill[] {
  const pool = options.drills
    .filter((drill) => !drill.beyondTolerance && !isImitation(drill))
    .toSorted((a, b) => compareIds(a.id, b.id));
  const next = mulberry32(options.seed);
  const drawn: Drill[] = [];

  while (drawn.length < options.steps && pool.length > 0) {
    const last = drawn.at(-1);
    const others = pool.length > 1 ? pool.filter((drill) => drill !== last) : pool;
    const drill = others[Math.floor(next() * others.length)];
    if (drill !== undefined) drawn.push(drill);
  }
  return drawn;
}

/** Ignores the locale, so that a seed gives the same drills everywhere. */
function compareIds(a: string, b: string): number {
  if (a === b) return 0;
  return a < b ? -1 : 1;
}

/** A PRNG for numbers in [0, 1) with 32 bits of state. It uses only integer arithmetic, so it is portable. */
function mulberry32(seed: number): () => number {
  let state = seed >>> 0;
  return () => {
    state = (state + 0x6d2b79f5) >>> 0;
    let mixed = Math.imul(state ^ (state >>> 15), state | 1);
    mixed ^= mixed + Math.imul(mixed ^ (mixed >>> 7), mixed | 61);
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 2 ** 32;
  };
}
