import * as format from '../../base/format.ts';
import { cell, rightAlignedCell } from '../../text/plain-table.ts';
import { nameCell, noteCell, type StatusTableSpec, valueIfCurrent } from '../contract/status.ts';
import { hasOnlyIndependentServers } from './replication-sets.ts';
import type { RedisReport } from './types.ts';

const numericTitles = ['OFFSET', 'LAG', 'OPS/S', 'MEM', 'CLIENTS'];

function describeMasters(report: RedisReport): string {
  if (report.masters !== undefined) return `masters ${format.formatList(report.masters)}`;
  if (report.master !== null) return `master ${report.master}`;
  return hasOnlyIndependentServers(report) ? `${report.members.length} independent servers` : 'master none';
}

export const redisStatusTable: StatusTableSpec<RedisReport> = {
  facts: (report) => [
    describeMasters(report),
    ...(report.provider === undefined ? [] : [`managed by ${report.provider}`]),
    ...(report.masterName === null ? [] : [`master name ${report.masterName}`]),
  ],
  columns: ['MEMBER', 'ROLE', 'LINK', ...numericTitles.map((title) => rightAlignedCell(title)), 'NOTE'],
  cells: (row, report) => [
    nameCell(row, row.name === report.master || report.masters?.includes(row.name) === true),
    cell(format.roleDisplayName(row.role)),
    cell(valueIfCurrent(row, row.link) ?? format.missingValue),
    rightAlignedCell(format.formatCount(valueIfCurrent(row, row.offset))),
    rightAlignedCell(format.formatLag(valueIfCurrent(row, row.lagBytes))),
    rightAlignedCell(format.formatRate(valueIfCurrent(row, row.opsPerSecond))),
    rightAlignedCell(format.formatBytes(valueIfCurrent(row, row.memoryBytes))),
    rightAlignedCell(format.formatCount(valueIfCurrent(row, row.clients))),
    noteCell(row),
  ],
};
