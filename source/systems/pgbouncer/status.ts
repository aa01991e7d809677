import * as format from '../../base/format.ts';
import { cell, rightAlignedCell } from '../../text/plain-table.ts';
import { formatRtt, nameCell, noteCell, type StatusTableSpec, valueIfCurrent } from '../contract/status.ts';
import type { PgbouncerReport } from './rules.ts';

const numericTitles = ['CLIENTS', 'WAITING', 'SERVERS', 'RTT'];

export const pgbouncerStatusTable: StatusTableSpec<PgbouncerReport> = {
  facts({ members }) {
    if (members.some(({ paused }) => paused)) return ['paused'];
    if (members.some(({ paused }) => paused === null)) return [];
    return [members.some((row) => row.isGlobalPauseUnknown) ? 'global pause unknown (before 1.19)' : 'not paused'];
  },
  columns: ['MEMBER', 'CONNECTED TO', ...numericTitles.map((title) => rightAlignedCell(title)), 'NOTE'],
  cells: (row) => [
    nameCell(row, false),
    cell(valueIfCurrent(row, row.to.join(' ')) || format.missingValue),
    rightAlignedCell(format.formatCount(valueIfCurrent(row, row.clients))),
    rightAlignedCell(format.formatCount(valueIfCurrent(row, row.waiting))),
    rightAlignedCell(format.formatCount(valueIfCurrent(row, row.servers))),
    rightAlignedCell(formatRtt(valueIfCurrent(row, row.latencyMs))),
    noteCell(row, row.paused === true ? 'paused' : ''),
  ],
};
