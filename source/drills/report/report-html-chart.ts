import type { ClientResult } from '../../model/drills/client.ts';
import { formatDrillDuration, formatPredictedRange } from '../../model/drills/format.ts';
import type { WriteHistogram } from '../../model/drills/ledger.ts';
import type { SystemDrillResult } from '../../model/drills/report.ts';
import { describeDowntime, listOtherLanes } from './client-view.ts';
import { escapeMarkup } from './markup.ts';

/** The time range of a chart, in ms since the injection. */
export type ChartScale = { readonly fromMs: number; readonly toMs: number };

/** Returns one scale that fits the data of all these systems, so that their charts line up. */
export function computeChartScale(systems: readonly SystemDrillResult[], healedMs: number | null): ChartScale {
  const laneEnd = ({ lane }: SystemDrillResult) => lane.fromMs + lane.sliceMs * lane.acked.length;
  const ends = systems.flatMap((result) => [laneEnd(result), result.predicted.maxMs, ...Object.values(result.phases)]);
  const toMs = Math.max(1_000, healedMs ?? 0, ...ends.filter((ms) => ms !== null));
  const fromMs = Math.min(0, ...systems.map(({ lane }) => lane.fromMs));
  // Unless the range ends on a whole second, leave a margin after the last mark.
  return { fromMs, toMs: toMs + (toMs % 1_000 === 0 ? 0 : 300) };
}

/**
 * Renders one system's recovery chart: writes as bars (acknowledged above the axis, failed and indeterminate below),
 * the prediction as a band, and a row for each phase. Labels are HTML outside the SVG, so that they do not scale.
 */
export function renderRecoveryChart(result: SystemDrillResult, scale: ChartScale, healedMs: number | null): string {
  const { predicted, phases, outageMs, client } = result;
  const { minMs, maxMs } = predicted;
  const hasPrediction = maxMs !== 0;
  const band = hasPrediction
    ? `<i class="band" style="left:${toCssLeft(minMs, scale)};width:${toCssWidth(minMs, maxMs, scale)}"></i>`
    : '';
  const outageStartMs = findOutageStart(result);

  const drillRows: string[] = [];
  if (hasPrediction) drillRows.push(renderBarRow('predicted', formatPredictedRange(predicted), minMs, maxMs, scale));
  if (outageMs !== null && outageStartMs !== null)
    drillRows.push(
      renderBarRow('downtime', formatDrillDuration(outageMs), outageStartMs, outageStartMs + outageMs, scale),
    );
  for (const phase of ['detected', 'elected', 'writable', 'redundant'] as const)
    drillRows.push(renderMarkRow(phase, phases[`${phase}Ms`], scale));
  if (healedMs !== null) drillRows.push(renderMarkRow('healed', healedMs, scale));
  // Only a result of `paws-top measure` has a `client`. It shows that client's requests instead of the phases.
  const rows = client === undefined ? drillRows : renderClientRows(client, scale);

  return `<figure class="chart" role="img" aria-label="${escapeMarkup(chartAltText(result))}">
<div class="row writes"><b>writes</b><div class="plot">${renderWriteBars(result.lane, scale)}</div></div>
${rows.join('\n')}
<div class="row axis"><b></b><div class="plot">${renderTicks(scale)}</div></div>
<div class="over" aria-hidden="true">${band}<i class="zero" style="left:${toCssLeft(0, scale)}"></i></div>
</figure>`;
}

function renderClientRows(client: ClientResult, scale: ChartScale): string[] {
  const lanes = listOtherLanes(client).map(
    ({ name, lane }) =>
      `<div class="row writes"><b>${name}</b><div class="plot">${renderWriteBars(lane, scale)}</div></div>`,
  );
  const [longest] = client.outages.toSorted((a, b) => b.durationMs - a.durationMs);
  if (longest === undefined) return lanes;

  const { startMs, durationMs } = longest;
  return [...lanes, renderBarRow('downtime', formatDrillDuration(durationMs), startMs, startMs + durationMs, scale)];
}

