import * as format from '../../base/format.ts';
import { backAfter, isFailing } from '../../drills/app/judge.ts';
import { figureNames, type Repeated, worst } from '../../drills/repeat.ts';
import { compare } from '../../drills/report/compare.ts';
import { median, seconds } from '../../drills/words.ts';
import type { DrillReport, DrillVerdict } from '../../systems/kit/drills/types.ts';
import { type Colour, cell, finish, heading, right, type TextOptions, table } from '../../text/plain-table.ts';
import { named, verdictLine } from './drill-text.ts';

/** Formats the runs of `drill --repeat N`: their verdicts, and the minimum, median and maximum per system. */
export function repeatText({ drill, runs, summary }: Repeated, options: TextOptions): string {
  const opts = { ...options, width: Math.max(40, options.width) };
  const ended = Object.entries(summary.verdicts).flatMap(([verdict, times]) =>
    times === 0 ? [] : [`${times} ${verdict.replace('-', ' ')}`],
  );
  const head = [
    verdictLine(summary.verdict, [drill, format.plural(summary.runs, 'run'), ended.join(', ')], opts),
    ...runs.flatMap(({ verdict, why }, index) => (verdict === 'passed' ? [] : named(`run ${index + 1}`, why, opts))),
  ];
  const systems = summary.systems.map((system) => [
    heading(system.system, null, [format.plural(summary.runs, 'run')], opts),
    ...table(
      ['', right('MIN'), right('MEDIAN'), right('MAX'), right('MEASURED IN'), ''],
      figureNames.flatMap(([figure, name]) => {
        const spread = system[figure];
        if (spread === null || (figure === 'twoPrimariesMs' && spread.max === 0)) return [];
        const write = figure === 'lost' ? format.count : seconds;
        const values = [spread.min, spread.median, spread.max].map((value) => right(write(value)));
        return [[cell(name), ...values, right(`${spread.of} of ${summary.runs}`), cell('')]];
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
    const spread = `out for ${seconds(Math.min(...outages))} to ${seconds(Math.max(...outages))}, median ${seconds(median(outages))}`;
    return named(
      'app',
      `${app}: back in ${of.filter((one) => !isFailing(one)).length} of ${of.length}${outages.length > 0 ? `, ${spread}` : ''}`,
      opts,
    );
  });
  return finish([head, ...apps, ...systems], opts);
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
  const said = notes.flatMap((note) => named('note', note, opts));
  const newest = reports.at(-1);
  if (newest === undefined) return finish([[`${drill}  was not run yet, as far as is known here`, ...said]], opts);
  const earlier = format.plural(reports.length - 1, 'earlier run');
  const head = [
    verdictLine(worst([newest]), [drill, newest.stack, format.plural(reports.length, 'run'), 'the newest last'], opts),
    ...compare(reports).flatMap(({ system, figure, nowMs, beforeMs, words }) => {
      const name = figure === 'writableMs' ? 'writable after' : 'outage of';
      const before = beforeMs === null ? '' : `; median of ${earlier}: ${seconds(beforeMs)}`;
      return named(system, `${name} ${seconds(nowMs)}, ${words}${before}`, opts);
    }),
    ...said,
  ];
  const lines = reports.flatMap(({ startedAt, verdict, systems, apps = [], target, why, hostLoad }) => {
    const when = cell(startedAt.slice(0, 19).replace('T', ' '));
    const ended = cell(verdict.replace('-', ' '), colours[verdict]);
    const note = cell(verdict !== 'passed' ? why : hostLoad?.overloaded ? 'host overloaded' : '', 'yellow');
    if (systems.length === 0) return [[when, ended, cell(target), ...figuresOf(null), note]];
    return [
      ...systems.map((result) => [when, ended, cell(result.system), ...figuresOf(result), note]),
      ...apps.map((one) => {
        const figures = [backAfter(one), seconds(one.outageMs), format.none];
        return [when, ended, cell('app'), ...figures.map((text) => right(text)), cell(one.app)];
      }),
    ];
  });
  const titles = ['STARTED (UTC)', 'VERDICT', 'SYSTEM', right('WRITABLE'), right('OUTAGE'), right('LOST'), 'WHY'];
  return finish([head, table(titles, lines, opts)], opts);
}

const figuresOf = (result: DrillReport['systems'][number] | null) => [
  right(seconds(result?.phases.writableMs ?? null)),
  right(seconds(result?.outageMs ?? null)),
  right(format.count(result?.writes.lost ?? null)),
];
