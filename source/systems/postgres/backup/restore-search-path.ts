/**
 * pg_dump empties search_path and qualifies every name, except within functions, which constraints and indexes call during
 * the load. Only statements that may call one get a wider path. In a view, for example, it would bind `@>` to intarray's
 * operator instead of the built-in one.
 *
 * Since PostgreSQL 17, the session's path is ignored while an index or a materialized view is built (guc.c,
 * RestrictSearchPath). A function's own setting still applies, so the path is lent to their functions until the load ends.
 */
import { type DatabaseContents, indexStatement } from './dump-contents.ts';
import { quoteSqlLiteral } from './dump-statements.ts';

const emptyPathSql = "SELECT pg_catalog.set_config('search_path', '', false);";

function widenPathSql({ searchSchemas }: DatabaseContents): string {
  const configured = "NULLIF(pg_catalog.current_setting('search_path'), '')";
  const path = `pg_catalog.concat_ws(',', 'pg_catalog', ${configured}, ${quoteSqlLiteral(searchSchemas.join())})`;
  return `RESET search_path; SELECT pg_catalog.set_config('search_path', ${path}, false);`;
}

/** No schema has this name. At the end of a path, it marks a setting as ours. */
const lentPathMark = ',paws_top_restore';

/** Unlike ALTER FUNCTION, an update of the catalog fires no event trigger. It has one line, to keep the line numbers. */
const lendPathSql = (condition: string): string =>
  `DO $paws_top$ DECLARE path text := coalesce(NULLIF(pg_catalog.current_setting('search_path'), ''), 'pg_catalog'); BEGIN
    SET LOCAL SESSION AUTHORIZATION DEFAULT;
    SET LOCAL search_path = pg_catalog;
    UPDATE pg_proc SET proconfig = proconfig || format('search_path=%s${lentPathMark}', path)
    WHERE oid >= 16384 AND prolang NOT IN (SELECT oid FROM pg_language WHERE lanname IN ('c', 'internal'))
      AND NOT EXISTS (SELECT FROM unnest(proconfig) AS setting WHERE setting LIKE 'search_path=%') AND ${condition};
    PERFORM set_config('search_path', path, true);
  END $paws_top$; `.replace(/\n */g, ' ');

export const removeLentPathsSql = `${emptyPathSql}
  UPDATE pg_proc SET proconfig = NULLIF(proconfig[:cardinality(proconfig) - 1], '{}')
  WHERE proconfig[cardinality(proconfig)] LIKE 'search_path=%${lentPathMark}';`;

/**
 * The functions that these call in turn inherit the path. A function that is not declared immutable is allowed in an index
 * only because it is inlined, which a setting would prevent (clauses.c, inline_function).
 */
const usedByIndexesSql = ({ indexFunctions }: DatabaseContents): string => `provolatile = 'i'
  AND replace(format('%s.%s', pronamespace::regnamespace, proname), '"', '') IN (${indexFunctions.map(quoteSqlLiteral).join()})`;

/** Follows each object to what it depends on, and to those of its parts that have expressions. */
const usedByViewsSql = `oid IN (WITH RECURSIVE
  link (source, target) AS (SELECT objid, refobjid FROM pg_depend UNION ALL SELECT refobjid, objid FROM pg_depend
    WHERE deptype IN ('a', 'i') AND classid = ANY ('{pg_rewrite,pg_constraint,pg_statistic_ext,pg_policy}'::regclass[])),
  used (id) AS (SELECT oid FROM pg_class WHERE relkind = 'm' UNION SELECT target FROM used JOIN link ON source = id)
  TABLE used)`;

function findBorrowers(text: string, contents: DatabaseContents): 'indexes' | 'views' | null {
  if (text.startsWith('REFRESH ')) return 'views';
  return contents.indexFunctions.length > 0 && contents.callers.has(text) && indexStatement.test(text)
    ? 'indexes'
    : null;
}

/** Returns a function that takes each line of SQL, and returns the SQL to put before it. */
export function createPathSwitch(serverVersion: number): (text: string, contents: DatabaseContents) => string {
  // A path that an old or edited file has chosen is left alone.
  let path: 'chosen' | 'empty' | 'wide' = 'chosen';
  let isInStatement = false;
  let lentTo: ReturnType<typeof findBorrowers> = null;

  function switchPath(text: string, contents: DatabaseContents): string {
    const needed = /^(COPY|INSERT INTO|REFRESH) /.test(text) || contents.callers.has(text) ? 'wide' : 'empty';
    if (path === 'chosen' || path === needed) return '';
    path = needed;
    return `${needed === 'wide' ? widenPathSql(contents) : emptyPathSql} `;
  }

  function lendPath(text: string, contents: DatabaseContents): string {
    const borrowers = findBorrowers(text, contents);
    if (serverVersion < 170_000 || borrowers === null || borrowers === lentTo) return '';
    lentTo = borrowers;
    return lendPathSql(borrowers === 'views' ? usedByViewsSql : usedByIndexesSql(contents));
  }

  return (text, contents) => {
    if (contents.searchSchemas.length === 0 || text === '' || text.startsWith('--')) return '';
    const isFirstLine = !isInStatement && /^[A-Z]/.test(text);
    isInStatement = !text.endsWith(';');
    if (/^(SET |SELECT pg_catalog\.set_config\(')search_path/i.test(text)) {
      path = text === emptyPathSql ? 'empty' : 'chosen';
      lentTo = null;
      return '';
    }
    return isFirstLine ? switchPath(text, contents) + lendPath(text, contents) : '';
  };
}
