import { formatCount, missingValue, plural } from '../../base/format.ts';
import { formatWriteTargetTitle } from '../../ledger/measured-systems.ts';
import { describeLostWrites, formatDrillDuration, formatPredictedRange } from '../../model/drills/format.ts';
import type { DrillReport, DrillVerdict } from '../../model/drills/report.ts';
import { escapeMarkup } from './markup.ts';
import { drillMetricGetters, drillMetricLabels, type MetricSpread, type RunsSummary, summarizeRuns } from './repeat.ts';

/** Renders the minimum, median and maximum of each system's metrics, with a dot for every run. */
export function renderMetricSpreads(reports: readonly DrillReport[]): string {
  const { systems } = summarizeRuns(reports);
  return systems.map((summary) => renderSystemSpreads(summary, reports)).join('\n');
}

/** Leaves room to the right of the largest value. */
const scaleHeadroom = 1.04;

function renderSystemSpreads(summary: RunsSummary['systems'][number], reports: readonly DrillReport[]): string {
  const results = reports.flatMap((report) => report.systems.filter(({ system }) => system === summary.system));
  const predictions = results.map((result) => result.predicted);
  const predicted = {
    minMs: Math.min(...predictions.map(({ minMs }) => minMs)),
    maxMs: Math.max(...predictions.map(({ maxMs }) => maxMs)),
  };
  const times = drillMetricLabels.filter(([metric]) => metric !== 'lost').map(([metric]) => summary[metric]?.max ?? 0);
  const scaleMaxMs = Math.max(1, predicted.maxMs, ...times) * scaleHeadroom;

  const rows: string[] = [];
  for (const [metric, name] of drillMetricLabels) {
    const spread = summary[metric];
    if (spread === null || (metric === 'twoPrimariesMs' && spread.max === 0)) continue;

    const format = metric === 'lost' ? formatCount : formatDrillDuration;
    const band = metric === 'writableMs' && predicted.maxMs > 0 ? predicted : null;
    const dots = results.map(drillMetricGetters[metric]).filter((value) => value !== null);
    const plot = metric === 'lost' ? '' : renderStripPlot(dots, spread, scaleMaxMs, band);
    const cells = [
      `<th scope="row">${name.charAt(0).toUpperCase()}${name.slice(1)}</th>`,
      `<td class="n">${format(spread.min)}</td>`,
      `<td class="n median">${format(spread.median)}</td>`,
      `<td class="n">${format(spread.max)}</td>`,
      `<td class="strip">${plot}</td>`,
    ];
    rows.push(`<tr>${cells.join('')}</tr>`);
  }

  const title = formatWriteTargetTitle(summary.system, reports[0]?.systems ?? []);
  const subtitle = `${plural(reports.length, 'run')} · predicted ${escapeMarkup(formatPredictedRange(predicted))}`;
  return `<section class="system"><h2>${title} <small>${subtitle}</small></h2>
<table class="spread"><thead><tr><th></th><th class="n">min</th><th class="n">median</th><th class="n">max</th><th class="strip">each run, from 0 to ${formatDrillDuration(scaleMaxMs)}</th></tr></thead><tbody>${rows.join('')}</tbody></table></section>`;
}

function renderStripPlot(
  values: readonly number[],
  { min, median, max }: MetricSpread,
  scaleMaxMs: number,
  band: { readonly minMs: number; readonly maxMs: number } | null,
): string {
  const toPercent = (ms: number) => `${Math.round((ms / scaleMaxMs) * 10_000) / 100}%`;
  const predicted =
    band === null
      ? ''
      : `<i class="band" style="left:${toPercent(band.minMs)};width:${toPercent(band.maxMs - band.minMs)}"></i>`;
  const dots = values.map((ms) => `<i class="dot" style="left:${toPercent(ms)}"></i>`).join('');
  const range = `<i class="range" style="left:${toPercent(min)};width:${toPercent(max - min)}"></i>`;
  const middle = `<i class="middle" style="left:${toPercent(median)}"></i>`;
  return `<div class="plot">${predicted}${range}${dots}${middle}</div>`;
}

export function renderRunsTable(
  reports: readonly DrillReport[],
  verdicts: Readonly<Record<DrillVerdict, string>>,
): string {
  const rows = reports.map((report, index) => {
    const metrics = report.systems.map(
      ({ system, phases, writes }) =>
        `<span>${system} ${formatDrillDuration(phases.writableMs)}, ${describeLostWrites(writes.lost, report.crashLosses)}</span>`,
    );
    const timeOfDay = report.startedAt.slice(11, 19); // HH:MM:SS of an ISO timestamp
    const cells = [
      `<td class="n"><a href="#run-${index + 1}">${index + 1}</a></td>`,
      `<td>${escapeMarkup(report.drill)}</td>`,
      `<td class="target">${escapeMarkup(report.target)}</td>`,
      `<td class="${report.verdict}"><span>${verdicts[report.verdict]}</span></td>`,
      `<td>${metrics.length === 0 ? missingValue : metrics.join('<br>')}</td>`,
      `<td class="n started">${escapeMarkup(timeOfDay)}</td>`,
    ];
    return `<tr>${cells.join('')}</tr>`;
  });
  return `<section class="runs"><h2>Runs</h2><table><thead><tr><th class="n"></th><th>drill</th><th class="target">target</th><th>verdict</th><th>writable after, data loss (RPO)</th><th class="n started">started (UTC)</th></tr></thead><tbody>${rows.join('')}</tbody></table></section>`;
}
