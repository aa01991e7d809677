/**
 * Learns what a request normally stores, so that trials can be compared with it. This *profile* comes from clean
 * requests (the *samples*), which met no fault. It has their writes and, for each table, the range of each measure.
 *
 * A *measure* is the amount of one quantity in one *cell*, which is a column or a field of a JSON column. measure.ts
 * lists all quantities. These are some that a statement yields:
 *
 *     INSERT INTO orders (state) VALUES ('new')   `added`: 1 row; `initial`: 1 new row has the value 'new'
 *     UPDATE orders SET state = 'paid'            `updated`: 1 row; `set`: 1 existing row got the value 'paid'
 *     UPDATE stock SET sold = sold + 2            `up`: 2, which is called a *step*
 *     UPDATE users SET notes = notes || 'abc'     `grown`: 3 characters, which is a step too
 *     UPDATE users SET last_order = 17            `linked`: 1 row, if the same request has added order 17
 *
 * A *fresh* value is new in each request, as a token is. A *clock* is a cell that follows the time, as `updated_at` does.
 */
import { keyValueColumn } from '../../systems/contract/relay/rows.ts';
import { type ExpectedWrite, learnWrites } from '../trace/expected.ts';
import { findPurposeByName, isActivityColumn, maxRateWindowMs, type WritePurpose } from '../trace/purpose.ts';
import { type TracedStatement, toStatementKey } from '../trace/types.ts';
import { hideId } from '../trace/values.ts';
import { type Clocks, learnClocks } from './clocks.ts';
import { type Measure, type MeasureRules, type Measures, measureChanges, type Quantity, toRowId } from './measure.ts';
import { listNetChanges } from './net-change.ts';
import { allTables, type ObservedRequest, type StoredChange, toTableId } from './types.ts';

/** A measure with the lowest and the highest amount that a clean request had. */
export type ExpectedMeasure = Omit<Measure, 'amount'> & { readonly min: number; readonly max: number };

export type TableProfile = {
  readonly purpose: WritePurpose;
  /** By `toMeasureId`. The measures of fresh values are left out. */
  readonly measures: ReadonlyMap<string, ExpectedMeasure>;
  /** Every clean request leaves a net change here. */
  readonly isAlwaysChanged: boolean;
  /** The table's numbers of rows and its steps are constant, so any second effect of a write would show. */
  readonly isExact: boolean;
  /** The columns whose steps vary. */
  readonly inexactColumns: readonly string[];
  /** The columns of added rows whose values differ between requests. */
  readonly freshColumns: ReadonlySet<string | null>;
};

export type Profile = MeasureRules & {
  /** One entry for each run of a write in a clean request; see `countUsualRuns`. */
  readonly writes: readonly ExpectedWrite[];
  /** By `toTableId`. */
  readonly tables: ReadonlyMap<string, TableProfile>;
  readonly samples: readonly ObservedRequest[];
  /** The patterns of the tables and keys whose differences the user has accepted. */
  readonly accepted: readonly string[];
};

/** Counts of rows, and steps. For these, even a range such as "2 to 5 rows added" is worth comparing with a trial. */
const rangeQuantities: readonly Quantity[] = ['added', 'removed', 'updated', 'up', 'down', 'grown'];
/**
 * Matches a value that looks generated: it has a hidden id or time, 8 characters or more with a digit, or 16 or more of
 * any kind. A shorter value that varies, such as 'silver' and then 'gold', may be a state that each run advances.
 */
const tokenPattern = /\{(id|uuid|time)\}|(?=.*\d).{8}|.{16}/s;

export const isConstant = ({ min, max }: ExpectedMeasure): boolean => min === max;

/**
 * Whether each request moves the date in this cell forward, but not always equally far. For example,
 * `SET paid_until = paid_until + interval '1 month'` adds 28 to 31 days. A column such as `last_seen` does not count.
 */
