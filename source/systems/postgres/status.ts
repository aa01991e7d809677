import { formatCount, formatLag, formatRate, missingValue, roleDisplayName } from '../../base/format.ts';
import { cell, rightAlignedCell } from '../../text/plain-table.ts';
import { nameCell, noteCell, type StatusTableSpec, valueIfCurrent } from '../contract/status.ts';
import { listFailoverFacts } from './rows.ts';
import type { PostgresReport } from './types.ts';

function describeWritability(writable: boolean | null): string {
  if (writable === null) return 'writable unknown';
  return writable ? 'writable' : 'not writable';
}

export const postgresStatusTable: StatusTableSpec<PostgresReport> = {
  facts: (report) => [
    `primary ${report.leader ?? 'none'}`,
    describeWritability(report.writable),
    `TL ${report.timeline ?? '?'}`,
    ...listFailoverFacts(report),
  ],
  columns: ['MEMBER', 'ROLE', 'STATE', ...['TL', 'LAG', 'TPS', 'CONN'].map((title) => rightAlignedCell(title)), 'NOTE'],
  cells: (row, report) => [
    nameCell(row, row.name === report.leader),
    cell(roleDisplayName(row.role)),
    cell(row.state ?? missingValue),
    rightAlignedCell(formatCount(valueIfCurrent(row, row.timeline))),
    rightAlignedCell(formatLag(row.lagBytes)),
    rightAlignedCell(formatRate(valueIfCurrent(row, row.tps))),
    rightAlignedCell(
      valueIfCurrent(row, row.connections) === null ? missingValue : `${row.connections}/${row.maxConnections}`,
    ),
    noteCell(row),
  ],
};