function chartAltText(result: SystemDrillResult): string {
  const { system, phases, outageMs, predicted, client } = result;
  if (client !== undefined) return `${system}: ${describeDowntime({ ...result, client })}`;
  return `${system}: writable after ${formatDrillDuration(phases.writableMs)}, predicted ${formatPredictedRange(predicted)}, downtime (RTO) ${formatDrillDuration(outageMs)}`;
}

/** A screen cannot resolve more bars than this. */
const maxBars = 480;
/** In the units of the SVG's view box, which is 100 high. */
const viewWidth = 1000;
const axisY = 50;
const maxBarHeight = 46;

function renderWriteBars(lane: WriteHistogram, scale: ChartScale): string {
  const slicesPerBar = Math.max(1, Math.ceil(lane.acked.length / maxBars));

  const sumGroups = (counts: readonly number[]) =>
    Array.from({ length: Math.ceil(counts.length / slicesPerBar) }, (_, index) =>
      counts.slice(index * slicesPerBar, (index + 1) * slicesPerBar).reduce((sum, value) => sum + value, 0),
    );

  const acked = sumGroups(lane.acked);
  const lost = sumGroups(lane.lost ?? []);
  const failed = sumGroups(lane.failed);
  const indeterminate = sumGroups(lane.indeterminate);
  const unacknowledged = acked.map((_, index) => (failed[index] ?? 0) + (indeterminate[index] ?? 0));
  const tallest = Math.max(1, ...acked, ...lost, ...unacknowledged);

  const rangeMs = scale.toMs - scale.fromMs;
  const barLeft = (index: number) =>
    ((lane.fromMs + index * slicesPerBar * lane.sliceMs - scale.fromMs) / rangeMs) * viewWidth;
  const barWidth = ((slicesPerBar * lane.sliceMs) / rangeMs) * viewWidth;
  const barHeight = (count: number) => (count / tallest) * maxBarHeight;

  /** Draws all bars of one kind as one path, merging adjacent bars of equal height. They are stacked on the `below` counts. */
  function renderPath(
    name: string,
    counts: readonly number[],
    direction: 'up' | 'down',
    below: readonly number[] = [],
  ): string {
    const baselines = counts.map((_, index) => (direction === 'up' ? axisY : axisY + barHeight(below[index] ?? 0)));
    const areEqual = (a: number, b: number) => counts[a] === counts[b] && baselines[a] === baselines[b];

    const rectangles: string[] = [];
    for (const [index, count] of counts.entries()) {
      const isMergedWithPrevious = index > 0 && areEqual(index - 1, index);
      if (count === 0 || isMergedWithPrevious) continue;

      let end = index + 1;
      while (end < counts.length && areEqual(index, end)) end += 1;

      const x = round(barLeft(index));
      const y = round(baselines[index] ?? axisY);
      const width = round(barWidth * (end - index));
      const height = round(direction === 'up' ? -barHeight(count) : barHeight(count));
      rectangles.push(`M${x} ${y}v${height}h${width}v${-height}z`);
    }
    return `<path class="${name}" d="${rectangles.join('')}"/>`;
  }

  const paths = [
    `<path class="line" d="M0 ${axisY}H${viewWidth}"/>`,
    renderPath('acked', acked, 'up'),
    ...(lane.lost === undefined ? [] : [renderPath('lost', lost, 'up')]),
    renderPath('failed', failed, 'down'),
    renderPath('indeterminate', indeterminate, 'down', failed),
  ];
  return `<svg viewBox="0 0 ${viewWidth} 100" preserveAspectRatio="none" aria-hidden="true">${paths.join('')}</svg>`;
}

