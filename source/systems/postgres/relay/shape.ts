import { redactSql } from '../../../base/redact/sql.ts';
import { type SqlToken, tokenizeSql } from '../../../base/redact/sql-tokens.ts';

/** Libraries make up a new name for each savepoint, cursor and prepared statement. */
const generatedName = /^(savepoint|release|rollback to|deallocate|declare|fetch|close) .*/i;

function hideValue({ kind, text }: SqlToken): string {
  if (kind === 'space' || kind === 'comment') return ' ';
  const isValue = kind === 'string' || kind === 'number' || kind === 'parameter' || /^(true|false)$/i.test(text);
  return isValue ? '?' : text;
}

/** Returns the statement without its values. The ids of trials depend on this text. */
export function toSqlShape(sql: string): { readonly text: string } {
  const withoutValues = tokenizeSql(sql).map(hideValue).join('').replace(/ +/g, ' ').trim();
  // The length of a list may depend on the data.
  const withoutLists = withoutValues.replace(/-?\?(?: ?, ?-?\?)*/g, '?').replace(/\(\?\)(?: ?, ?\(\?\))+/g, '(?)');
  const text = redactSql(withoutLists.replace(generatedName, '$1 ?').replace(/ ?;$/, '')) || '(empty query)';
  return { text };
}
