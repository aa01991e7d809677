/** The busiest statements, both as a pane of the overview and as a tab of the sessions screen. */
import { formatAge, formatElapsed, formatList, formatMs, formatRate, missingValue, plural } from '../../base/format.ts';
import type { Pane } from '../../systems/contract/pane.ts';
import type { SessionsState, StatementRow } from '../../systems/contract/sessions.ts';
import { statementWindowMs } from '../../systems/contract/statements.ts';
import { applyFilter } from '../../text/filter.ts';
import { span, type TextSpan } from '../../text/spans.ts';
import { type Column, createTableSection, leftAlignedColumn, rightAlignedColumn } from '../../text/table.ts';
import { sanitizeText } from '../../text/text.ts';
import { contentWidthColumn, createSessionTab } from '../sessions/tab.ts';

const period = `last ${statementWindowMs / 1_000} s`;
const noStatements = 'no recent statements seen';

const sourceDescriptions: Readonly<Record<StatementRow['source'], string>> = {
  pg_stat_statements: 'pg_stat_statements',
  commandstats: 'INFO commandstats',
  trace: 'the trace, which counts each call of the attached client',
  samples: 'samples of pg_stat_activity, which miss most short calls; pg_stat_statements would count them all',
};

function formatMean(ms: number | null): string {
  if (ms === null) return missingValue;
  return ms < 0.1 ? '<0.1 ms' : formatMs(ms);
}

function formatCalls({ callsPerSecond, source }: StatementRow): string {
  if (callsPerSecond === 0) return missingValue;
  const rate = callsPerSecond < 0.1 ? callsPerSecond.toFixed(2) : formatRate(callsPerSecond);
  // Samples miss most short calls, so their rate is only a lower bound.
  return source === 'samples' ? `${rate}+` : rate;
}

function formatShare(share: number | null): string {
  if (share === null) return missingValue;
  return share < 0.005 ? '<1%' : `${Math.round(100 * share)}%`;
}

/** Returns how many running calls of the statement are waiting for another session. */
const countBlocked = ({ current }: StatementRow): number => (current?.blockedBy.length ? current.count : 0);

/** Replaces a long column list, as ORMs write it, so that the table's name stays visible: `SELECT … FROM orders`. */
const shortenSelect = (text: string): string => text.replace(/^(select) [^()]{60,}? (from) /i, '$1 … $2 ');

function statementCell(row: StatementRow): TextSpan {
  const text = sanitizeText(shortenSelect(row.text));
  if (row.current === undefined) return span(text);
  const age = formatAge(row.current.ms);
  return countBlocked(row) > 0 ? span(`▲ blocked ${age} · ${text}`, 'strong') : span(`running ${age} · ${text}`);
}

const memberColumn = contentWidthColumn<StatementRow>('SERVER', 2, 16, ({ member }) => member);
const statementColumns: readonly Column<StatementRow>[] = [
  leftAlignedColumn('text', 'STATEMENT', 36, 9, {
    grows: { by: 'room', max: 300 },
    cell: statementCell,
    sort: ({ text }) => text,
  }),
  rightAlignedColumn('calls', 'CALLS/s', 7, 6, { cell: formatCalls, sort: (row) => row.callsPerSecond }),
  rightAlignedColumn('mean', 'MEAN', 7, 7, { cell: (row) => formatMean(row.meanMs), sort: (row) => row.meanMs }),
  rightAlignedColumn('share', 'LOAD', 4, 8, { cell: (row) => formatShare(row.share), sort: (row) => row.share }),
];

function summarize({ statements = [], notes = [], tracedClient }: SessionsState, canTrace = false): readonly string[] {
  const blocked = statements.reduce((sum, row) => sum + countBlocked(row), 0);
  const isSampled = statements.some(({ source }) => source === 'samples');
  const isCounted = statements.some(({ source }) => source === 'pg_stat_statements');
  const facts = blocked > 0 ? [`${blocked} blocked (Q shows the blocker)`, period] : [period];
  const hint = canTrace ? ' (i gives exact figures)' : '';
  if (tracedClient !== undefined) facts.push(`traced, only ${tracedClient}`);
  else if (isSampled) facts.push(`${isCounted ? 'partly sampled' : 'sampled'}${hint}`);
  return [...facts, ...notes];
}

function describeCurrentCalls({ current }: StatementRow): string {
  if (current === undefined) return '';
  const state = current.blockedBy.length === 0 ? 'running' : `blocked by session ${formatList(current.blockedBy)}`;
  return `${plural(current.count, 'call')} ${state}, for up to ${formatElapsed(current.ms)}`;
}

export const statementsTab = createSessionTab<StatementRow>({
  title: 'Statements',
  empty: noStatements,
  rows: ({ statements = [] }) => statements,
  summary: (activity) => summarize(activity),
  columns: [memberColumn, ...statementColumns],
  searchTexts: ({ text }) => [text],
  details: (row, _, { query = row.text, plan = '' }) => ({
    title: [row.member, 'statement'],
    facts: [
      ['statement', query],
      ['plan', plan],
      ['now', describeCurrentCalls(row)],
      ['calls/s', formatCalls(row)],
      ['mean time', formatMean(row.meanMs)],
      [
        'load',
        row.share === null ? '' : `${formatShare(row.share)} of the time of all counted statements in the ${period}`,
      ],
      ['login', row.example === undefined ? '' : `${row.example.user}@${row.example.database}`],
      ['source', sourceDescriptions[row.source]],
    ],
  }),
});

export const buildStatementsPane: Pane['content'] = ({ report }, { activity, filter, sort, canTrace }) => {
  if (activity == null) {
    const emptyMessage = activity === null ? 'loading …' : 'statements are shown only in the live view';
    return { level: 'ok', facts: [], sections: [], emptyMessage };
  }

  const { statements = [], readFailures, notes = [] } = activity;
  const rows = applyFilter(filter, statements, ({ member, text }) => `${member} ${text}`);
  const serverCount = [report.postgres, report.patroni, report.redis].reduce(
    (sum, part) => sum + (part?.members.length ?? 0),
    0,
  );
  const columns =
    serverCount > 1 || report.clusters !== undefined ? [memberColumn, ...statementColumns] : statementColumns;
  const nothingSeen = activity.tracedClient
    ? `${noStatements} from ${sanitizeText(activity.tracedClient)}`
    : noStatements;
  const gaps = sanitizeText([...readFailures, ...notes].join('; '));
  return {
    level: statements.some((row) => countBlocked(row) > 0) ? 'degraded' : 'ok',
    facts:
      statements.length === 0
        ? []
        : [...summarize(activity, canTrace), ...readFailures].map((text) => span(sanitizeText(text))),
    summaryFacts: statements.slice(0, 1).map(statementCell),
    sections: [createTableSection({ columns, rows, key: ({ key }) => key, sort })],
    emptyMessage: statements.length > 0 ? 'no statement matches' : gaps || nothingSeen,
  };
};
