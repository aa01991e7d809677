import * as format from '../../base/format.ts';
import type { EtcdReport } from '../../stack/report.ts';
import { cell, rightCell } from '../../text/plain-table.ts';
import { formatRtt, nameCell, noteCell, type StatusTableSpec, valueIfCurrent } from '../kit/status.ts';

export const status: StatusTableSpec<EtcdReport> = {
  facts(report) {
    const { healthy, size, needed } = report.quorum;
    return [
      `quorum ${healthy}/${size}, ${needed} needed`,
      `leader ${report.leader ?? 'none'}`,
      `term ${report.term ?? '?'}`,
    ];
  },
  columns: ['MEMBER', 'ROLE', rightCell('RAFT'), rightCell('LAG'), rightCell('DB'), rightCell('RTT'), 'NOTE'],
  cells: (row) => [
    nameCell(row, row.leader),
    cell(valueIfCurrent(row, row.leader ? 'leader' : row.learner ? 'learner' : 'follower') ?? format.none),
    rightCell(format.count(valueIfCurrent(row, row.raftIndex))),
    rightCell(format.count(valueIfCurrent(row, row.lag))),
    rightCell(format.bytes(valueIfCurrent(row, row.dbBytes))),
    rightCell(formatRtt(valueIfCurrent(row, row.latencyMs))),
    noteCell(row, ...row.alarms),
  ],
};
