/**
 * Sets search_path while a dump is loaded. pg_dump empties it and qualifies every name, but a function's body may use
 * unqualified names, and constraints and indexes call functions during the load. So the path is widened, but only for
 * statements that may call a function: in a view, a wide path could bind `@>` to intarray's operator instead of the
 * built-in one. Since PostgreSQL 17, the session's path is ignored while an index or a materialized view is built
 * (guc.c, RestrictSearchPath). So the path is also "lent" to the functions that these use: it becomes their own setting
 * until the load ends.
 */
import { type DatabaseContents, indexStatement } from './dump-contents.ts';
import { quoteSqlLiteral } from './dump-statements.ts';

const emptyPathSql = "SELECT pg_catalog.set_config('search_path', '', false);";

/** Sets the path to pg_catalog, the database's configured path, and then the schemas of the dump's functions. */
function widenPathSql({ searchSchemas }: DatabaseContents): string {
  const configured = "NULLIF(pg_catalog.current_setting('search_path'), '')";
  const path = `pg_catalog.concat_ws(',', 'pg_catalog', ${configured}, ${quoteSqlLiteral(searchSchemas.join())})`;
  return `RESET search_path; SELECT pg_catalog.set_config('search_path', ${path}, false);`;
}

/** A nonexistent schema that is appended to each lent path, so that `removeLentPathsSql` can find it. */
const lentPathMark = ',paws_top_restore';

/**
 * Sets the current path on the user's functions (OIDs from 16384) that match `condition` and have no path of their own.
 * It updates pg_proc, because ALTER FUNCTION would fire event triggers. The SQL is joined into one line, so that the
 * file's line numbers stay valid.
 */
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
 * Matches the immutable functions that indexes call. Functions that they call in turn inherit the path. Other functions
 * are skipped: an index accepts them only if they are inlined, which a setting prevents (clauses.c, inline_function).
 */
const usedByIndexesSql = ({ indexFunctions }: DatabaseContents): string => `provolatile = 'i'
  AND replace(format('%s.%s', pronamespace::regnamespace, proname), '"', '') IN (${indexFunctions.map(quoteSqlLiteral).join()})`;

/** Matches the functions that materialized views depend on, directly or through rules, constraints, statistics and policies. */
const usedByViewsSql = `oid IN (WITH RECURSIVE
  link (source, target) AS (SELECT objid, refobjid FROM pg_depend UNION ALL SELECT refobjid, objid FROM pg_depend
    WHERE deptype IN ('a', 'i') AND classid = ANY ('{pg_rewrite,pg_constraint,pg_statistic_ext,pg_policy}'::regclass[])),
  used (id) AS (SELECT oid FROM pg_class WHERE relkind = 'm' UNION SELECT target FROM used JOIN link ON source = id)
  TABLE used)`;

/** Says whose functions must be lent the path before this statement runs. */
function findBorrowers(text: string, contents: DatabaseContents): 'indexes' | 'views' | null {
  if (text.startsWith('REFRESH ')) return 'views';
  return contents.indexFunctions.length > 0 && contents.callers.has(text) && indexStatement.test(text)
    ? 'indexes'
    : null;
}

/** Returns a function that takes each line of SQL, and returns the SQL to put before it. */
export function createPathSwitch(serverVersion: number): (text: string, contents: DatabaseContents) => string {
  // `chosen` means that the file itself has set a path, as an old or edited dump may. Such a path is left alone.
  let path: 'chosen' | 'empty' | 'wide' = 'chosen';
  let isInStatement = false;
  let lentTo: ReturnType<typeof findBorrowers> = null;

  function switchPath(text: string, contents: DatabaseContents): string {
    const mayCallFunction = /^(COPY|INSERT INTO|REFRESH) /.test(text) || contents.callers.has(text);
    const needed = mayCallFunction ? 'wide' : 'empty';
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
    const setsPath = /^(SET |SELECT pg_catalog\.set_config\(')search_path/i.test(text);
    if (setsPath) {
      path = text === emptyPathSql ? 'empty' : 'chosen';
      lentTo = null;
      return '';
    }
    return isFirstLine ? switchPath(text, contents) + lendPath(text, contents) : '';
  };
}
