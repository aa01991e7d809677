/**
 * pg_dump empties search_path and qualifies every name, except within functions, which constraints and indexes call during
 * the load. Only statements that may call one get a wider path. In a view, for example, it would bind `@>` to intarray's
 * operator instead of the built-in one.
 */
import type { DatabaseContents } from './dump-contents.ts';
import { quoteSqlLiteral } from './dump-statements.ts';

const emptyPathSql = "SELECT pg_catalog.set_config('search_path', '', false);";

function widenPathSql({ searchSchemas }: DatabaseContents): string {
  const configured = "NULLIF(pg_catalog.current_setting('search_path'), '')";
  const path = `pg_catalog.concat_ws(',', 'pg_catalog', ${configured}, ${quoteSqlLiteral(searchSchemas.join())})`;
  return `RESET search_path; SELECT pg_catalog.set_config('search_path', ${path}, false);`;
}

/** Returns a function that takes each line of SQL, and returns the SQL to put before it. */
export function createPathSwitch(): (text: string, contents: DatabaseContents) => string {
  // A path that an old or edited file has chosen is left alone.
  let path: 'chosen' | 'empty' | 'wide' = 'chosen';
  let isInStatement = false;

  return (text, contents) => {
    if (contents.searchSchemas.length === 0 || text === '' || text.startsWith('--')) return '';
    const isFirstLine = !isInStatement && /^[A-Z]/.test(text);
    isInStatement = !text.endsWith(';');
    if (/^(SET |SELECT pg_catalog\.set_config\(')search_path/i.test(text)) {
      path = text === emptyPathSql ? 'empty' : 'chosen';
      return '';
    }
    if (!isFirstLine || path === 'chosen') return '';

    const needed = /^(COPY|INSERT INTO|REFRESH) /.test(text) || contents.callers.has(text) ? 'wide' : 'empty';
    if (needed === path) return '';
    path = needed;
    return `${needed === 'wide' ? widenPathSql(contents) : emptyPathSql} `;
  };
}
