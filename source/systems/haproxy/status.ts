import * as format from '../../base/format.ts';
import { cell, right } from '../../text/plain-table.ts';
import { nameCell, note, now, rtt, type StatusPart } from '../kit/status.ts';
import { describeWithheld, type HaproxyReport, sends, writesTo } from './rules.ts';

export const status: StatusPart<HaproxyReport> = {
  facts: ({ members }) => [writesTo(members)].filter((fact) => fact !== null),
  columns: ['MEMBER', 'SENDS', right('SESS'), right('QUEUE'), right('RTT'), 'NOTE'],
  cells: (row) => [
    nameCell(row, false),
    cell(now(row, sends(row)) || format.none),
    right(format.count(now(row, row.sessions))),
    right(format.count(now(row, row.queued))),
    right(rtt(now(row, row.latencyMs))),
    note(row, ...(row.withheld ?? []).map(describeWithheld)),
  ],
};
