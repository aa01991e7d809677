import { count, duration } from '../../base/format.ts';
import { applyFilter } from '../../text/filter.ts';
import { span } from '../../text/spans.ts';
import type { Column } from '../../text/table.ts';
import { sanitizeText } from '../../text/text.ts';
import { latencyColumn, memberColumn, memberTable, type SystemPane } from '../kit/pane.ts';
import type { PgbouncerRow } from './rules.ts';

export const pgbouncerPane: SystemPane = {
  title: 'pgbouncer',
  key: { label: 'pgbouncer', help: 'PgBouncer and its pools' },
  usualLines: 2,
  present: (report) => report.pgbouncer != null,
  content(view, options) {
    const members = view.report.pgbouncer?.members ?? [];
    const rows = applyFilter(options.filter, members, (row) => `${row.name} ${row.to.join(' ')} ${row.container}`);
    return {
      level: view.report.pgbouncer?.verdict ?? 'ok',
      facts: members.some(({ paused }) => paused) ? [span('paused', 'bad')] : [],
      sections: [memberTable('pgbouncer', { columns, rows }, view, options)],
      empty: members.length === 0 ? 'no pgbouncer in this stack' : 'no member matches',
    };
  },
};

const metricColumn = (
  id: string,
  title: string,
  keepAt: number,
  read: (row: PgbouncerRow) => number | null,
): Column<PgbouncerRow> => ({
  ...{ id, title, kind: 'figure', width: Math.max(4, title.length), keep: keepAt },
  cell: (row) => count(read(row)),
  sort: read,
});

const columns: readonly Column<PgbouncerRow>[] = [
  memberColumn(() => false),
  {
    ...{ id: 'to', title: 'CONNECTED TO', kind: 'identity', width: 12, grows: { by: 'content', max: 30 }, keep: 80 },
    cell: (row) => sanitizeText(row.to.join(' ')) || '–',
    sort: (row) => row.to.join(' '),
  },
  metricColumn('clients', 'CLIENTS', 70, ({ clients }) => clients),
  {
    ...{ id: 'waiting', title: 'WAIT', kind: 'figure', width: 4, keep: 90 },
    cell: ({ waiting }) => (waiting ? span(count(waiting), 'warning') : count(waiting)),
    sort: ({ waiting }) => waiting,
  },
  {
    ...{ id: 'waited', title: 'FOR', kind: 'figure', width: 4, keep: 50 },
    cell: ({ waitedMs }) => (waitedMs ? duration(waitedMs) : '–'),
    sort: ({ waitedMs }) => waitedMs,
  },
  metricColumn('servers', 'SERVERS', 60, ({ servers }) => servers),
  latencyColumn(),
];
