/**
 * Shows a request's normal (clean) run beside a run whose connection was cut, below the differences in their writes.
 */
import { formatMs, formatSeconds } from '../../base/format.ts';
import type { LiveStatement } from '../../rehearsal/attach/types.ts';
import { hangingIndentSpans, type Spans, span, type TextSpan, titleSpans } from '../../text/spans.ts';
import { padToWidth, sanitizeText } from '../../text/text.ts';
import { useFrameInside } from '../components/Frame.tsx';
import { ScrollView } from '../components/ScrollView.tsx';
import type { CutExperiment } from './experiment.ts';
import type { CutFinding } from './findings.ts';
import { retryWaitMs } from './requests.ts';
import { buildTraceRows } from './rows.ts';
import { cutLabels, drawStatement, formatStatement } from './text.ts';
import type { TraceRow } from './types.ts';

const maxRowsPerSide = 200;
const divider = span(' │ ', 'faint');

const findingMarks: Readonly<Record<CutFinding['level'], TextSpan>> = {
  differs: span('✖ ', 'bad'),
  unknown: span('? ', 'warning'),
  same: span('● ', 'good'),
  note: span('· ', 'faint'),
};

const writeOutcomeLabels: Readonly<Record<LiveStatement['fate'], string>> = {
  committed: 'committed',
  'rolled-back': 'not committed',
  open: 'still open',
  unknown: 'outcome unknown',
};

function drawOutcome({ stage, findings }: CutExperiment, client: string, columns: number): readonly Spans[] {
  if (stage === 'done') {
    return findings.flatMap(({ level, label, text }) =>
      hangingIndentSpans(
        [findingMarks[level], span(`${label}  `, level === 'differs' ? 'bad' : 'strong')],
        text,
        columns,
      ),
    );
  }
  const texts = {
    arming: 'arming the cut …',
    armed: `Repeat the action in ${client} now.`,
    watching: `The connection was cut. Watching for ${formatSeconds(retryWaitMs)} …`,
    cancelled: 'The cut was cancelled.',
  };
  return hangingIndentSpans([span('› ')], texts[stage], columns, 'strong');
}

/** Describes how a transaction ended, and how long after the cut it began. */
function describeEnd(rows: readonly TraceRow[], cut: LiveStatement | null): string {
  const first = rows[0]?.runs[0];
  const outcomes = new Set(
    rows.filter(({ latest }) => latest.role === 'write').map(({ latest }) => writeOutcomeLabels[latest.fate]),
  );
  const parts = [...outcomes];
  if (first && cut && first.number > cut.number) parts.push(`${formatMs(first.sentAt - cut.sentAt)} later`);
  return parts.join(', ');
}

/** Draws the statements of one run, with a note below each cut, each error and the end of each transaction. */
function drawSide(statements: readonly LiveStatement[], cut: LiveStatement | null, columns: number): readonly Spans[] {
  const rows = buildTraceRows(statements);
  const lines: Spans[] = [];
  const addNote = (text: string, style: TextSpan['style']) => lines.push([span(padToWidth(text, columns), style)]);
  let transactionStart = 0;
  for (const [index, row] of rows.slice(0, maxRowsPerSide).entries()) {
    // Half a screen has no room for the result beside the text.
    const { cut: cutKind, error } = row.latest;
    lines.push(drawStatement(row, columns, ''));
    if (cutKind !== null) addNote(`    ✖ ${cutLabels[cutKind]}`, 'bad');
    else if (error !== null) addNote(`    ✖ error ${sanitizeText(error)}`, 'bad');
    if (row.position === 'first' || row.position === 'middle') continue;

    const end = describeEnd(rows.slice(transactionStart, index + 1), cut);
    if (end !== '') addNote(`    ${end}`, 'faint');
    transactionStart = index + 1;
  }
  if (rows.length > maxRowsPerSide) addNote(`  … ${rows.length - maxRowsPerSide} more`, 'faint');
  return lines;
}

function drawSides({ cleanRun, cutRun, cutStatement }: CutExperiment, columns: number): readonly Spans[] {
  const width = Math.floor((columns - divider.text.length) / 2);
  const left = [[span(padToWidth('CLEAN RUN', width), 'faint')], ...drawSide(cleanRun, null, width)];
  const right = [[span('CUT RUN', 'faint')], ...drawSide(cutRun, cutStatement, width)];
  const blank = [span(' '.repeat(width))];
  const length = Math.max(left.length, right.length);
  return Array.from({ length }, (_, index) => [...(left[index] ?? blank), divider, ...(right[index] ?? [])]);
}

type ComparisonProps = Readonly<{ experiment: CutExperiment; client: string; top: number }>;

export function ComparisonPage({ experiment, client, top }: ComparisonProps) {
  const { columns } = useFrameInside();
  const caveat = `A later retry updates this result while the trace runs. The trace does not show what ${client} answered its user.`;
  const lines = [...drawOutcome(experiment, client, columns), [], ...drawSides(experiment, columns)];
  if (experiment.stage === 'done') lines.push([], ...hangingIndentSpans([], caveat, columns, 'faint'));

  const title = titleSpans('Cut', cutLabels[experiment.cut.kind], formatStatement(experiment.statement));
  return <ScrollView title={title} lines={lines} position={{ top }} />;
}
