import { count } from '../../base/format.ts';
import { applyFilter } from '../../text/filter.ts';
import { span } from '../../text/spans.ts';
import type { Column } from '../../text/table.ts';
import { sanitizeText } from '../../text/text.ts';
import { latencyColumn, memberColumn, memberTable, type SystemPane } from '../kit/pane.ts';
import { describeRoutes, describeWriteTargets, type HaproxyRow } from './rules.ts';

export const haproxyPane: SystemPane = {
  title: 'haproxy',
  key: { label: 'haproxy', help: 'HAProxy, and whom it sends to' },
  usualLines: 2,
  present: (report) => report.haproxy != null,
  content(view, options) {
    const members = view.report.haproxy?.members ?? [];
    const writes = describeWriteTargets(members);
    const rows = applyFilter(options.filter, members, (row) => `${row.name} ${describeRoutes(row)} ${row.container}`);
    return {
      level: view.report.haproxy?.verdict ?? 'ok',
      facts: writes === null ? [] : [span(sanitizeText(writes), writes === 'writes to nobody' ? 'bad' : 'plain')],
      sections: [memberTable('haproxy', { columns, rows }, view, options)],
      empty: members.length === 0 ? 'no haproxy in this stack' : 'no member matches',
    };
  },
};

const columns: readonly Column<HaproxyRow>[] = [
  memberColumn(() => false),
  {
    id: 'sends',
    title: 'SENDS',
    kind: 'identity',
    width: 20,
    grows: { by: 'room', max: 60 },
    keep: 90,
    cell: (row) => sanitizeText(describeRoutes(row)) || '–',
    sort: describeRoutes,
  },
  {
    id: 'sessions',
    title: 'SESS',
    kind: 'figure',
    width: 5,
    keep: 70,
    cell: (row) => count(row.sessions),
    sort: (row) => row.sessions,
  },
  {
    id: 'queued',
    title: 'QUEUE',
    kind: 'figure',
    width: 5,
    keep: 60,
    cell: (row) => count(row.queued),
    sort: (row) => row.queued,
  },
  latencyColumn(),
];
