/** Resolution and retention: 1 s slots for ten minutes, 10 s slots for two hours, and 1 min slots for a day. */
const tiers = [
  // Slightly more than is displayed, because the display ends at the last complete five seconds.
  { seconds: 1, kept: 610 },
  { seconds: 10, kept: 720 },
  { seconds: 60, kept: 1_440 },
] as const;
export type Tier = 0 | 1 | 2;

/** One metric of one member: a ring buffer per tier that grows as it fills, and the samples of the current second. */
export type Line = { readonly rings: Float32Array[]; polled: number; sum: number; count: number };

export const newLine = (): Line => ({ rings: tiers.map(() => nothing), polled: Number.NaN, sum: 0, count: 0 });
const nothing = new Float32Array(0);

export const bytesOf = (line: Line): number => line.rings.reduce((sum, ring) => sum + ring.byteLength, 0);

/** A clock that goes back by at most this many seconds is treated as a minor correction. */
const patience = 5;

/**
 * The time grid, in whole seconds, that all series share, so that a series stores only values (NaN for no data). Every
 * series is written every second, so none needs to track when it was last written.
 */
export function createGrid() {
  /** The current second; null before the first poll. */
  let open: number | null = null;
  let first = 0;
  /** Per tier: the slot stored at ring index 0, and the oldest slot still retained. */
  let origins = [0, 0, 0];
  let oldest = [0, 0, 0];

  const slotOf = (tier: Tier, second: number): number => Math.floor(second / tiers[tier].seconds);

  function indexOf(tier: Tier, slot: number): number {
    const { kept } = tiers[tier];
    return ((((slot - (origins[tier] ?? 0)) % kept) + kept) % kept) | 0;
  }

  function write(line: Line, tier: Tier, slot: number, value: number): void {
    const index = indexOf(tier, slot);
    let ring = line.rings[tier] ?? nothing;
    if (index >= ring.length) {
      if (Number.isNaN(value)) return;
      const larger = new Float32Array(Math.min(tiers[tier].kept, Math.max(64, index + 1, 2 * ring.length)));
      larger.fill(Number.NaN, ring.length).set(ring);
      ring = larger;
      line.rings[tier] = ring;
    }
    ring[index] = value;
  }

  const read = (line: Line, tier: Tier, slot: number): number => line.rings[tier]?.[indexOf(tier, slot)] ?? Number.NaN;

  /** Writes the mean of the finer tier's slots into one slot of a coarser tier. */
  function close(line: Line, tier: 1 | 2, slot: number): void {
    const finer = tier === 1 ? 0 : 1;
    const size = tiers[tier].seconds / tiers[finer].seconds;
    // This slot was already aggregated before the clock was set back.
    if ((slot + 1) * size <= (oldest[finer] ?? 0)) return;
    let sum = 0;
    let count = 0;
    for (let at = slot * size; at < (slot + 1) * size; at += 1) {
      if (at < (oldest[finer] ?? 0)) continue;
      const value = read(line, finer, at);
      if (Number.isNaN(value)) continue;
      sum += value;
      count += 1;
    }
    write(line, tier, slot, count === 0 ? Number.NaN : sum / count);
  }

  function step(line: Line, second: number, value: number): void {
    if (second % 10 === 0) close(line, 1, second / 10 - 1);
    if (second % 60 === 0) close(line, 2, second / 60 - 1);
    write(line, 0, second, value);
  }

  /** Advances a series from `before` to `second`, filling the seconds in between with `between` (NaN for a gap). */
  function advance(line: Line, before: number, second: number, between: number): void {
    // Skip over a long suspend instead of stepping through it, but first finish the open slot of each tier.
    const near = second - before <= tiers[0].kept ? second : Math.min(second, before + 60 - (before % 60));
    for (let at = before + 1; at <= near; at += 1) step(line, at, at === second ? line.polled : between);
    if (near < second) {
      for (const tier of [0, 1, 2] as const) {
        const to = slotOf(tier, second);
        for (let at = Math.max(slotOf(tier, near), to - tiers[tier].kept); at < to; at += 1)
          write(line, tier, at, Number.NaN);
      }
      write(line, 0, second, line.polled);
    }
    line.sum = Number.isNaN(line.polled) ? 0 : line.polled;
    line.count = Number.isNaN(line.polled) ? 0 : 1;
  }

  /** Adds another sample within the same second and stores the mean. */
  function add(line: Line, second: number): void {
    if (Number.isNaN(line.polled)) return;
    line.sum += line.polled;
    line.count += 1;
    write(line, 0, second, line.sum / line.count);
  }

  /** Starts the grid, or restarts it after the clock was set back, treating later slots as not yet written. */
  function begin(second: number): number {
    const starts = ([0, 1, 2] as const).map((tier) => slotOf(tier, second));
    if (open === null) [first, origins, oldest] = [second, starts, starts];
    else [first, oldest] = [Math.min(first, second), oldest.map((slot, tier) => Math.min(slot, starts[tier] ?? slot))];
    return second - 1;
  }

  return {
    get open() {
      return open;
    },

    /** Stores each series' polled value at second `at`, and backfills a gap of up to `fill` seconds before it. */
    enter(lines: Iterable<Line>, at: number, fill: number): void {
      const isBack = open !== null && at < open - patience;
      const before = open === null || isBack ? begin(at) : open;
      const second = Math.max(at, before);
      for (const line of lines) {
        if (second === before) add(line, second);
        else advance(line, before, second, second - before - 1 <= fill ? line.polled : Number.NaN);
        line.polled = Number.NaN;
      }
      open = second;
      oldest = oldest.map((slot, tier) =>
        Math.max(slot, slotOf(tier as Tier, second) - tiers[tier as Tier].kept + (tier === 0 ? 1 : 0)),
      );
    },

    /** Returns a slot's value, falling back to a coarser tier if the slot is no longer retained. NaN: no data. */
    valueAt(line: Line, tier: Tier, slot: number): number {
      const { seconds } = tiers[tier];
      if (open === null || (slot + 1) * seconds <= first) return Number.NaN;
      for (let from: Tier = tier; from <= 2; from += 1) {
        const at = from as Tier;
        const there = slotOf(at, slot * seconds);
        if (there < (oldest[at] ?? 0)) continue;
        return at > 0 && there >= slotOf(at, open) ? Number.NaN : read(line, at, there);
      }
      return Number.NaN;
    },
  };
}
