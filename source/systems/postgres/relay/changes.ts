/**
 * Reads from an SQL command which tables it changes, and what a second run would do, because a rehearsal must know
 * whether an application's retry does harm. A second run may `add` another row (INSERT), `adjust` a value again
 * (`SET n = n + 1`), `set` the same value (`SET n = 1`) or `remove` rows. `opaque` means that the SQL does not tell.
 * A *term* is a token, or a pair of brackets with its content (a `group`). A change `isCounted` if the command tag, such
 * as `UPDATE 3`, counts its rows, and its `selector` has the values that choose those rows.
 */
import { type Change, type ChangeAction, computedValue, timeValue } from '../../contract/relay/effects.ts';
import { removeSchema } from '../../contract/relay/rows.ts';
import { classifyAssignment } from './assignments.ts';
import { flatten, isName, isSyntax, readClause, readQualifiedName, splitAt, type Terms } from './sql-terms.ts';

export type SqlContext = {
  readonly parameters: readonly string[];
  /** Whether a name before a bracket is known to change no table: a keyword, a type, or such a function. */
  readonly isHarmless: (name: string) => boolean;
};

const writingVerbs = ['insert', 'update', 'delete', 'merge'];
const clocks = /^(now|current_(timestamp|date|time)|localtime(stamp)?|(clock|statement|transaction)_timestamp)$/;
const generators = /^(nextval|random|gen_random_\w+|uuid_generate_v[14]\w*|uuidv[47])$/;
/** Optimistic locking counts the updates of a row, so its column differs after any harmless repetition. */
const versionColumn = /^(lock_?|row_?)?version$/i;

export function createChange(action: ChangeAction, verb: string, target: string): Change {
  const isCounted = action !== 'opaque';
  return { action, verb: verb.toUpperCase(), target, columns: [], selector: [], values: [], isCounted };
}

export function readChanges(terms: Terms, context: SqlContext): readonly Change[] {
  const verb = terms[0]?.text ?? '';
  const rest = terms.slice(1);
  switch (verb) {
    case 'insert':
      return [readInsert(terms, context)];
    case 'update':
      return [readUpdate(terms, context)];
    case 'delete': {
      const table = readQualifiedName(readClause(terms, 'from'));
      return [{ ...createChange('remove', verb, table), selector: listValues(rest, context) }];
    }
    case 'copy':
      return readClause(terms, 'from').length === 0 ? [] : [createChange('add', verb, readQualifiedName(rest))];
    case 'truncate':
      return [{ ...createChange('set', verb, readQualifiedName(rest)), isCounted: false }];
    case 'merge':
      return [{ ...createChange('opaque', verb, readQualifiedName(readClause(terms, 'into'))), isCounted: true }];
    case 'call':
    case 'execute':
    case 'do':
      return [createChange('opaque', verb, readQualifiedName(rest))];
    case 'with':
      return readWith(rest, context);
    case 'select':
    case 'values':
    case '(':
      return listCalls(terms, context).map((name) => createChange('opaque', 'select', name));
    default:
      return [];
  }
}

/**
 * Reads a command with WITH. The changes in its WITH queries are opaque, because the command tag counts only the rows
 * of the main command (PostgreSQL manual, "Data-Modifying Statements in WITH").
 */
function readWith(terms: Terms, context: SqlContext): readonly Change[] {
  const mainAt = terms.findIndex((term) => isSyntax(term, 'select', 'values', 'table', ...writingVerbs));
  const queries = mainAt < 0 ? terms : terms.slice(0, mainAt);
  const nested = queries.flatMap(({ content }) => readChanges(content, context));
  const hidden = nested.map((change): Change => ({ ...change, action: 'opaque', isCounted: false }));
  const main = readChanges(terms.slice(queries.length), context);
  return [...hidden, ...main.map((change) => reclassifyIfRowsAreQueried(change, queries))];
}

