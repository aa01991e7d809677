/**
 * Turns the rows that a request has changed into *measures*, such as "3 rows added to orders" or "stock.sold up by 1".
 * Unlike the rows, these can be compared with those of another request. A *cell* is a column, or a field of a JSON
 * column. A *clock* is a cell that follows the time, such as `updated_at`. The code is pure.
 */
import { countsAttempts, isActivityColumn } from '../trace/purpose.ts';
import { listSteps } from '../trace/values.ts';
import { type Cell, generalize, generalizeField, listCells, parseTime } from './cells.ts';
import { type Clocks, toClockId } from './clocks.ts';
import { type OnServer, type StoredChange, toTableId } from './types.ts';

/**
 * What a measure counts. The order is that in which deviations are reported.
 *
 * | quantity | amount |
 * | --- | --- |
 * | `added`, `removed` | rows |
 * | `up`, `down` | the sum of a number's steps in that direction |
 * | `grown` | the characters by which a text has grown |
 * | `postponed` | the seconds by which a time has moved |
 * | `updated` | existing rows in which the cell has changed |
 * | `set` | those of them in which it now has `value` |
 * | `linked` | those of them in which it now has the key of an added row |
 * | `filled` | added rows in which the cell is neither null, empty nor 0 |
 * | `initial` | added rows in which it has `value` |
 * | `distinct` | its different values in the added rows |
 */
export const quantities = [
  'added',
  'removed',
  'up',
  'down',
  'grown',
  'postponed',
  'updated',
  'set',
  'linked',
  'filled',
  'initial',
  'distinct',
] as const;
export type Quantity = (typeof quantities)[number];

/** `cell` and `value` may contain the application's data. */
export type Measure = OnServer & {
  readonly table: string;
  readonly column: string | null;
  /** Identifies the table, the column, the field and, if each request updates the same one, the row. */
  readonly cell: string;
  readonly quantity: Quantity;
  readonly value: string | null;
  readonly amount: number;
};
export type Measures = ReadonlyMap<string, Measure>;
type Part = Partial<Pick<Measure, 'amount' | 'value'>>;

/** What clean requests have shown about how to measure. */
export type MeasureRules = {
  /** The rows that every request updates. Each is measured alone, and the other rows of a table together. */
  readonly fixedRows: ReadonlySet<string>;
  readonly clocks: Clocks;
};

/** A cell that follows the clock moves in every request, so steps below this are ignored. */
const minPostponedSeconds = 60;
const emptyValues = [null, '', '0'];

export const toRowId = (change: StoredChange): string => `${toTableId(change)} ${change.key}`;
export const toMeasureId = (cell: string, quantity: Quantity, value: string | null = null): string =>
  JSON.stringify([cell, quantity, value]);

/** Removes the error of floating-point sums, but keeps a tiny step. */
const round = (sum: number): number => Number(sum < 0.001 ? sum.toPrecision(4) : sum.toFixed(6));

class Measurement {
  readonly measures = new Map<string, Measure>();
  readonly #id: string | undefined;
  readonly #rules: MeasureRules;
  readonly #addedKeys: ReadonlySet<string | null>;
  readonly #counted = new Set<string>();

  constructor(changes: readonly StoredChange[], id: string | undefined, rules: MeasureRules) {
    this.#id = id;
    this.#rules = rules;
    this.#addedKeys = new Set(changes.filter(({ before, key }) => !before && key !== null).map(({ key }) => key));
    for (const change of changes) {
      if (change.after === null) this.#add(change, null, 'removed');
      else if (change.before === null) this.#measureAddition(change);
      else this.#measureUpdate(change);
    }
  }

  #measureAddition(change: StoredChange): void {
    this.#add(change, null, 'added');
    for (const cell of listCells(change.after).values()) {
      if (countsAttempts(cell.column)) continue;
      const value = cell.value && generalize(cell.value, this.#id, this.#isClock(change, cell));
      this.#add(change, cell, 'initial', { value });
      if (!emptyValues.includes(value)) this.#add(change, cell, 'filled');
      const isNewValue = this.#isFirst(toTableId(change), cell.column, cell.field, cell.value);
      if (isNewValue && !value?.includes('{time}')) this.#add(change, cell, 'distinct');
    }
  }

