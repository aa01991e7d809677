/** Draws a metric's history as a graph of several lines, in braille dots or block bars, and chooses its axis. */

/** `to` is the end of the last point, in epoch ms. The points start at the first data or at the start of the span. */
export type MetricGraph = { readonly stepMs: number; readonly to: number; readonly points: readonly (number | null)[] };

/** The minimum, maximum and mean of the samples in one column of dots; null if there are no samples. */
export type GraphBucket = { readonly min: number; readonly max: number; readonly mean: number } | null;

/** A graph rendered as text, with its scale and value range in the original units. */
export type Plot = {
  /** The lines from top to bottom, each exactly `columns` wide. */
  readonly rows: readonly string[];
  readonly scale: AxisScale;
  readonly lowest: number;
  readonly highest: number;
};

export type PlotOptions = ScaleOptions & {
  readonly columns: number;
  readonly lines: number;
  readonly spanMs: number;
  /** Whether to draw a line of braille dots instead of block bars. */
  readonly braille: boolean;
};

/** Render cache. The points array is replaced whenever a point is added, so entries never go stale. */
const plotCache = new WeakMap<MetricGraph['points'], Map<string, Plot>>();

/** Renders a graph at the given size, with gaps for missing samples. Returns null if there are no samples at all. */
export function plotGraph(graph: MetricGraph, options: PlotOptions): Plot | null {
  const { columns, lines, spanMs, braille, minRange, startsNearMin, binary } = options;
  const key = [columns, lines, spanMs, braille, minRange, startsNearMin, binary].join();
  const plotsByOptions = plotCache.get(graph.points) ?? new Map<string, Plot>();
  const plot = plotsByOptions.get(key) ?? renderPlot(graph, options);
  if (plot === null) return null;

  plotCache.set(graph.points, plotsByOptions.set(key, plot));
  return plot;
}

/**
 * A point is one sample and covers `stepMs`. Consecutive points are merged into a bucket, which is one column of dots
 * or one bar. A cell is one character: it shows two buckets in braille, and otherwise one.
 */
function renderPlot({ points, stepMs, to }: MetricGraph, options: PlotOptions): Plot | null {
  const values = points.filter((point) => point !== null);
  if (values.length === 0 || options.columns < 1 || options.lines < 1) return null;
  const lowest = values.reduce((min, value) => Math.min(min, value), Number.POSITIVE_INFINITY);
  const highest = values.reduce((max, value) => Math.max(max, value), Number.NEGATIVE_INFINITY);
  const scale = chooseAxisScale(lowest, highest, options);

  // Align cells to fixed time boundaries, so that the graph scrolls, and must be resent, only when a cell is full.
  const pointsInSpan = options.spanMs / stepMs;
  const bucketsPerCell = options.braille ? 2 : 1;
  const pointsPerBucket = Math.ceil(pointsInSpan / (options.columns * bucketsPerCell));
  const pointsPerCell = pointsPerBucket * bucketsPerCell;
  const cellCount = Math.min(options.columns, Math.ceil(pointsInSpan / pointsPerCell));

  // Steps are counted from the epoch. Round the end up to a whole cell, go back by the cells shown, and convert that
  // step to an index in `points`. The index is negative if the data begins later, which leaves the first cells empty.
  const endStep = Math.round(to / stepMs);
  const firstShownStep = (Math.ceil(endStep / pointsPerCell) - cellCount) * pointsPerCell;
  const firstShownIndex = firstShownStep - (endStep - points.length);
  const buckets = Array.from({ length: cellCount * bucketsPerCell }, (_, index) =>
    summarizePoints(points, firstShownIndex + index * pointsPerBucket, pointsPerBucket),
  );

  const normalized = buckets.map((bucket): GraphBucket => bucket && normalizeBucket(bucket, scale));
  const draw = options.braille ? drawBrailleGraph : drawBlockGraph;
  const rows = draw(normalized, options.lines);
  return { rows: rows.map((row) => row.padEnd(options.columns)), scale, lowest, highest };
}

