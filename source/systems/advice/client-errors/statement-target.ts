/** Guesses which tables a statement works on, without parsing it. A wrong guess is simply not found in the catalog. */
import { type SqlToken, tokenizeSql } from '../../../base/redact/sql-tokens.ts';
import type { FailedStatement, StatementTarget } from '../../contract/diagnosis/work.ts';

export const listTokens = (sql: string): readonly SqlToken[] =>
  tokenizeSql(sql).filter(({ kind }) => kind !== 'space' && kind !== 'comment');

/**
 * Returns the name that a token spells, as the catalog stores it: unquoted, or folded to lower case. Null if it is no
 * name.
 */
function toName(token: SqlToken | undefined): string | null {
  if (token?.kind === 'identifier') return token.text.slice(1, -1).replaceAll('""', '"');
  return token?.kind === 'word' ? token.text.toLowerCase() : null;
}

/** Tells from the words before a name whether it is a table, and what is done with it. */
function findOperation(first = '', second = ''): StatementTarget['operation'] | null {
  if (second === 'into') return first === 'insert' ? 'insert' : 'other';
  if (second === 'from') return first === 'delete' ? 'delete' : 'select';
  if (second === 'copy') return 'other';
  // In FOR UPDATE, DO UPDATE, FOR NO KEY UPDATE, ON UPDATE and THEN UPDATE, no table follows the word.
  return second === 'update' && !['for', 'do', 'key', 'on', 'then'].includes(first) ? 'update' : null;
}

/** Lists the tables that a statement names. The outermost comes first, because a subquery may never run. */
export function listTargets(sql: string, { withJoins = false } = {}): readonly StatementTarget[] {
  const tokens = listTokens(sql).filter(({ text }) => text.toLowerCase() !== 'only');
  const words = tokens.map(({ text }) => text.toLowerCase());
  // A WITH clause defines a name as in `recent AS (` or `recent AS [NOT] MATERIALIZED`. That name is no table.
  const isQueryName = (index: number): boolean =>
    words[index + 1] === 'as' && ['(', 'materialized', 'not'].includes(words[index + 2] ?? '');
  const queryNames = new Set(tokens.filter((_, index) => isQueryName(index)).map(toName));
  const targets: (StatementTarget & { readonly depth: number })[] = [];
  let depth = 0;
  for (const [index, token] of tokens.entries()) {
    if (token.text === '(') depth++;
    if (token.text === ')') depth--;
    const isJoined = withJoins && words[index - 1] === 'join';
    const operation = isJoined ? 'select' : findOperation(words[index - 2], words[index - 1]);
    const name = toName(token);
    // In `EXTRACT(field FROM column)`, FROM is followed by a column.
    const isInExtract = words[index - 4] === 'extract';
    if (operation === null || name === null || isInExtract) continue;

    if (words[index + 1] === '.') targets.push({ operation, schema: name, table: toName(tokens[index + 2]), depth });
    else if (operation !== 'select' || !queryNames.has(name))
      targets.push({ operation, schema: null, table: name, depth });
  }
  return targets.sort((a, b) => a.depth - b.depth).map(({ depth: _, ...target }) => target);
}

/** Returns the table that the error reports as missing, forbidden or lacking a column; null if it does not tell. */
export function findFaultyTable({ text, statement }: FailedStatement): string | null {
  const pattern =
    /^(?:relation "(?:\w+\.)?(\w+)" does not|permission denied for table (\w+)|column (\w+)\.\w+ does not)/;
  const [, missing, denied, qualifier] = pattern.exec(text) ?? [];
  const wanted = missing ?? denied ?? qualifier;
  if (wanted === undefined) return null;

  const tokens = listTokens(statement ?? '');
  const withoutSchemas = tokens.filter((token, index) => token.text !== '.' && tokens[index + 1]?.text !== '.');
  const names = withoutSchemas.map(toName).filter((name) => name !== 'as');
  const isTable = (index: number): boolean => names[index - 1] === 'from' || names[index - 1] === 'join';
  // An alias follows its table.
  return names.find((name, index) => isTable(index) && [name, names[index + 1]].includes(wanted)) ?? null;
}

/** Picks the table that an error is about: preferably one that it names, and a written one before one that is read. */
export function findStatementTarget({ text, statement, context = '' }: FailedStatement): StatementTarget {
  // If a function failed, its statement is in the error's context.
  const inner = /^SQL statement "(.*)/s.exec(context)?.[1] ?? '';
  const targets = [...listTargets(statement ?? ''), ...listTargets(inner)];
  const named = targets.filter(({ table }) => text.includes(`"${table}"`));
  const candidates = named.length > 0 ? named : targets;
  // A deferred constraint fails at COMMIT, so only the error names the table.
  const table = / on table "([^"]+)"/.exec(text)?.[1] ?? null;
  const target = candidates.find(({ operation }) => operation !== 'select') ?? candidates[0];
  if (target === undefined) return { operation: 'other', schema: null, table };

  // A query may join several tables, and the error may be about any of them.
  const faulty = target.operation === 'select' ? findFaultyTable({ text, statement }) : null;
  if (faulty === null) return target;
  return listTargets(statement ?? '', { withJoins: true }).find((joined) => joined.table === faulty) ?? target;
}

/** Returns the first token of each item of the list whose parenthesis is at `start`. */
function readList(tokens: readonly SqlToken[], start: number): readonly (SqlToken | undefined)[] {
  const items = [];
  let depth = 0;
  for (let index = start; index < tokens.length; index++) {
    const text = tokens[index]?.text;
    if (text === '(' || text === '[') depth++;
    if (text === ')' || text === ']') depth--;
    if (depth === 0) break;
    if (index === start || (text === ',' && depth === 1)) items.push(tokens[index + 1]);
  }
  return items;
}

/** Whether an INSERT leaves a column to its default. `columns` are all of the table's, in order. */
export function isLeftToDefault(sql: string, column: string, columns: readonly string[]): boolean {
  const tokens = listTokens(sql);
  const words = tokens.map(({ text }) => text.toLowerCase());
  const insertAt = words.indexOf('insert');
  const sourceAt = words.findIndex((word, index) => index > insertAt && ['values', 'select'].includes(word));
  if (insertAt < 0 || sourceAt < 0) return false;

  // Without a list of columns before VALUES or SELECT, the statement fills the table's columns in order.
  const listAt = words.indexOf('(', insertAt);
  const listed = listAt >= 0 && listAt < sourceAt ? readList(tokens, listAt).map(toName) : columns;
  if (!listed.includes(column)) return true;
  if (words[sourceAt] === 'select') return false;
  const value = readList(tokens, sourceAt + 1)[listed.indexOf(column)];
  return value === undefined || /^(?:default|nextval)$/i.test(value.text);
}

/** Whether the statement certainly uses a single table: its FROM clause has no list, subquery or join. */
export function hasOneTable(statement: string): boolean {
  // A table named "order" does not end the clause: it keeps its quotes, or else follows its schema and a dot.
  const words = listTokens(statement).map(({ text }) => text.toLowerCase());
  const rest = words.includes('from') ? words.slice(words.indexOf('from')) : [];
  const laterClauses = ['where', 'group', 'order', 'limit', 'returning'];
  const end = rest.findIndex((word, index) => laterClauses.includes(word) && rest[index - 1] !== '.');
  const fromClause = end < 0 ? rest : rest.slice(0, end);
  return listTargets(statement).length === 1 && !fromClause.some((word) => [',', '(', 'join', 'using'].includes(word));
}
