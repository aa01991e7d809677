/** A lane is a one-line chart of the test writes that a drill sent through one entry point. */
import { formatCount } from '../../base/format.ts';
import type { Chart } from '../../drills/report/document.ts';
import { listLegendEntries } from '../../drills/report/lane-view.ts';
import type { WriteCounts } from '../../model/drills/ledger.ts';
import type { DrillProgress } from '../../systems/contract/drills/types.ts';
import { systemTitle } from '../../systems/systems.ts';
import { joinSpans, type Spans, span, spansWidth } from '../../text/spans.ts';
import { padToWidth, sanitizeText, widthOf } from '../../text/text.ts';
import { drawTimeAxis, drawWriteChart, faultBar, fitTimeAxis } from '../frame/write-chart.ts';
import type { DrillSystemRow } from './drill-phases.ts';

/** Draws the legend, and for each entry point its counts above its lane. The last line is the time axis. */
export function drawLiveLanes(rows: readonly DrillSystemRow[], progress: DrillProgress, columns: number): Spans[] {
  const injected = progress.injectedAt !== null;
  const lanes = [];
  for (const { system, lane, counts, predicted, phases } of rows) {
    // The predicted end of the outage is drawn only until writes resume.
    const isWaitingForWrites = injected && phases.writableMs === null;
    if (lane)
      lanes.push({ name: systemTitle(system), lane, counts, predicted: isWaitingForWrites ? predicted : undefined });
  }
  for (const { name, lane } of progress.clientLanes ?? []) lanes.push({ name: sanitizeText(name), lane });
  if (lanes.length === 0) return [];

  const untilMs = Math.max(0, ...rows.map(({ predicted }) => predicted?.maxMs ?? 0));
  const axis = fitTimeAxis(
    lanes.map(({ lane }) => lane),
    { columns, injected, untilMs },
  );
  const nameWidth = Math.max(...rows.map(({ system }) => systemTitle(system).length));
  const charts = lanes.map(({ lane, predicted }) => drawWriteChart(lane, axis, predicted));
  const lines = [drawLegend(charts, columns)];

  for (const [index, { name, counts }] of lanes.entries()) {
    const heading = joinSpans([[span(name.padEnd(nameWidth), 'strong')], ...countSpans(counts)], '  ');
    const scale = span(`${axis.stepMs} ms per column`, 'faint');
    const gap = columns - spansWidth([...heading, scale]);
    const showsScale = index === 0 && columns >= 76 && gap > 0;
    lines.push(showsScale ? [...heading, span(' '.repeat(gap)), scale] : heading);
    lines.push(charts[index] ?? []);
  }
  return injected ? [...lines, drawTimeAxis(axis)] : lines;
}

/** Draws the legend, one line for each lane, and the time axis. */
export function drawResultLanes({ lanes, isInjected }: Chart, columns: number): Spans[] {
  const nameWidth = Math.min(
    Math.floor(columns / 2),
    Math.max(...lanes.map(({ name }) => widthOf(sanitizeText(name)))),
  );
  const options = { columns: columns - nameWidth - 2, injected: isInjected };
  const axis = fitTimeAxis(
    lanes.map(({ lane }) => lane),
    options,
  );
  const label = (name: string) => span(`${padToWidth(sanitizeText(name), nameWidth)}  `, 'strong');
  const charts = lanes.map(({ lane }) => drawWriteChart(lane, axis));

  return [
    drawLegend(charts, columns),
    ...lanes.map(({ name }, index) => [label(name), ...(charts[index] ?? [])]),
    [label(''), ...drawTimeAxis(axis)],
  ];
}

/** Draws the legend of the symbols in the charts. If space is short, the most obvious entries are left out. */
function drawLegend(charts: readonly Spans[], columns: number): Spans {
  const drawn = charts
    .flat()
    .map(({ text }) => text)
    .join('');
  const entries = listLegendEntries(drawn).map(({ symbol, tone, label }) => [
    span(symbol, tone),
    span(` ${label}`, 'faint'),
  ]);
  const fault = drawn.includes(faultBar.text) ? [[faultBar, span(' injected', 'faint')]] : [];
  const wide = joinSpans([[span('Writes', 'strong')], ...entries, ...fault], '  ');
  const narrower = entries.map((_, index) => joinSpans(entries.slice(index), '  '));
  return [wide, ...narrower].find((legend) => spansWidth(legend) <= columns) ?? [];
}

const countSpans = (counts: WriteCounts | undefined): readonly Spans[] =>
  counts === undefined
    ? []
    : [
        [span(`${formatCount(counts.acked)} acked`)],
        [span(`${formatCount(counts.failed)} failed`, counts.failed > 0 ? 'strong' : 'faint')],
        [span(`${formatCount(counts.indeterminate)} indeterminate`, counts.indeterminate > 0 ? 'strong' : 'faint')],
      ];
