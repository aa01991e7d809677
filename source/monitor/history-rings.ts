/**
 * Stores the history of metrics at three resolutions, called tiers. A tier divides time into slots of equal length,
 * which are numbered from the epoch, and keeps the latest ones in a ring buffer. Samples are written to the finest
 * tier, and each coarser tier holds the means of the tier below it.
 */

/** Resolution and retention: 1 s slots for ten minutes, 10 s slots for two hours, and 1 min slots for a day. */
const tiers = [
  // This keeps slightly more than ten minutes, because graphs end at the last complete five-second period.
  { seconds: 1, kept: 610 },
  { seconds: 10, kept: 720 },
  { seconds: 60, kept: 1_440 },
] as const;
export type HistoryTier = 0 | 1 | 2;

/**
 * One metric of one member, with a ring buffer per tier that grows as it fills. The caller puts each new sample in
 * `polled` (NaN for none), and `record` consumes it. `sum` and `count` cover the samples of the current second.
 */
export type MetricSeries = { readonly rings: Float32Array[]; polled: number; sum: number; count: number };

const allTiers: readonly HistoryTier[] = [0, 1, 2];
const minRingLength = 64;
const emptyRing = new Float32Array(0);

export function createMetricSeries(): MetricSeries {
  return { rings: tiers.map(() => emptyRing), polled: Number.NaN, sum: 0, count: 0 };
}

/** Returns the mean of the values in the slots [from, to), skipping NaN (no data). NaN if there are none. */
export function meanOfSlots(from: number, to: number, valueAt: (slot: number) => number): number {
  let sum = 0;
  let count = 0;
  for (let slot = from; slot < to; slot += 1) {
    const value = valueAt(slot);
    if (Number.isNaN(value)) continue;
    sum += value;
    count += 1;
  }
  return sum / count;
}

export const seriesByteSize = (series: MetricSeries): number =>
  series.rings.reduce((sum, ring) => sum + ring.byteLength, 0);

const slotOf = (tier: HistoryTier, second: number): number => Math.floor(second / tiers[tier].seconds);

function findOldestRetainedSlot(tier: HistoryTier, second: number): number {
  // Only the finest tier stores its current slot. The others store a slot when it has ended.
  const end = slotOf(tier, second) + (tier === 0 ? 1 : 0);
  return end - tiers[tier].kept;
}

/** Returns a copy of the ring that is long enough to hold `index`. */
function growRing(ring: Float32Array, tier: HistoryTier, index: number): Float32Array {
  const wantedLength = Math.max(minRingLength, index + 1, 2 * ring.length);
  const larger = new Float32Array(Math.min(tiers[tier].kept, wantedLength));
  larger.fill(Number.NaN, ring.length).set(ring);
  return larger;
}

/** A clock that goes back by at most this many seconds is treated as a minor correction. */
const clockToleranceSeconds = 5;

/**
 * Creates the one-second time grid that all series share, so that a series stores only values (NaN for no data). Every
 * series is written every second, so none needs to track when it was last written.
 */