/** Lists the functions that may write. */
function listCalls(terms: Terms, context: SqlContext): readonly string[] {
  const names: string[] = [];
  for (const [index, term] of terms.entries()) {
    if (term.kind !== 'group') continue;
    const name = terms[index - 1];
    const before = terms[index - 2];
    // In `AS t(a, b)` or `::numeric(8, 2)`, the name before the bracket is no function.
    const isAlias = before?.kind === 'group' || isSyntax(before, 'as', 'with', 'recursive', 'ordinality', ':');
    if (name !== undefined && isName(name) && term.text === '(' && !isAlias) names.push(name.text);
    names.push(...listCalls(term.content, context));
  }
  return [...new Set(names)].filter((name) => !context.isHarmless(name));
}

/** Lists the constants and parameter values in order, each with its sign. Clocks and subqueries become placeholders. */
function listValues(terms: Terms, { parameters }: SqlContext): string[] {
  const values: string[] = [];
  let sign = '';
  for (const term of flatten(terms)) {
    const { kind, text } = term;
    if (kind === 'parameter') values.push(sign + (parameters[Number(text.slice(1)) - 1] ?? computedValue));
    else if (kind === 'string' || kind === 'number' || isSyntax(term, 'true', 'false', 'null'))
      values.push(sign + text);
    else if (kind === 'word' && clocks.test(text)) values.push(timeValue);
    else if (isSyntax(term, 'select')) values.push(computedValue);
    sign = isSyntax(term, '-') && sign === '' ? '-' : '';
  }
  // A minus before a negative parameter cancels its sign.
  return values.map((value) => value.replace(/^--(?=\d)/, ''));
}

const listNames = (terms: Terms = []): string[] => terms.filter(isName).map(({ text }) => text);
const listAssignedColumns = (assignment: Terms): string[] => listNames(flatten(assignment.slice(0, 1)));

/** Whether the expression has only constants, clocks and columns of an upsert's proposed row, perhaps with casts. */
function hasOnlyGivenValues(expression: Terms): boolean {
  return flatten(expression).every((term, index, terms) => {
    const isProposed =
      term.text === 'excluded' || (isSyntax(terms[index - 1], '.') && terms[index - 2]?.text === 'excluded');
    const isKeyword = isSyntax(term, 'true', 'false', 'null') || clocks.test(term.text);
    return !isName(term) || isProposed || isKeyword || isSyntax(terms[index - 1], ':');
  });
}

const listAssignments = (terms: Terms): readonly Terms[] =>
  splitAt(readClause(terms, 'set', ['from', 'where', 'returning']), ',');

/**
 * Matches `column = table.column`. An upsert uses that in place of DO NOTHING, which returns no row (PostgreSQL manual,
 * "INSERT").
 */
function keepsValue([column, _equals, table, dot, source, ...rest]: Terms): boolean {
  return isSyntax(dot, '.') && table?.text !== 'excluded' && source?.text === column?.text && rest.length === 0;
}

/**
 * Classifies a SET list as a whole: `adjust` wins over `opaque`, and that over `set`. A version column counts only if
 * it is alone, so `SET state = 'paid', version = version + 1` is a `set`.
 */
function readAssignments(
  all: readonly Terms[],
  context: SqlContext,
): Pick<Change, 'action' | 'columns' | 'adjusted' | 'values'> {
  const withoutVersion = all.filter(([column]) => !versionColumn.test(column?.text ?? ''));
  const columns = all.flatMap(listAssignedColumns);
  const actions = new Set<ChangeAction>();
  const adjusted: string[] = [];
  const values: string[] = [];
  for (const assignment of withoutVersion.length > 0 ? withoutVersion : all) {
    const names = listAssignedColumns(assignment);
    const otherColumns = columns.filter((column) => !names.includes(column));
    const expression = readClause(assignment, '=');
    const constants = listValues(expression, context);
    const mayWrite = listCalls(expression, context).length > 0;
    const effect = mayWrite ? 'opaque' : classifyAssignment(names, expression, otherColumns, constants);
    actions.add(effect);
    if (effect === 'adjust') adjusted.push(...names);
    values.push(...constants);
  }
  const action = (['adjust', 'opaque'] as const).find((candidate) => actions.has(candidate)) ?? 'set';
  return { action, columns, adjusted, values };
}

