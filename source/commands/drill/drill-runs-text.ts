/** Formats several runs of one drill: the summary of `drill --repeat`, and the saved runs of `drill --history`. */
import { formatAppRecovery, isAppFailing } from '../../application/app-result.ts';
import * as format from '../../base/format.ts';
import { median } from '../../base/median.ts';
import { drillCatalogue } from '../../drills/plan/catalogue.ts';
import { listVerdictCaveats } from '../../drills/report/availability-view.ts';
import { compareWithEarlierRuns } from '../../drills/report/compare.ts';
import { readDrillHistory, readDrillReportsSince } from '../../drills/report/history.ts';
import { drillMetricLabels, type RepeatedDrillResult } from '../../drills/report/repeat.ts';
import { formatDrillDuration } from '../../model/drills/format.ts';
import type { DrillReport } from '../../model/drills/report.ts';
import {
  type Cell,
  cell,
  formatHeading,
  formatTable,
  joinBlocks,
  rightAlignedCell,
  type TextOptions,
} from '../../text/plain-table.ts';
import { formatDrillVerdictLine, formatLabelledLines } from './drill-text.ts';

type SystemSummary = RepeatedDrillResult['summary']['systems'][number];

/** Formats the runs of `drill --repeat N`: their verdicts, and the minimum, median and maximum per system. */
export function formatRepeatedRuns({ drill, runs, summary }: RepeatedDrillResult, options: TextOptions): string {
  const opts = { ...options, width: Math.max(40, options.width) };
  const verdictCounts = Object.entries(summary.verdicts)
    .filter(([, times]) => times !== 0)
    .map(([verdict, times]) => `${times} ${verdict.replace('-', ' ')}`);
  const facts = [drill, ...listVerdictCaveats(runs), format.plural(summary.runs, 'run'), verdictCounts.join(', ')];
  const head = [formatDrillVerdictLine(summary.verdict, facts, opts)];
  for (const [index, { verdict, why }] of runs.entries()) {
    if (verdict !== 'passed') head.push(...formatLabelledLines(`run ${index + 1}`, why, opts));
  }

  const systems = summary.systems.map((system) => formatSystemSummary(system, summary.runs, opts));
  const appResults = runs.flatMap((run) => run.apps ?? []);
  const resultsByApp = Map.groupBy(appResults, ({ app }) => app);
  const apps = [...resultsByApp].map(([app, results]) => formatLabelledLines('app', summarizeApp(app, results), opts));
  return joinBlocks([head, ...apps, ...systems], opts);
}

function formatSystemSummary(summary: SystemSummary, runCount: number, opts: TextOptions): string[] {
  const rows: Cell[][] = [];
  for (const [metric, name] of drillMetricLabels) {
    const spread = summary[metric];
    // The time with two primaries gets a row only if there ever were two.
    if (spread === null || (metric === 'twoPrimariesMs' && spread.max === 0)) continue;

    const formatValue = metric === 'lost' ? format.formatCount : formatDrillDuration;
    const values = [spread.min, spread.median, spread.max].map((value) => rightAlignedCell(formatValue(value)));
    rows.push([cell(name), ...values, rightAlignedCell(`${spread.of} of ${runCount}`), cell('')]);
  }

  const heading = formatHeading(summary.system, null, [format.plural(runCount, 'run')], opts);
  const titles = ['MIN', 'MEDIAN', 'MAX', 'MEASURED IN'].map((title) => rightAlignedCell(title));
  return [heading, ...formatTable(['', ...titles, ''], rows, opts)];
}

function summarizeApp(app: string, results: NonNullable<DrillReport['apps']>): string {
  const outages = results.map(({ outageMs }) => outageMs).filter((ms) => ms != null);
  const min = formatDrillDuration(Math.min(...outages));
  const max = formatDrillDuration(Math.max(...outages));
  const middle = formatDrillDuration(median(outages));
  const downtime = outages.length > 0 ? `, downtime ${min} to ${max}, median ${middle}` : '';

  const recoveries = results.filter((result) => !isAppFailing(result)).length;
  return `${app}: recovered in ${recoveries} of ${format.plural(results.length, 'run')}${downtime}`;
}

const colours = { passed: undefined, failed: 'red', inconclusive: 'yellow', 'not-run': 'magenta' } as const;

