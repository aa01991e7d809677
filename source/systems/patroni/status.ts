import * as format from '../../base/format.ts';
import type { PatroniReport } from '../../stack/report.ts';
import { cell, rightCell } from '../../text/plain-table.ts';
import { nameCell, noteCell, type StatusTableSpec, valueIfCurrent } from '../kit/status.ts';

export const status: StatusTableSpec<PatroniReport> = {
  facts(report) {
    const writable = report.writable === null ? 'writable unknown' : report.writable ? 'writable' : 'not writable';
    const sync = report.syncMode === null ? 'unknown' : report.syncMode;
    const paused = report.paused ? ['paused'] : [];
    return [`leader ${report.leader ?? 'none'}`, writable, `TL ${report.timeline ?? '?'}`, `sync ${sync}`, ...paused];
  },
  columns: ['MEMBER', 'ROLE', 'STATE', rightCell('TL'), rightCell('LAG'), rightCell('TPS'), rightCell('CONN'), 'NOTE'],
  cells(row, report) {
    const database = row.postgres.reading === 'ok' || row.postgres.reading === 'stale' ? row.postgres : null;
    const postgresProblem = row.postgres.reading === 'ok' ? '' : `postgres ${row.postgres.reading}`;
    return [
      nameCell(row, row.name === report.leader),
      cell(format.roleName(row.role)),
      cell(valueIfCurrent(row, row.state) ?? format.none),
      rightCell(format.count(valueIfCurrent(row, row.timeline))),
      rightCell(format.lag(valueIfCurrent(row, row.lagBytes))),
      rightCell(format.rate(database?.tps ?? null)),
      rightCell(
        database === null
          ? format.none
          : `${format.count(database.connections)}/${format.count(database.maxConnections)}`,
      ),
      noteCell(row, postgresProblem, row.pendingRestart ? 'pending restart' : ''),
    ];
  },
};
