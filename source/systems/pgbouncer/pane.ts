import { formatCount, formatDuration, plural } from '../../base/format.ts';
import { applyFilter } from '../../text/filter.ts';
import { type Spans, span } from '../../text/spans.ts';
import { type Column, leftAlignedColumn, rightAlignedColumn } from '../../text/table.ts';
import { sanitizeText } from '../../text/text.ts';
import { countColumn, latencyColumn, memberNameColumn, memberTable, type SystemPane } from '../contract/pane.ts';
import type { PgbouncerRow } from './rules.ts';

export const pgbouncerPane: SystemPane = {
  title: 'PgBouncer',
  key: { label: 'pgbouncer', help: 'Go to the PgBouncer pane' },
  present: (report) => report.pgbouncer != null,
  content(view, options) {
    const members = view.report.pgbouncer?.members ?? [];
    const rows = applyFilter(options.filter, members, (row) => `${row.name} ${row.to.join(' ')} ${row.container}`);
    return {
      level: view.report.pgbouncer?.verdict ?? 'ok',
      facts: listFacts(members),
      sections: [memberTable('pgbouncer', { columns, rows }, view, options)],
      emptyMessage: members.length === 0 ? 'no pgbouncer in this stack' : 'no member matches',
    };
  },
};

function listFacts(members: readonly PgbouncerRow[]): Spans {
  const answering = members.filter(({ reading }) => reading === 'ok');
  const paused = members.some((row) => row.paused) ? [span('paused', 'strong')] : [];
  if (answering.length === 0) return [...paused, span('clients unknown')];

  const total = (field: 'clients' | 'waiting'): number => answering.reduce((sum, row) => sum + (row[field] ?? 0), 0);
  const waiting = span(`${formatCount(total('waiting'))} waiting`, total('waiting') > 0 ? 'strong' : 'plain');
  return [...paused, span(plural(total('clients'), 'client')), waiting];
}

const columns: readonly Column<PgbouncerRow>[] = [
  memberNameColumn(() => false),
  leftAlignedColumn('to', 'CONNECTED TO', 12, 80, {
    grows: { by: 'content', max: 30 },
    cell: (row) => sanitizeText(row.to.join(' ')) || '–',
    sort: (row) => row.to.join(' '),
  }),
  countColumn('clients', 'CLIENTS', 70),
  rightAlignedColumn('waiting', 'WAITING', 7, 90, {
    cell: ({ waiting }) => (waiting ? span(formatCount(waiting), 'warning') : formatCount(waiting)),
    sort: ({ waiting }) => waiting,
  }),
  rightAlignedColumn('waited', 'MAXWAIT', 7, 50, {
    cell: ({ waitedMs }) => (waitedMs ? formatDuration(waitedMs) : '–'),
    sort: ({ waitedMs }) => waitedMs,
  }),
  countColumn('servers', 'SERVERS', 60),
  latencyColumn(),
];
