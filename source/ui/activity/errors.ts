import { wholeError } from '../../base/finding.ts';
import { formatAge, formatCount, formatTimeOfDay, plural } from '../../base/format.ts';
import type { Pane, ListedError as Row } from '../../systems/contract/pane.ts';
import { applyFilter } from '../../text/filter.ts';
import { span, type TextSpan } from '../../text/spans.ts';
import { type Column, createTableSection } from '../../text/table.ts';
import { sanitizeText } from '../../text/text.ts';
import { contentWidthColumn, fillWidthColumn, numberColumn, type RowDetails } from '../sessions/tab.ts';
import { explainNoErrors, isRecentError } from './error-list.ts';

const describe = ({ text, statement }: Row): string => (statement === null ? text : `${text} · ${statement}`);

function chooseColumns(rows: readonly Row[], now: number): readonly Column<Row>[] {
  const columns: Column<Row>[] = [];
  if (rows.some(({ client }) => client !== null))
    columns.push(contentWidthColumn('CLIENT', 6, 16, ({ client }) => client ?? '–'));
  if (rows.some(({ member }) => member !== null))
    columns.push(contentWidthColumn('SERVER', 3, 16, ({ member }) => member ?? '–'));

  const title = rows.some(({ statement }) => statement !== null) ? 'ERROR · STATEMENT' : 'ERROR';
  return [
    ...columns,
    { ...fillWidthColumn('ERROR', 9, describe), title, width: 36 },
    numberColumn('COUNT', 8, 6, ({ count }) => count, formatCount),
    numberColumn('AGE', 7, 3, ({ lastAt }) => Math.max(0, now - lastAt), formatAge),
  ];
}

export const buildErrorsPane: Pane['content'] = (view, { errors: all = [], filter, sort, now }) => {
  const rows = applyFilter(filter, all, (row) => [row.client, row.member, row.kind, row.text, row.statement].join(' '));
  const isOld = (row: Row): boolean => !isRecentError(row, now);
  const total = all.reduce((sum, { count }) => sum + count, 0);
  return {
    level: all.some(({ isOngoing }) => isOngoing) ? 'degraded' : 'ok',
    facts: all.length === 0 ? [] : [span(plural(all.length, 'kind')), span(`${formatCount(total)} in all`)],
    summaryFacts: all.slice(0, 1).map((row) => summarise(row, all.length - 1, isOld(row))),
    sections: [createTableSection({ columns: chooseColumns(all, now), rows, key: ({ key }) => key, dim: isOld, sort })],
    emptyMessage: all.length > 0 ? 'no error matches' : explainNoErrors(view),
  };
};

/** The counts come first, because the end of the line may be cut off. */
function summarise(row: Row, others: number, isOld: boolean): TextSpan {
  const kinds = others === 0 ? '' : `1 of ${others + 1} kinds · `;
  const count = row.count === 1 ? '' : `×${formatCount(row.count)} `;
  const text = `${kinds}${count}${row.client ?? row.member ?? 'client'}: ${describe(row)}`;
  return span(sanitizeText(text), isOld ? 'faint' : 'strong');
}

export function describeError(row: Row | undefined): RowDetails | null {
  if (row === undefined) return null;

  return {
    title: ['Error', row.kind === 'unknown' ? (row.client ?? row.kind) : row.kind],
    facts: [
      ['error', row[wholeError] ?? row.text],
      ['statement', row.statement ?? ''],
      ['client', row.client ?? ''],
      ['server', row.member ?? row.address ?? ''],
      ['count', `${formatCount(row.count)}, from ${formatTimeOfDay(row.firstAt)} to ${formatTimeOfDay(row.lastAt)}`],
      ['source', row.log === null ? "the server's counters" : `the log of ${row.log.container} (l opens the line)`],
      ['stack', row.listStack?.().join('\n') ?? ''],
    ],
  };
}