const isPostponedUnevenly = (measure: ExpectedMeasure): boolean =>
  measure.quantity === 'postponed' &&
  measure.min > 0 &&
  !isConstant(measure) &&
  !isActivityColumn(measure.column ?? '');

/** Whether the request's changes to this table are known. */
export function hasRead({ rows }: ObservedRequest, tableId: string): boolean {
  const isUnread = rows?.unread.some((unread) =>
    unread.table === allTables ? tableId.startsWith(`${unread.server} `) : toTableId(unread) === tableId,
  );
  return isUnread === false;
}

/** Tells what a table or a Redis key is for, from its name and from one of its changes. `id` is that of the request. */
export function findTablePurpose(
  change: StoredChange,
  id: string | undefined,
  { accepted, clocks }: Pick<Profile, 'accepted' | 'clocks'>,
) {
  const { table, exactKey, ttlMs, isElement, after } = change;
  // `fixedRows` says which rows to measure apart from the others, which makes no difference for a single change.
  const measures = measureChanges([change], id, { fixedRows: new Set(), clocks });
  const isNumber = /^-?\d+$/.test(after?.[keyValueColumn] ?? '');
  const hasIncreased = [...measures.values()].some(({ quantity }) => quantity === 'up');
  // A Redis key that expires is taken for a cached copy of other data. One that accumulates, as a counter or a cart's
  // list does, is data of its own, unless it expires as soon as a rate limit would.
  const accumulates = hasIncreased || isElement;
  const isExpiringCopy = ttlMs != null && (!accumulates || ttlMs <= maxRateWindowMs);
  // For Redis, `table` is the key without its ids, and `exactKey` is the whole key. A table has no `exactKey`.
  const object = { name: table, exactKey: exactKey && hideId(exactKey, id) };
  return findPurposeByName(object, accepted, { isExpiringCopy, isCounter: isNumber && !isElement });
}

/** Finds the rows that every clean request updates, such as a shared counter. That takes at least two requests. */
function findFixedRows(requests: readonly (readonly StoredChange[])[]): ReadonlySet<string> {
  const updated = requests.map((changes) => changes.filter(({ key, before, after }) => key && before && after));
  const [first, ...others] = updated.map((changes) => new Set(changes.map(toRowId))).filter(({ size }) => size > 0);
  return new Set(others.length === 0 ? [] : [...(first ?? [])].filter((row) => others.every((rows) => rows.has(row))));
}

/**
 * These values may vary without hiding a second run. That run either leaves a boolean as it is, or toggles it back, which
 * shows as a missing update. It replaces a generated token with another one, which is as good as the first.
 */
const isBooleanOrToken = ({ value }: ExpectedMeasure): boolean =>
  value === 'true' || value === 'false' || tokenPattern.test(value ?? '');

/**
 * Whether a second run of the write would either show in this cell, or do no harm. `measures` are those of the cell. If
 * `sold` always rises by 1, a rise of 2 shows the second run. If it rises by 1 to 3, the second run can hide.
 */
function isCellExact(measures: readonly ExpectedMeasure[]): boolean {
  const select = (...wanted: Quantity[]) => measures.filter(({ quantity }) => wanted.includes(quantity));
  const hasVaryingRowCount = select('added', 'removed', 'updated').some((measure) => !isConstant(measure));
  if (hasVaryingRowCount || measures.some(isPostponedUnevenly)) return false;

  // measure.ts yields a `set` for every updated cell, also beside a step, unless the cell holds a time. So a cell without
  // one is a time, or is only part of added or removed rows, and the check above is all that applies to it.
  const values = select('set');
  if (values.length === 0) return true;
  // The cell always gets the same value (`state = 'paid'`), or the key of a new row, so a second run adds nothing to it.
  if (values.every(isConstant) || select('linked').some(isConstant)) return true;

  const steps = [...select('up', 'down'), ...select('grown').filter(({ min }) => min > 0)];
  if (steps.length > 0) return steps.every(isConstant);
  return values.every(isBooleanOrToken);
}

