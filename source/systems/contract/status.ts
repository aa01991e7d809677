import * as format from '../../base/format.ts';
import type { Level } from '../../base/levels.ts';
import type { MemberRowBase } from '../../model/report.ts';
import { type Cell, cell } from '../../text/plain-table.ts';

type SystemStatusReport = { readonly verdict: Level; readonly members: readonly MemberRowBase[] };

/** Describes how the `status` command prints one system. */
export type StatusTableSpec<Report extends SystemStatusReport = SystemStatusReport> = {
  /** Returns the facts printed next to the system's name and verdict, most important first. */
  facts(report: Report): readonly string[];
  readonly columns: readonly (string | Cell)[];
  /** Returns the table cells of a member. The last column holds notes about the member. */
  cells(row: Report['members'][number], report: Report): readonly Cell[];
};

export const nameCell = (row: MemberRowBase, isLeader: boolean): Cell =>
  cell(`${row.name}${isLeader ? ' ★' : ''}`, isLeader ? 'bold' : undefined);

/** Builds the note cell: the status, age and error of the reading if it is not ok, and otherwise the given notes. */
export function noteCell(row: { reading: string; ageMs: number | null; error?: string }, ...notes: string[]): Cell {
  if (row.reading === 'ok') return cell(notes.filter(Boolean).join(', '), 'yellow');
  if (row.reading === 'absent' && row.error !== undefined) return cell(row.error, 'red');
  const since = row.ageMs === null || row.reading === 'absent' ? '' : ` ${format.formatAge(row.ageMs)}`;
  const error = row.error === undefined ? '' : `: ${row.error}`;
  return cell(`${row.reading}${since}${error}`, row.reading === 'stale' ? 'yellow' : 'red');
}

/** Returns `value` only if the row's reading is ok or stale, so that outdated metrics are not shown as current. */
export const valueIfCurrent = <T>(row: MemberRowBase, value: T): T | null =>
  row.reading === 'ok' || row.reading === 'stale' ? value : null;

export function formatRtt(ms: number | null): string {
  if (ms === null) return format.missingValue;
  return ms < 1 ? '<1ms' : `${Math.round(ms)}ms`;
}
