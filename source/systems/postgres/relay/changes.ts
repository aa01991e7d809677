/** Reads from an SQL command which tables it changes, and how. What it cannot tell is `opaque`. */
import { type Change, type ChangeAction, computedValue, timeValue } from '../../kit/relay/effects.ts';
import { classifyAssignment } from './assignments.ts';
import { flatten, isName, isSyntax, readClause, readQualifiedName, splitAt, type Terms } from './sql-terms.ts';

export type SqlContext = {
  readonly parameters: readonly string[];
  /** Whether a name before a bracket is known to change no table: a keyword, a type, or such a function. */
  readonly isHarmless: (name: string) => boolean;
};

const writingVerbs = ['insert', 'update', 'delete', 'merge'];
const clocks = /^(now|current_(timestamp|date|time)|localtime(stamp)?|(clock|statement|transaction)_timestamp)$/;
const generators = /^(default|nextval|random|gen_random_\w+|uuid_generate_v[14]\w*|uuidv[47])$/;
/** Optimistic locking counts the updates of a row, so its column differs after any harmless repetition. */
const lockColumn = /^(lock_?|row_?)?version$/i;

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

/** The command tag counts only the rows of the main command (PostgreSQL manual, "Data-Modifying Statements in WITH"). */
function readWith(terms: Terms, context: SqlContext): readonly Change[] {
  const mainAt = terms.findIndex((term) => isSyntax(term, 'select', 'values', 'table', ...writingVerbs));
  const queries = mainAt < 0 ? terms : terms.slice(0, mainAt);
  const nested = queries.flatMap(({ content }) => readChanges(content, context));
  const hidden = nested.map((change): Change => ({ ...change, action: 'opaque', isCounted: false }));
  const main = readChanges(terms.slice(queries.length), context);
  return [...hidden, ...main.map((change) => applyChoice(change, queries))];
}

/** Lists the functions that may write. */
function listCalls(terms: Terms, context: SqlContext): readonly string[] {
  const names: string[] = [];
  for (const [index, term] of terms.entries()) {
    if (term.kind !== 'group') continue;
    const name = terms[index - 1];
    const before = terms[index - 2];
    const isAlias = before?.kind === 'group' || isSyntax(before, 'as', 'with', 'recursive', 'ordinality', ':');
    if (name !== undefined && isName(name) && term.text === '(' && !isAlias) names.push(name.text);
    names.push(...listCalls(term.content, context));
  }
  return [...new Set(names)].filter((name) => !context.isHarmless(name));
}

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
  return values.map((value) => value.replace(/^--(?=\d)/, ''));
}

const listNames = (terms: Terms = []): string[] => terms.filter(isName).map(({ text }) => text);
const listAssignedColumns = (assignment: Terms): string[] => listNames(flatten(assignment.slice(0, 1)));

function readAssignments(terms: Terms, context: SqlContext): Pick<Change, 'action' | 'columns' | 'values'> {
  const all = splitAt(readClause(terms, 'set', ['from', 'where', 'returning']), ',');
  const withoutLock = all.filter(([column]) => !lockColumn.test(column?.text ?? ''));
  const assignments = withoutLock.length > 0 ? withoutLock : all;
  const columns = assignments.flatMap(listAssignedColumns);
  const actions = new Set<ChangeAction>();
  const values: string[] = [];
  for (const assignment of assignments) {
    const names = listAssignedColumns(assignment);
    const otherColumns = columns.filter((column) => !names.includes(column));
    const expression = readClause(assignment, '=');
    const mayWrite = listCalls(expression, context).length > 0;
    actions.add(mayWrite ? 'opaque' : classifyAssignment(names, expression, otherColumns));
    values.push(...listValues(expression, context));
  }
  const action = (['adjust', 'opaque'] as const).find((candidate) => actions.has(candidate)) ?? 'set';
  return { action, columns, values };
}

/**
 * A query that chooses the rows, as in "the first free coupon", finds others in a second run if it reads what the UPDATE
 * sets. With LIMIT alone, it may.
 */
function applyChoice(update: Change, choice: Terms): Change {
  const query = readClause(flatten(choice), 'select');
  if (update.action !== 'set' || update.verb !== 'UPDATE') return update;
  const isLimited = query.some((term) => isSyntax(term, 'limit', 'fetch', 'min', 'max'));
  const filtersByColumn = readClause(query, 'where').some((term) => isName(term) && update.columns.includes(term.text));
  if (isLimited && filtersByColumn) return { ...update, action: 'adjust' };
  return isLimited || filtersByColumn ? { ...update, action: 'opaque' } : update;
}

function readUpdate(terms: Terms, context: SqlContext): Change {
  const conditions = splitAt(readClause(terms, 'where', ['returning']), 'and');
  const selecting = conditions.filter((condition) => !condition.some(({ text }) => lockColumn.test(text)));
  const choice = [...readClause(terms, 'from', ['where']), ...selecting.flat()];
  const update = {
    ...createChange('set', 'update', readQualifiedName(terms.slice(1))),
    ...readAssignments(terms, context),
    selector: listValues(choice, context),
  };
  return applyChoice(update, choice);
}

function readInsert(terms: Terms, context: SqlContext): Change {
  const source = readClause(terms, 'into', ['conflict', 'returning']);
  const insert = { ...createChange('add', 'insert', readQualifiedName(source)), values: listValues(source, context) };
  const conflict = readClause(terms, 'conflict');
  if (!conflict.some((term) => isSyntax(term, 'update'))) return insert;

  // The tag of an upsert does not say whether it inserted or updated, so the row is told by its key.
  const table = readClause(terms, 'into', ['values', 'select']);
  const columns = listNames(table.find(({ kind }) => kind === 'group')?.content);
  const firstRow = splitAt(readClause(source, 'values')[0]?.content ?? [], ',');
  const keyColumns = listNames(conflict[0]?.content);
  const givenKey = keyColumns.flatMap((name) => firstRow[columns.indexOf(name)] ?? []);
  // Without a list of columns, the first is taken for the key.
  const key = columns.length === 0 ? (firstRow[0] ?? []) : givenKey;
  // A key that the server generates never conflicts.
  if (flatten(key).some(({ kind, text }) => kind === 'word' && generators.test(text))) return insert;
  const isKeyOmitted =
    columns.length > 0 &&
    keyColumns.length > 0 &&
    !flatten(conflict.slice(0, 1)).some(({ text }) => columns.includes(text));
  if (isKeyOmitted) return { ...insert, action: 'opaque' };

  const assignments = readAssignments(conflict, context);
  const selector = key.length > 0 ? listValues(key, context) : insert.values.slice(0, 1);
  return { ...insert, ...assignments, selector, values: [...insert.values, ...assignments.values] };
}
