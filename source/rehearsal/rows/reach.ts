/**
 * Tells which tables a write *reaches*: its target, and any that it may change through a trigger, a function or a
 * cascade, as far as paws-top's readings of the changed rows have shown. The code is pure.
 */
import { timeValue } from '../../systems/contract/relay/effects.ts';
import type { Write } from '../trace/stored.ts';
import type { Profile } from './profile.ts';
import { toTableId } from './types.ts';

export const listTables = ({ statement }: Write): readonly string[] => statement.tables ?? [];
export const isTarget = ({ statement, target }: Write, tableId: string): boolean =>
  tableId === toTableId({ server: statement.server, table: target }) || tableId.endsWith(`.${target}`);
/** The target counts too, because a row that is added and removed between two readings links its statement to no table. */
export const reaches = (write: Write, tableId: string): boolean =>
  listTables(write).includes(tableId) || isTarget(write, tableId);
/** Only a Redis write has an exact key, and Redis has no triggers. */
export const hasNoTriggers = ({ exactKey, statement }: Write): boolean =>
  exactKey !== undefined || statement.hasNoTriggers === true;

/**
 * Whether these runs of a write may have fired a trigger. Use it if the request's own rows cannot tell, so that the rows
 * of clean requests must. If `UPDATE orders SET state = 'paid'` changed only `orders.state` in those, the answer is no.
 * It is yes if another column or another table of data changed too, or if the tables of a run are unknown.
 */
export function mayFireTrigger(profile: Profile, runs: readonly Write[]): boolean {
  function hasOtherEffect(run: Write, tableId: string): boolean {
    const table = profile.tables.get(tableId);
    if (table === undefined) return true;
    if (!isTarget(run, tableId)) return table.purpose === 'data';
    const writers = profile.writes.filter(({ example }) => isTarget(example, tableId));
    const assigned = writers.flatMap(({ example }) => example.columns);
    const ofUnassignedColumns = [...table.measures.values()].filter(
      ({ column }) => column !== null && !assigned.includes(column),
    );
    // Such a column is suspect if it changes in an existing row, or has a constant value in new rows (`initial`): a
    // trigger may count up from a default of 0, but not from a generated key or a time.
    return ofUnassignedColumns.some(
      ({ quantity, value }) => quantity === 'updated' || (quantity === 'initial' && value !== timeValue),
    );
  }

  return runs.some((run) => {
    if (hasNoTriggers(run)) return false;
    return listTables(run).length === 0 || listTables(run).some((tableId) => hasOtherEffect(run, tableId));
  });
}
