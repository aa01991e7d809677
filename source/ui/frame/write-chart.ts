/** Draws the test writes of a drill as one-line charts (lanes) on a shared time axis. A column is one time step. */
import {
  chooseTickMs,
  classifySlices,
  type LaneCell,
  laneCells,
  minColumnsPerTick,
} from '../../drills/report/lane-view.ts';
import type { WriteHistogram } from '../../model/drills/ledger.ts';
import type { DowntimePrediction } from '../../model/drills/report.ts';
import { type Spans, span, type TextSpan } from '../../text/spans.ts';

export const faultBar = span('│', 'strong');

/** `untilMs` extends the axis, so that the lanes can grow up to that time. */
type AxisOptions = { readonly columns: number; readonly injected: boolean; readonly untilMs?: number };

/** What each column of a chart shows: the nth step since the fault (negative before it), the fault itself, or nothing. */
export type TimeAxis = { readonly stepMs: number; readonly columns: readonly (number | 'fault' | 'blank')[] };

const stepGranularityMs = 50;

/** Chooses one axis that fits all lanes, which may differ in their start, length and resolution. */
export function fitTimeAxis(
  lanes: readonly WriteHistogram[],
  { columns, injected, untilMs = Number.NEGATIVE_INFINITY }: AxisOptions,
): TimeAxis {
  const fromMs = Math.min(...lanes.map((lane) => middleOfSlice(lane, 0)));
  const toMs = Math.max(untilMs, ...lanes.map((lane) => middleOfSlice(lane, lane.acked.length - 1)));
  // Reserve one column for the fault bar and one on each side for an incomplete step.
  const msPerColumn = (toMs - fromMs) / Math.max(1, columns - 3);
  const fittingMs = Math.ceil(msPerColumn / stepGranularityMs) * stepGranularityMs;
  const stepMs = Math.max(fittingMs, ...lanes.map(({ sliceMs }) => sliceMs));

  const steps: (number | 'fault')[] = [];
  const first = Math.floor(fromMs / stepMs);
  for (let step = first; step * stepMs <= toMs; step += 1) steps.push(step);
  // Step 0 begins at the fault and is at index `-first`. The fault's bar goes just before it.
  if (injected && first <= 0) steps.splice(-first, 0, 'fault');

  const shown = steps.slice(-columns);
  const blank = Array<'blank'>(columns - shown.length).fill('blank');
  return { stepMs, columns: [...shown, ...blank] };
}

/** A lane counts its writes in slices of `sliceMs`. A slice is drawn in the step that contains its middle. */
const middleOfSlice = ({ fromMs, sliceMs }: WriteHistogram, index: number): number => fromMs + (index + 0.5) * sliceMs;

const drawCell = (cell: LaneCell): TextSpan => span(laneCells[cell].symbol, laneCells[cell].tone);

/** Draws write outcomes as a strip with one glyph for each column of the axis, and the `predicted` range ahead of it. */
export function drawWriteChart(
  lane: WriteHistogram,
  { stepMs, columns }: TimeAxis,
  predicted?: DowntimePrediction,
): Spans {
  const slicesByStep = Map.groupBy(lane.acked.keys(), (index) => Math.floor(middleOfSlice(lane, index) / stepMs));
  const isPredicted = (step: number): boolean =>
    predicted !== undefined && (step + 1) * stepMs > predicted.minMs && step * stepMs < predicted.maxMs;

  return columns.map((step) => {
    if (step === 'fault') return faultBar;
    if (step === 'blank') return span(' ');
    const slices = slicesByStep.get(step);
    if (slices !== undefined) return drawCell(classifySlices(lane, slices));
    return isPredicted(step) ? drawCell('predicted') : span(' ');
  });
}

/** Draws the seconds since the fault. A label begins in the column of its time. */
export function drawTimeAxis({ stepMs, columns }: TimeAxis): Spans {
  const tickMs = chooseTickMs(minColumnsPerTick * stepMs);
  let line = '';
  for (const [column, step] of columns.entries()) {
    const label = labelColumn(step, stepMs, tickMs);
    if (label !== '' && column + label.length <= columns.length) line = line.padEnd(column) + label;
  }
  return [span(line, 'faint')];
}

/** Returns the label of the multiple of `tickMs` that falls within this step, or '' if none does. */
function labelColumn(step: TimeAxis['columns'][number], stepMs: number, tickMs: number): string {
  if (step === 'fault') return '0';
  if (step === 'blank' || step <= 0) return '';

  const nextTickMs = Math.ceil((step * stepMs) / tickMs) * tickMs;
  return nextTickMs < (step + 1) * stepMs ? `${nextTickMs / 1_000} s` : '';
}
