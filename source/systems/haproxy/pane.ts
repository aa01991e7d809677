import { applyFilter } from '../../text/filter.ts';
import { span } from '../../text/spans.ts';
import { type Column, leftAlignedColumn } from '../../text/table.ts';
import { sanitizeText } from '../../text/text.ts';
import { countColumn, latencyColumn, memberNameColumn, memberTable, type SystemPane } from '../contract/pane.ts';
import { describeRoutes, describeWriteTargets, type HaproxyRow, noWriteTargetText } from './rules.ts';

export const haproxyPane: SystemPane = {
  title: 'HAProxy',
  key: { label: 'haproxy', help: 'Go to the HAProxy pane' },
  present: (report) => report.haproxy != null,
  content(view, options) {
    const members = view.report.haproxy?.members ?? [];
    const writes = describeWriteTargets(members);
    const rows = applyFilter(options.filter, members, (row) => `${row.name} ${describeRoutes(row)} ${row.container}`);

    return {
      level: view.report.haproxy?.verdict ?? 'ok',
      facts: writes === null ? [] : [span(sanitizeText(writes), writes === noWriteTargetText ? 'bad' : 'plain')],
      sections: [memberTable('haproxy', { columns, rows }, view, options)],
      emptyMessage: members.length === 0 ? 'no haproxy in this stack' : 'no member matches',
    };
  },
};

const columns: readonly Column<HaproxyRow>[] = [
  memberNameColumn(() => false),
  leftAlignedColumn('sends', 'ROUTES', 20, 90, {
    grows: { by: 'room', max: 60 },
    cell: (row) => sanitizeText(describeRoutes(row)) || '–',
    sort: describeRoutes,
  }),
  countColumn('sessions', 'SESSIONS', 70),
  countColumn('queued', 'QUEUE', 60),
  latencyColumn(),
];
