import { formatBytes, formatCount, formatLag, formatRate, roleDisplayName } from '../../base/format.ts';
import type { MetricHistory } from '../../model/view.ts';
import { applyFilter } from '../../text/filter.ts';
import { span, type TextSpan } from '../../text/spans.ts';
import { type Column, leftAlignedColumn, rightAlignedColumn } from '../../text/table.ts';
import { sanitizeText } from '../../text/text.ts';
import {
  describeLeader,
  formatNotWritable,
  formatRowNames,
  type ListPeerReports,
  latencyColumn,
  memberNameColumn,
  memberTable,
  type PeerReport,
  roleCell,
  type SystemPane,
  sparklineColumn,
} from '../contract/pane.ts';
import { isSyncRole } from './rows.ts';
import type { PatroniReport, PatroniRow } from './types.ts';

export const patroniPane: SystemPane = {
  title: 'Patroni',
  key: { label: 'patroni', help: 'Go to the Patroni pane' },
  present: (report) => report.patroni !== null,
  content(view, options) {
    const patroni = view.report.patroni;
    if (patroni === null) return { level: 'ok', facts: [], sections: [], emptyMessage: 'no Patroni in this stack' };

    const searchText = (row: PatroniRow) =>
      `${row.name} ${roleDisplayName(row.role)} ${row.state ?? ''} ${row.container}`;
    const rows = applyFilter(options.filter, patroni.members, searchText);

    return {
      level: patroni.verdict,
      facts: listFacts(patroni),
      sections: [memberTable('patroni', { columns: columnsFor(view.history, patroni.members), rows }, view, options)],
      emptyMessage: patroni.members.length === 0 ? 'no members found' : 'no member matches',
    };
  },
};

function listFacts(patroni: PatroniReport): TextSpan[] {
  const writable =
    patroni.writable === false
      ? span(formatNotWritable(patroni.unwrittenMs), 'bad')
      : span(patroni.writable ? 'writable' : 'writable unknown');
  const leader = span(describeLeader('leader', patroni.leader, patroni));

  const facts = [leader, writable];
  if (patroni.timeline !== null) facts.push(span(`TL ${patroni.timeline}`));
  if (patroni.paused) facts.push(span('paused', 'strong'));
  if (patroni.syncMode !== null && patroni.syncMode !== 'off') {
    const mode = patroni.syncMode === 'quorum' ? 'quorum' : 'sync';
    const confirming = patroni.members.filter((row) => isSyncRole(row.role));
    facts.push(span(`${mode} ${formatRowNames(confirming)}`));
  }
  return facts;
}

const isLeader = (row: PatroniRow): boolean => row.role === 'leader' || row.role === 'standby_leader';

/** Summarises anything unusual about a member: a pending restart, Postgres errors and tags. */
function formatNotes(row: PatroniRow): string {
  const tags = Object.entries(row.tags).filter(([, value]) => value === true || typeof value === 'string');
  return [
    row.pendingRestart ? 'pending restart' : '',
    row.postgres.reading === 'ok' ? '' : `postgres: ${row.postgres.error ?? row.postgres.reading}`,
    ...tags.map(([name, value]) => (value === true ? name : `${name} ${String(value)}`)),
  ]
    .filter((note) => note !== '')
    .join(', ');
}

const numberColumn = (
  layout: Pick<Column<PatroniRow>, 'id' | 'title' | 'width' | 'priority'>,
  read: (row: PatroniRow) => number | null,
  format: (value: number | null) => string,
): Column<PatroniRow> => ({ ...layout, kind: 'figure', cell: (row) => format(read(row)), sort: read });

/** The two numbers after a column's title are its width and its priority. A narrow pane drops low priorities first. */
const columnsFor = (history: MetricHistory, members: readonly PatroniRow[]): readonly Column<PatroniRow>[] => [
  memberNameColumn((row) => isLeader(row) && row.reading === 'ok'),
  leftAlignedColumn('role', 'ROLE', 12, 90, {
    cell: (row) => roleCell(roleDisplayName(row.role)),
    sort: (row) => row.role,
  }),
  leftAlignedColumn('state', 'STATE', 9, 65, {
    cell: (row) => {
      const isNormal = row.state === 'running' || row.state === 'streaming';
      return span(sanitizeText(row.state ?? '–'), isNormal ? 'good' : 'strong');
    },
    sort: (row) => row.state,
  }),
  {
    id: 'notes',
    title: 'NOTES',
    kind: 'identity',
    // While a restart is pending, this column takes priority over the state column.
    ...(members.some((row) => row.pendingRestart) ? { width: 15, priority: 66 } : { width: 8, priority: 15 }),
    grows: { by: 'room', max: 40 },
    cell: (row) => span(sanitizeText(formatNotes(row)), 'strong'),
  },
  numberColumn({ id: 'timeline', title: 'TL', width: 3, priority: 60 }, (row) => row.timeline, formatCount),
  numberColumn({ id: 'size', title: 'SIZE', width: 5, priority: 20 }, (row) => row.postgres.sizeBytes, formatBytes),
  numberColumn(
    { id: 'connections', title: 'CONN', width: 4, priority: 50 },
    (row) => row.postgres.connections,
    formatCount,
  ),
  rightAlignedColumn('lag', 'LAG', 5, 70, {
    cell: (row) => (isLeader(row) ? span('–', 'faint') : formatLag(row.lagBytes)),
    sort: (row) => row.lagBytes,
  }),
  sparklineColumn('TPS 5m', history, 'tps', 50),
  numberColumn({ id: 'tps', title: 'TPS', width: 5, priority: 68 }, (row) => row.postgres.tps, formatRate),
  latencyColumn(),
];

/** Lists what each other member reports about the member named `self`. */
export const patroniPeerReports: ListPeerReports = ({ patroni }, self) =>
  (patroni ?? []).flatMap((row): PeerReport[] => {
    if (row.name === self || row.reading.value === null) return [];

    const { cluster, streams, name } = row.reading.value;
    const patroniName = patroni?.find((entry) => entry.name === self)?.reading.value?.name || self;
    const listed = cluster?.members.find((entry) => entry.name === patroniName);
    const stream = streams.find((entry) => entry.name === patroniName);
    const view =
      listed === undefined ? 'not listed in its cluster view' : `${roleDisplayName(listed.role)}, ${listed.state}`;
    const streamNote = stream === undefined ? '' : `; replication from ${name}: ${stream.state}, ${stream.syncState}`;
    return [[row.name, `${view}${streamNote}`]];
  });