/** Estimates when the outage began from when writes resumed, or else from the longest gap in the chart. Null if unknown. */
function findOutageStart({ outageMs, phases, lane }: SystemDrillResult): number | null {
  if (outageMs === null) return null;

  // Accept the estimate if it lies just before the fault, at time 0. It is NaN if writes never resumed.
  const estimatedStartMs = (phases.writableMs ?? Number.NaN) - outageMs;
  if (estimatedStartMs <= 0 && estimatedStartMs > -1_000) return estimatedStartMs;

  let gapStart = 0;
  let longestGap = { start: 0, slices: 0 };
  for (const [index, count] of lane.acked.entries()) {
    const slices = index + 1 - gapStart;
    if (count > 0) gapStart = index + 1;
    else if (slices > longestGap.slices) longestGap = { start: gapStart, slices };
  }

  // The chart's longest gap is taken for the outage only if their lengths agree to within a few slices.
  const matchesOutage = Math.abs(longestGap.slices * lane.sliceMs - outageMs) <= 4 * lane.sliceMs;
  return matchesOutage ? lane.fromMs + longestGap.start * lane.sliceMs : null;
}

function renderBarRow(name: string, text: string, fromMs: number, toMs: number, scale: ChartScale): string {
  const shape = `<i class="bar" style="left:${toCssLeft(fromMs, scale)};width:${toCssWidth(fromMs, toMs, scale)}"></i>`;
  return renderRow(name, `${shape}${renderLabel(text, toMs, fromMs, scale)}`);
}

function renderMarkRow(name: string, ms: number | null, scale: ChartScale): string {
  if (ms === null)
    return renderRow(name, `<span class="after" style="left:${toCssLeft(0, scale)}"><em>not observed</em></span>`);

  const startMs = Math.min(0, ms);
  const endMs = Math.max(0, ms);
  const stem = `<i class="stem" style="left:${toCssLeft(startMs, scale)};width:${toCssWidth(startMs, endMs, scale)}"></i>`;
  const dot = `<i class="dot" style="left:${toCssLeft(ms, scale)}"></i>`;
  const label = renderLabel(formatDrillDuration(ms), ms, startMs, scale);
  return renderRow(name, `${stem}${dot}${label}`);
}

/** Places a label to the right of its mark, or to the left if there is no room. */
function renderLabel(text: string, endMs: number, startMs: number, scale: ChartScale): string {
  const share = (endMs - scale.fromMs) / (scale.toMs - scale.fromMs);
  const isNearRightEdge = share > 0.84;
  if (!isNearRightEdge)
    return `<span class="after" style="left:${toCssLeft(endMs, scale)}">${escapeMarkup(text)}</span>`;

  const anchorMs = startMs > 0 ? startMs : endMs;
  return `<span class="before" style="right:calc(100% - ${toCssLeft(anchorMs, scale)})">${escapeMarkup(text)}</span>`;
}

const renderRow = (name: string, inside: string): string =>
  `<div class="row ${name}"><b>${name}</b><div class="plot">${inside}</div></div>`;

const tickStepsMs = [500, 1_000, 2_000, 5_000, 10_000, 15_000, 30_000, 60_000, 120_000];
const preferredTickCount = 6;

function renderTicks(scale: ChartScale): string {
  const minStepMs = (scale.toMs - scale.fromMs) / preferredTickCount;
  const step = tickStepsMs.find((ms) => ms >= minStepMs) ?? 300_000;
  const first = Math.ceil(scale.fromMs / step) * step;
  const count = Math.floor((scale.toMs - first) / step) + 1;
  return Array.from({ length: count }, (_, index) => first + index * step)
    .map((ms) => `<span style="left:${toCssLeft(ms, scale)}">${ms === 0 ? 'injected' : `${ms / 1000} s`}</span>`)
    .join('');
}

const toCssLeft = (ms: number, { fromMs, toMs }: ChartScale): string =>
  `${round(((ms - fromMs) / (toMs - fromMs)) * 100)}%`;
const toCssWidth = (fromMs: number, toMs: number, scale: ChartScale): string =>
  `${round(((toMs - fromMs) / (scale.toMs - scale.fromMs)) * 100)}%`;
const round = (value: number): number => Math.round(value * 100) / 100;
