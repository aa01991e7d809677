import { median } from '../../../base/median.ts';
import { formatDrillDuration, formatPredictedRange } from '../../../model/drills/format.ts';
import type { WriteHistogram } from '../../../model/drills/ledger.ts';
import type { Chart, Lane, StripPlot } from '../document.ts';
import { chooseTickMs, laneCells } from '../lane-view.ts';
import { escapeMarkup } from './markup.ts';

/** The time range of a chart, in ms since the injection. */
type ChartScale = { readonly fromMs: number; readonly toMs: number };

function computeScale({ lanes, healedMs }: Chart): ChartScale {
  const ends = lanes.flatMap(({ lane, predicted, phases = {} }) => [
    lane.fromMs + lane.sliceMs * lane.acked.length,
    predicted?.maxMs ?? 0,
    ...Object.values(phases).map(Number),
  ]);
  const toMs = Math.max(1_000, healedMs ?? 0, ...ends);
  const fromMs = Math.min(0, ...lanes.map(({ lane }) => lane.fromMs));
  // Unless the range ends on a whole second, leave a margin after the last mark.
  return { fromMs, toMs: toMs + (toMs % 1_000 === 0 ? 0 : 300) };
}

/** Prints the lanes above one time axis. Labels are HTML outside the SVG, so that they do not scale. */
export function printChart(chart: Chart): string {
  const { lanes, healedMs } = chart;
  const scale = computeScale(chart);
  const legend = (['acked', 'lost', 'failed', 'indeterminate'] as const)
    .filter((outcome) => lanes.some(({ lane }) => lane[outcome]?.some((count) => count > 0)))
    .map((outcome) => `<i class="key ${outcome}"></i>${laneCells[outcome].label}`);

  return `<figure class="chart">
${lanes.map((lane) => renderLane(lane, scale)).join('\n')}
${healedMs === null ? '' : renderMarkRow('healed', healedMs, scale)}
<div class="row axis"><b></b><div class="plot">${renderTicks(scale)}</div></div>
<figcaption>${legend.join('')}</figcaption>
</figure>`;
}

/** Renders the writes as bars (acknowledged above the axis, others below), the prediction as a band, and each phase. */
function renderLane({ name, lane, predicted, outage, phases }: Lane, scale: ChartScale): string {
  const rows = [`<div class="row writes"><b></b><div class="plot">${renderWriteBars(lane, scale)}</div></div>`];
  let band = '';
  if (predicted !== undefined && predicted.maxMs > 0) {
    const { minMs, maxMs } = predicted;
    rows.push(renderBarRow('predicted', formatPredictedRange(predicted), minMs, maxMs, scale));
    band = renderRange('band', minMs, maxMs, scale);
  }
  if (outage !== undefined) {
    const { startMs, durationMs } = outage;
    rows.push(renderBarRow('downtime', formatDrillDuration(durationMs), startMs, startMs + durationMs, scale));
  }
  for (const phase of ['detected', 'elected', 'writable', 'redundant'] as const) {
    const ms = phases?.[`${phase}Ms`] ?? null;
    if (ms !== null) rows.push(renderMarkRow(phase, ms, scale));
  }

  const background = `<div class="over" aria-hidden="true">${band}${renderPoint('zero', 0, scale)}</div>`;
  return `<h4>${escapeMarkup(name)}</h4><div class="lane">\n${rows.join('\n')}\n${background}</div>`;
}

export function printStripPlot({ valuesMs, scaleMs, predicted }: StripPlot): string {
  const scale = { fromMs: 0, toMs: scaleMs };
  const shapes = [
    predicted === undefined ? '' : renderRange('band', predicted.minMs, predicted.maxMs, scale),
    renderRange('stem', Math.min(...valuesMs), Math.max(...valuesMs), scale),
    ...valuesMs.map((ms) => renderPoint('dot', ms, scale)),
    renderPoint('middle', median(valuesMs) ?? 0, scale),
  ];
  return `<div class="plot">${shapes.join('')}</div>`;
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

const renderRange = (name: string, fromMs: number, toMs: number, scale: ChartScale): string =>
  `<i class="${name}" style="left:${toCssLeft(fromMs, scale)};width:${toCssWidth(fromMs, toMs, scale)}"></i>`;

const renderPoint = (name: string, ms: number, scale: ChartScale): string =>
  `<i class="${name}" style="left:${toCssLeft(ms, scale)}"></i>`;

const renderBarRow = (name: string, text: string, fromMs: number, toMs: number, scale: ChartScale): string =>
  renderRow(name, renderRange('bar', fromMs, toMs, scale) + renderLabel(text, toMs, fromMs, scale));

function renderMarkRow(name: string, ms: number, scale: ChartScale): string {
  const startMs = Math.min(0, ms);
  const stem = renderRange('stem', startMs, Math.max(0, ms), scale);
  const label = renderLabel(formatDrillDuration(ms), ms, startMs, scale);
  return renderRow(name, stem + renderPoint('dot', ms, scale) + label);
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

const preferredTickCount = 6;

function renderTicks(scale: ChartScale): string {
  const step = chooseTickMs((scale.toMs - scale.fromMs) / preferredTickCount);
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
