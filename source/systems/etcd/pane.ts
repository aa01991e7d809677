import { bytes, count } from '../../base/format.ts';
import { memberAt } from '../../base/members.ts';
import type { EtcdRow } from '../../stack/report.ts';
import { applyFilter } from '../../text/filter.ts';
import { span } from '../../text/spans.ts';
import type { Column } from '../../text/table.ts';
import { sanitizeText } from '../../text/text.ts';
import {
  latencyColumn,
  memberColumn,
  memberTable,
  type PeerReport,
  type PeerReports,
  type SystemPane,
} from '../kit/pane.ts';

export const etcdPane: SystemPane = {
  title: 'etcd',
  key: { label: 'etcd', help: 'The etcd members' },
  usualLines: 4,
  present: (report) => report.etcd !== null,
  content(view, options) {
    const etcd = view.report.etcd;
    if (etcd === null) return { level: 'ok', facts: [], sections: [], empty: 'no etcd in this stack' };
    const { quorum } = etcd;
    const rows = applyFilter(options.filter, etcd.members, (row) => `${row.name} ${roleOf(row)} ${row.container}`);
    return {
      level: etcd.verdict,
      facts: [
        span(
          quorum.healthy >= quorum.needed
            ? `quorum ${quorum.healthy}/${quorum.size}`
            : `no quorum, ${quorum.healthy}/${quorum.size}`,
          quorum.healthy >= quorum.needed ? 'plain' : 'bad',
        ),
        span(etcd.leader === null ? 'no leader' : `leader ${sanitizeText(etcd.leader)}`),
        etcd.term === null ? null : span(`term ${etcd.term}`),
      ].filter((fact) => fact !== null),
      sections: [memberTable('etcd', { columns, rows }, view, options)],
      empty: etcd.members.length === 0 ? 'no member is known' : 'no member matches',
    };
  },
};

const roleOf = (row: EtcdRow): string => (row.learner ? 'learner' : row.leader ? 'leader' : 'follower');

const columns: readonly Column<EtcdRow>[] = [
  memberColumn((row) => row.leader && row.reading === 'ok'),
  {
    id: 'role',
    title: 'ROLE',
    kind: 'identity',
    width: 8,
    keep: 90,
    cell: (row) => (row.term === null ? '–' : roleOf(row)),
    sort: roleOf,
  },
  {
    id: 'version',
    title: 'VERSION',
    kind: 'figure',
    width: 7,
    keep: 20,
    cell: (row) => sanitizeText(row.version ?? '–'),
    sort: (row) => row.version,
  },
  {
    id: 'alarm',
    title: 'ALARM',
    kind: 'figure',
    width: 7,
    keep: 30,
    cell: (row) => (row.alarms.length === 0 ? span('–', 'faint') : span(sanitizeText(row.alarms.join(' ')), 'bad')),
    sort: (row) => row.alarms.join(' '),
  },
  {
    id: 'term',
    title: 'TERM',
    kind: 'figure',
    width: 4,
    keep: 25,
    cell: (row) => count(row.term),
    sort: (row) => row.term,
  },
  {
    id: 'db',
    title: 'DB',
    kind: 'figure',
    width: 5,
    keep: 50,
    cell: (row) => bytes(row.dbBytes),
    sort: (row) => row.dbBytes,
  },
  {
    id: 'lag',
    title: 'LAG',
    kind: 'figure',
    width: 4,
    keep: 60,
    cell: (row) => count(row.lag),
    sort: (row) => row.lag,
  },
  {
    id: 'raft',
    title: 'RAFT',
    kind: 'figure',
    width: 8,
    keep: 70,
    cell: (row) => count(row.raftIndex),
    sort: (row) => row.raftIndex,
  },
  latencyColumn(),
];

export const etcdPeerReports: PeerReports = ({ etcd }, self) => {
  const own = etcd?.find((row) => row.name === self)?.reading.value?.memberId;
  return (etcd ?? [])
    .filter((row) => row.name !== self && row.reading.value !== null)
    .map((row): PeerReport => {
      const status = row.reading.value;
      const peer = status?.roster?.find(
        (entry) => entry.memberId === own || memberAt(etcd ?? [], entry.name)?.name === self,
      );
      const id = own ?? peer?.memberId;
      const leads = status?.leaderId !== null && status?.leaderId === id ? 'leader' : 'not the leader';
      return [
        row.name,
        `${leads}${peer === undefined ? ', not in its member list' : peer.learner ? ', learner' : ', voter'}`,
      ];
    });
};