/** Formats `drill --history`. `reports` must be sorted oldest first; `notes` describe files that could not be read. */
export function formatDrillHistory(
  drill: string,
  { reports, notes }: { readonly reports: readonly DrillReport[]; readonly notes: readonly string[] },
  options: TextOptions,
): string {
  const opts = { ...options, width: Math.max(40, options.width) };
  const noteLines = notes.flatMap((note) => formatLabelledLines('note', note, opts));
  const newest = reports.at(-1);
  if (newest === undefined) return joinBlocks([[`${drill}  has no saved runs on this machine`, ...noteLines]], opts);

  const facts = [
    drill,
    ...listVerdictCaveats([newest]),
    newest.stack,
    format.plural(reports.length, 'run'),
    'oldest first',
  ];
  const head = [
    formatDrillVerdictLine(newest.verdict, facts, opts),
    ...compareWithEarlierRuns(reports).flatMap(({ system, metric, nowMs, beforeMs, description }) => {
      const name = metric === 'writableMs' ? 'writable after' : 'downtime (RTO)';
      const before = beforeMs === null ? '' : `; median of earlier runs: ${formatDrillDuration(beforeMs)}`;
      return formatLabelledLines(system, `${name} ${formatDrillDuration(nowMs)}, ${description}${before}`, opts);
    }),
    ...noteLines,
  ];

  const rows = reports.flatMap(toHistoryRows);
  const metricTitles = ['WRITABLE', 'DOWNTIME', 'LOST'].map((title) => rightAlignedCell(title));
  const table = formatTable(['STARTED (UTC)', 'VERDICT', 'SYSTEM', ...metricTitles, 'REASON'], rows, opts);
  return joinBlocks([head, table], opts);
}

/** One row for each system and each application that the run measured. */
function toHistoryRows({ startedAt, verdict, systems, apps = [], target, why, hostLoad }: DrillReport): Cell[][] {
  const timeCell = cell(startedAt.slice(0, 'YYYY-MM-DDTHH:MM:SS'.length).replace('T', ' '));
  const verdictCell = cell(verdict.replace('-', ' '), colours[verdict]);
  const loadNote = hostLoad?.overloaded ? 'host overloaded' : '';
  const note = cell(verdict === 'passed' ? loadNote : why, 'yellow');
  if (systems.length === 0) return [[timeCell, verdictCell, cell(target), ...metricCells(null), note]];

  const systemRows = systems.map((result) => [
    timeCell,
    verdictCell,
    cell(result.system),
    ...metricCells(result),
    note,
  ]);
  const appRows = apps.map((result) => {
    const metrics = [formatAppRecovery(result), formatDrillDuration(result.outageMs), format.missingValue];
    return [timeCell, verdictCell, cell('app'), ...metrics.map((text) => rightAlignedCell(text)), cell(result.app)];
  });
  return [...systemRows, ...appRows];
}

const metricCells = (result: DrillReport['systems'][number] | null) => [
  rightAlignedCell(formatDrillDuration(result?.phases.writableMs ?? null)),
  rightAlignedCell(formatDrillDuration(result?.outageMs ?? null)),
  rightAlignedCell(format.formatCount(result?.writes.lost ?? null)),
];

/** `drill [ID] --history`: prints recent runs of one or all drills, and whether the latest run was faster. */
export async function printDrillHistory(
  options: TextOptions & {
    readonly env: NodeJS.ProcessEnv;
    readonly project: string;
    readonly drill: string | null;
    readonly write: (text: string) => Promise<void>;
  },
): Promise<number> {
  const { env, project, drill, write } = options;
  // Steps of drill files have ids that are not in the catalogue.
  const storedReports = drill === null ? await readDrillReportsSince(env, project, 0) : [];
  const storedIds = storedReports.map((report) => report.drill);
  const ids = drill === null ? new Set([...drillCatalogue.map(({ id }) => id), ...storedIds]) : [drill];
  let printed = 0;

  for (const id of ids) {
    const history = await readDrillHistory(env, project, id);
    if (drill === null && history.reports.length === 0) continue;

    const separator = printed === 0 ? '' : '\n';
    await write(`${separator}${formatDrillHistory(id, history, options)}\n`);
    printed += 1;
  }
  if (printed === 0) await write(`project "${project}" has no saved drill reports on this machine\n`);
  return 0;
}