export function createTimeGrid() {
  /** The current second; null before the first poll. */
  let currentSecond: number | null = null;
  let firstSecond = 0;
  /** Per tier: the slot stored at ring index 0. */
  let origins = [0, 0, 0];
  /** Per tier: the oldest slot still retained. */
  let oldest = [0, 0, 0];

  function indexOf(tier: HistoryTier, slot: number): number {
    const { kept } = tiers[tier];
    // The offset is negative if the clock was set back.
    const offset = slot - (origins[tier] ?? 0);
    return (((offset % kept) + kept) % kept) | 0;
  }

  function write(series: MetricSeries, tier: HistoryTier, slot: number, value: number): void {
    const index = indexOf(tier, slot);
    let ring = series.rings[tier] ?? emptyRing;
    if (index >= ring.length) {
      // `read` returns NaN beyond the ring's end, so a ring need not grow to store NaN.
      if (Number.isNaN(value)) return;
      ring = growRing(ring, tier, index);
      series.rings[tier] = ring;
    }
    ring[index] = value;
  }

  const read = (series: MetricSeries, tier: HistoryTier, slot: number): number =>
    series.rings[tier]?.[indexOf(tier, slot)] ?? Number.NaN;

  /** Writes the mean of the finer tier's slots into one slot of a coarser tier. */
  function aggregate(series: MetricSeries, tier: 1 | 2, slot: number): void {
    const finer = tier === 1 ? 0 : 1;
    const finerPerSlot = tiers[tier].seconds / tiers[finer].seconds;
    const to = (slot + 1) * finerPerSlot;
    // The finer slots are gone, so this slot was already aggregated before the clock was set back.
    if (to <= (oldest[finer] ?? 0)) return;

    const from = Math.max(slot * finerPerSlot, oldest[finer] ?? 0);
    const mean = meanOfSlots(from, to, (at) => read(series, finer, at));
    write(series, tier, slot, mean);
  }

  /** Writes one second. At a 10 s or 1 min boundary, it first averages the period that has ended into its tier. */
  function putSecond(series: MetricSeries, second: number, value: number): void {
    if (second % 10 === 0) aggregate(series, 1, second / 10 - 1);
    if (second % 60 === 0) aggregate(series, 2, second / 60 - 1);
    write(series, 0, second, value);
  }

  /** Advances a series from `before` to `second`, filling the seconds in between with `between` (NaN for a gap). */
  function advance(series: MetricSeries, before: number, second: number, between: number): void {
    // Skip over a long suspend instead of stepping through it, but first finish the open slot of each tier.
    const nextMinute = before + 60 - (before % 60);
    const stepUntil = second - before <= tiers[0].kept ? second : Math.min(second, nextMinute);
    for (let at = before + 1; at <= stepUntil; at += 1) putSecond(series, at, at === second ? series.polled : between);
    if (stepUntil < second) {
      // Erase the skipped slots, whose places in the rings still hold older values.
      for (const tier of allTiers) {
        const to = slotOf(tier, second);
        const from = Math.max(slotOf(tier, stepUntil), to - tiers[tier].kept);
        for (let at = from; at < to; at += 1) write(series, tier, at, Number.NaN);
      }
      write(series, 0, second, series.polled);
    }

    series.sum = Number.isNaN(series.polled) ? 0 : series.polled;
    series.count = Number.isNaN(series.polled) ? 0 : 1;
  }

  /** Adds another sample within the same second and stores the mean. */
  function addSample(series: MetricSeries, second: number): void {
    if (Number.isNaN(series.polled)) return;
    series.sum += series.polled;
    series.count += 1;
    write(series, 0, second, series.sum / series.count);
  }

  /**
   * Starts the grid, or restarts it after the clock was set back, treating later slots as not yet written. Returns the
   * second from which to advance.
   */
  function begin(second: number): number {
    const starts = allTiers.map((tier) => slotOf(tier, second));
    if (currentSecond === null) {
      firstSecond = second;
      origins = starts;
      oldest = starts;
    } else {
      firstSecond = Math.min(firstSecond, second);
      oldest = oldest.map((slot, tier) => Math.min(slot, starts[tier] ?? slot));
    }
    return second - 1;
  }

  return {
    get currentSecond() {
      return currentSecond;
    },

    /** Stores each series' polled value at second `at`, and also in a gap of up to `fillSeconds` before it. */
    record(allSeries: Iterable<MetricSeries>, at: number, fillSeconds: number): void {
      const isClockSetBack = currentSecond !== null && at < currentSecond - clockToleranceSeconds;
      const before = currentSecond === null || isClockSetBack ? begin(at) : currentSecond;
      // After a minor correction of the clock, samples count towards the current second until the clock is past it.
      const second = Math.max(at, before);
      const isShortGap = second - before - 1 <= fillSeconds;
      for (const series of allSeries) {
        if (second === before) addSample(series, second);
        else advance(series, before, second, isShortGap ? series.polled : Number.NaN);
        series.polled = Number.NaN;
      }

      currentSecond = second;
      oldest = allTiers.map((tier) => Math.max(oldest[tier] ?? 0, findOldestRetainedSlot(tier, second)));
    },

    /** Returns a slot's value, falling back to a coarser tier if the slot is no longer retained. NaN: no data. */
    valueAt(series: MetricSeries, tier: HistoryTier, slot: number): number {
      const { seconds } = tiers[tier];
      if (currentSecond === null || (slot + 1) * seconds <= firstSecond) return Number.NaN;

      for (let from: HistoryTier = tier; from <= 2; from += 1) {
        const sourceTier = from as HistoryTier;
        const sourceSlot = slotOf(sourceTier, slot * seconds);
        if (sourceSlot < (oldest[sourceTier] ?? 0)) continue;

        const isUnfinished = sourceTier > 0 && sourceSlot >= slotOf(sourceTier, currentSecond);
        return isUnfinished ? Number.NaN : read(series, sourceTier, sourceSlot);
      }
      return Number.NaN;
    },
  };
}