/** `samples` has the measures of each clean request for which the table could be read. */
function learnTable(tableId: string, purpose: WritePurpose, samples: readonly Measures[]): TableProfile {
  const all = new Map<string, ExpectedMeasure>();
  for (const [id, measure] of samples.flatMap((sample) => [...sample])) {
    if (toTableId(measure) !== tableId || all.has(id)) continue;
    const seen = samples.map((sample) => sample.get(id)?.amount ?? 0);
    all.set(id, { ...measure, min: Math.min(...seen), max: Math.max(...seen) });
  }

  // Trials are compared only with what clean requests predict. "1 new row has the token 'x7f3'" holds for one sample and
  // not for the next, so such a measure must be constant. A single sample cannot show that, since all its measures are
  // constant. `linked` needs no second sample, because it names no value.
  const isPredictable = (measure: ExpectedMeasure): boolean =>
    rangeQuantities.includes(measure.quantity) ||
    isPostponedUnevenly(measure) ||
    (isConstant(measure) && (samples.length > 1 || measure.quantity === 'linked'));
  const measures = new Map([...all].filter(([, measure]) => isPredictable(measure)));
  const fresh = [...all.values()].filter((measure) => measure.quantity === 'initial' && !isPredictable(measure));
  const inexact = [...Map.groupBy(all.values(), ({ cell }) => cell).values()].filter((cell) => !isCellExact(cell));
  return {
    purpose,
    measures,
    isAlwaysChanged: [...measures.values()].some(({ min }) => min > 0),
    isExact: inexact.length === 0,
    inexactColumns: inexact.flatMap(([measure]) => measure?.column ?? []),
    freshColumns: new Set(fresh.map(({ column }) => column)),
  };
}

/**
 * Gives the write's example the tables that any run of its statement has reached. One run lists only the tables that
 * changed that time, and none if the rows could not be read.
 */
function addTablesOfAllRuns(write: ExpectedWrite, runs: ReadonlyMap<string, TracedStatement[]>): ExpectedWrite {
  const { statement } = write.example;
  const tables = new Set(runs.get(toStatementKey(statement))?.flatMap((run) => run.tables ?? []));
  return { ...write, example: { ...write.example, statement: { ...statement, tables: [...tables] } } };
}

/** `knownClocks` says which cells are clocks, as learned earlier. It takes precedence over what these samples show. */
export function learnProfile(
  samples: readonly ObservedRequest[],
  accepted: readonly string[] = [],
  knownClocks: Clocks = new Map(),
): Profile {
  const netChanges = samples.map(({ rows }) => listNetChanges(rows?.changes ?? []));
  const fixedRows = findFixedRows(netChanges);
  const clocks = new Map([...learnClocks(netChanges), ...knownClocks]);
  const measured = samples.map((sample, index) => ({
    sample,
    measures: measureChanges(netChanges[index] ?? [], sample.id, { fixedRows, clocks }),
  }));

  const purposes = new Map<string, WritePurpose>();
  for (const { id, rows } of samples) {
    for (const change of rows?.changes ?? []) {
      // A table holds data if any one of its changes says so.
      if (purposes.get(toTableId(change)) !== 'data')
        purposes.set(toTableId(change), findTablePurpose(change, id, { accepted, clocks }));
    }
  }

  const tables = new Map<string, TableProfile>();
  for (const [tableId, purpose] of purposes) {
    const readers = measured.filter(({ sample }) => hasRead(sample, tableId)).map(({ measures }) => measures);
    if (readers.length > 0) tables.set(tableId, learnTable(tableId, purpose, readers));
  }
  const runs = Map.groupBy(
    samples.flatMap(({ statements }) => statements),
    toStatementKey,
  );
  const writes = learnWrites(samples, accepted, purposes).map((write) => addTablesOfAllRuns(write, runs));
  return { writes, tables, fixedRows, clocks, samples, accepted };
}
