import * as format from '../../base/format.ts';
import { formatAppRecovery, isFailing } from '../../drills/app/judge.ts';
import { formatDrillDuration, median } from '../../drills/format-durations.ts';
import { drillMetricLabels, type RepeatedDrillResult, worstVerdict } from '../../drills/repeat.ts';
import { compareWithEarlierRuns } from '../../drills/report/compare.ts';
import type { DrillReport, DrillVerdict } from '../../systems/kit/drills/types.ts';
import { type Colour, cell, heading, joinBlocks, rightCell, type TextOptions, table } from '../../text/plain-table.ts';
import { labelledLines, verdictLine } from './drill-text.ts';

/** Formats the runs of `drill --repeat N`: their verdicts, and the minimum, median and maximum per system. */
export function repeatText({ drill, runs, summary }: RepeatedDrillResult, options: TextOptions): string {
  const opts = { ...options, width: Math.max(40, options.width) };
  const ended = Object.entries(summary.verdicts).flatMap(([verdict, times]) =>
    times === 0 ? [] : [`${times} ${verdict.replace('-', ' ')}`],
  );
  const head = [
    verdictLine(summary.verdict, [drill, format.plural(summary.runs, 'run'), ended.join(', ')], opts),
    ...runs.flatMap(({ verdict, why }, index) =>
      verdict === 'passed' ? [] : labelledLines(`run ${index + 1}`, why, opts),
    ),
  ];
  const systems = summary.systems.map((system) => [
    heading(system.system, null, [format.plural(summary.runs, 'run')], opts),
    ...table(
      ['', rightCell('MIN'), rightCell('MEDIAN'), rightCell('MAX'), rightCell('MEASURED IN'), ''],
      drillMetricLabels.flatMap(([figure, name]) => {
        const spread = system[figure];
        if (spread === null || (figure === 'twoPrimariesMs' && spread.max === 0)) return [];
        const write = figure === 'lost' ? format.count : formatDrillDuration;
        const values = [spread.min, spread.median, spread.max].map((value) => rightCell(write(value)));
        return [[cell(name), ...values, rightCell(`${spread.of} of ${summary.runs}`), cell('')]];
      }),
      opts,
    ),
  ]);
  const apps = [
    ...Map.groupBy(
      runs.flatMap((run) => run.apps ?? []),
      ({ app }) => app,
    ),
  ].map(([app, of]) => {
    const outages = of.flatMap(({ outageMs }) => outageMs ?? []);
    const spread = `out for ${formatDrillDuration(Math.min(...outages))} to ${formatDrillDuration(Math.max(...outages))}, median ${formatDrillDuration(median(outages))}`;
    return labelledLines(
      'app',
      `${app}: back in ${of.filter((one) => !isFailing(one)).length} of ${of.length}${outages.length > 0 ? `, ${spread}` : ''}`,
      opts,
    );
  });
  return joinBlocks([head, ...apps, ...systems], opts);
}

const colours: Readonly<Record<DrillVerdict, Colour | undefined>> = {
  ...{ passed: undefined, failed: 'red', inconclusive: 'yellow', 'not-run': 'magenta' },
};

/**
 * Formats `drill --history`: how the latest run compares with earlier ones, then one row per run and system.
 * `reports` must be sorted oldest first; `notes` describe files that could not be read.
 */
export function historyText(
  drill: string,
  { reports, notes }: { readonly reports: readonly DrillReport[]; readonly notes: readonly string[] },
  options: TextOptions,
): string {
  const opts = { ...options, width: Math.max(40, options.width) };
  const noteLines = notes.flatMap((note) => labelledLines('note', note, opts));
  const newest = reports.at(-1);
  if (newest === undefined)
    return joinBlocks([[`${drill}  was not run yet, as far as is known here`, ...noteLines]], opts);
  const earlier = format.plural(reports.length - 1, 'earlier run');
  const head = [
    verdictLine(
      worstVerdict([newest]),
      [drill, newest.stack, format.plural(reports.length, 'run'), 'the newest last'],
      opts,
    ),
    ...compareWithEarlierRuns(reports).flatMap(({ system, figure, nowMs, beforeMs, words }) => {
      const name = figure === 'writableMs' ? 'writable after' : 'outage of';
      const before = beforeMs === null ? '' : `; median of ${earlier}: ${formatDrillDuration(beforeMs)}`;
      return labelledLines(system, `${name} ${formatDrillDuration(nowMs)}, ${words}${before}`, opts);
    }),
    ...noteLines,
  ];
  const lines = reports.flatMap(({ startedAt, verdict, systems, apps = [], target, why, hostLoad }) => {
    const when = cell(startedAt.slice(0, 19).replace('T', ' '));
    const ended = cell(verdict.replace('-', ' '), colours[verdict]);
    const note = cell(verdict !== 'passed' ? why : hostLoad?.overloaded ? 'host overloaded' : '', 'yellow');
    if (systems.length === 0) return [[when, ended, cell(target), ...metricCells(null), note]];
    return [
      ...systems.map((result) => [when, ended, cell(result.system), ...metricCells(result), note]),
      ...apps.map((one) => {
        const metrics = [formatAppRecovery(one), formatDrillDuration(one.outageMs), format.none];
        return [when, ended, cell('app'), ...metrics.map((text) => rightCell(text)), cell(one.app)];
      }),
    ];
  });
  const titles = [
    'STARTED (UTC)',
    'VERDICT',
    'SYSTEM',
    rightCell('WRITABLE'),
    rightCell('OUTAGE'),
    rightCell('LOST'),
    'WHY',
  ];
  return joinBlocks([head, table(titles, lines, opts)], opts);
}

const metricCells = (result: DrillReport['systems'][number] | null) => [
  rightCell(formatDrillDuration(result?.phases.writableMs ?? null)),
  rightCell(formatDrillDuration(result?.outageMs ?? null)),
  rightCell(format.count(result?.writes.lost ?? null)),
];
