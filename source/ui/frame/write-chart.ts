import type { WriteHistogram } from '../../systems/kit/drills/types.ts';
import { type Spans, span, type TextSpan } from '../../text/spans.ts';

const acked = span('█', 'good');
const partial = span('▄', 'warning');
const failed = span('✖', 'bad');
const unknown = span('?', 'warning');
const idle = span('·', 'faint');
const fault = span('│', 'strong');

/** The glyphs of a lane (a strip of write outcomes over time), with labels for wide and narrow screens. */
export const writeChartLegend: readonly (readonly [TextSpan, wide: string, narrow: string])[] = [
  [acked, 'acknowledged', 'acked'],
  [partial, 'partly failed', 'partial'],
  [failed, 'failed', 'failed'],
  [unknown, 'outcome unknown', 'unknown'],
  [idle, 'no writes', 'none'],
  [fault, 'fault injected', 'fault'],
];

type Slice = { readonly acked: number; readonly failed: number; readonly indeterminate: number };
type ChartOptions = { readonly columns: number; readonly injected: boolean; readonly whole: boolean };

/**
 * Draws write outcomes as a strip with one glyph per time slice, newest last, and a bar at the fault injection. With
 * `whole`, slices are merged until the entire lane fits. Otherwise the newest slices are shown, right-aligned.
 */
export function drawWriteChart(lane: WriteHistogram, { columns, injected, whole }: ChartOptions): Spans {
  const slices = slicesOf(lane);
  const at = injected ? Math.max(0, Math.min(slices.length, Math.round(-lane.fromMs / lane.sliceMs))) : slices.length;
  const size = whole ? slicesPerGlyph(lane, columns) : 1;
  // Group the slices before and after the fault separately, so that no group contains slices from both sides.
  const cells = [
    ...grouped(slices.slice(0, at).reverse(), size).reverse().map(glyphOf),
    ...(injected && lane.fromMs <= 0 ? [fault] : []),
    ...grouped(slices.slice(at), size).map(glyphOf),
  ].slice(-columns);
  const blank = span(' '.repeat(columns - cells.length));
  return whole ? [...cells, blank] : [blank, ...cells];
}

/** Returns how many slices each glyph must represent for the entire lane to fit in `columns`. */
export function slicesPerGlyph(lane: WriteHistogram, columns: number): number {
  const amount = slicesOf(lane).length;
  // Reserve one column for the fault bar and one on each side for an incomplete group.
  return Math.max(1, amount + 1 <= columns ? 1 : Math.ceil(amount / Math.max(1, columns - 3)));
}

function slicesOf(lane: WriteHistogram): Slice[] {
  const amount = Math.max(lane.acked.length, lane.failed.length, lane.indeterminate.length);
  return Array.from({ length: amount }, (_, index) => ({
    acked: lane.acked[index] ?? 0,
    failed: lane.failed[index] ?? 0,
    indeterminate: lane.indeterminate[index] ?? 0,
  }));
}

function grouped(slices: readonly Slice[], size: number): Slice[] {
  if (size === 1) return [...slices];
  const sum = (group: readonly Slice[], field: keyof Slice) => group.reduce((total, slice) => total + slice[field], 0);
  return Array.from({ length: Math.ceil(slices.length / size) }, (_, index) => {
    const group = slices.slice(index * size, (index + 1) * size);
    return { acked: sum(group, 'acked'), failed: sum(group, 'failed'), indeterminate: sum(group, 'indeterminate') };
  });
}

function glyphOf(slice: Slice): TextSpan {
  if (slice.acked > 0) return slice.failed + slice.indeterminate > 0 ? partial : acked;
  return slice.failed > 0 ? failed : slice.indeterminate > 0 ? unknown : idle;
}
