import { formatBytes, formatCount } from '../../base/format.ts';
import { findMemberByAddress } from '../../base/members.ts';
import { applyFilter } from '../../text/filter.ts';
import { span, type TextSpan } from '../../text/spans.ts';
import { type Column, leftAlignedColumn, rightAlignedColumn } from '../../text/table.ts';
import { sanitizeText } from '../../text/text.ts';
import {
  describeLeader,
  isUndecided,
  type ListPeerReports,
  latencyColumn,
  memberNameColumn,
  memberTable,
  type PeerReport,
  roleCell,
  type SystemPane,
} from '../contract/pane.ts';
import type { EtcdPeer, EtcdReport, EtcdRow } from './types.ts';

export const etcdPane: SystemPane = {
  title: 'etcd',
  key: { label: 'etcd', help: 'Go to the etcd pane' },
  present: (report) => report.etcd !== null,
  content(view, options) {
    const etcd = view.report.etcd;
    if (etcd === null) return { level: 'ok', facts: [], sections: [], emptyMessage: 'no etcd in this stack' };

    const rows = applyFilter(options.filter, etcd.members, (row) => `${row.name} ${roleOf(row)} ${row.container}`);
    return {
      level: etcd.verdict,
      facts: [
        formatQuorum(etcd),
        span(describeLeader('leader', etcd.leader, etcd)),
        etcd.term === null ? null : span(`term ${etcd.term}`),
      ].filter((fact) => fact !== null),
      sections: [memberTable('etcd', { columns, rows }, view, options)],
      emptyMessage: etcd.members.length === 0 ? 'no members found' : 'no member matches the filter',
    };
  },
};

function formatQuorum(etcd: EtcdReport): TextSpan {
  const { healthy, size, needed } = etcd.quorum;
  if (healthy >= needed) return span(`quorum ${healthy}/${size}`);
  return isUndecided(etcd) ? span('quorum unknown') : span(`no quorum, ${healthy}/${size}`, 'bad');
}

function roleOf(row: EtcdRow): string {
  if (row.learner) return 'learner';
  return row.leader ? 'leader' : 'follower';
}

const numericCell = (field: 'term' | 'dbBytes' | 'lag' | 'raftIndex', format = formatCount) => ({
  cell: (row: EtcdRow) => format(row[field]),
  sort: (row: EtcdRow) => row[field],
});

/** The two numbers of each column are its width and its priority when the pane is too narrow for all. */
const columns: readonly Column<EtcdRow>[] = [
  memberNameColumn((row) => row.leader && row.reading === 'ok'),
  leftAlignedColumn('role', 'ROLE', 8, 90, {
    cell: (row) => (row.term === null ? '–' : roleCell(roleOf(row))),
    sort: roleOf,
  }),
  rightAlignedColumn('version', 'VERSION', 7, 20, {
    cell: (row) => sanitizeText(row.version ?? '–'),
    sort: (row) => row.version,
  }),
  rightAlignedColumn('alarm', 'ALARM', 7, 30, {
    cell: (row) => (row.alarms.length === 0 ? span('–', 'faint') : span(sanitizeText(row.alarms.join(' ')), 'bad')),
    sort: (row) => row.alarms.join(' '),
  }),
  rightAlignedColumn('term', 'TERM', 4, 25, numericCell('term')),
  rightAlignedColumn('db', 'SIZE', 5, 50, numericCell('dbBytes', formatBytes)),
  rightAlignedColumn('lag', 'LAG', 4, 60, numericCell('lag')),
  rightAlignedColumn('raft', 'INDEX', 8, 70, numericCell('raftIndex')),
  latencyColumn(),
];

function describeMembership(peer: EtcdPeer | undefined): string {
  if (peer === undefined) return 'not listed as a member';
  return peer.learner ? 'learner' : 'voter';
}

/** Lists how each other member sees the member named `self`, according to its own member list (`roster`). */
export const etcdPeerReports: ListPeerReports = ({ etcd }, self) => {
  const selfId = etcd?.find((row) => row.name === self)?.reading.value?.memberId;
  const reports: PeerReport[] = [];
  for (const { name, reading } of etcd ?? []) {
    const status = reading.value;
    if (name === self || status === null) continue;

    const selfEntry = status.roster?.find(
      (entry) => entry.memberId === selfId || findMemberByAddress(etcd ?? [], entry.name)?.name === self,
    );
    const id = selfId ?? selfEntry?.memberId;
    const role = status.leaderId === id ? 'leader' : 'not the leader';
    reports.push([name, `${role}, ${describeMembership(selfEntry)}`]);
  }
  return reports;
};