  #measureUpdate(change: StoredChange): void {
    const before = listCells(change.before);
    const after = listCells(change.after);
    for (const [name, cell] of new Map([...before, ...after])) {
      const earlier = before.get(name)?.value ?? null;
      const value = after.get(name)?.value ?? null;
      if (earlier !== value && !countsAttempts(cell.column)) this.#measureCell(change, { ...cell, value }, earlier);
    }
  }

  /**
   * Whether to read a number such as 1800000000 in this cell as a time. That holds unless the number has fallen, or
   * clean requests have shown that the cell is no clock. They may have shown nothing: if they all ran within one second,
   * a time in whole seconds never changed.
   */
  #isClock(change: StoredChange, cell: Cell, earlier: string | null = null): boolean {
    const hasFallen = Number(cell.value) < Number(earlier);
    return !hasFallen && this.#rules.clocks.get(toClockId(toTableId(change), cell)) !== false;
  }

  /** Measures a cell of an existing row, whose value has changed from `earlier`. */
  #measureCell(change: StoredChange, cell: Cell, earlier: string | null): void {
    const isClock = this.#isClock(change, cell, earlier);
    const time = parseTime(cell.value, isClock);
    const earlierTime = parseTime(earlier, isClock);
    if (time !== null && earlierTime !== null) {
      const seconds = Math.round(time - earlierTime);
      const isMeasured = isClock ? seconds >= minPostponedSeconds : seconds !== 0;
      if (isMeasured) this.#add(change, cell, seconds > 0 ? 'postponed' : 'down', { amount: Math.abs(seconds) });
      return;
    }
    // A cell such as `last_seen` has got its first time, which is ignored like its later ones.
    if (time !== null && isActivityColumn(cell.column + cell.field)) return;

    const value = cell.value && generalize(cell.value, this.#id, isClock);
    // A row that has changed twice counts once. Rows without a primary key cannot be recognised, so each change counts.
    if (change.key === null || this.#isFirst(toRowId(change), cell.column, cell.field)) {
      this.#add(change, cell, 'updated');
      this.#add(change, cell, 'set', { value });
      if (this.#addedKeys.has(cell.value)) this.#add(change, cell, 'linked');
    }
    if (earlier === null || cell.value === null) return;
    const generalizeButKeepId = (text: string): string => generalize(text, undefined, isClock);
    this.#measureSteps(change, cell, generalizeButKeepId(earlier), generalizeButKeepId(cell.value));
  }

  #measureSteps(change: StoredChange, cell: Cell, before: string, after: string): void {
    const steps = listSteps(before, after);
    const growth = after.length - before.length;
    if (steps === null && growth > 0) this.#add(change, cell, 'grown', { amount: growth });
    for (const step of steps ?? [])
      if (step !== 0) this.#add(change, cell, step > 0 ? 'up' : 'down', { amount: Math.abs(step) });
  }

  /** Returns true only the first time that it gets these parts. */
  #isFirst(...parts: readonly (string | null)[]): boolean {
    const { size } = this.#counted;
    return this.#counted.add(JSON.stringify(parts)).size > size;
  }

  /** Adds `amount` to a measure. `place` is null for a quantity that counts whole rows. */
  #add(change: StoredChange, place: Cell | null, quantity: Quantity, { amount = 1, value = null }: Part = {}): void {
    const { server, system, table } = change;
    const row = place !== null && this.#rules.fixedRows.has(toRowId(change)) ? toRowId(change) : toTableId(change);
    const field = generalizeField(place?.field ?? '', this.#id);
    const column = place?.column ?? null;
    const cell = [row, column, field].join('\0');
    const id = toMeasureId(cell, quantity, value);
    const sum = round(amount + (this.measures.get(id)?.amount ?? 0));
    this.measures.set(id, { server, system, table, column, cell, quantity, value, amount: sum });
  }
}

/** `changes` are net changes (net-change.ts). `id` is the unique value that the request carried. */
export const measureChanges = (
  changes: readonly StoredChange[],
  id: string | undefined,
  rules: MeasureRules,
): Measures => new Measurement(changes, id, rules).measures;
