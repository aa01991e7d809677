/**
 * Learns the *profile* of a request from clean requests (its *samples*): the writes that it makes and, for each table,
 * the range of each measure (see measure.ts). That shows which values are constant, which move by a step, and which are
 * new each time (*fresh*). Trials are compared with the profile.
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
  readonly writes: readonly ExpectedWrite[];
  /** By `toTableId`. */
  readonly tables: ReadonlyMap<string, TableProfile>;
  readonly samples: readonly ObservedRequest[];
  /** The patterns of the tables and keys whose differences the user has accepted. */
  readonly accepted: readonly string[];
};

/** Measures of these quantities are kept even if their amounts vary between clean requests. */
const variableQuantities: readonly Quantity[] = ['added', 'removed', 'updated', 'up', 'down', 'grown'];
/** Matches a generated value, such as a token. A shorter value that varies may be a state that each run advances. */
const tokenPattern = /\{(id|uuid|time)\}|(?=.*\d).{8}|.{16}/s;

export const isConstant = ({ min, max }: ExpectedMeasure): boolean => min === max;

/** Each request postpones the time, though by a varying period, as a month is. */
const isVaryingExtension = (measure: ExpectedMeasure): boolean =>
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

/** Tells what a table or a Redis key is for, from its name and from one of its changes. */
export function findTablePurpose(
  change: StoredChange,
  id: string | undefined,
  { accepted, clocks }: Pick<Profile, 'accepted' | 'clocks'>,
) {
  const { table, exactKey, ttlMs, isElement, after } = change;
  const steps = measureChanges([change], id, { fixedRows: new Set(), clocks });
  const isNumber = /^-?\d+$/.test(after?.[keyValueColumn] ?? '');
  const addsUp = [...steps.values()].some(({ quantity }) => quantity === 'up');
  const isExpiringCopy = ttlMs != null && (!(addsUp || isElement) || ttlMs <= maxRateWindowMs);
  const object = { name: table, exactKey: exactKey && hideId(exactKey, id) };
  return findPurposeByName(object, accepted, { isExpiringCopy, isCounter: isNumber && !isElement });
}

/** Finds the rows that every clean request updates, such as a shared counter. That takes at least two requests. */
function findFixedRows(requests: readonly (readonly StoredChange[])[]): ReadonlySet<string> {
  const updated = requests.map((changes) => changes.filter(({ key, before, after }) => key && before && after));
  const [first, ...others] = updated.map((changes) => new Set(changes.map(toRowId))).filter(({ size }) => size > 0);
  return new Set(others.length === 0 ? [] : [...(first ?? [])].filter((row) => others.every((rows) => rows.has(row))));
}

/** Whether a second run of the write would either show in this cell, or do no harm. */
function isCellExact(measures: readonly ExpectedMeasure[]): boolean {
  const select = (...wanted: Quantity[]) => measures.filter(({ quantity }) => wanted.includes(quantity));
  if (!select('added', 'removed', 'updated').every(isConstant) || measures.some(isVaryingExtension)) return false;
  // The cell always gets the same value, or the key of a new row.
  if (select('set').every(isConstant) || select('linked').some(isConstant)) return true;
  const steps = [...select('up', 'down'), ...select('grown').filter(({ min }) => min > 0)];
  if (steps.length > 0) return steps.every(isConstant);
  // The value varies without a step, which is safe only for a switch or a generated value.
  return select('set').every(({ value }) => value === 'true' || value === 'false' || tokenPattern.test(value ?? ''));
}

/** `samples` are the requests that could read the table. */
function learnTable(tableId: string, purpose: WritePurpose, samples: readonly Measures[]): TableProfile {
  const all = new Map<string, ExpectedMeasure>();
  for (const [id, measure] of samples.flatMap((sample) => [...sample])) {
    if (toTableId(measure) !== tableId || all.has(id)) continue;
    const seen = samples.map((sample) => sample.get(id)?.amount ?? 0);
    all.set(id, { ...measure, min: Math.min(...seen), max: Math.max(...seen) });
  }

  // One request does not tell which values differ between any two.
  const isKept = (measure: ExpectedMeasure): boolean =>
    variableQuantities.includes(measure.quantity) ||
    isVaryingExtension(measure) ||
    (isConstant(measure) && (samples.length > 1 || measure.quantity === 'linked'));
  const measures = new Map([...all].filter(([, measure]) => isKept(measure)));
  const fresh = [...all.values()].filter((measure) => measure.quantity === 'initial' && !isKept(measure));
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

/** One run of a write shows only the tables that changed then, and none if its reading failed, so all runs count. */
function addTablesOfAllRuns(write: ExpectedWrite, runs: ReadonlyMap<string, TracedStatement[]>): ExpectedWrite {
  const { statement } = write.example;
  const tables = new Set(runs.get(toStatementKey(statement))?.flatMap((run) => run.tables ?? []));
  return { ...write, example: { ...write.example, statement: { ...statement, tables: [...tables] } } };
}

/** `knownClocks` take precedence over what these samples show. */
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
