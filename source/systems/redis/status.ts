import * as format from '../../base/format.ts';
import type { RedisReport } from '../../stack/report.ts';
import { cell, rightCell } from '../../text/plain-table.ts';
import { nameCell, noteCell, type StatusTableSpec, valueIfCurrent } from '../kit/status.ts';

export const status: StatusTableSpec<RedisReport> = {
  facts: (report) => [
    report.masters === undefined ? `master ${report.master ?? 'none'}` : `masters ${format.list(report.masters)}`,
    ...(report.masterName === null ? [] : [`master name ${report.masterName}`]),
  ],
  columns: [
    'MEMBER',
    'ROLE',
    'LINK',
    ...['OFFSET', 'LAG', 'OPS/S', 'MEM', 'CLIENTS'].map((title) => rightCell(title)),
    'NOTE',
  ],
  cells: (row, report) => [
    nameCell(row, row.name === report.master || report.masters?.includes(row.name) === true),
    cell(format.roleName(row.role)),
    cell(valueIfCurrent(row, row.link) ?? format.none),
    rightCell(format.count(valueIfCurrent(row, row.offset))),
    rightCell(format.lag(valueIfCurrent(row, row.lagBytes))),
    rightCell(format.rate(valueIfCurrent(row, row.opsPerSecond))),
    rightCell(format.bytes(valueIfCurrent(row, row.memoryBytes))),
    rightCell(format.count(valueIfCurrent(row, row.clients))),
    noteCell(row),
  ],
};
