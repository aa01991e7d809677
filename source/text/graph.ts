import type { MetricGraph } from '../monitor/types.ts';
import { drawBlockGraph } from './graph-blocks.ts';
import { drawBrailleGraph } from './graph-braille.ts';
import { type AxisScale, chooseAxisScale, type ScaleOptions } from './graph-scale.ts';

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
export function plot(graph: MetricGraph, options: PlotOptions): Plot | null {
  const { columns, lines, spanMs, braille, minRange, startsNearMin, binary } = options;
  const key = [columns, lines, spanMs, braille, minRange, startsNearMin, binary].join();
  const known = plotCache.get(graph.points) ?? new Map<string, Plot>();
  const found = known.get(key) ?? renderPlot(graph, options);
  if (found === null) return null;
  plotCache.set(graph.points, known.set(key, found));
  return found;
}

function renderPlot({ points, stepMs, to }: MetricGraph, options: PlotOptions): Plot | null {
  const values = points.filter((point) => point !== null);
  if (values.length === 0 || options.columns < 1 || options.lines < 1) return null;
  const lowest = values.reduce((least, value) => Math.min(least, value), Number.POSITIVE_INFINITY);
  const highest = values.reduce((most, value) => Math.max(most, value), Number.NEGATIVE_INFINITY);
  const scale = chooseAxisScale(lowest, highest, options);

  // Align cells to round times, so the graph shifts only when the last cell is full. This saves bytes on slow links.
  const inSpan = options.spanMs / stepMs;
  const perCell = options.braille ? 2 : 1;
  const size = Math.ceil(inSpan / (options.columns * perCell));
  const cells = Math.min(options.columns, Math.ceil(inSpan / (size * perCell)));
  const end = Math.round(to / stepMs);
  const from = (Math.ceil(end / (size * perCell)) - cells) * size * perCell;
  const dots = Array.from({ length: cells * perCell }, (_, nth) =>
    bucketOf(points, from + nth * size - (end - points.length), size),
  );
  const shares = dots.map((dot): GraphBucket => dot && normalizeBucket(dot, scale));
  const rows = (options.braille ? drawBrailleGraph : drawBlockGraph)(shares, options.lines);
  return { rows: rows.map((row) => row.padEnd(options.columns)), scale, lowest, highest };
}

function bucketOf(points: MetricGraph['points'], first: number, size: number): GraphBucket {
  let [min, max, sum, count] = [Number.POSITIVE_INFINITY, Number.NEGATIVE_INFINITY, 0, 0];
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
function normalizeBucket(
  { min, max, mean }: NonNullable<GraphBucket>,
  { bottom, top }: AxisScale,
): NonNullable<GraphBucket> {
  const share = (value: number): number => Math.min(1, Math.max(0, (value - bottom) / (top - bottom)));
  return { min: share(min), max: share(max), mean: share(mean) };
}
