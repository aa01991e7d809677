import * as format from '../../../base/format.ts';
import { cell, rightAlignedCell } from '../../../text/plain-table.ts';
import { formatRtt, nameCell, noteCell, type StatusTableSpec, valueIfCurrent } from '../../contract/status.ts';
import type { SentinelReport, SentinelRow } from './types.ts';

function masterStatusOf({ odown, sdown }: SentinelRow): string | null {
  if (odown) return 'o_down';
  if (sdown) return 's_down';
  return sdown === null ? null : 'up';
}

export const sentinelStatusTable: StatusTableSpec<SentinelReport> = {
  facts(report) {
    const { healthy, size, needed, majority } = report.quorum;
    return [`${healthy}/${size} agree`, `quorum ${needed}`, `majority ${majority}`, ...(report.tilt ? ['TILT'] : [])];
  },
  columns: ['MEMBER', 'MASTER', 'STATUS', rightAlignedCell('EPOCH'), rightAlignedCell('RTT'), 'NOTE'],
  cells: (row) => [
    nameCell(row, false),
    cell(valueIfCurrent(row, row.masterSeen) ?? format.missingValue),
    cell(valueIfCurrent(row, masterStatusOf(row)) ?? format.missingValue),
    rightAlignedCell(format.formatCount(valueIfCurrent(row, row.epoch))),
    rightAlignedCell(formatRtt(valueIfCurrent(row, row.latencyMs))),
    noteCell(row, row.tilt ? 'TILT' : ''),
  ],
};