function summarizePoints(points: MetricGraph['points'], first: number, size: number): GraphBucket {
  let min = Number.POSITIVE_INFINITY;
  let max = Number.NEGATIVE_INFINITY;
  let sum = 0;
  let count = 0;

  for (let at = Math.max(0, first); at < Math.min(points.length, first + size); at += 1) {
    const point = points[at];
    if (point === null || point === undefined) continue;
    min = Math.min(min, point);
    max = Math.max(max, point);
    sum += point;
    count += 1;
  }
  return count === 0 ? null : { min, max, mean: sum / count };
}

/** Converts the values to fractions of the scale, from 0 at the bottom to 1 at the top. */
function normalizeBucket({ min, max, mean }: NonNullable<GraphBucket>, { bottom, top }: AxisScale): GraphBucket {
  const share = (value: number): number => Math.min(1, Math.max(0, (value - bottom) / (top - bottom)));
  return { min: share(min), max: share(max), mean: share(mean) };
}

const bars = [...' ▁▂▃▄▅▆▇█'];

/** Draws the means as bars in eighths of a line, for terminals without braille. Zero is drawn as the thinnest bar. */
function drawBlockGraph(dots: readonly GraphBucket[], lines: number): readonly string[] {
  const eighths = dots.map((dot) => (dot === null ? 0 : Math.max(1, Math.round(dot.mean * lines * 8))));
  return Array.from({ length: lines }, (_, line) => {
    const below = 8 * (lines - 1 - line);
    return eighths.map((height) => bars[Math.min(8, Math.max(0, height - below))] ?? ' ').join('');
  });
}

/** The bit for each dot of a Unicode braille character, as [left, right] pairs from the bottom row to the top. */
const bits = [
  [0x40, 0x80],
  [0x04, 0x20],
  [0x02, 0x10],
  [0x01, 0x08],
] as const;
const emptyBrailleCode = 0x2800;

/**
 * Draws values from 0 to 1 as a line in braille, with 2 × 4 dots per cell. Each dot column spans the minimum to the
 * maximum of its interval, so that short spikes and dips stay visible, and connects to the previous column.
 */
function drawBrailleGraph(dots: readonly GraphBucket[], lines: number): readonly string[] {
  const height = lines * 4;
  const cells = Array.from({ length: lines }, () => new Uint8Array(Math.ceil(dots.length / 2)));
  const rowOf = (share: number): number => Math.round(share * (height - 1));
  let previous: { readonly low: number; readonly high: number } | null = null;

  for (const [column, dot] of dots.entries()) {
    if (dot === null) {
      previous = null;
      continue;
    }

    const low = rowOf(dot.min);
    const high = rowOf(dot.max);
    const from = previous === null ? low : Math.min(low, previous.high + 1);
    const to = previous === null ? high : Math.max(high, previous.low - 1);
    const cellIndex = Math.floor(column / 2);
    for (let row = from; row <= to; row += 1) {
      const line = cells[lines - 1 - Math.floor(row / 4)];
      const bit = bits[row % 4]?.[column % 2] ?? 0;
      if (line) line[cellIndex] = (line[cellIndex] ?? 0) | bit;
    }
    previous = { low, high };
  }

  // Use a space instead of the empty braille pattern, which some fonts draw visibly.
  const toCharacter = (cell: number): string => (cell === 0 ? ' ' : String.fromCharCode(emptyBrailleCode + cell));
  return cells.map((line) => [...line].map(toCharacter).join(''));
}

export type AxisScale = { readonly bottom: number; readonly top: number };

export type ScaleOptions = {
  /** The smallest allowed difference between the top and the bottom of the axis. */
  readonly minRange: number;
  /** Whether the axis starts near the lowest value instead of at 0. */
  readonly startsNearMin: boolean;
  /** Whether to round to powers of two, as for byte sizes. */
  readonly binary: boolean;
};

/** Returns round axis bounds that enclose the values and stay stable when the values change slightly. */
export function chooseAxisScale(lowest: number, highest: number, options: ScaleOptions): AxisScale {
  const { minRange, startsNearMin, binary } = options;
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
