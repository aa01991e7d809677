import { formatRemedies } from '../../application/app-result.ts';
import { overloadNotes } from '../../drills/observe/host-load.ts';
import { type AppSection, formatAppFact, listAppSections } from '../../drills/report/app-view.ts';
import { listVerdictCaveats } from '../../drills/report/availability-view.ts';
import { formatVerdictLabel } from '../../drills/report/result-view.ts';
import {
  type EntryPointSummary,
  entryPointTitles,
  explainVerdict,
  listAppFacts,
  listSystemFacts,
  type ResultFact,
  summarizeEntryPoints,
} from '../../drills/report/summary-view.ts';
import type { DrillReport } from '../../model/drills/report.ts';
import type { DrillProgress } from '../../systems/contract/drills/types.ts';
import { adviceSpans } from '../../text/commands.ts';
import { type Spans, span, type TextSpan } from '../../text/spans.ts';
import { type Column, createTableSection, leftAlignedColumn, rightAlignedColumn } from '../../text/table.ts';
import { padToWidth, sanitizeText } from '../../text/text.ts';
import { drillVerdictSymbols } from '../frame/activity-header.ts';

const marks: Readonly<Record<NonNullable<ResultFact['mark']>, TextSpan>> = {
  ...drillVerdictSymbols,
  warning: span('▲', 'warning'),
};

/** Draws the verdict, a row for each entry point and the verdict's reason, with a warning if a fault is still not healed. */
export function drawDrillVerdict(report: DrillReport, columns: number): readonly Spans[] {
  const { verdict, healed, fault, target } = report;
  const subject = sanitizeText([...listVerdictCaveats([report]), `${fault} of ${target}`].join(' · '));
  const why = explainVerdict(report);
  const hasFaultsLeft = !healed && verdict !== 'not-run';
  const healWarning = [span('✖', 'bad'), span(' some faults remain: press H to heal them', 'strong')];

  return [
    [drillVerdictSymbols[verdict], span(` ${formatVerdictLabel(verdict)}`, 'strong'), span(` · ${subject}`)],
    ...(hasFaultsLeft ? [healWarning] : []),
    ...drawEntryPoints(summarizeEntryPoints(report), columns),
    ...(why === '' ? [] : adviceSpans([span('  ')], why, columns)),
    ...overloadNotes(report).flatMap((text) => adviceSpans([marks.warning, span(' ')], text, columns)),
  ];
}

function figureColumn(id: Exclude<keyof typeof entryPointTitles, 'name'>, priority: number): Column<EntryPointSummary> {
  const title = entryPointTitles[id];
  return rightAlignedColumn(id, title, title.length, priority, {
    grows: { by: 'content', max: 24 },
    cell: (row) => row[id],
  });
}

const entryPointColumns: readonly Column<EntryPointSummary>[] = [
  leftAlignedColumn('name', entryPointTitles.name, entryPointTitles.name.length, 9, {
    grows: { by: 'content', max: 40 },
    cell: ({ name }) => span(sanitizeText(name), 'strong'),
  }),
  figureColumn('downtime', 8),
  figureColumn('dataLoss', 7),
  figureColumn('target', 6),
  figureColumn('predicted', 5),
];

function drawEntryPoints(rows: readonly EntryPointSummary[], columns: number): readonly Spans[] {
  if (rows.length === 0) return [];

  const table = createTableSection({ columns: entryPointColumns, rows, key: ({ name }) => name });
  const longestName = Math.max(...rows.map(({ name }) => name.length));
  // Any more width would only separate the names from their figures.
  const width = Math.min(columns - 2, longestName + 66);
  return [
    [span('  '), ...table.header(width)],
    ...rows.map(({ mark }, index) => [marks[mark], span(' '), ...table.row(index, width)]),
  ];
}

/** Draws what the rows of the entry points leave out, followed by the suggested fixes. */
export function drawDrillResults(
  report: DrillReport,
  columns: number,
  comparisons: DrillProgress['comparisons'] = {},
): readonly Spans[] {
  const facts = [
    ...listAppFacts(report),
    ...listAppSections(report).flatMap(listSectionFacts),
    ...listSystemFacts(report, comparisons),
    ...formatRemedies(report).map((text, index) => unmarkedFact(index === 0 ? 'Fix' : '', text)),
  ];
  const labelWidth = Math.max(...facts.map(({ label }) => label.length)) + 1;
  return facts.flatMap(({ label, text, mark }) => {
    const prefix = [span(padToWidth(label, labelWidth), 'strong'), mark ? marks[mark] : span('·', 'faint'), span(' ')];
    return adviceSpans(prefix, text, columns, mark === null || mark === 'passed' ? 'plain' : 'strong');
  });
}

const unmarkedFact = (label: string, text: string): ResultFact => ({ label, text, mark: null });

const maxOutputLines = 5;

function listSectionFacts({ title, subject, facts, output }: AppSection): readonly ResultFact[] {
  return [
    unmarkedFact(title, subject),
    ...facts.map((fact) => ({ label: '', text: formatAppFact(fact), mark: fact.mark })),
    ...output.slice(-maxOutputLines).map((line) => unmarkedFact('', line)),
  ];
}
