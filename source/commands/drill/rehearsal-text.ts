import { sanitizeLine } from '../../base/format.ts';
import {
  formatOutcome,
  listHeadlines,
  listProblemRows,
  listRemarks,
  listTrialProblems,
  listTrialTables,
  type TrialProblem,
  type TrialTable,
} from '../../drills/report/rehearsal-view.ts';
import { drillDurationMs } from '../../drills/report/result-view.ts';
import { formatDrillDuration } from '../../model/drills/format.ts';
import type { RehearsalResult } from '../../model/drills/rehearsal.ts';
import type { DrillReport } from '../../model/drills/report.ts';
import { cell, formatTable, joinBlocks, type TextOptions, wrapWithHangingIndent } from '../../text/plain-table.ts';
import { formatDrillVerdictLine, formatLabelledLines } from './drill-text.ts';

const colours = { passed: undefined, failed: 'red', inconclusive: 'yellow' } as const;
/** A narrower table would lose a column of results. */
const minWidth = 76;
/** With the headline, this many rows fit on a screen of 24 lines. */
const maxSummaryRows = 15;

export function formatRehearsalText(report: DrillReport, rehearsal: RehearsalResult, textOptions: TextOptions): string {
  const options = { ...textOptions, width: Math.max(minWidth, textOptions.width) };
  const problems = listTrialProblems(rehearsal);
  const [first, ...others] = problems;
  const headline = first ? [first.title] : [report.drill, report.target, formatDrillDuration(drillDurationMs(report))];
  if (others.length > 0) headline.push(`${others.length} more`);

  const summary = listHeadlines(rehearsal).flatMap(([label, text]) => formatLabelledLines(label, text, options));
  const trialTables = listTrialTables(rehearsal);
  const isShort = trialTables.flatMap(({ rows }) => rows).length <= maxSummaryRows;
  const tables = isShort
    ? trialTables.map((table) => formatTrialTable(table, options))
    : [formatProblemTable(rehearsal, options)];
  const blocks = [
    [...formatHeadline(report, headline.join(' · '), options), ...summary],
    ...tables,
    ...problems.map((problem) => formatProblem(problem, options)),
    listRemarks(rehearsal).flatMap((text) => wrapWithHangingIndent('', text, options.width)),
  ];
  return joinBlocks(blocks, options);
}

/** Wraps the headline instead of clipping it, because its end says what happened to the statement. */
function formatHeadline({ verdict }: DrillReport, text: string, options: TextOptions): string[] {
  const { length } = formatDrillVerdictLine(verdict, [], { ...options, color: false });
  const [first = '', ...rest] = wrapWithHangingIndent(' '.repeat(length), text, options.width);
  return [formatDrillVerdictLine(verdict, [first.trimStart()], options), ...rest];
}

function formatTrialTable({ titles, rows }: TrialTable, options: TextOptions): string[] {
  const cells = rows.map(({ name, trials }) => [
    cell(name),
    ...trials.map((trial) => cell(formatOutcome(trial), colours[trial?.verdict ?? 'passed'])),
    cell(''),
  ]);
  // `formatTable` treats the last column as a note, which it may truncate, so an empty one follows the results.
  return formatTable([...titles.map((title) => title.toUpperCase()), ''], cells, options);
}

function formatProblemTable(rehearsal: RehearsalResult, options: TextOptions): string[] {
  const rows = listProblemRows(rehearsal);
  const cells = rows
    .slice(0, maxSummaryRows)
    .map(({ trial, count, text }) => [
      cell(formatOutcome(trial), colours[trial.verdict]),
      cell(String(count)),
      cell(text),
    ]);
  const passed = rehearsal.trials.filter(({ verdict }) => verdict === 'passed').length;
  const omitted = rows.slice(maxSummaryRows).reduce((sum, { count }) => sum + count, 0);
  if (omitted > 0) cells.push([cell('other problems'), cell(String(omitted)), cell('see below')]);
  cells.push([cell('passed'), cell(String(passed)), cell('--markdown lists every trial')]);
  return formatTable(['RESULT', 'TRIALS', 'DETAIL'], cells, options);
}

function formatProblem({ title, facts, output, repeat }: TrialProblem, options: TextOptions): string[] {
  return [
    ...wrapWithHangingIndent('', title, options.width),
    ...facts.flatMap(([label, text]) => formatLabelledLines(label, text, options)),
    // Do not wrap the command, so that it can be copied.
    `  repeat      ${sanitizeLine(repeat)}`,
    ...output.map((line) => `  | ${line}`.trimEnd()),
  ];
}
