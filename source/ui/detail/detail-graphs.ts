import {
  formatBytes,
  formatCount,
  formatPercent,
  formatRate,
  formatTimeOfDay,
  missingValue,
  plural,
} from '../../base/format.ts';
import type { SystemName } from '../../base/topology.ts';
import type { StackView, GraphSpan as TimeSpan } from '../../model/view.ts';
import { metricRowKeyOf, readMetricValues, trackedMetrics } from '../../monitor/tracked-metrics.ts';
import type { MetricDefinition, MetricUnit } from '../../systems/contract/metrics.ts';
import type { TextFilter } from '../../text/filter.ts';
import { type Plot, plotGraph } from '../../text/graph.ts';
import { type Spans, span, spansWidth } from '../../text/spans.ts';
import { padToWidth } from '../../text/text.ts';

const spanNames: Readonly<Record<TimeSpan, string>> = { '10m': '10 minutes', '2h': '2 hours', '24h': '24 hours' };
const spanMs: Readonly<Record<TimeSpan, number>> = { '10m': 600_000, '2h': 7_200_000, '24h': 86_400_000 };

/** For each unit, a compact number formatter and the suffix that follows the number. */
const units: Readonly<Record<MetricUnit, { readonly format: (value: number) => string; readonly suffix: string }>> = {
  percent: { format: formatPercent, suffix: ' %' },
  bytes: { format: formatBytes, suffix: '' },
  'bytes/s': { format: formatBytes, suffix: '/s' },
  'per-second': { format: formatRate, suffix: '/s' },
  ms: { format: (value) => (value < 9.95 ? value.toFixed(1) : formatCount(value)), suffix: ' ms' },
  count: { format: (value) => (Number.isInteger(value) ? formatCount(value) : formatRate(value)), suffix: '' },
};

/** Formats a metric value for the detail screen: `2.0 %`, `1.2k/s`, `3.4 ms`. */
export function formatMetricValue(value: number | null, unit: MetricUnit): string {
  if (value === null) return missingValue;
  const { format, suffix } = units[unit];
  return `${value === 0 ? '0' : format(value)}${suffix}`;
}

/** Formats a range such as `0.4 – 12 %`. Returns an empty string if both ends format the same. */
function formatRange(lowest: number, highest: number, unit: MetricUnit): string {
  const { format, suffix } = units[unit];
  const low = lowest === 0 ? '0' : format(lowest);
  const high = highest === 0 ? '0' : format(highest);
  return low === high ? '' : `  ${low} – ${high}${suffix}`;
}

/** The member or the container whose metrics are drawn. */
export type GraphTarget =
  | { readonly system: SystemName; readonly name: string }
  | { readonly system: null; readonly container: { readonly name: string; readonly id: string } };

type GraphArea = {
  readonly columns: number;
  /** Height of the whole view in lines. A taller view gets taller graphs. */
  readonly lines: number;
  readonly braille: boolean;
};

/** Columns between two adjacent graphs. */
const gap = 3;
/** Width of the y-axis labels, including the axis line. */
const axisColumns = 8;

function chooseGraphsPerRow({ columns }: GraphArea): number {
  if (columns >= 108) return 3;
  return columns >= 52 ? 2 : 1;
}

function chooseGraphHeight({ lines }: GraphArea): number {
  if (lines >= 44) return 4;
  return lines >= 24 ? 3 : 2;
}

const shortSpansMinutes = [1, 2, 5];

/** Shortens the 10-minute span while there is little history, which would otherwise be a sliver at the right edge. */
function fitSpan(view: StackView, targets: readonly GraphTarget[], timeSpan: TimeSpan): { name: string; ms: number } {
  const whole = { name: spanNames[timeSpan], ms: spanMs[timeSpan] };
  if (timeSpan !== '10m') return whole;

  let historyMs = 0;
  for (const target of targets) {
    for (const { key } of trackedMetrics[target.system ?? 'containers']) {
      const { points, stepMs } = view.history.graph(`${key}:${nameOf(target)}`, timeSpan);
      const first = points.findIndex((point) => point !== null);
      if (first >= 0) historyMs = Math.max(historyMs, (points.length - first) * stepMs);
    }
  }
  const minutes = shortSpansMinutes.find((candidate) => historyMs < candidate * 60_000);
  return minutes === undefined ? whole : { name: plural(minutes, 'minute'), ms: minutes * 60_000 };
}

