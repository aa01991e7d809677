/**
 * Finds the *deviations* of a request: the amounts in its rows that lie outside the range of clean requests, such as
 * "stock.sold up by 2" where they had 1. It describes them without the application's data. judge.ts decides what they
 * mean. A *measure* is one such amount, and a *cell* is a column or a field of a JSON column; measure.ts lists the
 * quantities. The code is pure.
 */
import { plural } from '../../base/format.ts';
import type { WriteDifference } from '../../model/drills/rehearsal.ts';
import { type Measures, type Quantity, quantities, toMeasureId } from './measure.ts';
import type { ExpectedMeasure, TableProfile } from './profile.ts';

/** If no clean request has the measure, `max` is 0. */
export type Deviation = ExpectedMeasure & { readonly amount: number };

/** The quantities that describe the values in added rows. */
const ofAddedRows: readonly Quantity[] = ['filled', 'initial', 'distinct'];
/** Whether the measure says which values cells have, as opposed to how many rows changed, or by how much. */
export const isAboutValues = ({ quantity }: ExpectedMeasure): boolean =>
  quantity === 'set' || ofAddedRows.includes(quantity);
/** Whether the measure says by how much a value has moved. */
export const isStep = ({ quantity }: ExpectedMeasure): boolean =>
  ['up', 'down', 'grown', 'postponed'].includes(quantity);
export const countsRows = ({ quantity }: { quantity: Quantity }): boolean =>
  ['added', 'removed', 'updated'].includes(quantity);

/**
 * Whether the cell has the value that it always gets. Its step then means nothing: `SET credits = 100` moves the number
 * by however much had been spent.
 */
function hasUsualValue({ cell }: Deviation, table: TableProfile, actual: Measures): boolean {
  const usual = [...table.measures].filter(([, measure]) => measure.cell === cell && measure.quantity === 'set');
  // Count the rows that were set to a usual value, up to the number that every clean request has for that value.
  const rows = usual.reduce((sum, [id, { min }]) => sum + Math.min(min, actual.get(id)?.amount ?? 0), 0);
  return rows > 0 && rows === actual.get(toMeasureId(cell, 'updated'))?.amount;
}

/**
 * Whether the cell holds the key of a new row, as it does in clean requests. Its step then means nothing:
 * `users.last_order` rises by 2 instead of 1 if a rolled-back attempt has used up a number of the sequence.
 */
export function isUsualLink({ cell }: Deviation, table: TableProfile | undefined, actual: Measures): boolean {
  const id = toMeasureId(cell, 'linked');
  return actual.has(id) && table?.measures.get(id)?.min === actual.get(id)?.amount;
}

/**
 * Returns the amount of an expected measure that the request lacks. That is 0, unless the number has moved in the
 * direction that no clean request takes: if they all raise it and this request lowers it by 3, `up` has the amount -3.
 */
function findReversal({ cell, quantity }: ExpectedMeasure, table: TableProfile | undefined, actual: Measures): number {
  if (quantity !== 'up' && quantity !== 'down') return 0;
  const id = toMeasureId(cell, quantity === 'up' ? 'down' : 'up');
  return table?.measures.has(id) ? 0 : -(actual.get(id)?.amount ?? 0);
}

/**
 * Compares a request's measures of one table (`actual`) with those of clean requests (`table`). The deviations are in
 * the order of `quantities`, which has the most telling first.
 */
export function listDeviations(table: TableProfile | undefined, actual: Measures): Deviation[] {
  const expected = [...(table?.measures ?? [])].map(([id, measure]) => ({
    ...measure,
    amount: actual.get(id)?.amount ?? findReversal(measure, table, actual),
  }));
  const unexpected = [...actual]
    .filter(([id, measure]) => !table?.measures.has(id) && countsRows(measure))
    .map(([, measure]) => ({ ...measure, min: 0, max: 0 }));
  const all = [...expected, ...unexpected].filter(({ amount, min, max }) => amount < min || amount > max);

  // If the number of added rows is wrong, the measures of their values are wrong too, and say nothing new.
  const hasOtherRows = all.some(({ quantity }) => quantity === 'added');
  return all
    .filter(({ quantity }) => quantity !== 'linked' && !(hasOtherRows && ofAddedRows.includes(quantity)))
    .filter((deviation) => !(table && isStep(deviation) && hasUsualValue(deviation, table, actual)))
    .sort((a, b) => quantities.indexOf(a.quantity) - quantities.indexOf(b.quantity));
}

const formatStep = (step: number): string => (step > 0 ? `+${step}` : String(step));

const formats: Readonly<Record<Quantity, (amount: number) => string>> = {
  added: (amount) => plural(amount, 'row'),
  removed: (amount) => `${amount} removed`,
  up: formatStep,
  down: (amount) => formatStep(-amount),
  grown: (amount) => `+${plural(amount, 'character')}`,
  postponed: (amount) => `+${amount} s`,
  updated: (amount) => `${amount} updated`,
  set: (amount) => `${amount} with the usual value`,
  linked: (amount) => `${amount} linked`,
  filled: (amount) => `${amount} filled`,
  initial: (amount) => `${amount} with the usual value`,
  distinct: (amount) => `${amount} distinct`,
};

export function describeDeviation(deviation: Deviation): Pick<WriteDifference, 'system' | 'target' | 'rows'> {
  const { system, table, column, quantity, min, max, amount } = deviation;
  const format = formats[quantity];
  const formatNumber = (number: number): string => format(number).replace(/ .*/, '');
  const clean = min === max ? format(max) : `${formatNumber(min)} to ${format(max)}`;
  return { system, target: table, rows: { column: column || null, clean, trial: formatNumber(amount) } };
}

/** Keeps one difference for each column, the most serious, and at most a few for the table. */
export function selectWorstPerColumn(differences: readonly WriteDifference[]): WriteDifference[] {
  const maxPerTable = 3;
  const weights = ['damage', 'unknown', 'harmless'];
  const ordered = differences.toSorted((a, b) => weights.indexOf(a.weight) - weights.indexOf(b.weight));
  const columns = Map.groupBy(ordered, ({ rows }) => rows?.column);
  return [...columns.values()]
    .flatMap(
      (group) => group.find(({ kind, weight }) => kind === 'repeated' && weight === 'damage') ?? group.slice(0, 1),
    )
    .slice(0, maxPerTable);
}
