/**
 * Decides whether a statement that ran twice had the same effect twice, or two different effects. Two runs of
 * `INSERT INTO messages` are a duplicate if both store the receipt, but not if one stores a warning about the retry.
 * *Usual* values are those that all clean requests had. The code is pure.
 *
 * In a finding, `expected` is the write of clean requests, and `matching.runs` has this request's executions of it.
 * A write's `action` is `add` for an INSERT, and `set` for one that overwrites a value, as `SET n = 1` does.
 */
import type { StatementFinding } from '../trace/compare.ts';
import { hasUsualValues, type Matching } from '../trace/match.ts';
import { listAllValues } from '../trace/stored.ts';
import { idValue, isShortened, listSteps } from '../trace/values.ts';
import type { Deviation } from './deviations.ts';
import type { Measure, Measures } from './measure.ts';
import { isConstant, type TableProfile } from './profile.ts';

/**
 * Whether a repeated write had its usual effect again. A second run is not always a copy: one statement may store the
 * work, and also a warning or a failed attempt.
 */
export function repeatsEffect({ difference, write, expected }: StatementFinding, matching: Matching): boolean {
  if (difference.kind !== 'repeated' || expected === undefined) return false;
  const runs = matching.runs.get(expected) ?? [];
  if (write.action === 'add') return runs.filter((run) => hasUsualValues(run, expected)).length > 1;
  const [first] = runs;
  if (write.action !== 'set' || first === undefined) return true;

  // The first run must have had the usual effect, or the second cannot have had it again.
  if (!hasUsualValues(first, expected)) return false;
  // If the statements alone left the weight unknown, the runs count as copies only if nothing but numbers differs.
  const differOnlyInNumbers = runs.every(({ values }) => listSteps(first.values.join(), values.join()) !== null);
  return difference.weight !== 'unknown' || differOnlyInNumbers;
}

/** Whether a repetition adds the usual row again. An upsert does so only under another key, which is among its values. */
export function addsAgain(finding: StatementFinding, matching: Matching): boolean {
  const { difference, write, expected } = finding;
  if (write.action !== 'set') return repeatsEffect(finding, matching);
  if (difference.kind !== 'repeated' || expected === undefined || write.verb === 'UPDATE') return false;
  const usual = matching.runs.get(expected)?.filter((run) => hasUsualValues(run, expected)) ?? [];
  return new Set(usual.map((run) => listAllValues(run).join())).size > 1;
}

/**
 * Whether a rewritten Redis key may only be a queue's record of a failed attempt. A finding of damage rules that out,
 * unless it arose only because the value, such as one with a stack trace, was too long to compare.
 */
export function mayRecordAttempt({ difference, write, expected }: StatementFinding, matching: Matching): boolean {
  // Only a write to Redis has an `exactKey`.
  if (write.action !== 'set' || write.exactKey === undefined) return false;
  const runs = (expected && matching.runs.get(expected)) ?? [];
  return difference.weight !== 'damage' || runs.some(({ values }) => values.some(isShortened));
}

/** Reduces a value to its form without numbers, because a copy may have the next number, such as a position in a list. */
const toKind = ({ value }: Pick<Measure, 'value'>): string | undefined => value?.replace(/-?\d[\d.]*/g, '0');

/**
 * Whether the surplus rows are of another kind: they lack a value that marks each row of a clean request, as when those
 * all have `type = 'receipt'` and the extra row has 'warning'. A value with the request's id marks no kind, because an
 * application may alter it to make a copy unique.
 *
 * The request has added `deviation.amount` rows, and clean requests `deviation.max`. An `initial` measure counts the
 * added rows with one value in one `cell`, such as a column. `table` has the measures of clean requests, and `actual`
 * those of this request.
 */
export function addsOtherKind(deviation: Deviation, table: TableProfile | undefined, actual: Measures): boolean {
  if (deviation.quantity !== 'added' || deviation.amount <= deviation.max || !isConstant(deviation)) return false;
  const initial = [...(table?.measures.values() ?? [])].filter(({ quantity }) => quantity === 'initial');
  return [...Map.groupBy(initial, ({ cell }) => cell)].some(([cell, usual]) => {
    const marksEachRow = usual.reduce((sum, { min }) => sum + min, 0) === deviation.max;
    if (!marksEachRow || usual.some(({ value }) => value?.includes(idValue))) return false;
    const kinds = new Set(usual.map(toKind));
    const values = [...actual.values()].filter((measure) => measure.cell === cell && measure.quantity === 'initial');
    const ofUsualKind = values.filter((measure) => kinds.has(toKind(measure)));
    return ofUsualKind.reduce((sum, { amount }) => sum + amount, 0) <= deviation.max;
  });
}