const nameOf = (target: GraphTarget): string =>
  target.system === null ? metricRowKeyOf(target.container) : target.name;

/** Draws a graph for each metric that has data in the time span. Up to three graphs are placed side by side. */
export function drawMetricGraphs(
  view: StackView,
  targets: readonly GraphTarget[],
  timeSpan: TimeSpan,
  filter: TextFilter,
  area: GraphArea,
): readonly Spans[] {
  const fitted = fitSpan(view, targets, timeSpan);
  const title = `History ── ${fitted.name}`;
  const graphsPerRow = chooseGraphsPerRow(area);
  const columns = Math.floor((area.columns - 2 - gap * (graphsPerRow - 1)) / graphsPerRow);
  const graphHeight = chooseGraphHeight(area);

  const graphs: { metric: MetricDefinition; plot: Plot; value: number | null; to: number }[] = [];
  for (const target of targets) {
    const name = nameOf(target);
    const kind = target.system ?? 'containers';
    const metrics: readonly MetricDefinition[] = trackedMetrics[kind];
    const latest = readMetricValues(view.report, kind, name);

    for (const [index, metric] of metrics.entries()) {
      if (!filter.matches(`${title} ${metric.label}`)) continue;

      const graph = view.history.graph(`${metric.key}:${name}`, timeSpan);
      const plot = plotGraph(graph, {
        columns: columns - axisColumns,
        lines: graphHeight,
        spanMs: fitted.ms,
        braille: area.braille,
        minRange: metric.minScale,
        startsNearMin: metric.autoBaseline ?? false,
        binary: metric.unit === 'bytes' || metric.unit === 'bytes/s',
      });
      if (plot !== null) graphs.push({ metric, plot, value: latest[index] ?? null, to: graph.to });
    }
  }

  const [first] = graphs;
  if (first === undefined) return [];

  const rows = Array.from({ length: Math.ceil(graphs.length / graphsPerRow) }, (_, row) =>
    graphs
      .slice(row * graphsPerRow, (row + 1) * graphsPerRow)
      .map(({ metric, plot, value }) => drawGraph(metric, plot, value, columns)),
  );
  const period = ` ── ${fitted.name} until ${formatTimeOfDay(first.to).slice(0, 5)}`;
  return [[span('History', 'strong'), span(period, 'faint')], ...rows.flatMap((row) => sideBySide(row, columns)), []];
}

/**
 * Draws one graph: a heading with name, value and range, then the plot with its y-axis limits on the left. The value
 * comes from the latest response, as in the panes and the fields below; the plot may end a few seconds earlier.
 */
function drawGraph({ label, unit }: MetricDefinition, plot: Plot, value: number | null, columns: number): Spans[] {
  const { rows, scale, lowest, highest } = plot;
  const axisLabels = [
    axisLabel(scale.top, unit),
    ...Array<string>(rows.length - 2).fill(''),
    axisLabel(scale.bottom, unit),
  ];
  const name = [span(label, 'strong'), span(`  ${formatMetricValue(value, unit)}`)];
  const all = value === null ? [lowest, highest] : [lowest, highest, value];
  const range = span(formatRange(Math.min(...all), Math.max(...all), unit), 'faint');

  return [
    spansWidth([...name, range]) > columns ? name : [...name, range],
    ...rows.map((row, index) => [
      span(`${padToWidth(axisLabels[index] ?? '', axisColumns - 1, 'right')}│`, 'faint'),
      span(row),
    ]),
  ];
}

/** Formats an axis limit. Long durations are shown in seconds, because `1 500 ms` is wider than the axis. */
const axisLabel = (value: number, unit: MetricUnit): string =>
  unit === 'ms' && value >= 1_000 ? `${value / 1_000} s` : formatMetricValue(value, unit);

/** Joins graphs horizontally, padding each to the same width so that they line up in columns. */
function sideBySide(row: readonly (readonly Spans[])[], columns: number): readonly Spans[] {
  return (row[0] ?? []).map((_, line) =>
    row.flatMap((graph, index) => {
      const spans = graph[line] ?? [];
      const blank = ' '.repeat(Math.max(0, columns - spansWidth(spans)));
      return [span(' '.repeat(index === 0 ? 2 : gap)), ...spans, span(blank)];
    }),
  );
}
