/**
 * Decides what a second run of `SET column = expression` does, and so whether an application's retry does harm. An
 * expression that uses the column's old value is harmless only in known forms.
 *
 *     n = 5, n = greatest(n, 5)    `set`: a second run changes nothing
 *     n = n + 1, n = NOT n         `adjust`: it changes the value again
 *     n = round_up(n)              `opaque`: the SQL does not tell
 *
 * A *term* is a token, or a pair of brackets with its content. Each symbol is a term, so `::` and `||` are two each.
 */
import type { ChangeAction } from '../../contract/relay/effects.ts';
import { flatten, isName, isSyntax, readClause, splitAt, type Terms } from './sql-terms.ts';

/** Operators and functions that change a value further each time, as in `n = n + 1`. */
const accumulators = ['+', '-', '*', '/', 'not', 'concat', 'array_append', 'array_prepend', 'array_cat'];
/** Functions that change nothing more when they are applied to their own result. */
const repeatableFunctions = ['coalesce', 'greatest', 'least', 'nullif', 'jsonb_set', 'array_remove', 'lower', 'upper'];

/** Whether the expression reads the old value of one of the columns. `excluded.n` of an upsert is a new value. */
function readsAny(columns: readonly string[], expression: Terms): boolean {
  return flatten(expression).some((term, index, terms) => {
    const isProposedRow = isSyntax(terms[index - 1], '.') && terms[index - 2]?.text === 'excluded';
    const isType = isSyntax(terms[index - 1], ':', 'as');
    return isName(term) && columns.includes(term.text) && !isProposedRow && !isType;
  });
}

/** Turns `n::int` into `n`, but leaves `n::int + 1` as it is. */
function removeCast(expression: Terms): Terms {
  const castAt = expression.findIndex((term) => isSyntax(term, ':'));
  const isOnlyType = expression.slice(castAt).every(({ kind, text }) => kind !== 'symbol' || text === ':');
  return castAt > 0 && isOnlyType ? expression.slice(0, castAt) : expression;
}

/** Whether the expression either keeps the old value of `columns`, or does not depend on it. */
function isRepeatable(columns: readonly string[], expression: Terms): boolean {
  if (!readsAny(columns, expression)) return true;
  const terms = removeCast(expression);
  const [first, second] = terms;
  const areRepeatable = (parts: readonly Terms[]): boolean => parts.every((part) => isRepeatable(columns, part));

  // Such as `n` or `orders.n`.
  const isBareColumn = terms.every((term, index) => (index % 2 === 0 ? isName(term) : isSyntax(term, '.')));
  if (isBareColumn) return true;
  // A single term that reads a column without being one is a pair of brackets.
  if (terms.length === 1) return areRepeatable(splitAt(first?.content ?? [], ','));
  if (terms.length === 2 && isSyntax(first, ...repeatableFunctions))
    return areRepeatable(splitAt(second?.content ?? [], ','));
  // In a subquery, the name is usually that of another table's column.
  if (isSyntax(first, 'select')) return !accumulates(flatten(terms));
  if (!isSyntax(first, 'case') || !isSyntax(terms.at(-1), 'end')) return false;

  // A CASE is repeatable if all its results are, and a second run takes the same branch.
  return splitAt(terms.slice(1, -1), 'when').every((branch) => {
    const [condition = []] = splitAt(branch, 'then');
    return !readsAny(columns, condition) && areRepeatable(splitAt(readClause(branch, 'then'), 'else'));
  });
}

const concatenates = (terms: Terms): boolean =>
  terms.some((term, index) => isSyntax(term, '|') && isSyntax(terms[index + 1], '|'));

function accumulates(terms: Terms): boolean {
  const calculates = terms.some((term, index) => {
    const selectsField = isSyntax(terms[index + 1], '>'); // the minus of `->`
    const isTestOrCount = isSyntax(terms[index - 1], 'is', 'count'); // the NOT of `IS NOT`, or the star of `count(*)`
    return isSyntax(term, ...accumulators) && !selectsField && !isTestOrCount;
  });
  return calculates || concatenates(terms);
}

/**
 * Returns `set` if a second run changes nothing, `adjust` if it changes the value again, and `opaque` if that is
 * unknown. `otherColumns` are assigned by the same command, so a second run reads their new values, as `a` does in
 * `SET a = b, b = 0`. `values` are the expression's constants.
 */
export function classifyAssignment(
  columns: readonly string[],
  expression: Terms,
  otherColumns: readonly string[],
  values: readonly string[],
): ChangeAction {
  const terms = flatten(expression);
  const hasSubquery = terms.some((term) => isSyntax(term, 'select'));
  if (isRepeatable(columns, expression)) {
    const readsOtherColumn = !hasSubquery && readsAny(otherColumns, expression);
    return readsOtherColumn ? 'opaque' : 'set';
  }
  if (hasSubquery || !accumulates(terms)) return 'opaque';

  // For jsonb, || merges into an object, and a minus removes a key (PostgreSQL manual, "JSON Functions and Operators").
  const mayBeObject =
    values.length === 0 ||
    values.some((value) => value.includes('{')) ||
    terms.some(({ text }) => /json|hstore/.test(text));
  const removesKey = terms.some((term, index) => isSyntax(term, '-') && terms[index + 1]?.kind === 'string');
  const mayMerge = concatenates(terms) && mayBeObject;
  return removesKey || mayMerge ? 'opaque' : 'adjust';
}
