import * as format from '../../base/format.ts';
import { cell, rightCell } from '../../text/plain-table.ts';
import { formatRtt, nameCell, noteCell, type StatusTableSpec, valueIfCurrent } from '../kit/status.ts';
import { describeDisabledServer, describeRoutes, describeWriteTargets, type HaproxyReport } from './rules.ts';

export const haproxyStatusTable: StatusTableSpec<HaproxyReport> = {
  facts: ({ members }) => [describeWriteTargets(members)].filter((fact) => fact !== null),
  columns: ['MEMBER', 'ROUTES', rightCell('SESSIONS'), rightCell('QUEUE'), rightCell('RTT'), 'NOTE'],
  cells: (row) => [
    nameCell(row, false),
    cell(valueIfCurrent(row, describeRoutes(row)) || format.missingValue),
    rightCell(format.formatCount(valueIfCurrent(row, row.sessions))),
    rightCell(format.formatCount(valueIfCurrent(row, row.queued))),
    rightCell(formatRtt(valueIfCurrent(row, row.latencyMs))),
    noteCell(row, ...(row.withheld ?? []).map(describeDisabledServer)),
  ],
};
