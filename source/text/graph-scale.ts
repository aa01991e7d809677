export type AxisScale = { readonly bottom: number; readonly top: number };

export type ScaleOptions = {
  /** The minimum top of the axis or, if `startsNearMin` is set, the minimum range of the axis. */
  readonly minRange: number;
  /** Whether the axis starts near the lowest value instead of at 0. */
  readonly startsNearMin: boolean;
  /** Whether to round to powers of two, as for byte sizes. */
  readonly binary: boolean;
};

/** Returns round axis bounds that enclose the values and stay stable when the values change slightly. */
export function chooseAxisScale(
  lowest: number,
  highest: number,
  { minRange, startsNearMin, binary }: ScaleOptions,
): AxisScale {
  const roundUp = binary ? roundUpBinary : roundUpDecimal;
  if (!startsNearMin) return { bottom: 0, top: roundUp(Math.max(minRange, highest)) };
  const step = roundUp(Math.max(minRange, highest - lowest));
  const bottom = Math.floor(lowest / step) * step;
  return { bottom, top: Math.max(bottom + step, Math.ceil(highest / step) * step) };
}

/** Rounds up to a power of two or to 1.5 times a power of two. */
function roundUpBinary(value: number): number {
  const unit = 2 ** Math.floor(Math.log2(value));
  return ([1, 1.5].find((factor) => value <= factor * unit) ?? 2) * unit;
}

function roundUpDecimal(value: number): number {
  const unit = 10 ** Math.floor(Math.log10(value));
  return ([1, 1.5, 2, 3, 4, 5, 6, 8].find((factor) => value <= factor * unit) ?? 10) * unit;
}
