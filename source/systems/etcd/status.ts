import * as format from '../../base/format.ts';
import { cell, rightAlignedCell } from '../../text/plain-table.ts';
import { formatRtt, nameCell, noteCell, type StatusTableSpec, valueIfCurrent } from '../contract/status.ts';
import type { EtcdReport, EtcdRow } from './types.ts';

const numericTitles = ['INDEX', 'LAG', 'SIZE', 'RTT'];

function describeRole({ leader, learner }: EtcdRow): string {
  if (leader) return 'leader';
  return learner ? 'learner' : 'follower';
}

export const etcdStatusTable: StatusTableSpec<EtcdReport> = {
  facts: ({ quorum, leader, term }) => [
    `quorum ${quorum.healthy}/${quorum.size}, ${quorum.needed} required`,
    `leader ${leader ?? 'none'}`,
    `term ${term ?? '?'}`,
  ],
  columns: ['MEMBER', 'ROLE', ...numericTitles.map((title) => rightAlignedCell(title)), 'NOTE'],
  cells: (row) => [
    nameCell(row, row.leader),
    cell(valueIfCurrent(row, describeRole(row)) ?? format.missingValue),
    rightAlignedCell(format.formatCount(valueIfCurrent(row, row.raftIndex))),
    rightAlignedCell(format.formatCount(valueIfCurrent(row, row.lag))),
    rightAlignedCell(format.formatBytes(valueIfCurrent(row, row.dbBytes))),
    rightAlignedCell(formatRtt(valueIfCurrent(row, row.latencyMs))),
    noteCell(row, ...row.alarms),
  ],
};
