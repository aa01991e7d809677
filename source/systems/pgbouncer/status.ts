import * as format from '../../base/format.ts';
import { cell, right } from '../../text/plain-table.ts';
import { nameCell, note, now, rtt, type StatusPart } from '../kit/status.ts';
import type { PgbouncerReport } from './rules.ts';

export const status: StatusPart<PgbouncerReport> = {
  facts({ members }) {
    if (members.some(({ paused }) => paused)) return ['paused'];
    if (members.some(({ paused }) => paused === null)) return [];
    return [members.some((row) => row.isGlobalPauseUnknown) ? 'global pause unknown (before 1.19)' : 'not paused'];
  },
  columns: ['MEMBER', 'CONNECTED TO', right('CLIENTS'), right('WAIT'), right('SERVERS'), right('RTT'), 'NOTE'],
  cells: (row) => [
    nameCell(row, false),
    cell(now(row, row.to.join(' ')) || format.none),
    right(format.count(now(row, row.clients))),
    right(format.count(now(row, row.waiting))),
    right(format.count(now(row, row.servers))),
    right(rtt(now(row, row.latencyMs))),
    note(row, row.paused === true ? 'paused' : ''),
  ],
};
