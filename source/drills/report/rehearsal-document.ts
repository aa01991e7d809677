import { formatDrillDuration } from '../../model/drills/format.ts';
import type { RehearsalResult, TrialResult } from '../../model/drills/rehearsal.ts';
import type { DrillReport } from '../../model/drills/report.ts';
import {
  type Block,
  cellsOf,
  columnsOf,
  createDocument,
  type Headline,
  type ReportDocument,
  type ReportFormat,
  type Section,
  type Table,
  type TableCell,
  toFact,
} from './document.ts';
import { buildDrillDocument } from './drill-document.ts';
import {
  formatOutcome,
  listHeadlines,
  listProblemRows,
  listRemarks,
  listTrialProblems,
  listTrialTables,
  type TrialProblem,
} from './rehearsal-view.ts';
import { drillDurationMs } from './result-view.ts';

/** A narrower table would lose a column of results. */
const minWidth = 76;
/** With the headline, this many rows fit on a terminal of 24 lines. */
const maxSummaryRows = 15;

export function buildRehearsalDocument(
  report: DrillReport,
  rehearsal: RehearsalResult,
  format: ReportFormat,
): ReportDocument {
  const headlines: Block = { kind: 'facts', facts: listHeadlines(rehearsal).map(toFact) };
  // A page is read without the command, so it also says what was rehearsed, and when.
  const opening =
    format === 'html'
      ? [...buildDrillDocument(report, format), [headlines]]
      : [[buildHeadline(report, listTrialProblems(rehearsal), format), headlines]];
  return createDocument([...opening, ...buildTrialSections(rehearsal, format, { hasEnded: true })]);
}

/** The problems are described only at the end, because a later trial can change how they are grouped. */
export function buildTrialSections(
  rehearsal: RehearsalResult,
  format: ReportFormat,
  { hasEnded }: { readonly hasEnded: boolean },
): ReportDocument {
  const tables = buildTrialTables(rehearsal);
  const isTooLong = format === 'terminal' && tables.flatMap(({ rows }) => rows).length > maxSummaryRows;
  return createDocument([
    ...(isTooLong ? [buildProblemTable(rehearsal)] : tables).map((table) => [table]),
    ...(hasEnded ? listTrialProblems(rehearsal).map(buildProblem) : []),
    listRemarks(rehearsal).map((text) => ({ kind: 'paragraph', text })),
  ]);
}

function buildHeadline(
  report: DrillReport,
  [first, ...others]: readonly TrialProblem[],
  format: ReportFormat,
): Headline {
  const { verdict, drill, target, why } = report;
  const headline = { kind: 'headline', verdict, name: '', title: 'Rehearsal' } as const;
  if (first !== undefined)
    return { ...headline, details: others.length === 0 ? [first.title] : [first.title, `${others.length} more`] };
  if (format === 'screen') return { ...headline, details: [why] };
  return { ...headline, name: drill, details: [target, formatDrillDuration(drillDurationMs(report))] };
}

const toOutcomeCell = (trial: TrialResult | undefined): TableCell => ({
  text: formatOutcome(trial),
  mark: trial?.verdict === 'passed' ? undefined : trial?.verdict,
});

const buildTrialTables = (rehearsal: RehearsalResult): Table[] =>
  listTrialTables(rehearsal).map(({ titles, rows }) => ({
    kind: 'table',
    columns: columnsOf('text', ...titles),
    rows: rows.map(({ name, trials }) => ({ cells: [{ text: name }, ...trials.map(toOutcomeCell)] })),
    minWidth,
  }));

function buildProblemTable(rehearsal: RehearsalResult): Table {
  const problems = listProblemRows(rehearsal);
  const rows = problems
    .slice(0, maxSummaryRows)
    .map(({ trial, count, text }) => [toOutcomeCell(trial), ...cellsOf(String(count), text)]);
  const passed = rehearsal.trials.filter(({ verdict }) => verdict === 'passed').length;
  const omitted = problems.slice(maxSummaryRows).reduce((sum, { count }) => sum + count, 0);
  if (omitted > 0) rows.push(cellsOf('other problems', String(omitted), 'see below'));
  rows.push(cellsOf('passed', String(passed), '--markdown lists every trial'));

  const columns = [...columnsOf('text', 'result', 'trials'), ...columnsOf('note', 'detail')];
  return { kind: 'table', columns, rows: rows.map((cells) => ({ cells })), minWidth };
}

const buildProblem = ({ title, facts, output, repeat }: TrialProblem): Section => [
  { kind: 'heading', title, details: [] },
  { kind: 'facts', facts: facts.map(toFact) },
  { kind: 'command', label: 'repeat', text: repeat },
  { kind: 'output', lines: output },
];
