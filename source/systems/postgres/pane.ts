import { formatBytes, formatCount, formatLag, formatRate, roleDisplayName } from '../../base/format.ts';
import type { MetricHistory } from '../../model/view.ts';
import { applyFilter } from '../../text/filter.ts';
import { span, type TextSpan } from '../../text/spans.ts';
import { type Column, leftAlignedColumn, rightAlignedColumn } from '../../text/table.ts';
import { sanitizeText } from '../../text/text.ts';
import {
  countColumn,
  describeLeader,
  formatNotWritable,
  latencyColumn,
  memberNameColumn,
  memberTable,
  omitUnusedColumns,
  roleCell,
  type SystemPane,
  sparklineColumn,
} from '../contract/pane.ts';
import { listFailoverFacts } from './rows.ts';
import type { PostgresReport, PostgresRow } from './types.ts';

export const postgresPane: SystemPane = {
  title: 'PostgreSQL',
  key: { label: 'postgres', help: 'Go to the pane of PostgreSQL without Patroni' },
  present: (report) => report.postgres !== undefined,
  content(view, options) {
    const { postgres } = view.report;
    if (postgres === undefined)
      return { level: 'ok', facts: [], sections: [], emptyMessage: 'no PostgreSQL in this stack' };

    const searchText = (row: PostgresRow) =>
      `${row.name} ${roleDisplayName(row.role)} ${row.state ?? ''} ${row.container}`;
    const rows = applyFilter(options.filter, postgres.members, searchText);
    const { leader } = postgres;
    const columns = omitUnusedColumns(columnsFor(view.history, leader), postgres.members);
    const state = [span(describeLeader('primary', leader, postgres)), formatWritability(postgres)];
    const failover = listFailoverFacts(postgres).map((text) => span(sanitizeText(text)));

    return {
      level: postgres.verdict,
      facts: [...state, ...failover],
      summaryFacts: [...state, ...listFigures(postgres), ...failover],
      sections: [memberTable('postgres', { columns, rows }, view, options)],
      emptyMessage: 'no member matches',
    };
  },
};

function listFigures({ members, leader }: PostgresReport): readonly TextSpan[] {
  const primary = members.find(({ name, reading }) => name === leader && reading === 'ok');
  if (primary === undefined) return [];
  const { sizeBytes, connections, tps } = primary;
  return [formatBytes(sizeBytes), `${formatCount(connections)} conn`, `${formatRate(tps)} TPS`].map((text) =>
    span(text),
  );
}

function formatWritability({ writable, unwrittenMs }: PostgresReport): TextSpan {
  if (writable === false) return span(formatNotWritable(unwrittenMs), 'bad');
  return span(writable ? 'writable' : 'writable unknown');
}

/** A column's two numbers are its width and its priority. If not all columns fit, a higher priority wins. */
const columnsFor = (history: MetricHistory, primary: string | null): readonly Column<PostgresRow>[] => [
  memberNameColumn((row) => row.name === primary && row.reading === 'ok'),
  leftAlignedColumn('role', 'ROLE', 12, 90, {
    cell: (row) => roleCell(roleDisplayName(row.role)),
    sort: (row) => row.role,
  }),
  leftAlignedColumn('state', 'STATE', 13, 75, {
    cell: ({ state }) => (state === null ? '–' : span(state, state === 'not streaming' ? 'strong' : 'good')),
    sort: (row) => row.state,
  }),
  leftAlignedColumn('upstream', 'FROM', 10, 30, {
    cell: (row) => sanitizeText(row.upstream ?? '–'),
    sort: (row) => row.upstream,
  }),
  rightAlignedColumn('timeline', 'TL', 3, 45, {
    cell: (row) => formatCount(row.timeline),
    sort: (row) => row.timeline,
  }),
  rightAlignedColumn('size', 'SIZE', 5, 20, {
    cell: (row) => formatBytes(row.sizeBytes),
    sort: (row) => row.sizeBytes,
  }),
  countColumn('connections', 'CONN', 50),
  rightAlignedColumn('lag', 'LAG', 5, 70, {
    cell: (row) => (row.role === 'primary' ? span('–', 'faint') : formatLag(row.lagBytes)),
    sort: (row) => row.lagBytes,
  }),
  sparklineColumn('TPS 5m', history, 'postgres-tps', 50),
  rightAlignedColumn('tps', 'TPS', 5, 68, { cell: (row) => formatRate(row.tps), sort: (row) => row.tps }),
  latencyColumn(),
];