/**
 * Reclassifies an UPDATE whose rows a subquery chooses, as in "the first free coupon". If the subquery has a limit and
 * filters by a column that the UPDATE sets, a second run changes other rows (`adjust`). With only one of the two, it
 * may do so (`opaque`). So may an UPDATE whose `sources` (FROM or WITH) read the updated table, because they can pass
 * on its old values. This example is an `adjust`:
 *
 *     UPDATE coupons SET owner = 7 WHERE id = (SELECT id FROM coupons WHERE owner IS NULL LIMIT 1)
 */
function reclassifyIfRowsAreQueried(update: Change, sources: Terms, conditions: Terms = []): Change {
  if (update.action !== 'set') return update;
  const query = readClause(flatten([...sources, ...conditions]), 'select');
  const isLimited = query.some((term) => isSyntax(term, 'limit', 'fetch', 'min', 'max'));
  const filtersByColumn = listNames(readClause(query, 'where')).some((name) => update.columns.includes(name));
  if (isLimited && filtersByColumn) return { ...update, action: 'adjust' };
  const readsTarget = listNames(flatten(sources)).includes(removeSchema(update.target));
  return isLimited || filtersByColumn || readsTarget ? { ...update, action: 'opaque' } : update;
}

function readUpdate(terms: Terms, context: SqlContext): Change {
  const joined = readClause(terms, 'from', ['where']);
  const conditions = splitAt(readClause(terms, 'where', ['returning']), 'and');
  // The `AND version = 3` of an optimistic lock does not choose the row, and differs in a retry.
  const selecting = conditions.filter((condition) => !condition.some(({ text }) => versionColumn.test(text))).flat();
  const update = {
    ...createChange('set', 'update', readQualifiedName(terms.slice(1))),
    ...readAssignments(listAssignments(terms), context),
    selector: listValues([...joined, ...selecting], context),
  };
  return reclassifyIfRowsAreQueried(update, joined, selecting);
}

function readInsert(terms: Terms, context: SqlContext): Change {
  const source = readClause(terms, 'into', ['conflict', 'returning']);
  const insert = { ...createChange('add', 'insert', readQualifiedName(source)), values: listValues(source, context) };
  const conflict = readClause(terms, 'conflict');
  const isUpsert = conflict.some((term) => isSyntax(term, 'update'));
  if (!isUpsert) return insert;

  // The tag of an upsert does not say whether it inserted. A second run conflicts only if the statement gives the key.
  const table = readClause(terms, 'into', ['values', 'select']);
  const columns = listNames(table.find(({ kind }) => kind === 'group')?.content);
  const keyColumns = listNames(conflict[0]?.content);
  const rows = readClause(source, 'values', ['on']);
  // A key that the server generates never conflicts.
  if (hasGeneratedKey(rows, columns, keyColumns)) return insert;

  const givesKey = keyColumns.length > 0 && keyColumns.every((name) => columns.includes(name));
  const isConflictCertain = givesKey && rows.length > 0 && hasOnlyGivenValues(rows);
  const changing = listAssignments(conflict).filter((assignment) => !keepsValue(assignment));
  const assignments = readAssignments(changing, context);
  // With `DO UPDATE SET n = t.n + 1`, a second run changes data again whether it conflicts or not.
  const action = isConflictCertain || assignments.action === 'adjust' ? assignments.action : 'opaque';
  return { ...insert, ...assignments, action, values: [...insert.values, ...assignments.values] };
}

/** Whether the first row of a VALUES list takes its key from a function such as nextval. */
function hasGeneratedKey(rows: Terms, columns: readonly string[], keyColumns: readonly string[]): boolean {
  const firstRow = splitAt(rows[0]?.content ?? [], ',');
  // Without a list of columns, `id` is taken to be the first.
  const order = columns.length > 0 ? columns : ['id'];
  const key = flatten(keyColumns.flatMap((name) => firstRow[order.indexOf(name)] ?? []));
  return listNames(key).some((name) => generators.test(name));
}
