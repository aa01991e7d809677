/** Draws a rehearsal's tables as they fill in, and then its verdict and its problems. */
import {
  formatOutcome,
  listHeadlines,
  listRemarks,
  listTrialProblems,
  listTrialTables,
  type TrialTable,
} from '../../drills/report/rehearsal-view.ts';
import type { RehearsalResult } from '../../model/drills/rehearsal.ts';
import { adviceSpans } from '../../text/commands.ts';
import { type Spans, span, titleSpans } from '../../text/spans.ts';
import { padToWidth, sanitizeText } from '../../text/text.ts';
import { useFrameInside } from '../components/Frame.tsx';
import { ScrollView } from '../components/ScrollView.tsx';
import { drillVerdictSymbols } from '../frame/activity-header.ts';
import { drawFacts, nameColumns } from '../sessions/SessionsPage.tsx';
import type { RehearsalRun } from './rehearsal-run.ts';

const verdictStyles = { passed: 'plain', failed: 'bad', inconclusive: 'strong' } as const;
const minNameWidth = 10;

/** Draws a table of trials. If it is too wide, the columns of the outcomes shrink in proportion. */
function drawTable({ titles: [nameTitle = '', ...titles], rows }: TrialTable, columns: number): readonly Spans[] {
  const wanted = titles.map((title, index) =>
    Math.max(title.length, ...rows.map(({ trials }) => formatOutcome(trials[index]).length)),
  );
  const room = columns - minNameWidth - 2 * titles.length;
  const scale = Math.min(1, room / wanted.reduce((sum, width) => sum + width, 0));
  const widths = wanted.map((width) => Math.floor(width * scale));
  const nameWidth = widths.reduce((rest, width) => rest - width - 2, columns);
  const toCell = (text: string, index: number): string => `  ${padToWidth(text, widths[index] ?? 0)}`;
  const heading = padToWidth(nameTitle, nameWidth) + titles.map(toCell).join('');
  return [
    [span(heading.toUpperCase(), 'faint')],
    ...rows.map(({ name, trials }) => [
      span(padToWidth(sanitizeText(name), nameWidth)),
      ...trials.map((trial, index) =>
        span(toCell(formatOutcome(trial), index), verdictStyles[trial?.verdict ?? 'passed']),
      ),
    ]),
  ];
}

function drawHeadline({ report, error, step }: RehearsalRun, columns: number): readonly Spans[] {
  if (error !== null) return adviceSpans([span('✖ ', 'bad')], error, columns);
  if (report === null) return [[span(sanitizeText(step).trim())]];

  const verdict = span(` ${report.verdict.replace('-', ' ').toUpperCase()}  `, 'strong');
  const firstProblem = report.rehearsal && listTrialProblems(report.rehearsal)[0];
  return adviceSpans([drillVerdictSymbols[report.verdict], verdict], firstProblem?.title ?? report.why, columns);
}

function drawProblems(result: RehearsalResult, columns: number): readonly (readonly Spans[])[] {
  return listTrialProblems(result).map(({ title, facts, output, repeat }) => [
    ...adviceSpans([], title, columns, 'strong'),
    ...drawFacts({ title: [], facts }, columns),
    ...adviceSpans([span('repeat'.padEnd(nameColumns), 'faint')], repeat, columns),
    ...drawFacts({ title: [], facts: [['output', output.join('\n')]] }, columns),
  ]);
}

export function RehearsalPage({ run, top }: { readonly run: RehearsalRun; readonly top: number }) {
  const { columns } = useFrameInside();
  const result = run.report?.rehearsal ?? { trials: run.trials, idPrefix: null, remarks: [] };
  const blocks = [
    ...listTrialTables(result).map((table) => drawTable(table, columns)),
    ...(run.stage === 'ended' ? drawProblems(result, columns) : []),
    ...listRemarks(result).map((remark) => adviceSpans([], remark, columns, 'faint')),
  ];
  const summary = run.report === null ? [] : drawFacts({ title: [], facts: listHeadlines(result) }, columns);
  const lines = [...drawHeadline(run, columns), ...summary, ...blocks.flatMap((block) => [[], ...block])];
  const progress = run.stage !== 'ended' && run.total > 0 ? [`${run.trials.length} of ${run.total} trials`] : [];
  return <ScrollView title={titleSpans('Rehearsal', run.client, ...progress)} lines={lines} position={{ top }} />;
}
