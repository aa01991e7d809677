import * as format from '../../base/format.ts';
import { cell, rightAlignedCell } from '../../text/plain-table.ts';
import { formatRtt, nameCell, noteCell, type StatusTableSpec, valueIfCurrent } from '../contract/status.ts';
import { describeDisabledServer, describeRoutes, describeWriteTargets, type HaproxyReport } from './rules.ts';

const numericTitles = ['SESSIONS', 'QUEUE', 'RTT'];

export const haproxyStatusTable: StatusTableSpec<HaproxyReport> = {
  facts: ({ members }) => [describeWriteTargets(members)].filter((fact) => fact !== null),
  columns: ['MEMBER', 'ROUTES', ...numericTitles.map((title) => rightAlignedCell(title)), 'NOTE'],
  cells: (row) => [
    nameCell(row, false),
    cell(valueIfCurrent(row, describeRoutes(row)) || format.missingValue),
    rightAlignedCell(format.formatCount(valueIfCurrent(row, row.sessions))),
    rightAlignedCell(format.formatCount(valueIfCurrent(row, row.queued))),
    rightAlignedCell(formatRtt(valueIfCurrent(row, row.latencyMs))),
    noteCell(row, ...(row.withheld ?? []).map(describeDisabledServer)),
  ],
};
