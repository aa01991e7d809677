import * as format from '../../base/format.ts';
import { cell, rightAlignedCell } from '../../text/plain-table.ts';
import { nameCell, noteCell, type StatusTableSpec, valueIfCurrent } from '../contract/status.ts';
import type { PatroniReport } from './types.ts';

const numericTitles = ['TL', 'LAG', 'TPS', 'CONN'];

export const patroniStatusTable: StatusTableSpec<PatroniReport> = {
  facts(report) {
    const knownState = report.writable ? 'writable' : 'not writable';
    const writable = report.writable === null ? 'writable unknown' : knownState;
    const sync = report.syncMode ?? 'unknown';
    const paused = report.paused ? ['paused'] : [];
    return [`leader ${report.leader ?? 'none'}`, writable, `TL ${report.timeline ?? '?'}`, `sync ${sync}`, ...paused];
  },
  columns: ['MEMBER', 'ROLE', 'STATE', ...numericTitles.map((title) => rightAlignedCell(title)), 'NOTE'],
  cells(row, report) {
    const database = row.postgres.reading === 'ok' || row.postgres.reading === 'stale' ? row.postgres : null;
    const connections = database && [database.connections, database.maxConnections];
    const postgresProblem = row.postgres.reading === 'ok' ? '' : `postgres ${row.postgres.reading}`;

    return [
      nameCell(row, row.name === report.leader),
      cell(format.roleDisplayName(row.role)),
      cell(valueIfCurrent(row, row.state) ?? format.missingValue),
      rightAlignedCell(format.formatCount(valueIfCurrent(row, row.timeline))),
      rightAlignedCell(format.formatLag(valueIfCurrent(row, row.lagBytes))),
      rightAlignedCell(format.formatRate(database?.tps ?? null)),
      rightAlignedCell(connections?.map((count) => format.formatCount(count)).join('/') ?? format.missingValue),
      noteCell(row, postgresProblem, row.pendingRestart ? 'pending restart' : ''),
    ];
  },
};
